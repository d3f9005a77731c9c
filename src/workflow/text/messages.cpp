#include "workflow/text/messages.h"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>
#include <ctime>

#include "base/join.h"
#include "base/name.h"
#include "base/release_name.h"

namespace syzygy::workflow {
namespace {

// Escapes text from other processes before it reaches the terminal.
std::string safe(const std::string& text) { return escape_controls(text); }

std::vector<std::string> counted(const v1::Round& round) {
  std::vector<std::string> names;
  for (const auto& member : round.members()) {
    if (member.standing() == v1::Member::STANDING_COUNTED) names.push_back(safe(member.party()));
  }
  return names;
}

template <class Names>
std::string listed(const Names& names) {
  std::string text;
  for (int i = 0; i < names.size(); ++i)
    text += (i == 0 ? "" : i + 1 == names.size() ? " and " : ", ") + escape_controls(names[i]);
  return text;
}

// A region that came and stopped waiting is not missing.
std::string missing_text(const v1::Round& round) {
  const v1::Cause& cause = round.cause();
  std::vector<std::string> names(round.missing().begin(), round.missing().end());
  std::erase_if(names, [&](const std::string& name) { return std::ranges::count(cause.departed(), name) > 0; });
  if (!names.empty()) return "missing " + joined(names);
  const int lacks =
      static_cast<int>(round.quorum().parties()) - static_cast<int>(round.present()) - cause.departed_size();
  if (lacks <= 0) return "";
  // Without a roster, the daemon infers the names from the previous round.
  return "missing " + (cause.missing_size() == lacks ? joined({cause.missing().begin(), cause.missing().end()})
                                                     : std::to_string(lacks));
}

std::string step_text(const v1::Round& round) {
  if (!round.has_progress()) return {};
  const auto& p = round.progress();
  std::string text = fmt::format("step {} of {}", p.step_index() + 1, std::max<int>(round.plan().steps_size(), 1));
  if (!p.step_id().empty()) text += " (" + safe(p.step_id()) + ")";
  if (!p.note().empty()) text += ": " + safe(p.note());
  return text;
}

std::string gathering_line(const v1::Target& target, const v1::Round& round) {
  const auto names = counted(round);
  const auto needed = round.quorum().parties();
  std::string line = round.present() > needed ? fmt::format("{} here, {} needed", round.present(), needed)
                                              : fmt::format("{} of {} here", round.present(), needed);
  if (!names.empty()) line += ": " + joined(names);
  if (const std::string absent = missing_text(round); !absent.empty()) line += "; " + absent;
  if (!round.cause().departed().empty()) line += "; " + listed(round.cause().departed()) + " stopped waiting";
  std::vector<std::string> visitors;
  for (const auto& visit : target.visits()) {
    if (std::ranges::find(names, safe(visit.party())) == names.end() &&
        visit.at().seconds() >= round.opened_at().seconds()) {
      visitors.push_back(safe(visit.party()) +
                         (visit.last_step().empty() ? "" : " (has migrations up to " + safe(visit.last_step()) + ")"));
    }
  }
  if (!visitors.empty()) line += "; ran with nothing pending: " + joined(visitors);
  for (const auto& d : round.diverged()) {
    line += "; plan differs from " + joined({d.other_parties().begin(), d.other_parties().end()}) + ": " +
            safe(d.first_difference());
  }
  if (!round.waits_for().empty()) line += "; waiting: " + safe(round.waits_for());
  if (round.gate().on_hold()) line += "; the hold ends at " + time_text(round.gate().opens_at());
  return line;
}

// " (the event's text)", if it has one.
std::string in_parentheses(const v1::Event& event) {
  const std::string text = safe(event.text());
  return text.empty() ? "" : " (" + text + ")";
}

std::string by_actor(const v1::Event& event) { return event.actor().empty() ? "" : ", by " + safe(event.actor()); }

// Each of the three returns nullopt for an event of another kind.
std::optional<std::string> party_event_line(const v1::Event& event) {
  const std::string party = safe(event.party());
  const std::string text = safe(event.text());
  switch (event.kind()) {
    case v1::EVENT_KIND_PARTY_JOINED:
      return party + " joined";
    case v1::EVENT_KIND_PARTY_REPLACED:
      return text.empty() ? party + " was replaced by a newer process of the same party" : text;
    case v1::EVENT_KIND_PARTY_LAPSED:
      return party + " stopped responding" + in_parentheses(event);
    case v1::EVENT_KIND_PARTY_REVIVED:
      return party + " is responding again";
    case v1::EVENT_KIND_PARTY_LEFT:
      return party + " left" + in_parentheses(event);
    case v1::EVENT_KIND_PARTY_VISITED:
      return party + " ran with nothing pending" + in_parentheses(event);
    case v1::EVENT_KIND_APPLIER_GRANTED:
      return fmt::format("{} was elected{}, token {}", party,
                         event.text() == "settle" ? " to determine the outcome" : "", event.token());
    case v1::EVENT_KIND_APPLIER_DECLINED:
      return party + " declined" + in_parentheses(event);
    case v1::EVENT_KIND_STEP_PROGRESS:
      return text.empty() ? "" : party + ": " + text;
    case v1::EVENT_KIND_EXCUSED:
      return party + " was excused by " + safe(event.actor()) + in_parentheses(event);
    case v1::EVENT_KIND_EXCUSE_ENDED:
      return party + " is no longer excused" +
             (event.actor().empty() ? "" : ", by " + safe(event.actor()) + in_parentheses(event));
    case v1::EVENT_KIND_VOTE_STANDS:
      return party + (event.round_id().empty() ? " " : " stopped waiting: ") + text;  // no round: nothing was pending
    default:
      return std::nullopt;
  }
}

std::optional<std::string> release_event_line(const v1::Event& event) {
  const std::string party = safe(event.party());
  const std::string text = safe(event.text());
  switch (event.kind()) {
    case v1::EVENT_KIND_RELEASE_CAME:
      return "release " + text + " started in " + party;
    case v1::EVENT_KIND_RELEASE_GONE:
      return "the last instance of release " + text + " in " + party + " has stopped";
    case v1::EVENT_KIND_RELEASE_SILENT:
      return "instances of release " + text + " in " + party + " stopped reporting and may still be running";
    case v1::EVENT_KIND_RELEASE_HEARD:
      return "instances of release " + text + " in " + party + " are reporting again";
    default:
      return std::nullopt;
  }
}

std::optional<std::string> target_event_line(const v1::Event& event) {
  std::string text = safe(event.text());
  switch (event.kind()) {
    case v1::EVENT_KIND_BOUND:
      return "bound " + text + by_actor(event);
    case v1::EVENT_KIND_SEVERED:
      return "aborted by " + safe(event.actor()) + in_parentheses(event);
    case v1::EVENT_KIND_PIN_SET:
      return "the pinned quorum changed: " + text;
    case v1::EVENT_KIND_DIVERGED:
      return "parties disagree: " + text;
    case v1::EVENT_KIND_CONVERGED:
      return "the parties no longer disagree";
    case v1::EVENT_KIND_RESOLUTION_BEGUN:
      return safe(event.actor()) + " is resolving the round" + in_parentheses(event);
    case v1::EVENT_KIND_EVIDENCE:
      return text;
    case v1::EVENT_KIND_GRACE_GIVEN:
      return "leases were extended" + in_parentheses(event);
    case v1::EVENT_KIND_RESYNC_BEGUN:
      return "the target is resynchronising" + in_parentheses(event);
    case v1::EVENT_KIND_RESYNC_ENDED:
      return "the target has resynchronised";
    case v1::EVENT_KIND_GATE_SET:
      return text + by_actor(event);
    case v1::EVENT_KIND_ROUND_MOVED:
      return state_text(event.state_from()) + " -> " + state_text(event.state_to()) + in_parentheses(event);
    default:
      return std::nullopt;
  }
}

}  // namespace

std::string joined(const std::vector<std::string>& names) { return join_text(names, ", ", safe); }

std::string stopped_text(const v1::StoppedRelease& stopped) {
  const std::string release = stopped.release().empty() ? "an unknown release" : abbreviated(stopped.release());
  if (stopped.was_silent()) {
    return "a silent instance of " + escape_controls(release) + " was confirmed gone or expired at " +
           time_text(stopped.at());
  }
  return escape_controls(release + " last ran" + (stopped.party().empty() ? "" : " in " + stopped.party())) + " at " +
         time_text(stopped.at());
}

std::string time_text(const google::protobuf::Timestamp& at) {
  return fmt::format("{:%Y-%m-%d %H:%M:%S} UTC", fmt::gmtime(static_cast<std::time_t>(at.seconds())));
}

std::string state_text(v1::RoundState state) {
  std::string name = v1::RoundState_Name(state);
  constexpr std::string_view kPrefix = "ROUND_STATE_";
  return name.starts_with(kPrefix) ? name.substr(kPrefix.size()) : name;
}

std::string outcome_text(const v1::Round& round) {
  const auto& outcome = round.outcome();
  const std::string by = outcome.applier_party().empty() ? "" : " by " + safe(outcome.applier_party());
  std::string line;
  switch (round.state()) {
    case v1::ROUND_STATE_SUCCEEDED:
      line = "applied" + by;
      if (outcome.steps_done() > 0)
        line += fmt::format(": {} step{}", outcome.steps_done(), outcome.steps_done() == 1 ? "" : "s");
      break;
    case v1::ROUND_STATE_FAILED:
      line = "failed" + (outcome.applier_party().empty() ? "" : " in " + safe(outcome.applier_party()));
      if (!outcome.failed_step().empty()) line += " at step " + safe(outcome.failed_step());
      break;
    case v1::ROUND_STATE_INDETERMINATE:
      line = "indeterminate: the outcome of the run" + by + " is unknown";
      break;
    default:
      return round.cause().text().empty() ? state_text(round.state()) : safe(round.cause().text());
  }
  if (outcome.exit_code() != 0) line += fmt::format(" (exit code {})", outcome.exit_code());
  std::string_view message = outcome.message();
  for (const char* joint = ": "; !message.empty(); joint = "\n") {
    const std::string_view one = message.substr(0, message.find('\n'));
    line += joint + escape_controls(one);
    message.remove_prefix(std::min(message.size(), one.size() + 1));
  }
  return line;
}

std::string outcome_line(const v1::Round& round) { return escape_controls(outcome_text(round)); }

std::string count_text(std::size_t steps, bool reverted) {
  return fmt::format("{} {}", steps, reverted ? "reverted" : "applied");
}

std::string summary_text(const v1::Round& round, const std::string& own_party, const std::string& deferred,
                         std::size_t earlier) {
  const auto& steps = round.plan().steps();
  const v1::Outcome& outcome = round.outcome();
  std::string text = steps.empty() ? count_text(earlier + outcome.steps_done(), false)
                                   : count_text(earlier + static_cast<std::size_t>(steps.size()),
                                                steps[0].direction() == v1::DIRECTION_DOWN);
  if (earlier == 0 && !outcome.applier_party().empty() && outcome.applier_party() != own_party)
    text += " by " + safe(outcome.applier_party());
  text += deferred;
  return outcome.message().empty() ? text : text + " (" + safe(outcome.message()) + ")";
}

std::string round_line(const v1::Target& target, const v1::Round& round) {
  switch (round.state()) {
    case v1::ROUND_STATE_GATHERING:
      return gathering_line(target, round);
    case v1::ROUND_STATE_ELECTED:
      return safe(round.applier().party()) + " was elected" +
             (round.applier().settling() ? " to determine the outcome of the lost run" : " and is claiming the fence") +
             (round.has_progress() && !round.progress().note().empty() ? "; " + safe(round.progress().note()) : "");
    case v1::ROUND_STATE_APPLYING: {
      const std::string step = step_text(round);
      return safe(round.applier().party()) + " is applying" + (step.empty() ? "" : ", " + step) +
             (round.sever_reason().empty() ? ""
                                           : "; aborted (" + safe(round.sever_reason()) + "), waiting for it to stop");
    }
    case v1::ROUND_STATE_RECOVERING:
      return "recovering: " +
             (round.waits_for().empty() ? std::string("the applier was lost") : safe(round.waits_for()));
    default:
      return outcome_line(round);
  }
}

std::string event_line(const v1::Event& event, const v1::Target&) {
  for (const auto line_of : {party_event_line, release_event_line, target_event_line}) {
    if (auto line = line_of(event)) return std::move(*line);
  }
  return {};
}

std::string resync_line(const v1::Resync& resync) {
  return "the daemon's store was restored or reset (" + safe(resync.why()) +
         "); an earlier applier may still be running, so elections are paused until " + time_text(resync.until());
}

std::string cause_text(const v1::Cause& cause, const CommandCompleter& complete) {
  std::string text = safe(cause.text());
  // Includes the date if the time alone would mislead: a vote can be valid for a week.
  const auto moment_text = [&](const google::protobuf::Timestamp& moment) {
    constexpr std::int64_t kHalfADay = 43'200;
    const std::string at = time_text(moment);  // "2026-11-21 09:14:03 UTC"
    const std::size_t from = moment.seconds() - cause.since().seconds() < kHalfADay ? at.find(' ') + 1 : 0;
    return at.substr(from) + ".";
  };
  if (cause.state() == v1::ROUND_STATE_GATHERING) {
    if (cause.has_next_attempt_at()) text = "The hold ends at " + moment_text(cause.next_attempt_at()) + " " + text;
    if (cause.has_gives_up_at()) text += " Times out at " + moment_text(cause.gives_up_at());
  }
  for (const auto& next : cause.next()) text += "\n  " + safe(next.does()) + ": " + complete(next);
  return text;
}

std::string votes_text(const v1::Round& round) {
  google::protobuf::RepeatedPtrField<std::string> here;
  auto present = round.present();
  for (const v1::Member& member : round.members()) {
    if (member.standing() != v1::Member::STANDING_COUNTED) continue;
    if (std::ranges::count(round.gate().suspended(), member.party()) == 0) {
      *here.Add() = member.party();
    } else if (present > 0) {
      --present;
    }
  }
  const auto needed = round.quorum().parties();
  std::string text = fmt::format("{} of {}", std::min(present, needed), needed);
  if (!here.empty()) text += ": " + listed(here) + (here.size() == 1 ? " has" : " have") + " voted";
  if (round.present() >= needed && round.missing().empty()) {
    return text + (round.waits_for().empty() ? "" : "; " + escape_controls(round.waits_for()));
  }
  const auto& missing = round.missing().empty() ? round.cause().missing() : round.missing();
  const auto lacks = needed - std::min(needed, round.present());
  if (missing.empty() || static_cast<std::uint32_t>(missing.size()) != lacks)
    return text + fmt::format(", {} {} missing", lacks, lacks == 1 ? "is" : "are");
  return text + ", " + listed(missing) + (missing.size() == 1 ? " is" : " are") + " missing";
}

std::string empty_vote_note(const v1::Target& view, const std::string& party, const std::string& release) {
  for (const v1::Region& region : view.regions()) {
    if (region.party() != party || !region.has_voted_at()) continue;
    const bool is_current = region.vote_until().seconds() > view.now().seconds();
    if (region.needs_deployed() && (region.vote_release() != release || !is_current))
      return {};  // it may lack the flag
    if (region.vote_release() != release) return "; a later vote has replaced this one";
    return release.empty() ? "; voted" : "; voted for release " + escape_controls(release);
  }
  return {};
}

}  // namespace syzygy::workflow
