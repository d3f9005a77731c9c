#include "client/cli/output/target_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>

#include "base/name.h"
#include "base/release_name.h"
#include "base/text.h"
#include "client/cli/output/gate_report.h"
#include "migration/source/formats.h"

namespace syzygy::cli {
namespace {

constexpr std::size_t kPlanHashDigits = 12;

std::string attention_title(v1::Attention attention) {
  switch (attention) {
    case v1::ATTENTION_NEEDS_SOMEBODY:
      return "Action required";
    case v1::ATTENTION_WAITS:
      return "Waiting";
    case v1::ATTENTION_WORKS:
      return "Running";
    default:
      return "Idle";
  }
}

// Empty unless a round is gathering. Votes have no process that could time out.
std::string deadline_text(const v1::Target& target) {
  const v1::Cause& cause = target.cause();
  if (cause.state() != v1::ROUND_STATE_GATHERING || !cause.has_gives_up_at()) return "";
  const auto round = std::ranges::find(target.rounds(), cause.round_id(), &v1::Round::id);
  const auto waits = [](const v1::Member& member) {
    return !member.absent() && member.standing() == v1::Member::STANDING_COUNTED;
  };
  const std::string at = workflow::time_text(cause.gives_up_at());
  if (round == target.rounds().end() || std::ranges::any_of(round->members(), waits)) return "Times out at " + at + ".";
  return "The first vote expires at " + at + ", unless it is renewed.";
}

// One sentence, and the others as a list. A cause without a headline has only its text.
std::string cause_lines(const v1::Target& target) {
  const v1::Cause& cause = target.cause();
  std::string out;
  const auto add = [&](const std::string& sentence) {
    if (!sentence.empty()) out += (out.empty() ? "  " : "  - ") + escape_controls(sentence) + "\n";
  };
  if (cause.state() == v1::ROUND_STATE_GATHERING && cause.has_next_attempt_at()) {
    add("The hold ends at " + workflow::time_text(cause.next_attempt_at()) + ".");
  }
  add(cause.headline().empty() ? cause.text() : cause.headline());
  for (const std::string& reason : cause.reasons()) add(reason);
  add(deadline_text(target));
  return out;
}

struct CommandLines {
  std::string next_step;
  std::string others;
};

CommandLines command_lines(const v1::Cause& cause, const workflow::CommandCompleter& complete) {
  const bool recommends = std::ranges::any_of(cause.next(), &v1::NextCommand::recommended);
  CommandLines lines;
  for (const v1::NextCommand& next : cause.next()) {
    const bool is_next = recommends ? next.recommended() : lines.next_step.empty();
    std::string& out = is_next ? lines.next_step : lines.others;
    if (out.empty()) out = is_next ? "  Next step\n" : "  Other commands\n";
    out += "    " + escape_controls(next.does()) + ": " + complete(next) + "\n";
  }
  return lines;
}

std::string report_heading(const v1::Target& target) {
  const v1::Cause& cause = target.cause();
  const bool urgent = cause.attention() == v1::ATTENTION_NEEDS_SOMEBODY;
  std::string out = fmt::format(
      "{}: {}\n", escape_controls(target.name()),
      urgent || cause.label().empty() ? attention_title(cause.attention()) : escape_controls(cause.label()));
  out += cause_lines(target);
  if (target.frozen()) {
    out +=
        "  FROZEN: the target's record is damaged, violates an invariant or was written by a newer syzygyd; see the "
        "daemon's log\n";
  }
  if (target.has_resync()) {
    out += "  RESYNCHRONISING until " + workflow::time_text(target.resync().until()) + ": " +
           escape_controls(target.resync().why()) +
           "\n    The store was restored or reset. Elections are paused, because an earlier applier may still be "
           "running.\n    Waiting parties resume automatically. An unfenced run becomes INDETERMINATE: inspect the "
           "database, then run syzygy resolve.\n";
  }
  return out;
}

std::string release_lines(const v1::ReleaseStatus& status) {
  std::string out;
  for (const v1::UnfinishedMigration& one : status.unfinished()) {
    out += fmt::format("  partial   {}: {} of {} steps are applied\n", escape_controls(one.id()), one.steps_done(),
                       one.step_count());
  }
  for (const v1::PendingMigration& one : status.pending()) {
    const std::string what = !one.summary().empty() ? one.id() + "  " + one.summary()
                             : one.name().empty()   ? one.id()
                                                    : one.name();
    out += fmt::format("  {:<9} {}\n", one.running() ? "running" : "pending", escape_controls(what));
  }
  if (status.pending_omitted() > 0) out += fmt::format("  pending   and {} more\n", status.pending_omitted());
  if (!status.rollback().empty()) out += "  rollback  " + escape_controls(status.rollback()) + "\n";
  if (status.may_have_dropped())
    out += "  dropped   If data was dropped, syzygy dropped lists the copies that were kept.\n";
  return out;
}

std::string region_lines(const v1::Target& target) {
  std::string out;
  for (const std::string& row : region_table(target)) out += "  " + row + "\n";
  for (const std::string& note : gate_notes(target)) out += "  " + note + "\n";
  for (const v1::Excuse& excuse : target.excuses()) out += "  " + excuse_line(excuse) + "\n";
  if (target.has_pin()) {
    const v1::Quorum& pin = target.pin();
    out += "  pinned to " +
           (pin.roster_size() > 0 ? workflow::joined({pin.roster().begin(), pin.roster().end()})
                                  : std::to_string(pin.parties())) +
           (target.pin_reason().empty() ? "" : " (" + escape_controls(target.pin_reason()) + ")") + "\n";
  }
  return out;
}

std::string member_line(const v1::Member& member) {
  if (member.absent()) {
    constexpr std::int64_t kTenYears = 315'360'000;  // longer than any --vote-for
    const bool expires = member.vote_until().seconds() - member.joined_at().seconds() < kTenYears;
    return fmt::format("    {:<16} voted     {}  at {}, until {}{}{}\n", escape_controls(member.party()),
                       escape_controls(member.host()), workflow::time_text(member.joined_at()),
                       expires ? workflow::time_text(member.vote_until()) : "it is replaced",
                       member.release().empty() ? "" : "  rolled out " + escape_controls(abbreviated(member.release())),
                       member.reason().empty() ? "" : "  (" + escape_controls(member.reason()) + ")");
  }
  const std::string standing =
      v1::Member::Standing_Name(member.standing()).substr(std::string_view("STANDING_").size());
  return fmt::format("    {:<16} {:<9} {}{}\n", escape_controls(member.party()), to_lower(standing),
                     escape_controls(member.host()), member.may_apply() ? "" : "  (voter only)");
}

// The rounds that have not ended, and the one that the cause is about. Where instances report, the table of regions
// says the same.
std::string brief_rounds(const v1::Target& target) {
  std::string out;
  if (std::ranges::any_of(target.regions(), &v1::Region::has_reported)) return out;
  for (const v1::Round& round : target.rounds()) {
    if (round.has_ended_at() && round.id() != target.cause().round_id()) continue;
    const bool votable = round.state() == v1::ROUND_STATE_GATHERING;  // `syzygy vote` takes its hash
    out += fmt::format("  round {}{}: {}\n", workflow::state_text(round.state()),
                       votable ? ", plan " + round.plan_hash().substr(0, kPlanHashDigits) : "",
                       workflow::round_line(target, round));
  }
  return out;
}

std::string verbose_rounds(const v1::Target& target) {
  std::string out = fmt::format("  revision {}  token {}\n", target.revision(), target.token());
  if (target.rounds().empty()) out += "  idle: no active or recent round\n";
  for (const v1::Round& round : target.rounds()) {
    out += fmt::format("  round {}  generation {}  {}  plan {} ({} step{})\n", escape_controls(round.id()),
                       round.generation(), workflow::state_text(round.state()),
                       round.plan_hash().substr(0, kPlanHashDigits), round.plan().steps_size(),
                       round.plan().steps_size() == 1 ? "" : "s");
    out += "    " + workflow::round_line(target, round) + "\n";
    for (const v1::Member& member : round.members()) out += member_line(member);
  }
  if (target.has_last_round() && target.rounds().empty()) {
    out += "  last: " + workflow::time_text(target.last_round().ended_at()) + "  " +
           workflow::outcome_line(target.last_round()) + "\n";
  }
  for (const v1::Visit& visit : target.visits()) {
    out += "  nothing pending: " + escape_controls(visit.party()) + " at " + workflow::time_text(visit.at()) +
           (visit.last_step().empty() ? "" : ", has migrations up to " + escape_controls(visit.last_step())) + "\n";
  }
  return out;
}

std::string listed_state(const v1::TargetSummary& target) {
  if (target.gone()) return "GONE";
  if (target.archived()) return "ARCHIVED";
  // A cause without a round, such as an incompatible release, matters more than the outcome of the last one.
  if (std::string label = escape_controls(target.cause().label());
      !label.empty() && target.cause().round_id().empty()) {
    std::ranges::transform(label, label.begin(), [](char c) { return c == ' ' ? '_' : to_upper(c); });
    return label;
  }
  return target.state() == v1::ROUND_STATE_UNSPECIFIED ? "-" : workflow::state_text(target.state());
}

}  // namespace

std::string target_report(const v1::Target& target, const workflow::CommandCompleter& complete, Detail detail,
                          const std::string& first) {
  std::string out = report_heading(target);
  const CommandLines commands = command_lines(target.cause(), complete);
  for (const std::string& section :
       {commands.next_step, first, release_lines(target.release_status()), region_lines(target),
        detail == Detail::kVerbose ? verbose_rounds(target) : brief_rounds(target), commands.others}) {
    if (!section.empty()) out += "\n" + section;
  }
  return out;
}

std::string excuse_line(const v1::Excuse& excuse) {
  return fmt::format("excused: {} until {} ({}); this also covers later drops", escape_controls(excuse.party()),
                     workflow::time_text(excuse.until()), escape_controls(excuse.reason()));
}

std::string target_line(const v1::TargetSummary& target) {
  return fmt::format("{:<24} {:<14} {}{}{}", escape_controls(target.name()), listed_state(target),
                     escape_controls(target.text()), target.paused() ? " [paused]" : "",
                     target.store_lost() ? " [store lost]" : "");
}

}  // namespace syzygy::cli
