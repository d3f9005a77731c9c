// staged_write.h - writes several files of one directory atomically: after a crash, all of them exist or none.
//
// The files are written and synced in a staging directory, whose rename is the commit. They are then moved into place
// one by one, and readers reject the directory until that is done (kInterruptedSplit). After a crash,
// finish_staged_write() completes a committed write; an uncommitted one needs no cleanup.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "base/result.h"

namespace syzygy::migration {

struct StagedFile {
  std::string name;
  std::string bytes;
  bool replaces = false;  // if false, it must not exist yet
};

// Errors (kFailedPrecondition, kPermissionDenied): reasons WRITE_EXISTS, WRITE_FAILED; then nothing was changed, unless
// the message says that the directory has to be finished.
Result<void> write_staged(const std::filesystem::path& directory, const std::vector<StagedFile>& files);

// The two phases of write_staged(): staging and committing, then moving the files into place.
Result<void> commit_staged_write(const std::filesystem::path& directory, const std::vector<StagedFile>& files);
// Returns the files that were moved; none if there was nothing to finish.
Result<std::vector<std::string>> finish_staged_write(const std::filesystem::path& directory);

}  // namespace syzygy::migration
