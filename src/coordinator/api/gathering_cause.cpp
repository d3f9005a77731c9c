// The cause of a gathering round: which parties are missing and why, or what holds a round that has its quorum.
#include <algorithm>
#include <ranges>
#include <set>
#include <utility>

#include "api/cause_text.h"
#include "api/release_status.h"
#include "base/join.h"
#include "base/name.h"
#include "base/release_name.h"
#include "base/step_order.h"
#include "round/deployers.h"
#include "round/election.h"
#include "round/expiry.h"
#include "round/gate.h"
#include "round/last_outcome.h"
#include "round/pause.h"
#include "round/relayed.h"
#include "round/rules.h"
#include "round/support.h"
#include "round/view.h"

namespace syzygy::api {
namespace {

// After this long, a routine wait needs an operator.
constexpr Duration kRolloutEndsWithin = std::chrono::hours{1};  // of the last region's vote

class Gathering {
 public:
  Gathering(const round::Record& record, const round::Round& r) : record_(record), r_(r) {}

  Cause cause() && {
    out_.attention = Attention::kWaits;
    out_.since = r_.opened_at;
    out_.here = round::counted(record_, r_);
    std::size_t votes = 0;
    for (const round::Member& member : r_.members) {
      if (member.standing != round::Standing::kLive) continue;
      const Instant ends = member.absent ? member.vote_until : member.deadline;
      if (!round::is_unlimited(ends, record_.now)) out_.gives_up_at = std::min(out_.gives_up_at.value_or(ends), ends);
    }
    const std::set<PartyName> suspended = suspended_parties();
    for (const PartyName& party : out_.here) {
      const round::Member* member = round::counting_member(r_, party);
      if (member == nullptr || member->absent) has_votes_ = true;
      if ((member == nullptr || member->vote_until != Instant{}) && !suspended.contains(party)) ++votes;
    }
    if (votes > 0) out_.counts.push_back(std::to_string(votes) + " voted");
    if (!suspended.empty()) out_.counts.push_back(std::to_string(suspended.size()) + " suspended");
    if (round::voted_steps(record_, r_) > 0) {
      has_quorum();
    } else {
      lacks_quorum();
    }
    std::erase_if(out_.here, [&](const PartyName& party) { return suspended.contains(party); });
    return std::move(out_);
  }

 private:
  [[nodiscard]] std::string name_of(std::size_t step) const { return step_called(record_, r_, r_.plan.steps[step].id); }

  // A vote is suspended only where old code closes the gate.
  [[nodiscard]] std::set<PartyName> suspended_parties() const {
    std::set<PartyName> parties;
    if (record_.gate.mode != round::GateMode::kEnforce) return parties;
    const round::GateView gate = round::look_at_gate(record_, r_, record_.now);
    for (const round::Stopped& last : gate.suspended) parties.insert(last.party);
    if (gate.holds.empty()) return parties;
    const std::set<ReleaseName> named = round::named_releases(record_, r_);
    for (const round::Support::Backer& backer : round::Support(record_, r_).of(gate.step)) {
      const round::Member& voter = *backer.member;
      if (std::ranges::count(gate.holds, voter.party, &round::Running::party) == 0) continue;
      if (!round::suspending_release(record_, voter, {r_.plan, r_.plan.steps[gate.step], named}).empty())
        parties.insert(voter.party);
    }
    return parties;
  }

  void has_quorum() {
    const round::Round* holder = round::holder(record_);
    const std::size_t ready = round::ready_steps(record_, r_, record_.now);
    if (record_.resync) {
      out_.add("The regions are ready; waiting for the target to resynchronise.");
    } else if (holder != nullptr) {
      out_.add("The regions are ready; waiting for another run of this target, which is " +
               std::string(round::to_string(holder->state)) + ".");
    } else if (ready > 0 && std::ranges::none_of(r_.members, round::is_present)) {
      ready_without_process(ready);
    } else if (ready > 0 && round::first_applier(record_, r_, record_.now) == nullptr) {
      out_.attention = Attention::kNeedsSomebody;
      out_.add("The regions are ready, but none can apply.");
      out_.add("Run one of the pipelines without --voter-only.");
    } else if (const round::GateView gate = round::look_at_gate(record_, r_, record_.now); gate.shut) {
      gated(gate);
    } else if (!round::quorum_complete(record_, r_)) {
      lacks_quorum();
    } else {
      out_.add("The regions are ready.");
    }
  }

  void ready_without_process(std::size_t ready) {
    const char* next = "The next migrate --post-deploy in any region, such as a scheduled one, applies it.";
    if (!round::takes_ballots(r_.plan)) {
      out_.attention = Attention::kNeedsSomebody;
      next = "Run the same migrate command again in any region.";
    } else if (ready_since() + kScheduleRunsWithin <= record_.now) {
      out_.attention = Attention::kNeedsSomebody;
      next = "No scheduled run has applied it. Run migrate --post-deploy in any region, and check the schedule.";
    }
    out_.add("Ready to apply" + (ready < r_.plan.steps.size() ? " up to " + name_of(ready - 1) : "") +
             ", but no process is waiting.");
    out_.add(next);
    // Not every client accepts a prefix, so what holds the later steps must be shown too.
    const round::GateView gate = round::look_at_gate(record_, r_, record_.now);
    if (gate.shut && gate.needs_action() && gate.step < round::voted_steps(record_, r_)) gated(gate);
    out_.label = "Ready";
  }

  // The last time at which the first step was not ready. Any post-deploy run since then would have applied it.
  [[nodiscard]] Instant ready_since() const {
    const round::GateView from_start = round::look_at_gate(record_, r_, Instant{});
    Instant since = std::max(r_.opened_at, from_start.hold_ends.value_or(Instant{}));
    for (const auto& [party, ballot] : record_.ballots) since = std::max(since, ballot.voter.joined_at);
    for (const auto& [release, at] : record_.gate.gone) {
      if (round::breaks(record_, r_.plan, r_.plan.steps.front(), {}, release)) since = std::max(since, at);
    }
    return since;
  }

  // Old instances usually outlive the last vote by minutes.
  void await_rollout(const round::GateView& gate, const std::set<PartyName>& live) {
    const bool overdue = round::Support(record_, r_).deciding(gate.step).at + kRolloutEndsWithin <= record_.now;
    if (overdue && !gate.paused) {
      out_.attention = Attention::kNeedsSomebody;
      out_.add("Finish the rollout in " + names_of(live) + ".");
    } else {
      out_.add("Waiting for the rollout in " + names_of(live) + " to finish.");
    }
  }

  void on_hold(const round::GateView& gate) {
    out_.label = "On hold";
    // The clients print that time just above, in the reader's time zone.
    const auto summary = record_.annex.summaries.find(round::key_of(r_.plan.steps[gate.step]));
    const std::string change = summary == record_.annex.summaries.end() || summary->second.empty()
                                   ? name_of(gate.step)
                                   : r_.plan.steps[gate.step].id.value + " (" + summary->second + ")";
    out_.add("Migration " + change + " can be applied when the hold ends.");
    if (round::has_old_code_returned(gate)) {
      const round::Stopped& old = *gate.hold_restarted_by;
      out_.add("It was restarted, because " + round::release_text(old) + " ran again in " + old.party.value +
               ". If a job there still uses that image, update it.");
    }
    if (std::ranges::none_of(r_.members, round::is_present)) {
      out_.add("No process is waiting, so the first post-deploy run after that applies it.");
    } else if (!round::has_old_code_returned(gate)) {
      out_.add("No action is needed.");
    }
    out_.next_attempt_at = gate.opens_at;
    offer({"gate", "--pause"}, "During an incident, pause to keep a rollback possible");
  }

  // For a step that waits for something besides its hold. Only screens get this; the text is long enough.
  void mention_hold(const round::GateView& gate, bool has_begun) {
    Duration hold{0};
    for (const round::Support::Backer& backer : round::Support(record_, r_).of(gate.step)) {
      hold = std::max(hold, backer.member->hold);
    }
    if (hold.count() == 0 || (has_begun && !gate.hold_ends)) return;
    out_.sentences.push_back(
        escape_controls(name_of(gate.step) + " also has a hold of " + rough_duration(hold) +
                        (has_begun ? ", which has not ended."
                                   : ", which starts once all regions are ready and old code has stopped.")));
  }

  void explain_suspension(const round::GateView& gate) {
    if (round::needs_deployed(record_, gate.suspended.front().party) && !r_.plan.opaque) {
      out_.add("A suspended vote counts again once its pipeline votes with --deployed.");
      return;
    }
    out_.add(std::string("A suspended vote counts again once the newer release runs there alone") +
             (r_.plan.opaque ? "." : ", or its pipeline votes with --deployed."));
  }

  // The host of an instance names its command or its database connection, which an operator needs to find it.
  void locate_instances(const round::GateView& gate) {
    std::set<std::string> relayed;
    std::set<std::string> silent;
    for (const auto& [instance, presence] : record_.gate.presences.all()) {
      const auto is_its_group = [&seen = presence](const round::Running& group) {
        return group.party == seen.party && group.release == seen.release;
      };
      if (presence.host.empty() || std::ranges::none_of(gate.holds, is_its_group)) continue;
      if (round::is_relayed(instance)) {
        relayed.insert(abbreviated(presence.release) + " in " + presence.party.value +
                       " cannot report, and was last seen as " + presence.host +
                       ". Each post-deploy run checks whether it has stopped.");
      } else if (presence.silent) {
        silent.insert(presence.host);
      }
    }
    for (const std::string& sentence : first_few(relayed)) out_.add(sentence);
    if (silent.empty()) return;
    out_.sentences.push_back(escape_controls("Last heard from: " + join_text(first_few(silent), ", ") +
                                             (silent.size() > kCommandsPerKind ? " and others." : ".")));
  }

  void gated(const round::GateView& gate) {
    out_.step = r_.plan.steps[gate.step].id.value;
    if (gate.on_hold(record_.gate.mode)) {
      on_hold(gate);
      return;
    }
    if (gate.paused) out_.label = "Paused";
    out_.add("The release gate holds " + name_of(gate.step), round::obstacles_of(gate));
    if (gate.paused && round::holds_only_votes(*record_.gate.paused))
      out_.add(with_stop("The pause began when " + record_.gate.paused->reason));
    if (gate.paused && round::follows_store_loss(*record_.gate.paused)) out_.attention = Attention::kNeedsSomebody;
    mention_hold(gate, gate.holds.empty() && gate.suspended.empty());
    if (!gate.needs_action() && !gate.paused) {
      out_.next_attempt_at = gate.opens_at;
      return;
    }
    std::set<PartyName> live;
    std::set<PartyName> silent;
    std::set<ReleaseName> unknown;
    for (const round::Running& running : gate.holds) {
      (running.live > 0 ? live : silent).insert(running.party);
      if (running.live > 0 && record_.catalog->find(running.release) == nullptr) unknown.insert(running.release);
    }
    for (const RegionRollback& rollback : rollbacks_of(record_)) live.erase(rollback.party);
    if (!live.empty()) await_rollout(gate, live);
    locate_instances(gate);
    if (!gate.reused_names.empty()) {
      out_.add(
          "If an image has that name by mistake, stop it, and restart any instance that then still holds the gate.");
    }
    if (!gate.suspended.empty()) explain_suspension(gate);
    if (!gate.rejected.empty()) out_.add("Check the sidecars' token and the daemon's log.");
    if (!gate.stale_backfill.empty()) out_.attention = Attention::kNeedsSomebody;
    const bool expires = round::expiry_of(record_).count() > 0;
    if (std::ranges::any_of(gate.holds, [](const round::Running& running) { return running.silent > 0; })) {
      out_.add(expires ? "Silent instances expire without any action."
                       : "With --expire-after, silent instances count as stopped, even one that is only cut off "
                         "from the daemon and still needs the old schema.");
      if (!expires) out_.sentences.pop_back();  // a screen has this beside the command
    }
    if ((!silent.empty() && !expires) || !gate.blind.empty() || !gate.rejected.empty() || gate.unconfirmed) {
      out_.attention = Attention::kNeedsSomebody;
    }
    if (!live.empty() && !gate.paused && out_.attention == Attention::kWaits) out_.label = "Rolling out";
    if (!gate.suspended.empty() && !gate.paused)
      out_.label = out_.attention == Attention::kWaits ? "Suspended" : "Action required";
    offer_remedies(gate, silent, unknown);
  }

  // `silent`: the parties with a release whose instances are all silent. `unknown`: the running releases without a
  // manifest.
  void offer_remedies(const round::GateView& gate, const std::set<PartyName>& silent,
                      const std::set<ReleaseName>& unknown) {
    const StepId& backfill = gate.stale_backfill;
    out_.next.push_back(suggest_inspection(record_, "List the releases and instances in each region"));
    if (gate.paused) out_.next.push_back(suggest_resume(record_));
    for (const PartyName& party : first_few(silent)) {
      offer({"confirm-gone", party.value},
            "After checking that the silent instances in " + party.value + " have stopped");
    }
    if (!silent.empty() && round::expiry_of(record_).count() == 0) {
      offer({"gate", "--expire-after", "1h"},
            "If crashes are routine, and no network partition lasts that long (an instance that is only cut off "
            "expires too)");
    }
    for (const PartyName& party : first_few(gate.blind)) {
      offer({"exempt", party.value, "--for", "24h"}, "After checking that no old code is running in " + party.value);
    }
    if (!backfill.empty()) {
      offer({"gate", "--confirm-backfill", backfill.value},
            "After running the statement of " + backfill.value + " again, or checking that no row needs it");
    }
    if (gate.unconfirmed) {
      offer({"confirm-gone", "--unreported"}, "After checking that the previous release has stopped in every region");
    }
    if (out_.next.size() > 1) out_.next[1].recommended = true;  // the first remedy; those below are only guesses
    for (const ReleaseName& release : first_few(unknown)) {
      offer({"compatible", release.value},
            "Only if " + abbreviated(release) + " is another service that this does not break");
    }
  }

  template <class Names>
  static std::vector<typename Names::value_type> first_few(const Names& names) {
    return {names.begin(),
            std::next(names.begin(), static_cast<std::ptrdiff_t>(std::min(names.size(), kCommandsPerKind)))};
  }

  void offer(std::vector<std::string> arguments, std::string does) {
    out_.next.push_back(suggest_gate_change(record_, std::move(arguments), std::move(does)));
  }

  void lacks_quorum() {
    here_.insert(out_.here.begin(), out_.here.end());
    std::size_t needed = r_.effective.parties;
    if (const round::Ballot* larger = round::Support(record_, r_).unmet(r_.plan.steps.size() - 1)) {
      const round::Quorum quorum = round::effective_quorum(record_, larger->asked);
      if (quorum != r_.effective) {
        needed = std::max<std::size_t>(needed, quorum.parties);
        because("The vote of " + larger->voter.party.value + " requires a quorum of " + round::describe(quorum) + ".");
      }
    }
    const std::size_t lacks = needed > here_.size() ? needed - here_.size() : 0;
    const std::set<PartyName> usual = round::usual_parties(record_, r_);
    std::set<PartyName> absent = expected(usual, lacks);
    explain_divergence();
    explain_departures();
    explain_visits();
    const bool is_outvoted =
        explain_earlier_plans(absent) + explained_.size() >= std::max<std::size_t>(here_.size(), 1);
    const std::set<PartyName> departed = explain_timeouts();
    for (const PartyName& party : explained_) absent.erase(party);
    const std::size_t unexplained = lacks > explained_.size() ? lacks - explained_.size() : 0;
    if (unexplained > 0) out_.counts.insert(out_.counts.begin(), std::to_string(unexplained) + " missing");
    out_.missing.assign(absent.begin(), absent.end());
    out_.missing_unnamed = unexplained > absent.size() ? unexplained - absent.size() : 0;
    const bool paused = round::is_gated(r_.plan) && has_votes_ && round::is_paused(record_, r_);
    if (paused) out_.add(pause_text(record_));
    explain_wait(unexplained);
    for (const std::string& reason : reasons_) out_.add(reason);
    if (round::is_gated(r_.plan)) mention_hold(round::look_at_gate(record_, r_, record_.now), false);
    if (unexplained == 0 && explained_.size() > converging_) out_.attention = Attention::kNeedsSomebody;  // none is due
    if (has_votes_ && round::is_gated(r_.plan) && out_.attention == Attention::kWaits) out_.label = "Rolling out";
    if (paused) return offer_resume(record_, out_);

    std::vector<PartyName> excusable(absent.begin(), absent.end());
    excusable.insert(excusable.end(), explained_.begin(), explained_.end());
    if (!excusable.empty() && round::is_gated(r_.plan) && (has_votes_ || !record_.gate.reporters.empty())) {
      out_.next.push_back(suggest_inspection(record_, "See which release each region runs and has voted for"));
    }
    if (is_outvoted) return;  // going on alone would apply a plan that the other regions may never be able to follow
    std::erase_if(excusable,
                  [&](const PartyName& party) { return departed.contains(party) || !may_be_down(record_, party); });
    for (const PartyName& party : first_few(excusable)) out_.next.push_back(suggest_excuse(record_, party));
  }

  // The parties that are probably the missing ones.
  [[nodiscard]] std::set<PartyName> expected(const std::set<PartyName>& usual, std::size_t lacks) const {
    const auto not_here = [&](std::set<PartyName> parties) {
      std::erase_if(parties,
                    [&](const PartyName& one) { return here_.contains(one) || record_.excuses.contains(one); });
      return parties;
    };
    if (!r_.effective.roster.empty()) return not_here(r_.effective.roster);
    std::set<PartyName> absent = not_here(usual);
    // If regions deploy one after another, the previous round had one party. Use all known names if their number fits.
    if (absent.size() < lacks) {
      if (auto known = not_here(round::known_parties(record_)); known.size() == lacks) return known;
    }
    return absent;
  }

  void because(const std::string& text) { reasons_.push_back(text); }

  void explain_divergence() {
    for (const RoundId& id : r_.diverged) {
      const auto other = std::ranges::find(record_.rounds, id, &round::Round::id);
      if (other == record_.rounds.end()) continue;
      std::vector<PartyName> there;
      for (const PartyName& party : round::counted(record_, *other)) {
        if (!here_.contains(party) && explained_.insert(party).second) there.push_back(party);
      }
      if (there.empty()) continue;
      // The majority comes first, so that both rounds give the same text.
      std::pair sides{with_release(r_, out_.here), with_release(*other, there)};
      if (out_.here.size() < there.size()) std::swap(sides.first, sides.second);
      const auto of_settings = classification_difference(record_, r_, *other);
      // As while a release that withdraws a migration replaces the one that has it.
      const bool converges = !of_settings && are_other_releases(r_, *other);
      if (converges) converging_ += there.size();
      const char* advice = converges ? ". They will agree once all regions run one release"
                                     : ". Deploy the same migrations in all regions";
      because("The plans of " + sides.first + " and of " + sides.second +
              " differ: " + of_settings.value_or(round::first_difference(r_.plan, other->plan) + advice) + ".");
      out_.counts.push_back(std::to_string(there.size()) + " with a different plan");
    }
  }

  // The release for which all members that count have voted; empty if there is none.
  static ReleaseName voted_release(const round::Round& r) {
    std::set<ReleaseName> releases;
    for (const round::Member& member : r.members) {
      if (member.standing != round::Standing::kLive) continue;
      releases.insert(member.vote_until == Instant{} ? ReleaseName{} : member.release);
    }
    return releases.size() == 1 ? *releases.begin() : ReleaseName{};
  }

  static bool are_other_releases(const round::Round& a, const round::Round& b) {
    const ReleaseName first = voted_release(a);
    const ReleaseName second = voted_release(b);
    return !first.empty() && !second.empty() && first != second;
  }

  static std::string with_release(const round::Round& r, const std::vector<PartyName>& parties) {
    std::set<std::string> releases;
    for (const PartyName& party : parties) {
      const round::Member* member = round::counting_member(r, party);
      if (member != nullptr && !member->release.empty()) releases.insert(member->release.value);
    }
    return names_of(parties) + (releases.size() == 1 ? " (release " + abbreviated(*releases.begin()) + ")" : "");
  }

  // A region that votes or reports may be a release behind, which is routine.
  [[nodiscard]] bool is_behind(const PartyName& party) const {
    return has_votes_ && (record_.ballots.contains(party) || record_.gate.reporters.contains(party));
  }

  void explain_departures() {
    for (const round::Round& other : record_.rounds) {
      if (other.state != round::State::kExpired || other.hash == r_.hash || other.ended_at < r_.opened_at) continue;
      for (const round::Member& member : other.members) {
        if (here_.contains(member.party) || is_behind(member.party) || !explained_.insert(member.party).second)
          continue;
        because(member.party.value + " joined with a different plan and left: " +
                classification_difference(record_, r_, other).value_or(round::first_difference(r_.plan, other.plan)) +
                ".");
        out_.counts.emplace_back("1 joined with a different plan and left");
      }
    }
  }

  // Returns how many of the `absent` parties had another plan before this round opened. They may since have changed it.
  std::size_t explain_earlier_plans(const std::set<PartyName>& absent) {
    auto others = parties_with_other_plan(record_, r_);
    std::erase_if(others, [&](const auto& entry) {
      return !absent.contains(entry.first) || explained_.contains(entry.first) || is_behind(entry.first);
    });
    if (others.empty()) return 0;
    because(names_of(std::views::keys(others)) + " last joined with a different plan: " + others.begin()->second + ".");
    return others.size();
  }

  // Returns the parties that it has explained. Voters come and go routinely.
  std::set<PartyName> explain_timeouts() {
    if (has_votes_) return {};
    std::set<PartyName> departed = departed_parties(record_, r_);
    std::erase_if(departed, [&](const PartyName& party) {
      const bool would_count =
          !record_.excuses.contains(party) && (r_.effective.roster.empty() || r_.effective.roster.contains(party));
      return !would_count || here_.contains(party) || explained_.contains(party);
    });
    if (departed.empty()) return departed;
    because(names_of(departed) + " joined and stopped waiting. Run " +
            (departed.size() == 1 ? "its pipeline" : "their pipelines") + " again.");
    out_.counts.push_back(std::to_string(departed.size()) + " stopped waiting");
    out_.departed.assign(departed.begin(), departed.end());
    explained_.insert(departed.begin(), departed.end());
    return departed;
  }

  void explain_visits() {
    for (const auto& [party, visit] : record_.visits) {
      if (here_.contains(party) || explained_.contains(party) || visit.at < r_.opened_at) continue;
      const bool has_steps = compare_ids(visit.last_step, r_.plan.steps.back().id.value) >= 0;
      if (has_steps && r_.plan.stage == PlanStage::kPreDeploy && !r_.plan.opaque && round::is_forward(r_.plan)) {
        explained_.insert(party);
        because(party.value + " had nothing pending although it has migrations up to " + visit.last_step + ", so " +
                name_of(0) + " may have another stage there; " + kStageAdvice + ".");
        out_.counts.emplace_back("1 with nothing pending in this stage");
        continue;
      }
      if (is_behind(party)) continue;
      // It found its pre-deploy steps applied, and will return for these.
      if (has_votes_ && has_steps) continue;
      explained_.insert(party);
      const std::string newest = visit.last_step.empty() ? "" : " (its newest migration is " + visit.last_step + ")";
      because(party.value + " had nothing pending" + newest + "; it may be running an older image.");
      out_.counts.push_back("1 with an older image" + newest);
    }
  }

  // "v42 is live in 1 of 3 regions. Waiting for regions ap, us to deploy it and vote."
  // REQUIRES: all missing parties are named.
  void explain_rollout(const ReleaseName& release) {
    std::set<PartyName> live = here_;
    const std::vector<round::Running> running = round::running(record_.gate);
    for (const round::Running& group : running) {
      if (group.live > 0) live.erase(group.party);
    }
    for (const round::Running& group : running) {
      if (group.live > 0 && group.release == release) live.insert(group.party);
    }
    for (const round::Running& group : running) {  // a canary is not a deployment
      if (group.live > 0 && round::breaks(record_, r_.plan, r_.plan.steps.back(), {release}, group.release)) {
        live.erase(group.party);
      }
    }
    std::set<PartyName> all = here_;
    all.insert(out_.missing.begin(), out_.missing.end());
    std::erase_if(live, [&](const PartyName& party) { return !all.contains(party); });
    const bool deployed =
        std::ranges::all_of(out_.missing, [&](const PartyName& party) { return live.contains(party); });
    out_.add(abbreviated(release) + " is live in " + std::to_string(live.size()) + " of " + std::to_string(all.size()) +
             " regions.");
    out_.add((out_.missing.size() == 1 ? "Waiting for region " : "Waiting for regions ") + names_of(out_.missing) +
             " to " + (deployed ? "vote for it." : "deploy it and vote."));
  }

  void explain_wait(std::size_t count) {
    if (count == 0) return;
    const ReleaseName release = round::is_gated(r_.plan) ? voted_release(r_) : ReleaseName{};
    const auto deploys = [&](const PartyName& party) {  // unlike an approver
      return record_.gate.reporters.contains(party) || record_.visits.contains(party);
    };
    if (!release.empty() && out_.missing.size() == count && explained_.empty() &&
        std::ranges::all_of(out_.missing, deploys)) {
      return explain_rollout(release);
    }
    out_.add(waiting_for(count));
  }

  [[nodiscard]] std::string waiting_for(std::size_t count) const {
    const std::string start = has_votes_ ? "Waiting for votes from " : "Waiting for ";
    if (out_.missing.empty()) return start + count_of(count, "more region", "more regions") + ".";
    if (out_.missing.size() > count) return start + std::to_string(count) + " of " + names_of(out_.missing) + ".";
    return start + names_of(out_.missing) +
           (out_.missing_unnamed > 0 ? " and " + std::to_string(out_.missing_unnamed) + " more" : "") + ".";
  }

  const round::Record& record_;
  const round::Round& r_;
  bool has_votes_ = false;  // a party counts without a process
  std::set<PartyName> here_;
  std::set<PartyName> explained_;  // missing for a known reason
  std::size_t converging_ = 0;     // of those, how many only have another release
  std::vector<std::string> reasons_;
  Cause out_;
};

}  // namespace

Cause gathering_cause(const round::Record& record, const round::Round& r) { return Gathering(record, r).cause(); }

}  // namespace syzygy::api
