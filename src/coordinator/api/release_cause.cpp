// The causes that come from the state of the release (release_status.h), and not from a round.
#include <algorithm>
#include <map>
#include <ranges>
#include <span>
#include <utility>

#include "api/alerts.h"
#include "api/cause_text.h"
#include "api/release_status.h"
#include "base/name.h"
#include "base/release_name.h"
#include "round/gate.h"
#include "round/pause.h"

namespace syzygy::api {
namespace {

std::string incompatibility_text(const IncompatibleRelease& broken) {
  return count_of(broken.instances, "instance", "instances") + " of " + abbreviated(broken.release) + " in " +
         names_of(broken.parties) + (broken.instances == 1 ? " is" : " are") + " running, but " +
         round::describe(broken.why, "that release") + ".";
}

// Shows a pipeline that lacks its post-deploy step.
Cause with_deferred(const round::Record& record, Cause idle) {
  const std::vector<PendingMigration> pending = pending_migrations(record);
  // No operator has asked for a revert's pause, so it must not be overlooked until the next drop.
  if (pending.empty() && !(record.gate.paused && round::follows_revert(*record.gate.paused))) return idle;
  const bool one = pending.size() == 1;
  Cause out;
  out.attention = Attention::kWaits;
  if (!pending.empty()) out.step = pending.front().step.id.value;
  // A target that does not vote passes the pause of a lost store.
  if (record.gate.paused && !(round::follows_store_loss(*record.gate.paused) && record.ballots.empty())) {
    out.add(pause_text(record));
    offer_resume(record, out);
    return out;
  }
  out.label = "Pending";
  out.add("Post-deploy migration " + describe(pending.front()) +
          (one ? " is" : " and " + std::to_string(pending.size() - 1) + " more are") +
          " waiting for syzygy migrate --post-deploy" + (record.annex.deployers.empty() ? "" : " --deployed") +
          ", which each region runs after its deployment.");
  const round::CatalogEntry* entry = record.catalog->find(round::key_of(pending.front().step));
  if (entry != nullptr && entry->first_seen + kOverdueAfter <= record.now) {
    out.attention = Attention::kNeedsSomebody;
    out.add("None has run it for " + std::to_string(kOverdueAfter.count()) + " days; check the pipelines.");
  }
  return out;
}

// nullopt if `to` lacks none of the pending migrations, or they are Django's, which syzygy withdraw cannot edit.
std::optional<NextCommand> suggest_withdrawal(const round::Record& record, const ReleaseName& from,
                                              const ReleaseName& to) {
  std::vector<std::string> arguments{"withdraw"};
  for (const PendingMigration& pending : pending_migrations(record)) {
    const std::string& id = pending.step.id.value;
    const std::string file = id.substr(0, id.find("+step"));  // the steps of a split migration share its file
    if (lacks_pending(record, std::span(&pending, 1), to) && arguments.back() != file) arguments.push_back(file);
  }
  const auto is_of_django = [](const auto& entry) { return is_django(entry.second.voter); };
  if (arguments.size() == 1 || std::ranges::any_of(record.ballots, is_of_django)) return std::nullopt;
  arguments.insert(arguments.end(), {"--reason", kReasonPlaceholder});
  return suggest(std::move(arguments),
                 "To give up " + escape_controls(abbreviated(from)) + " for good, run on a branch");
}

// An instance has registered other migrations than the pipeline of its release.
Cause with_misnamed_images(const round::Record& record, Cause cause) {
  for (const auto& [name, reused] : record.annex.reused_names) {
    if (!reused.original) continue;
    std::set<PartyName> parties;
    for (const auto& [instance, presence] : record.gate.presences.all()) {
      if (round::release_of(record, presence) == name) parties.insert(presence.party);
    }
    if (parties.empty()) continue;
    cause.add_background("An image with different migrations is running under the name " + abbreviated(name) + " in " +
                         names_of(parties) + ".");
  }
  return cause;
}

// A wait that has outlasted its votes, or any ordinary rollout, will not end by itself.
Cause with_overdue(const round::Record& record, Cause cause) {
  if (!can_stall(record, cause.attention)) return cause;
  for (const Alert& alert : alerts_of(record, kDefaultPatience)) {
    if (!alert.is_stalled() || alert.from > record.now) continue;
    cause.attention = Attention::kNeedsSomebody;
    cause.label = "Overdue";
    Cause overdue = explain(record, alert);
    cause.text = std::move(overdue.text);
    cause.sentences = std::move(overdue.sentences);
    break;
  }
  return cause;
}

}  // namespace

std::optional<Cause> incompatibility_cause(const round::Record& record) {
  const std::vector<IncompatibleRelease> broken = incompatible_releases(record);
  if (broken.empty()) return std::nullopt;
  Cause out;
  out.attention = Attention::kNeedsSomebody;
  out.label = "Action required";
  out.step = broken.front().why.step.value;
  for (const IncompatibleRelease& one : std::span(broken).first(std::min(broken.size(), kCommandsPerKind))) {
    out.add(incompatibility_text(one));
  }
  out.add("Deploy a release that has the applied migrations, or revert the migration.");
  out.next.push_back(suggest_inspection(record, "List the releases and instances in each region"));
  return out;
}

Cause with_rollbacks(const round::Record& record, Cause cause) {
  std::map<std::pair<ReleaseName, ReleaseName>, std::vector<PartyName>> moves;
  for (const RegionRollback& rollback : rollbacks_of(record))
    moves[{rollback.from, rollback.to}].push_back(rollback.party);
  if (moves.empty()) return cause;
  for (const auto& [move, parties] : moves | std::views::reverse) {
    cause.add_background(names_of(parties) + " rolled back from " + abbreviated(move.first) + " to " +
                         abbreviated(move.second) + ".");
  }
  if (cause.attention != Attention::kNeedsSomebody) cause.label = "Rolled back";
  const auto& [from, to] = moves.begin()->first;
  if (auto withdrawal = suggest_withdrawal(record, from, to)) cause.next.push_back(*std::move(withdrawal));
  return cause;
}

Cause with_release_state(const round::Record& record, Cause of_rounds) {
  if (of_rounds.attention == Attention::kQuiet) {
    const bool aborted = of_rounds.state == round::State::kDissolved || of_rounds.state == round::State::kFailed;
    of_rounds = with_rollbacks(record, aborted ? std::move(of_rounds) : with_deferred(record, std::move(of_rounds)));
  }
  of_rounds = with_store_loss(record, with_misnamed_images(record, with_overdue(record, std::move(of_rounds))));
  std::optional<Cause> broken = incompatibility_cause(record);
  if (!broken) return of_rounds;
  if (of_rounds.attention == Attention::kQuiet) return *std::move(broken);
  // The round keeps its text and commands, because it may need an operator too.
  if (of_rounds.attention != Attention::kNeedsSomebody) {
    for (NextCommand& next : of_rounds.next) next.recommended = false;
  }
  of_rounds.attention = broken->attention;
  of_rounds.label = broken->label;
  broken->add(of_rounds);
  of_rounds.text = std::move(broken->text);
  of_rounds.sentences = std::move(broken->sentences);
  return of_rounds;
}

}  // namespace syzygy::api
