// validation.h - checks a request before it reaches the engine. Pure.
//
// Invalid names, IDs, numbers and durations are refused. Free text (reasons, messages, hosts, notes) is cleaned and
// truncated instead, so that a report is never lost because of its wording. Every error is kInvalidArgument, with the
// field in metadata["field"]. Reasons: NAME_INVALID, FIELD_MISSING, FIELD_INVALID, PLAN_INVALID, QUORUM_INVALID,
// DURATION_INVALID.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "base/result.h"
#include "round/barrier.h"
#include "round/command.h"

namespace syzygy::api {

inline constexpr std::size_t kTextBytesMax = 4'096;  // reasons, messages, notes: longer ones are cut with "..."
inline constexpr std::size_t kLabelBytesMax = 200;   // hosts, versions, actors: the same
inline constexpr Duration kWaitMax{600'000};         // of one blocking query or barrier wait; longer ones are shortened
inline constexpr Duration kTimeoutMax{7LL * 24 * 3'600'000};   // of a party's wait
inline constexpr Duration kExcuseMax{366LL * 24 * 3'600'000};  // of an excuse
inline constexpr Duration kVoteMax{366LL * 24 * 3'600'000};    // of a vote, and of a hold
inline constexpr std::size_t kInstanceBytesMax = 64;           // of an application instance's ID
inline constexpr std::size_t kSnapshotStepsMax = 256;          // of a snapshot's recent steps
inline constexpr Duration kLeaseMin{1'000};                    // unless the default lease is shorter (tests)

// `text` on one line and safe for a terminal. Line breaks and tabs become spaces, other control characters and invalid
// UTF-8 are escaped (\x1b), and text longer than `bytes_max` is truncated with "...".
std::string clean_text(std::string_view text, std::size_t bytes_max);
// The same, but keeps line breaks, for multi-line database messages.
std::string clean_lines(std::string_view text, std::size_t bytes_max);

Result<void> check_target(std::string_view name);
// A history to compare a manifest with.
Result<void> check_applied(bool has_manifest, const std::vector<round::ListedStep>& applied);
Result<void> check_release_name(const ReleaseName& release);
Result<void> check_manifest(const round::Manifest& manifest);

// Checks `command` and cleans its texts. Internal commands, such as Tick and Grace, are refused.
Result<void> check(const TargetName& target, round::Command& command, const round::Settings& settings);

// The same for a barrier. An Enter that waits and specifies no lease gets one that outlasts the wait.
Result<void> check(std::string_view name, barrier::Command& command, Duration wait, const barrier::Settings& settings);

}  // namespace syzygy::api
