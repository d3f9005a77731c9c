#include "migration/rewrite/write/staged_write.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <string_view>
#include <system_error>

#include "migration/source/formats.h"

namespace syzygy::migration {
namespace {

namespace fs = std::filesystem;

std::unexpected<Error> failed(const fs::path& path, const std::string& what, int error) {
  const bool denied = error == EACCES || error == EPERM || error == EROFS;
  return failure(denied ? ErrorCode::kPermissionDenied : ErrorCode::kFailedPrecondition, "WRITE_FAILED",
                 path.string() + ": " + what + ": " + std::strerror(error) +
                     (denied            ? "; give this user write permission there"
                      : error == ENOSPC ? "; free some disk space and rerun the command"
                                        : "; check the path and its file system, then rerun the command"),
                 {{"path", path.string()}});
}

Result<void> sync_directory(const fs::path& path) {
  const int descriptor = ::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (descriptor < 0) return failed(path, "the directory cannot be opened", errno);
  const int done = ::fsync(descriptor);
  const int error = errno;
  ::close(descriptor);
  // Some filesystems cannot sync a directory, and return EINVAL.
  if (done != 0 && error != EINVAL) return failed(path, "the directory cannot be synced", error);
  return {};
}

Result<void> write_file(const fs::path& path, std::string_view bytes, fs::perms mode) {
  const int descriptor =
      ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, static_cast<mode_t>(mode & fs::perms::mask));
  if (descriptor < 0) return failed(path, "the file cannot be created", errno);
  int error = 0;
  while (error == 0 && !bytes.empty()) {
    const ssize_t wrote = ::write(descriptor, bytes.data(), bytes.size());
    if (wrote < 0 && errno != EINTR) error = errno;
    if (wrote > 0) bytes.remove_prefix(static_cast<std::size_t>(wrote));
  }
  if (error == 0 && ::fsync(descriptor) != 0) error = errno;
  if (::close(descriptor) != 0 && error == 0) error = errno;
  if (error != 0) return failed(path, "the file cannot be written", error);
  return {};
}

Result<void> stage(const fs::path& aside, const fs::path& directory, const std::vector<StagedFile>& files) {
  for (const StagedFile& file : files) {
    std::error_code error;
    const fs::file_status status = fs::status(directory / file.name, error);
    const bool there = fs::exists(status);
    if (there && !file.replaces) {
      return failure(
          ErrorCode::kFailedPrecondition, "WRITE_EXISTS",
          (directory / file.name).string() + " already exists and will not be overwritten; move it elsewhere",
          {{"path", (directory / file.name).string()}});
    }
    // A new file gets the default permissions; a replaced one keeps its own.
    const fs::perms mode = there ? status.permissions() : fs::perms(0666);
    fs::create_directories((aside / file.name).parent_path(), error);  // formats with a folder for each migration
    if (error) return failed(aside / file.name, "its folder cannot be created", error.value());
    SYZYGY_TRY(write_file(aside / file.name, file.bytes, mode));
  }
  return sync_directory(aside);
}

}  // namespace

Result<void> commit_staged_write(const fs::path& directory, const std::vector<StagedFile>& files) {
  const fs::path staged = directory / kInterruptedSplit;
  const fs::path aside = directory / (std::string(kInterruptedSplit) + ".tmp");
  std::error_code error;
  if (fs::exists(staged, error)) {
    return failure(ErrorCode::kFailedPrecondition, "WRITE_EXISTS",
                   staged.string() + ": a split was interrupted here; finish it first: syzygy split --finish " +
                       directory.string(),
                   {{"path", staged.string()}});
  }
  fs::remove_all(aside, error);  // left by a run that did not commit
  fs::create_directory(aside, error);
  if (error) return failed(aside, "the directory cannot be created", error.value());
  auto done = stage(aside, directory, files);
  if (done && ::rename(aside.c_str(), staged.c_str()) != 0) {
    done = failed(aside, "the directory cannot be renamed", errno);
  }
  if (!done) {
    fs::remove_all(aside, error);
    return done;
  }
  return sync_directory(directory);
}

namespace {

// Moves the contents of `staged` into `directory`. A folder is moved whole, or merged if it already exists.
Result<void> move_into_place(const fs::path& staged, const fs::path& directory, const std::string& prefix,
                             std::vector<std::string>& moved) {
  std::error_code error;
  std::vector<std::string> names;
  fs::directory_iterator found(staged, error);
  for (const fs::directory_iterator end; !error && found != end; found.increment(error)) {
    names.push_back(found->path().filename().string());
  }
  if (error) return failed(staged, "the directory cannot be read", error.value());
  std::ranges::sort(names);
  for (const std::string& name : names) {
    std::error_code ignored;
    if (fs::is_directory(staged / name, ignored) && fs::exists(directory / name, ignored)) {
      SYZYGY_TRY(move_into_place(staged / name, directory / name, prefix + name + "/", moved));
      continue;
    }
    if (::rename((staged / name).c_str(), (directory / name).c_str()) != 0) {
      return failed(directory / name, "the file cannot be moved into place", errno);
    }
    moved.push_back(prefix + name);
  }
  SYZYGY_TRY(sync_directory(directory));
  if (::rmdir(staged.c_str()) != 0) return failed(staged, "the directory cannot be removed", errno);
  return {};
}

}  // namespace

Result<std::vector<std::string>> finish_staged_write(const fs::path& directory) {
  const fs::path staged = directory / kInterruptedSplit;
  std::error_code error;
  std::vector<std::string> names;
  if (!fs::exists(staged, error)) return names;
  SYZYGY_TRY(move_into_place(staged, directory, "", names));
  return names;
}

Result<void> write_staged(const fs::path& directory, const std::vector<StagedFile>& files) {
  SYZYGY_TRY(commit_staged_write(directory, files));
  auto moved = finish_staged_write(directory);
  if (moved) return {};
  Error error = moved.error();
  error.message +=
      "; other files may already be in place. Fix the error, then run syzygy split --finish " + directory.string();
  return std::unexpected(std::move(error));
}

}  // namespace syzygy::migration
