#include "client/wasm/platform/errors.h"

#include <algorithm>
#include <array>
#include <cerrno>

namespace syzygy::wasm {
namespace {

struct KnownError {
  std::string_view name;
  int number;
  const char* text;  // glibc's, which the native program prints; musl words several differently
};

constexpr std::array kKnownErrors{
    KnownError{"EACCES", EACCES, "Permission denied"},
    KnownError{"EBADF", EBADF, "Bad file descriptor"},
    KnownError{"EBUSY", EBUSY, "Device or resource busy"},
    KnownError{"EDQUOT", EDQUOT, "Disk quota exceeded"},
    KnownError{"EEXIST", EEXIST, "File exists"},
    KnownError{"EFBIG", EFBIG, "File too large"},
    KnownError{"EINVAL", EINVAL, "Invalid argument"},
    KnownError{"EIO", EIO, "Input/output error"},
    KnownError{"EISDIR", EISDIR, "Is a directory"},
    KnownError{"ELOOP", ELOOP, "Too many levels of symbolic links"},
    KnownError{"EMFILE", EMFILE, "Too many open files"},
    KnownError{"ENAMETOOLONG", ENAMETOOLONG, "File name too long"},
    KnownError{"ENOENT", ENOENT, "No such file or directory"},
    KnownError{"ENOMEM", ENOMEM, "Cannot allocate memory"},
    KnownError{"ENOSPC", ENOSPC, "No space left on device"},
    KnownError{"ENOTDIR", ENOTDIR, "Not a directory"},
    KnownError{"ENOTEMPTY", ENOTEMPTY, "Directory not empty"},
    KnownError{"EPERM", EPERM, "Operation not permitted"},
    KnownError{"EPIPE", EPIPE, "Broken pipe"},
    KnownError{"EROFS", EROFS, "Read-only file system"},
    KnownError{"EXDEV", EXDEV, "Invalid cross-device link"},
};

}  // namespace

int error_named(std::string_view name) {
  const auto known = std::ranges::find(kKnownErrors, name, &KnownError::name);
  return known == kKnownErrors.end() ? EIO : known->number;
}

// The linker sends every call of strerror() here, also those of strerror_r() and std::error_code.
extern "C" const char* __real_strerror(int number);
extern "C" const char* __wrap_strerror(int number) {
  const auto known = std::ranges::find(kKnownErrors, number, &KnownError::number);
  return known == kKnownErrors.end() ? __real_strerror(number) : known->text;
}

}  // namespace syzygy::wasm
