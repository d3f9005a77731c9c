#include "scratch/temporary_directory.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <string>
#include <string_view>

#include "base/escaping.h"

namespace syzygy::scratch {
namespace {

constexpr std::string_view kDirectoryPrefix = "syzygy-scratch-";
constexpr std::string_view kDirectorySuffix = "XXXXXX";  // filled in by mkdtemp()
constexpr int kCreateAttemptsMax = 10;

bool is_scratch_directory(const std::string& name) {
  return name.starts_with(kDirectoryPrefix) && name.size() == kDirectoryPrefix.size() + kDirectorySuffix.size();
}

}  // namespace

std::filesystem::path TemporaryDirectory::default_parent() {
  const char* chosen = std::getenv("TMPDIR");
  return chosen != nullptr && *chosen == '/' ? chosen : "/tmp";
}

std::unique_ptr<TemporaryDirectory> TemporaryDirectory::take(const std::filesystem::path& path) {
  const int fd = ::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
  if (fd < 0) return nullptr;
  struct stat status{};
  // It has no links if another process removed it between open() and flock().
  if (::flock(fd, LOCK_EX | LOCK_NB) == 0 && ::fstat(fd, &status) == 0 && status.st_uid == ::geteuid() &&
      status.st_nlink > 0) {
    return std::unique_ptr<TemporaryDirectory>(new TemporaryDirectory(path, fd));
  }
  ::close(fd);
  return nullptr;
}

Result<std::unique_ptr<TemporaryDirectory>> TemporaryDirectory::create(const std::filesystem::path& parent) {
  std::error_code error;
  for (std::filesystem::directory_iterator at(parent, error), end; !error && at != end; at.increment(error)) {
    if (is_scratch_directory(at->path().filename().string())) take(at->path()).reset();
  }
  // Until it is locked, another process may take it for a leftover.
  for (int attempt = 0; attempt < kCreateAttemptsMax; ++attempt) {
    std::string path = (parent / kDirectoryPrefix).string().append(kDirectorySuffix);
    if (::mkdtemp(path.data()) == nullptr) break;
    if (auto directory = take(path)) return directory;
  }
  const std::string cause = std::strerror(errno);
  return failure(ErrorCode::kUnavailable, "SCRATCH_FAILED",
                 "could not create a temporary directory in " + sanitize_line(parent.string()) + ": " + cause +
                     ". Set TMPDIR to a writable directory");
}

TemporaryDirectory::~TemporaryDirectory() {
  std::error_code ignored;  // the next process tries again
  std::filesystem::remove_all(path_, ignored);
  ::close(lock_);
}

}  // namespace syzygy::scratch
