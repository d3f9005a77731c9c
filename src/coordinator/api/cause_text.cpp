#include "api/cause_text.h"

#include <algorithm>
#include <set>
#include <utility>

#include "api/release_status.h"
#include "base/join.h"
#include "base/name.h"
#include "base/shell.h"
#include "base/step_order.h"
#include "round/election.h"
#include "round/last_outcome.h"
#include "round/pause.h"
#include "round/view.h"

namespace syzygy::api {
namespace {

// One of two rounds whose plans differ, at the first difference.
struct PlanSide {
  const round::Round* owner = nullptr;
  const Step* step = nullptr;  // nullptr: the plan ends before the difference
  std::vector<const round::Member*> members;
};

PlanSide plan_side(const round::Round& r, std::vector<Step>::const_iterator step, const round::Round& other) {
  PlanSide side{&r, step == r.plan.steps.end() ? nullptr : &*step, {}};
  for (const round::Member& member : r.members) {
    // A party whose round has ended may have returned with the other plan.
    const bool holds_plan = round::is_final(r.state) ? round::counting_member(other, member.party) == nullptr
                                                     : member.standing == round::Standing::kLive;
    if (holds_plan) side.members.push_back(&member);
  }
  return side;
}

// "eu-west, us-east (client 1.2.0, 1.3.0)". Not every client sends its version.
std::string parties_and_clients(const PlanSide& side) {
  std::set<PartyName> parties;
  std::set<std::string> versions;
  for (const round::Member* member : side.members) {
    parties.insert(member->party);
    if (!member->client_version.empty() && versions.size() < kNamesInText) versions.insert(member->client_version);
  }
  const std::string clients = join_text(versions, ", ");
  return names_of(parties) + (clients.empty() ? "" : " (client " + clients + ")");
}

// Both plans have a step with this ID.
std::optional<std::string> classified_differently(const round::Record& record, PlanSide a, PlanSide b) {
  if (a.step->content != b.step->content || a.step->direction != b.step->direction) return std::nullopt;
  if (std::pair{b.step->stage, !b.step->atomic} < std::pair{a.step->stage, !a.step->atomic}) std::swap(a, b);
  const bool stages_differ = a.step->stage != b.step->stage;
  const bool modes_differ = a.step->atomic != b.step->atomic;
  const auto value = [&](const PlanSide& side) {
    std::string text = stages_differ ? "has stage " + std::string(to_string(side.step->stage)) : "";
    if (stages_differ && modes_differ) text += " and ";
    if (modes_differ) text += side.step->atomic ? "runs in a transaction" : "runs without a transaction";
    return text + " for " + parties_and_clients(side);
  };
  const std::string advice =
      modes_differ ? "use the same client build (see syzygy --version) and settings for this migration in all regions"
                   : kStageAdvice;
  return "step " + step_called(record, *a.owner, a.step->id) + " has the same checksum in both plans; it " + value(a) +
         ", but " + value(b) + "; " + advice;
}

// A plan for one stage omits the steps of the other stage, so a different stage looks like a missing migration.
std::optional<std::string> omitted_from_stage(const round::Record& record, const PlanSide& with,
                                              const PlanSide& without) {
  const Step& step = *with.step;
  const Plan& other = without.owner->plan;
  if (other.stage == PlanStage::kAll || step.direction != Direction::kUp ||
      std::ranges::find(other.steps, step.id, &Step::id) != other.steps.end()) {
    return std::nullopt;
  }
  bool shipped = false;
  for (const round::Member* member : without.members) {
    const round::Release* release = record.catalog->find(member->release);
    if (release != nullptr && release->exact) {
      if (!record.catalog->contains(release->steps, round::key_of(step))) return std::nullopt;
      shipped = true;
    } else if (record.ballots.contains(member->party)) {
      return std::nullopt;  // a vote counts for a migration whatever its stage, so this party lacks it
    }
  }
  const std::string text = "step " + step_called(record, *with.owner, step.id) + " is in the " +
                           std::string(to_string(other.stage)) + " plan of " + parties_and_clients(with) +
                           ", but not in that of " + parties_and_clients(without);
  return text +
         (shipped ? ", whose release has the same migration; check --to, and " : "; deploy the same migrations, and ") +
         kStageAdvice;
}

}  // namespace

std::string count_of(std::size_t n, const char* one, const char* many) {
  return std::to_string(n) + " " + (n == 1 ? one : many);
}

std::string rough_duration(Duration duration) {
  const std::int64_t seconds = (duration.count() + 999) / 1'000;
  const std::int64_t minutes = (seconds + 30) / 60;
  if (seconds < 100) return std::to_string(seconds) + " s";
  if (minutes < 100) return std::to_string(minutes) + " min";
  return std::to_string(minutes / 60) + " h" + (minutes % 60 == 0 ? "" : " " + std::to_string(minutes % 60) + " min");
}

std::string with_stop(std::string text) {
  while (text.ends_with(' ')) text.pop_back();
  if (!text.empty() && text.back() != '.' && text.back() != '?' && text.back() != '!') text += '.';
  return text;
}

std::string step_called(const round::Record& record, const round::Round& r, const StepId& id) {
  const auto step = std::ranges::find(r.plan.steps, id, &Step::id);
  const std::string name = step == r.plan.steps.end() ? "" : round::name_of(record, *step);
  return name.empty() ? id.value : name;
}

std::optional<std::string> classification_difference(const round::Record& record, const round::Round& a,
                                                     const round::Round& b) {
  if (a.plan.stage != b.plan.stage || a.plan.opaque || b.plan.opaque ||
      a.plan.on_applier_lost != b.plan.on_applier_lost) {
    return std::nullopt;
  }
  const auto [in_a, in_b] = std::ranges::mismatch(a.plan.steps, b.plan.steps);
  PlanSide first = plan_side(a, in_a, b);
  PlanSide second = plan_side(b, in_b, a);
  if (first.step == nullptr ||
      (second.step != nullptr && compare_ids(second.step->id.value, first.step->id.value) < 0)) {
    std::swap(first, second);
  }
  if (first.step == nullptr || first.members.empty() || second.members.empty()) return std::nullopt;
  if (second.step != nullptr && second.step->id == first.step->id) return classified_differently(record, first, second);
  return omitted_from_stage(record, first, second);
}

bool has_timed_out(const round::Record& record, const round::Round& r, const round::Member& member) {
  // A retired round has only its standings to say so (round/last_outcome.cpp).
  const bool is_past = record.past && &r == &*record.past;
  return is_past ? member.standing == round::Standing::kLive : round::waited_until_deadline(r, member);
}

std::map<PartyName, std::string> parties_with_other_plan(const round::Record& record, const round::Round& r) {
  std::map<PartyName, std::string> parties;
  const auto add = [&](const round::Round& other) {
    if (other.state != round::State::kExpired || other.hash == r.hash || other.plan.stage != r.plan.stage) return;
    const std::string difference =
        classification_difference(record, r, other).value_or(round::first_difference(r.plan, other.plan));
    for (const round::Member& member : other.members) {
      if (has_timed_out(record, other, member)) parties.try_emplace(member.party, difference);
    }
  };
  for (const round::Round& other : record.rounds) add(other);
  if (record.past) add(*record.past);
  const bool is_past = record.past && &r == &*record.past;  // then it also lists the parties that were missing
  for (const round::Member& member : r.members) {
    if (!is_past || member.standing == round::Standing::kLive) parties.erase(member.party);
  }
  return parties;
}

std::set<PartyName> departed_parties(const round::Record& record, const round::Round& r) {
  std::set<PartyName> parties;
  const auto add_timed_out = [&](const round::Round& other) {
    if (&other == &r || other.state != round::State::kExpired || other.hash != r.hash) return;
    for (const round::Member& member : other.members) {
      if (has_timed_out(record, other, member)) parties.insert(member.party);
    }
  };
  std::ranges::for_each(record.rounds, add_timed_out);
  if (record.past) add_timed_out(*record.past);
  if (r.state != round::State::kGathering) return parties;
  for (const round::Member& member : r.members) {
    // One whose lease ended before its deadline may be down.
    const bool has_lapsed_in_time =
        member.standing == round::Standing::kLapsed && member.deadline <= member.lease_until;
    const bool has_left = member.standing == round::Standing::kLeft || has_lapsed_in_time;
    if (has_left && member.vote_until == Instant{}) parties.insert(member.party);
  }
  return parties;
}

NextCommand suggest(std::vector<std::string> arguments, std::string does) {
  std::string command = "syzygy";
  for (const std::string& argument : arguments) {
    command += " " + (argument == kReasonPlaceholder ? "\"" + argument + "\"" : for_shell(escape_controls(argument)));
  }
  return {std::move(command), std::move(does), std::move(arguments)};
}

NextCommand suggest_excuse(const round::Record& record, const PartyName& party) {
  std::vector<std::string> arguments{"target", "excuse", record.target.value, party.value,
                                     "--for",  "2h",     "--reason",          kReasonPlaceholder};
  if (!round::known_parties(record).contains(party)) arguments.emplace_back("--new-name");
  return suggest(std::move(arguments), excuse_warning(record, party) + " Only if no old code runs in " + party.value +
                                           ", continue without it");
}

NextCommand suggest_inspection(const round::Record& record, std::string does) {
  return suggest({"presence", "--target", record.target.value}, std::move(does));
}

NextCommand suggest_gate_change(const round::Record& record, std::vector<std::string> arguments, std::string does) {
  arguments.insert(arguments.begin(), "presence");
  arguments.insert(arguments.end(), {"--target", record.target.value, "--reason", kReasonPlaceholder});
  return suggest(std::move(arguments), std::move(does));
}

std::string pause_text(const round::Record& record) {
  const round::Waiver& pause = *record.gate.paused;
  return "Post-deploy migrations are paused" + (round::holds_only_votes(pause) ? ", because " + pause.reason : "") +
         ".";
}

NextCommand suggest_resume(const round::Record& record) {
  const round::Waiver& pause = *record.gate.paused;
  const char* when = "When the incident is over";
  if (round::follows_revert(pause))
    when = "Once every region has deployed a release that withdraws or corrects the migration";
  if (round::follows_store_loss(pause)) when = "After checking that no pause or revert was in effect before the loss";
  NextCommand resume = suggest_gate_change(record, {"gate", "--resume"}, when);
  resume.recommended = true;
  return resume;
}

void offer_resume(const round::Record& record, Cause& cause) {
  cause.label = "Paused";
  if (round::follows_store_loss(*record.gate.paused)) cause.attention = Attention::kNeedsSomebody;
  cause.next = {suggest_inspection(record, "List the releases and instances in each region"), suggest_resume(record)};
}

}  // namespace syzygy::api
