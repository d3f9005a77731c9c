// messages.h - formats targets, rounds and events for people. Pure: nothing here prints.
//
// Text from other processes (party names, reasons) is escaped, so the terminal never receives a control character.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <vector>

#include "base/time.h"
#include "syzygy/v1/syzygy.pb.h"
#include "workflow/text/duration_text.h"

namespace syzygy::workflow {

// A one-line status, such as "2 of 3 here: eu-west, us-east; missing 1", or the applier and its progress.
std::string round_line(const v1::Target& target, const v1::Round& round);

// One line for an event, or an empty string for an event that is of no interest to users.
std::string event_line(const v1::Event& event, const v1::Target& target);

// Explains that the store was restored or reset, and until when elections are paused.
std::string resync_line(const v1::Resync& resync);

// The daemon's explanation of a state and when it ends, followed by one line per suggested command. `complete` adds
// the connection flags to each command (see suggested_command.h).
using CommandCompleter = std::function<std::string(const v1::NextCommand& next)>;
std::string cause_text(const v1::Cause& cause, const CommandCompleter& complete);

// "applied by eu-west: 3 steps". outcome_text() keeps the line breaks of the applier's message.
std::string outcome_line(const v1::Round& round);
std::string outcome_text(const v1::Round& round);

// "2 applied", or "2 reverted".
std::string count_text(std::size_t steps, bool reverted);

// The final line of `migrate` for a round that succeeded: "2 applied by eu-west, 1 deferred to post-deploy". It names
// the applier unless that is `own_party`. `deferred` is from deferred_text(). `earlier` steps were applied as a prefix
// of the same plan, possibly by other parties; they are counted too, and no applier is named then.
std::string summary_text(const v1::Round& round, const std::string& own_party, const std::string& deferred,
                         std::size_t earlier = 0);

// "2 of 3: eu-west and us-east have voted, ap-south is missing". With a full quorum, adds what the round waits for.
std::string votes_text(const v1::Round& round);

// What became of a vote that was cast with nothing pending, for the final line. `view` is the daemon's answer.
std::string empty_vote_note(const v1::Target& view, const std::string& party, const std::string& release);

std::string time_text(const google::protobuf::Timestamp& at);  // "2026-11-21 09:14:03 UTC"
std::string stopped_text(const v1::StoppedRelease& stopped);   // "v1 last ran in us at 2026-11-21 09:14:03 UTC"
std::string state_text(v1::RoundState state);                  // "GATHERING"
std::string joined(const std::vector<std::string>& names);     // "a, b"

}  // namespace syzygy::workflow
