// temporary_directory.h - a private directory that is removed with its owner, or by a later process after a crash.
//
// The owner holds an flock on the directory, which the kernel releases however the process ends. Creating one removes
// this user's other directories that nobody has locked.
#pragma once

#include <filesystem>
#include <memory>
#include <utility>

#include "base/result.h"

namespace syzygy::scratch {

class TemporaryDirectory {
 public:
  // $TMPDIR, or /tmp.
  static std::filesystem::path default_parent();
  // Error: SCRATCH_FAILED.
  static Result<std::unique_ptr<TemporaryDirectory>> create(const std::filesystem::path& parent = default_parent());
  ~TemporaryDirectory();

  TemporaryDirectory(const TemporaryDirectory&) = delete;
  TemporaryDirectory& operator=(const TemporaryDirectory&) = delete;

  [[nodiscard]] const std::filesystem::path& path() const { return path_; }

 private:
  TemporaryDirectory(std::filesystem::path path, int lock) : path_(std::move(path)), lock_(lock) {}
  // nullptr unless it is a directory of this user that no other process holds.
  static std::unique_ptr<TemporaryDirectory> take(const std::filesystem::path& path);

  std::filesystem::path path_;
  int lock_;
};

}  // namespace syzygy::scratch
