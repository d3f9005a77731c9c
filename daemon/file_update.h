// file_update.h - replaces a file's content atomically, one writer at a time.
//
// Read the file after begin(): from then until commit() or destruction, no other FileUpdate of it can begin, in any
// process. Symbolic links are followed and left intact. One thread. Errors are complete sentences.
#pragma once

#include <filesystem>
#include <memory>
#include <string>
#include <string_view>

#include "base/result.h"

namespace syzygy::daemon {

class FileUpdate {
 public:
  // Waits up to a minute for other writers. The file need not exist.
  static Result<std::unique_ptr<FileUpdate>> begin(const std::string& path);
  ~FileUpdate();
  FileUpdate(const FileUpdate&) = delete;
  FileUpdate& operator=(const FileUpdate&) = delete;

  [[nodiscard]] const std::filesystem::path& path() const { return path_; }  // with links resolved

  // Durable on success. The file keeps its mode and, as far as the caller may set them, its owner and group. Call once.
  Result<void> commit(std::string_view content);

 private:
  FileUpdate(std::filesystem::path path, int draft) : path_(std::move(path)), draft_(draft) {}

  const std::filesystem::path path_;
  const int draft_;  // PATH.new: receives the content, and is the lock
  bool renamed_ = false;
};

}  // namespace syzygy::daemon
