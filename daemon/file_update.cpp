#include "daemon/file_update.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <system_error>
#include <thread>

#include "base/name.h"

namespace syzygy::daemon {
namespace {

constexpr int kLinksMax = 40;
constexpr std::chrono::seconds kOtherWritersMax{60};
constexpr std::chrono::milliseconds kLockPoll{5};

std::unexpected<Error> cannot_write(const std::filesystem::path& path, const std::string& why) {
  return failure(ErrorCode::kUnavailable, "FILE_NOT_WRITTEN",
                 fmt::format("Cannot write {}: {}.", ascii_excerpt(path.string(), 200), why));
}

std::unexpected<Error> cannot_write(const std::filesystem::path& path, int error) {
  return cannot_write(path, std::system_category().message(error) +
                                ". Check the path, its directory's permissions and the free disk space");
}

std::string draft_of(const std::filesystem::path& path) { return path.string() + ".new"; }

// Unlike std::filesystem::canonical, this also follows a link whose target does not exist yet.
Result<std::filesystem::path> follow_links(std::filesystem::path path) {
  for (int links = 0; links < kLinksMax; ++links) {
    std::error_code not_a_link;
    const std::filesystem::path target = std::filesystem::read_symlink(path, not_a_link);
    if (not_a_link) return path;
    path = path.parent_path() / target;
  }
  return cannot_write(path, ELOOP);
}

bool is_named(int file, const std::string& name) {
  struct stat opened{};
  struct stat named{};
  return ::fstat(file, &opened) == 0 && ::lstat(name.c_str(), &named) == 0 && opened.st_dev == named.st_dev &&
         opened.st_ino == named.st_ino;
}

bool copy_owner_and_mode(int file, const struct stat& from) {
  if (::fchown(file, from.st_uid, from.st_gid) != 0) {
    if (errno != EPERM) return false;
    if (::fchown(file, static_cast<uid_t>(-1), from.st_gid) != 0 && errno != EPERM) return false;
  }
  return ::fchmod(file, from.st_mode & 07777U) == 0;
}

bool set_default_mode(int file) {
  const mode_t mask = ::umask(0);
  ::umask(mask);
  return ::fchmod(file, 0644U & ~mask) == 0;
}

bool write_all(int file, std::string_view content) {
  while (!content.empty()) {
    const ssize_t written = ::write(file, content.data(), content.size());
    if (written < 0) return false;
    content.remove_prefix(static_cast<std::size_t>(written));
  }
  return true;
}

// Best effort: a directory may be writable without being readable.
void sync_directory_of(const std::filesystem::path& path) {
  const int directory = ::open((path.parent_path() / ".").c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (directory < 0) return;
  (void)::fsync(directory);
  ::close(directory);
}

}  // namespace

Result<std::unique_ptr<FileUpdate>> FileUpdate::begin(const std::string& path) {
  const auto real = SYZYGY_TRY(follow_links(path));
  const std::string name = draft_of(real);
  const auto deadline = std::chrono::steady_clock::now() + kOtherWritersMax;
  while (std::chrono::steady_clock::now() < deadline) {
    const int draft = ::open(name.c_str(), O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (draft < 0) return cannot_write(name, errno);
    const int error = ::flock(draft, LOCK_EX | LOCK_NB) == 0 ? 0 : errno;
    // The previous holder renames or removes the draft before it unlocks, so a lock counts only under the name.
    if (error == 0 && is_named(draft, name)) return std::unique_ptr<FileUpdate>(new FileUpdate(real, draft));
    ::close(draft);
    if (error != 0 && error != EWOULDBLOCK) return cannot_write(name, error);
    std::this_thread::sleep_for(kLockPoll);
  }
  return cannot_write(real, "another process is still changing it. Wait for that process, then rerun the command");
}

FileUpdate::~FileUpdate() {
  if (!renamed_) (void)::unlink(draft_of(path_).c_str());
  ::close(draft_);
}

Result<void> FileUpdate::commit(std::string_view content) {
  struct stat before{};
  const bool exists = ::stat(path_.c_str(), &before) == 0;
  if (exists && before.st_nlink > 1) {
    return cannot_write(path_, "it has other hard links, which would keep the old content. Use symbolic links instead");
  }
  renamed_ = ::ftruncate(draft_, 0) == 0 && (exists ? copy_owner_and_mode(draft_, before) : set_default_mode(draft_)) &&
             write_all(draft_, content) && ::fsync(draft_) == 0 &&
             ::rename(draft_of(path_).c_str(), path_.c_str()) == 0;
  if (!renamed_) return cannot_write(path_, errno);
  sync_directory_of(path_);
  return {};
}

}  // namespace syzygy::daemon
