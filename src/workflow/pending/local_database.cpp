#include "workflow/pending/local_database.h"

#include <algorithm>
#include <string>
#include <vector>

#include "base/escaping.h"
#include "base/join.h"
#include "db/postgres/create_database.h"
#include "migration/plan/single_step.h"
#include "migration/rewrite/write/lineage.h"

namespace syzygy::workflow {
namespace {

struct SplitOriginal {
  const migration::Migration* first = nullptr;  // has the original's ID
  migration::Lineage lineage;
};

// The applied migrations that were split, and whose parts are all in the directory. Updates their checksums.
std::vector<SplitOriginal> take_split_originals(const std::vector<migration::Migration>& directory,
                                                std::vector<migration::AppliedStep>& applied) {
  const auto exists = [&](const StepId& id) { return migration::find_migration(directory, id) != nullptr; };
  std::vector<SplitOriginal> originals;
  for (const migration::Migration& file : directory) {
    const auto lineage = migration::lineage_of(file.up.text);
    if (!lineage || !std::ranges::all_of(lineage->parts, exists)) continue;
    const auto row =
        std::ranges::find_if(applied, [&](const migration::AppliedStep& step) { return same_id(step.id, file.id); });
    if (row == applied.end() || !row->content.starts_with(lineage->checksum)) continue;
    row->content = file.up.content;
    originals.push_back({&file, *lineage});
  }
  return originals;
}

Result<void> record_split(const Context& context, Migrations& migrations, const SplitOriginal& original,
                          std::vector<migration::AppliedStep>& applied) {
  const std::string reason = "split from " + original.first->id.value + " after that was applied";
  migration::PlanRequest request = plan_request(context.config);
  request.allow_out_of_order = true;
  history::RunInfo run;
  run.who = actor_of(context.config);
  run.directory = migrations.known();
  std::string ids;
  for (const StepId& id : original.lineage.parts) {
    append_item(ids, ", ", id.value);
    if (std::ranges::any_of(applied, [&](const migration::AppliedStep& step) { return same_id(step.id, id); }))
      continue;
    const auto step = SYZYGY_TRY(migration::step_to_mark(migrations.directory(), applied, id, request));
    SYZYGY_TRY(migrations.target().mark_applied(run, step, reason));
    applied.push_back({step.id, step.content, step.stage});
  }
  // Last, because the old checksum is what tells the next run that this is not finished.
  SYZYGY_TRY(migrations.target().accept(original.first->id, original.first->up.content, run.who, reason));
  context.reporter.info(sanitize_line(original.first->id.value +
                                      " was split after this database applied it; recorded " + ids + " as applied"));
  return {};
}

}  // namespace

Result<std::unique_ptr<applier::Target>> open_or_create(const Context& context, const db::TargetOptions& options) {
  const std::string& url = context.config.database;
  auto target = applier::open_target(url, options);
  if (target || !target.error().metadata.contains("missing")) return target;
  const std::string place = target.error().metadata["database"];
  if (auto created = db::create_postgres_database(url, options); !created) {
    created.error().message = place + " does not exist, and could not be created: " + created.error().message +
                              ". Check the name in the URL, or create the database as a role that may.";
    return std::unexpected(created.error());
  }
  context.reporter.info("created " + place);
  return applier::open_target(url, options);
}

Result<void> record_splits(const Context& context, Migrations& migrations) {
  const auto was_split = [](const migration::Migration& file) {
    return migration::lineage_of(file.up.text).has_value();
  };
  if (std::ranges::none_of(migrations.directory(), was_split)) return {};
  const auto snapshot = SYZYGY_TRY(migrations.read_history());
  std::vector<migration::AppliedStep> applied = history::applied_steps(snapshot);
  for (const SplitOriginal& original : take_split_originals(migrations.directory(), applied)) {
    SYZYGY_TRY(migrations.target().prepare());
    SYZYGY_TRY(record_split(context, migrations, original, applied));
  }
  return {};
}

}  // namespace syzygy::workflow
