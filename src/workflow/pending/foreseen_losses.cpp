#include "workflow/pending/foreseen_losses.h"

#include <algorithm>

#include "base/join.h"
#include "base/name.h"
#include "base/shell.h"
#include "migration/rewrite/choose/assumed_unused.h"
#include "migration/source/step_identity.h"
#include "migration/source/steps.h"

namespace syzygy::workflow {
namespace {

std::string hint_to_accept(const Config& config, std::set<std::string> ids) {
  ids.insert(config.accept_data_loss.begin(), config.accept_data_loss.end());
  return "\nhint: if this database may lose that data, rerun this command in each region with: --accept-data-loss " +
         for_shell(join_text(ids, ","));
}

migration::Diagnostic loss_diagnostic(const migration::Migration& original, const migration::AssumedUnused& assumed) {
  return {.file = original.up.path,
          .place = assumed.place,
          .problem = assumed.change +
                     ", which now holds data that would be lost. Its steps assume that no code has used it, but an "
                     "earlier run has already applied " +
                     assumed.creator_file + ", which created it",
          .statement = assumed.statement,
          .fixes = {{migration::Fix::Kind::kCommand,
                     "to keep the data, write the change again in a new migration, and withdraw this one",
                     "syzygy withdraw " + for_shell(original.id.value) + " --reason REASON"}}};
}

}  // namespace

std::set<std::size_t> accepted_losses(const Config& config, const std::vector<migration::Migration>& directory) {
  std::set<std::size_t> accepted;
  for (const std::string& name : config.accept_data_loss) {
    for (std::size_t i = 0; i < directory.size(); ++i) {
      if (migration::names_migration(name, original_of(directory[i]))) accepted.insert(i);
    }
  }
  return accepted;
}

std::string advice_on_pending_copies(const Config& config, const std::vector<migration::Migration>& directory,
                                     std::span<const migration::Objection> objections) {
  std::set<std::string> hints;
  std::set<std::string> ids;
  for (const migration::Objection& one : objections) {
    if (!one.pending_copy) continue;
    const migration::Migration& copy = original_of(directory[one.pending_copy->copy]);
    const migration::Migration& drop = original_of(directory[one.pending_copy->drop]);
    ids.insert(drop.id.value);
    if (copy.id == drop.id) continue;
    hints.insert("\nhint: if these migrations belong to two releases, first deploy the one that has " +
                 escape_controls(copy.up.path) + " but not " + escape_controls(drop.up.path) +
                 ", and finish its post-deploy stage. Its code must write both places. Then deploy this release.");
  }
  return ids.empty() ? "" : join_text(hints, "") + hint_to_accept(config, ids);
}

Result<void> require_unused(const Context& context, const std::vector<migration::Migration>& directory,
                            const std::vector<bool>& pending, std::span<const migration::Objection> objections,
                            const HoldsData& holds_data) {
  const std::set<std::size_t> accepted = accepted_losses(context.config, directory);
  Error refusal = failure(ErrorCode::kFailedPrecondition, "BREAKS_RELEASE",
                          "the pending migrations would lose data, so --pre-deploy applies none")
                      .error();
  std::set<std::string> ids;
  for (const migration::AssumedUnused& assumed :
       migration::outdated_assumptions(directory, pending, context.config.stages)) {
    const migration::Migration& original = original_of(directory[assumed.migration]);
    const auto is_unanswered_loss = [&](const migration::Objection& one) {
      return one.comes_first() && migration::belongs_to(one.id, original.id);
    };
    if (assumed.may_be_late && std::ranges::none_of(objections, is_unanswered_loss)) continue;
    if (accepted.contains(assumed.migration) || !SYZYGY_TRY(holds_data(assumed.table, assumed.column))) continue;
    ids.insert(original.id.value);
    refusal.message += "\n" + describe(loss_diagnostic(original, assumed));
    refusal.metadata.insert(
        {{"id", original.id.value}, {"file", original.up.path}, {"line", std::to_string(assumed.place.line)}});
  }
  if (ids.empty()) return {};
  refusal.message += hint_to_accept(context.config, ids);
  return std::unexpected(std::move(refusal));
}

}  // namespace syzygy::workflow
