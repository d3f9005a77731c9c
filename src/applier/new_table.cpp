// new_table.cpp - creates the history table of the directory's own tool in a new database (history/new_table.h).
#include <algorithm>

#include "applier/guarded_target.h"
#include "history/foreign.h"

namespace syzygy::migration {

Sql<void> GuardedTarget::prepare_database(const RunOptions& waits) {
  if (db_->visibility() != nullptr) {
    if (auto made = db_->visibility()->make_project_schemas(); !made) return made;
  }
  return kept_ && kept_->wants_table ? make_new_table(waits) : Sql<void>{};
}

Sql<void> GuardedTarget::make_new_table(const RunOptions& waits) {
  const NewTable& table = *options_.new_table;
  if (table.create.empty()) {
    if (waits.on_warning) {
      waits.on_warning("a migration creates " + table.tool + "'s table " + table.name +
                       " or its schema, so Syzygy does not record migrations there. Do not run " + table.tool +
                       " on this database, because it would apply them again");
    }
    return {};
  }
  // An earlier attempt at this step may have been rolled back.
  const auto fence = ledger_.fence();
  if (!fence) return std::unexpected(fence.error());
  if (!fence->has_value()) return {};  // the claim's check reports that
  kept_->table = (*fence)->kept_table;
  const auto exists = db_->has_table(table.spelled);
  if (!exists) return std::unexpected(exists.error());
  if (*exists) return {};

  ForeignWrite create;
  for (const std::string& statement : table.create) create.queries.push_back({statement});
  create.warning = "could not create " + table.tool + "'s table " + table.name +
                   "; continuing without it. Do not run " + table.tool +
                   " on this database, because it would apply every migration again";
  const auto before = db_->query_all({foreign_candidates(*db_)});
  if (!before) return std::unexpected(before.error());
  if (auto created = db_->write_foreign(create, waits); !created) return created;
  const auto after = db_->query_all({foreign_candidates(*db_)});
  if (!after) return std::unexpected(after.error());
  // The fence row needs the name as the catalog spells it.
  const auto made = std::ranges::find_if(after->front(), [&](const Row& row) {
    return row[1] == table.name && std::ranges::find(before->front(), row) == before->front().end();
  });
  if (made == after->front().end()) return {};
  kept_->table = to_text(KeptTable{table.tool, made->front()});
  return db_->write(ledger_.set_kept_table(kept_->table));
}

}  // namespace syzygy::migration
