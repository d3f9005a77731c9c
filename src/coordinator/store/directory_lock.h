// directory_lock.h - restricts a state directory to one process at a time.
//
// Holds flock on DIR/lock, which contains the holder's pid. The kernel releases the lock when the process exits, so a
// leftover file is harmless. The file is never removed: two processes could then lock two different files.
#pragma once

#include <filesystem>

#include "base/result.h"

namespace syzygy::store {

class DirectoryLock {
 public:
  // Creates the directory and its missing parents with mode 0700. Errors: STORE_IN_USE (kFailedPrecondition, with
  // directory and pid), STORE_PATH_INVALID (kInvalidArgument), STORE_READ_ONLY and STORE_FULL (kResourceExhausted),
  // STORE_IO (kUnavailable).
  static Result<DirectoryLock> acquire(const std::filesystem::path& directory);

  DirectoryLock(DirectoryLock&& other) noexcept;
  DirectoryLock& operator=(DirectoryLock&&) = delete;
  ~DirectoryLock();

 private:
  explicit DirectoryLock(int descriptor) : descriptor_(descriptor) {}

  int descriptor_ = -1;
};

// The Error for a failed system call in the state directory, with advice. `doing` completes "Cannot ... PATH".
Error storage_error(int error_number, const std::string& doing, const std::filesystem::path& path);

}  // namespace syzygy::store
