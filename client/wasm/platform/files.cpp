// The calls through which Emscripten's C library reaches files. A __syscall_ function returns a negative errno, and a
// __wasi_ function a positive one.
#include <dirent.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <syscall_arch.h>
#include <unistd.h>
#include <wasi/api.h>

#include <algorithm>
#include <cerrno>
#include <cstdarg>
#include <cstdlib>
#include <cstring>
#include <map>
#include <optional>
#include <set>
#include <span>

#include "client/wasm/platform/host.h"

namespace syzygy::wasm {
namespace {

// Windows cannot open a directory, so these have no descriptor in the host.
struct OpenDirectory {
  std::string path;
  std::optional<Fields> unread;  // listed at the first read
};

constexpr int kFirstDirectory = 1 << 30;  // above the host's descriptors

// Never destroyed, because exit() flushes the streams after it has run the destructors.
[[clang::no_destroy]] std::map<int, OpenDirectory> directories;
[[clang::no_destroy]] std::set<int> broken_pipes;

OpenDirectory* directory_at(int fd) {
  const auto found = directories.find(fd);
  return found == directories.end() ? nullptr : &found->second;
}

std::string path_at(int directory, std::intptr_t name) {
  const std::string path = reinterpret_cast<const char*>(name);
  const OpenDirectory* const base = directory_at(directory);
  return base == nullptr || path.starts_with('/') ? path : base->path + "/" + path;
}

int error_of(const std::vector<std::string_view>& request) { return call_host(request).error_or(0); }

int read_status(const std::vector<std::string_view>& request, struct stat& status) {
  const auto fields = call_host(request);
  if (!fields) return -fields.error();
  status = {};
  status.st_mode = static_cast<mode_t>(number_in(fields->at(0)));
  status.st_size = static_cast<off_t>(number_in(fields->at(1)));
  status.st_dev = static_cast<dev_t>(number_in(fields->at(2)));
  status.st_ino = number_in(fields->at(3));
  return 0;
}

int status_of(const std::string& path, bool follows, struct stat& status) {
  return read_status({follows ? "stat" : "lstat", path}, status);
}

int open_directory(const std::string& path) {
  const int fd = directories.empty() ? kFirstDirectory : directories.rbegin()->first + 1;
  directories[fd].path = path;
  return fd;
}

int open_file(const std::string& path, int flags, mode_t mode) {
  const std::string permissions = std::to_string(mode);
  const int access = flags & (O_WRONLY | O_RDWR);
  std::vector<std::string_view> request{"open", path, permissions};
  request.emplace_back(access == O_RDWR ? "O_RDWR" : access == O_WRONLY ? "O_WRONLY" : "O_RDONLY");
  for (const auto& [flag, name] :
       {std::pair{O_APPEND, "O_APPEND"}, std::pair{O_CREAT, "O_CREAT"}, std::pair{O_EXCL, "O_EXCL"},
        std::pair{O_NONBLOCK, "O_NONBLOCK"}, std::pair{O_TRUNC, "O_TRUNC"}}) {
    if ((flags & flag) != 0) request.emplace_back(name);
  }
  const auto opened = call_host(request);
  return opened ? static_cast<int>(number_in(opened->at(0))) : -opened.error();
}

__wasi_errno_t as_wasi(int error) { return static_cast<__wasi_errno_t>(error); }

}  // namespace

extern "C" {

// ---- paths

int __syscall_newfstatat(int directory, std::intptr_t name, std::intptr_t status, int flags) {
  return status_of(path_at(directory, name), (flags & AT_SYMLINK_NOFOLLOW) == 0,
                   *reinterpret_cast<struct stat*>(status));
}

int __syscall_stat64(std::intptr_t name, std::intptr_t status) {
  return __syscall_newfstatat(AT_FDCWD, name, status, 0);
}

int __syscall_lstat64(std::intptr_t name, std::intptr_t status) {
  return __syscall_newfstatat(AT_FDCWD, name, status, AT_SYMLINK_NOFOLLOW);
}

int __syscall_mkdirat(int directory, std::intptr_t name, int /*mode*/) {
  return -error_of({"mkdir", path_at(directory, name)});
}

int __syscall_rmdir(std::intptr_t name) { return -error_of({"rmdir", path_at(AT_FDCWD, name)}); }

int __syscall_unlinkat(int directory, std::intptr_t name, int flags) {
  const std::string path = path_at(directory, name);
  if ((flags & AT_REMOVEDIR) != 0) return -error_of({"rmdir", path});
  // remove() relies on this error, which only Linux returns.
  if (struct stat status{}; status_of(path, false, status) == 0 && S_ISDIR(status.st_mode)) return -EISDIR;
  return -error_of({"unlink", path});
}

int __syscall_renameat(int from_directory, std::intptr_t from, int to_directory, std::intptr_t to) {
  return -error_of({"rename", path_at(from_directory, from), path_at(to_directory, to)});
}

int __syscall_getcwd(std::intptr_t buffer, std::size_t capacity) {
  const auto fields = call_host({"realpath", "."});
  if (!fields) return -fields.error();
  const std::string& path = fields->at(0);
  if (path.size() >= capacity) return -ERANGE;
  std::strcpy(reinterpret_cast<char*>(buffer), path.c_str());
  return static_cast<int>(path.size() + 1);
}

// Replaces realpath(), which follows links itself, and knows nothing of drives or of the case in which a name is
// stored.
char* __wrap_realpath(const char* path, char* buffer) {
  const auto fields = call_host({"realpath", path});
  if (!fields || fields->at(0).size() >= PATH_MAX) {
    errno = fields.error_or(ENAMETOOLONG);
    return nullptr;
  }
  return buffer == nullptr ? ::strdup(fields->at(0).c_str()) : std::strcpy(buffer, fields->at(0).c_str());
}

// ---- descriptors

int __syscall_openat(int directory, std::intptr_t name, int flags, ...) {
  const std::string path = path_at(directory, name);
  if ((flags & O_CREAT) != 0) {
    va_list rest;
    va_start(rest, flags);
    const mode_t mode = va_arg(rest, mode_t);
    va_end(rest);
    return open_file(path, flags, mode);
  }
  struct stat status{};
  if (const int failed = status_of(path, (flags & O_NOFOLLOW) == 0, status)) return failed;
  if (S_ISDIR(status.st_mode)) return (flags & (O_WRONLY | O_RDWR)) == 0 ? open_directory(path) : -EISDIR;
  if ((flags & O_DIRECTORY) != 0) return -ENOTDIR;
  return S_ISLNK(status.st_mode) ? -ELOOP : open_file(path, flags, 0);
}

__wasi_errno_t __wasi_fd_close(__wasi_fd_t fd) {
  return as_wasi(directories.erase(fd) > 0 ? 0 : error_of({"close", std::to_string(fd)}));
}

int __syscall_fstat64(int fd, std::intptr_t buffer) {
  auto& status = *reinterpret_cast<struct stat*>(buffer);
  if (const OpenDirectory* directory = directory_at(fd)) return status_of(directory->path, true, status);
  return read_status({"fstat", std::to_string(fd)}, status);
}

int __syscall_getdents64(int fd, std::intptr_t buffer, std::size_t capacity) {
  OpenDirectory* const directory = directory_at(fd);
  if (directory == nullptr) return -ENOTDIR;
  if (!directory->unread) {
    auto names = call_host({"list", directory->path});
    if (!names) return -names.error();
    directory->unread = std::move(*names);
  }
  Fields& unread = *directory->unread;
  std::size_t size = 0;
  for (; !unread.empty(); unread.pop_back()) {
    // Other systems have longer names than d_name holds, so an entry is sized for its name.
    const std::size_t length = sizeof(dirent) + unread.back().size() / alignof(dirent) * alignof(dirent);
    if (size + length > capacity) break;
    auto* const entry = new (reinterpret_cast<void*>(buffer + size)) dirent{};
    entry->d_reclen = static_cast<unsigned short>(length);
    std::strcpy(reinterpret_cast<char*>(entry) + offsetof(dirent, d_name), unread.back().c_str());
    size += length;
  }
  return static_cast<int>(size);
}

__wasi_errno_t __wasi_fd_read(__wasi_fd_t fd, const __wasi_iovec_t* buffers, std::size_t count, __wasi_size_t* size) {
  if (directory_at(fd) != nullptr) return EISDIR;
  std::size_t capacity = 0;
  for (const auto& buffer : std::span(buffers, count)) capacity += buffer.buf_len;
  const auto fields = call_host({"read", std::to_string(fd), std::to_string(capacity)});
  if (!fields) return as_wasi(fields.error());
  *size = 0;
  for (const auto& buffer : std::span(buffers, count)) {
    *size += fields->at(0).copy(reinterpret_cast<char*>(buffer.buf), buffer.buf_len, *size);
  }
  return 0;
}

__wasi_errno_t __wasi_fd_write(__wasi_fd_t fd, const __wasi_ciovec_t* buffers, std::size_t count, __wasi_size_t* size) {
  std::string bytes;
  for (const auto& buffer : std::span(buffers, count)) {
    bytes.append(reinterpret_cast<const char*>(buffer.buf), buffer.buf_len);
  }
  const int error = error_of({"write", std::to_string(fd), bytes});
  if (error == EPIPE) broken_pipes.insert(fd);
  *size = bytes.size();
  return as_wasi(error);
}

__wasi_errno_t __wasi_fd_sync(__wasi_fd_t fd) {
  if (const OpenDirectory* directory = directory_at(fd)) return as_wasi(error_of({"sync_directory", directory->path}));
  return as_wasi(error_of({"sync", std::to_string(fd)}));
}

// The program reads and writes every file from start to end.
__wasi_errno_t __wasi_fd_seek(__wasi_fd_t, __wasi_filedelta_t, __wasi_whence_t, __wasi_filesize_t*) { return ESPIPE; }

// What isatty() asks.
__wasi_errno_t __wasi_fd_fdstat_get(__wasi_fd_t fd, __wasi_fdstat_t* status) {
  const bool terminal = fd <= STDERR_FILENO && ask_host({"is_terminal", std::to_string(fd)}).at(0) == "1";
  *status = {};
  status->fs_filetype = terminal ? __WASI_FILETYPE_CHARACTER_DEVICE : __WASI_FILETYPE_UNKNOWN;
  return 0;
}

// The C library only sets and reads flags that mean nothing here, such as FD_CLOEXEC.
int __syscall_fcntl64(int /*fd*/, int /*command*/, ...) { return 0; }

// The program polls only to learn whether a write has failed because the reader has left.
int __syscall_poll(std::intptr_t descriptors, int count, int /*timeout*/) {
  int ready = 0;
  for (pollfd& one : std::span(reinterpret_cast<pollfd*>(descriptors), count)) {
    one.revents = broken_pipes.contains(one.fd) ? POLLERR : 0;
    ready += one.revents != 0 ? 1 : 0;
  }
  return ready;
}

}  // extern "C"

}  // namespace syzygy::wasm
