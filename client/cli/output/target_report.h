// target_report.h - a target as `syzygy status` prints it: the state of the release first, and its rounds last. Pure.
#pragma once

#include <cstdint>
#include <string>

#include "syzygy/v1/syzygy.pb.h"
#include "workflow/text/messages.h"

namespace syzygy::cli {

// kVerbose adds identifiers, the rounds that have ended, and each round's processes.
enum class Detail : std::uint8_t { kBrief, kVerbose };

// `first` is a section that follows the heading.
std::string target_report(const v1::Target& target, const workflow::CommandCompleter& complete,
                          Detail detail = Detail::kBrief, const std::string& first = {});

std::string excuse_line(const v1::Excuse& excuse);

// A target's line in `syzygy status` and `syzygy target list`.
std::string target_line(const v1::TargetSummary& target);

}  // namespace syzygy::cli
