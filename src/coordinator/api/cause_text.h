// cause_text.h - the phrases and suggested commands that the causes (cause.h) and the API's responses share.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "api/cause.h"
#include "base/join.h"

namespace syzygy::api {

inline constexpr std::size_t kNamesInText = 8;
inline constexpr std::size_t kCommandsPerKind = 3;
inline constexpr Duration kScheduleRunsWithin = std::chrono::hours{2};  // the schedules in deploy/ run at least hourly
inline constexpr char kReasonPlaceholder[] = "...";
inline constexpr char kStageAdvice[] =
    "use the same client build (see syzygy --version) and stage settings in all regions";

template <class Names>
std::string names_of(const Names& names) {
  std::string text;
  std::size_t shown = 0;
  for (const PartyName& party : names) {
    if (shown++ == kNamesInText) return text + " and " + std::to_string(names.size() - kNamesInText) + " more";
    append_item(text, ", ", party.value);
  }
  return text;
}

inline bool is_django(const round::Member& member) { return round::is_django(member.client_version); }

std::string count_of(std::size_t n, const char* one, const char* many);
// "90 s", "15 min" or "2 h 5 min".
std::string rough_duration(Duration duration);
// Ends the text with a full stop unless it has one.
std::string with_stop(std::string text);
// The step's name if it is known, otherwise its ID.
std::string step_called(const round::Record& record, const round::Round& r, const StepId& id);

// If the first difference between the plans can come from the clients' builds or settings instead of their migrations:
// the step, what each side makes of it, the client versions and advice, without a full stop. The order of the rounds
// does not affect the text.
std::optional<std::string> classification_difference(const round::Record& record, const round::Round& a,
                                                     const round::Round& b);

// The parties that came with another plan than `r` in a recent round that has timed out, and that `r` does not have.
// The value describes the first difference.
std::map<PartyName, std::string> parties_with_other_plan(const round::Record& record, const round::Round& r);

// A syzygy command with these arguments.
NextCommand suggest(std::vector<std::string> arguments, std::string does);
// Whether the member waited until its deadline. REQUIRES: `r` has expired, and is a round of `record` or its past.
bool has_timed_out(const round::Record& record, const round::Round& r, const round::Member& member);
// The parties that came with the plan of `r` and stopped waiting, in `r` while it gathers or in a round that timed out.
// They are not down, and may have returned since.
std::set<PartyName> departed_parties(const round::Record& record, const round::Round& r);

NextCommand suggest_excuse(const round::Record& record, const PartyName& party);
// Changes nothing, so it comes before any command that could let a step run under old code.
NextCommand suggest_inspection(const round::Record& record, std::string does);
// A `syzygy presence` command that changes the gate, with the target and a placeholder for the reason.
NextCommand suggest_gate_change(const round::Record& record, std::vector<std::string> arguments, std::string does);

// Says that post-deploy migrations are paused. REQUIRES, as do the next two: they are.
std::string pause_text(const round::Record& record);
NextCommand suggest_resume(const round::Record& record);
// Gives the cause the label and the commands of a pause.
void offer_resume(const round::Record& record, Cause& cause);

// Lists a recent loss of the store among the reasons. (alerts.cpp)
Cause with_store_loss(const round::Record& record, Cause cause);

// The cause of a target, given that of its rounds. An incompatible release, a rollback or a deferred migration can
// matter more than they do. (release_cause.cpp, as are the next two)
Cause with_release_state(const round::Record& record, Cause of_rounds);
// Begins the text with the regions that have rolled back, if any have.
Cause with_rollbacks(const round::Record& record, Cause cause);
// nullopt if no incompatible release is running.
std::optional<Cause> incompatibility_cause(const round::Record& record);

// Puts a failed migration that is still pending before `cause` or, if that is its retry, after it. Quietens a failure
// whose migration is no longer pending. (cause.cpp)
Cause with_failure(const round::Record& record, Cause cause);

// REQUIRES: the round is gathering. (gathering_cause.cpp)
Cause gathering_cause(const round::Record& record, const round::Round& r);

}  // namespace syzygy::api
