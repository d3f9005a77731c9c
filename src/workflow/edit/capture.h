// capture.h - `syzygy capture`: records the migrations of a tool that runs code as SQL files, and checks those.
#pragma once

#include <vector>

#include "capture/capture.h"
#include "capture/source_binding.h"
#include "workflow/failure.h"

namespace syzygy::workflow {

// These two run the tool in a temporary database. The first writes the files that it returns.
Attempt<std::vector<capture::CapturedFile>> capture_migrations(const Context& context, const CaptureRequest& args);
Attempt<std::vector<capture::Mismatch>> check_captured(const Context& context, const CaptureRequest& args);

std::string captured_text(const Config& config, const capture::CapturedFile& file);  // "wrote ..."

// Records that the files of `args.accept` stay as they are, although their sources have changed. Returns those changes.
Attempt<std::vector<capture::ChangedSource>> accept_changed(const Context& context, const CaptureRequest& args);

}  // namespace syzygy::workflow
