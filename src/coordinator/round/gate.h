// gate.h - the release gate: whether code may still be running that a step would break. Pure.
//
// Each step that is not pre-deploy is gated. An instance closes the gate for a step if its release lacks the step or,
// for a down migration, contains it. PROTOCOL.md has the rules.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "round/round.h"

namespace syzygy::round {

// The instances of one release in one party.
struct Running {
  PartyName party;
  ReleaseName release;
  std::uint32_t live = 0;
  std::uint32_t silent = 0;

  friend bool operator==(const Running&, const Running&) = default;
};
std::vector<Running> running(const ReleaseGate& gate);

bool is_gated(const Plan& plan);
bool is_gated(const Plan& plan, const Step& step);
bool is_forward(const Plan& plan);  // it reverts nothing
// `length` if that many steps from the start are the whole plan or include a gated step, otherwise 0.
std::size_t gated_prefix(const Plan& plan, std::size_t length);

// The instance's release; empty if its release name had another set when it started.
ReleaseName release_of(const Record& record, const Presence& presence);

// Whether `step` of `plan` may break an instance of `release`. `named` are the releases that the plan's parties named;
// it decides only where the release's set is not known.
bool breaks(const Record& record, const Plan& plan, const Step& step, const std::set<ReleaseName>& named,
            const ReleaseName& release);
// The first such step of a round that was elected; nullptr if there is none, or if its parties named no release.
const Step* breaking_step(const Record& record, const Round& elected, const ReleaseName& release);

// The releases that the counted parties name. Frozen at the election.
std::set<ReleaseName> named_releases(const Record& record, const Round& round);

// Whether the instances have not had time to report, and why.
enum class Unheard : std::uint8_t { kNo, kNewStore, kAfterOutage };

// The last instance of a release that has stopped in a party.
struct Stopped {
  PartyName party;  // empty: it was stored without one
  ReleaseName release;
  Instant since;
  Instant ended;
  bool reused_name = false;  // its name had other migrations then
  bool is_last = true;       // see Suspension in vote_terms.h
  bool was_silent = false;   // `ended` is when a silent instance of the release, in any party, was counted as stopped
};

// What the gate says of one step.
struct GateView {
  std::size_t step = 0;  // its index in the plan
  std::set<ReleaseName> tolerates;
  std::vector<Running> holds;       // the instances that it would break
  std::vector<PartyName> blind;     // parties that name a release, but of which no instance has ever reported
  std::vector<PartyName> rejected;  // parties whose reports the daemon is refusing
  std::map<PartyName, std::string> rejected_from;  // the callers' addresses, where known
  std::vector<Stopped> suspended;                  // one for each party whose vote is suspended (vote_terms.h)
  std::set<ReleaseName> reused_names;              // of `holds`: names that are in use for different migrations
  Instant voted_at;  // when the deciding party arrived; set if the step has a hold, and the round is gathering
  std::optional<Stopped> hold_restarted_by;  // set if the hold started at its end, after the quorum
  std::optional<Instant> hold_ends;
  std::optional<Instant> opens_at;  // the end of the hold or of `unheard`, whichever is later
  Unheard unheard = Unheard::kNo;
  StepId stale_backfill;       // that the step depends on; a release that lacks it has run since it began
  bool unconfirmed = false;    // a party is unattended, `sees_old_code` is false, and no operator has checked
  bool sees_old_code = false;  // an instance that the step would break has reported at some time
  bool paused = false;
  bool overridden = false;  // an operator's override covers the step
  bool shut = false;        // by the gate's mode

  // Whether nothing would hold the step in the mode `enforce`.
  [[nodiscard]] bool clear() const { return !needs_action() && !opens_at && !paused; }
  // Whether something that time alone does not remove would hold it.
  [[nodiscard]] bool needs_action() const {
    return !holds.empty() || !blind.empty() || !rejected.empty() || !suspended.empty() || unconfirmed ||
           !stale_backfill.empty();
  }
  // Whether it is shut only until the instances have had time to report.
  [[nodiscard]] bool only_unheard() const {
    return shut && unheard != Unheard::kNo && !needs_action() && !hold_ends && !paused;
  }
  // Whether the step only waits for the end of its hold.
  [[nodiscard]] bool on_hold(GateMode mode) const {
    return hold_ends && !paused && (mode != GateMode::kEnforce || !needs_action());
  }
};
// Whether the hold was restarted by an instance that started after the quorum, unlike the last ones of a rollout.
inline bool has_old_code_returned(const GateView& view) {
  return view.hold_restarted_by && !view.hold_restarted_by->party.empty() &&
         view.hold_restarted_by->since > view.voted_at;
}
// Of the first step that is shut; failing that, of the first that is not clear, or else of the last gated step. The
// steps before `from` are left out.
GateView look_at_gate(const Record& record, const Round& round, Instant now, std::size_t from = 0);
// REQUIRES: the step is gated.
GateView look_at_step(const Record& record, const Round& round, std::size_t index, Instant now);
// Whether the gate has closed for the step that the round's applier was last allowed to start.
bool must_yield(const Record& record, const Round& round, Instant now);

// The length of the longest prefix that has its quorum and passes the gate, as gated_prefix() limits it.
std::size_t ready_steps(const Record& record, const Round& round, Instant now);

// Why the gate is not clear, as clauses without times of day; empty if it is.
std::vector<std::string> obstacles_of(const GateView& view);
// The same in one line.
std::string why_not_clear(const GateView& view);
// Its release, as the subject of a sentence.
std::string release_text(const Stopped& stopped);
// `address` is the caller's, and may be empty.
std::string rejection_text(const PartyName& party, const std::string& address);

// How a waiver names a step.
std::string tag_of(const Step& step);
std::string tag_of(const StepKey& up);
StepId step_of_tag(const std::string& tag);
// Removes steps that were applied from every waiver, and ends the waivers that have none left.
void end_waivers(ReleaseGate& gate, std::span<const Step> applied);
// The name has another set from now on: its past instances were of an unknown release.
void retire_release_name(ReleaseGate& gate, const ReleaseName& name);

std::string_view to_string(GateMode mode);

}  // namespace syzygy::round
