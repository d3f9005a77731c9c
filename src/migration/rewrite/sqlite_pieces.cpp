// The SQLite rewrites of docs/split.md. A change that needs a table rebuild is refused with a recipe. A rebuild that
// the author wrote is kept unchanged (split.cpp).
#include "base/name.h"
#include "migration/rewrite/deparse.h"
#include "migration/rewrite/pieces.h"
#include "migration/sql/clause_text.h"
#include "migration/sql/sqlite_replay.h"

namespace syzygy::migration {

Rewriter::Replacement Rewriter::replace_in_sqlite(const Action& action, const ClassifiedAction& classified) {
  if (classified.use != Use::kInUse) return std::nullopt;
  if (action.is<op::DropColumn>()) return drop_column_in_sqlite(action);
  if (action.of_rebuild) return std::nullopt;
  const bool table = action.object.kind == ObjectKind::kTable;
  if (table && action.is<op::AddColumn>()) return add_column_in_sqlite(action);
  if (table && action.is<op::Rename>()) return rename_in_sqlite(action);
  const bool unique = action.is<op::CreateIndex>() && constraint_kind(action) == ConstraintKind::kUnique;
  if (!unique) return std::nullopt;
  if (!options_.unclear) {
    return refuse("SPLIT_STAGE_NEEDED",
                  "creates a unique index on " + describe(action.on) +
                      ", which is safe before the deployment only if old code never writes duplicates, and after it "
                      "only if new code needs no ON CONFLICT on it. Pass --stage pre_deploy or --stage post_deploy");
  }
  Piece same;
  same.stage = *options_.unclear;
  return Pieces{std::move(same)};
}

Rewriter::Replacement Rewriter::add_column_in_sqlite(const Action& action) {
  const auto& added = action.get<op::AddColumn>();
  const std::string table = sql_name(action.object);
  const std::string column = sql_name(action.part);
  const bool bridging = added.not_null && !added.fills_itself;
  std::string expression;
  if (bridging) {
    const auto given = given_default(action);
    if (!given) {
      return refuse("SPLIT_DEFAULT_NEEDED",
                    "adds " + described(action) +
                        " as NOT NULL without a default, which SQLite rejects, and old code inserts rows without it. "
                        "Provide a constant value for those rows: --default " +
                        action.part + "=VALUE. The rows that exist get that value too",
                    {{"table", action.object.name}, {"column", action.part}});
    }
    expression = *given;
  } else if (added.fills_itself && !added.generated) {
    expression = sqlite_default_in(statement_);
  } else {
    return std::nullopt;
  }
  if (!is_sqlite_literal(expression)) {
    return refuse("SPLIT_REFUSED", "adds " + described(action) + " with the default " + ascii_excerpt(expression) +
                                       ", but SQLite accepts only a constant default when adding a column to a "
                                       "non-empty table. Recipe: ADD COLUMN " +
                                       column + " without a default and without NOT NULL; UPDATE " + table + " SET " +
                                       column + " = " + ascii_excerpt(expression) + " WHERE " + column +
                                       " IS NULL; and, if rows inserted by old code also need the default, rebuild the "
                                       "table with the DEFAULT in a pre_deploy migration");
  }
  if (bridging || (options_.drop_defaults && added.not_null)) {
    notes_.push_back(place_ + ": the default " + expression + " of " + described(action) +
                     " is kept, because SQLite can drop a default only by rebuilding the table; to remove it, write "
                     "that rebuild as a separate post_deploy migration");
  }
  if (!bridging) return std::nullopt;
  Piece piece;
  piece.text = statement_ + " DEFAULT " + expression;
  return Pieces{std::move(piece)};
}

Rewriter::Replacement Rewriter::drop_column_in_sqlite(const Action& action) {
  const KnownColumn* known = schema_.column(action.object, action.part);
  if (known == nullptr || !known->not_null || known->has_default) return std::nullopt;
  return refuse("SPLIT_REFUSED",
                "drops " + described(action) +
                    ", which is NOT NULL without a default, so new code that omits it cannot insert until it is "
                    "dropped. SQLite can change that only by rebuilding the table. Recipe: in an earlier pre_deploy "
                    "migration, rebuild the table (CREATE TABLE new, copy, DROP, RENAME) with the column nullable or "
                    "with a DEFAULT; run this one after the deployment");
}

Rewriter::Replacement Rewriter::rename_in_sqlite(const Action& action) {
  const std::string why = ", but old code uses only the old name and new code only the new one. Recipe: ";
  if (action.part.empty()) {
    return refuse(
        "SPLIT_REFUSED",
        "renames " + describe(action.object) + " to " + new_name_of(action) + why +
            "keep the name and change only what the code calls it; or, over two releases, create the new table, "
            "forward old code's writes to it with AFTER INSERT, UPDATE and DELETE triggers, copy the rows, and drop "
            "the old table once no old code is running. SQLite has no writable views, so there is no --bridge-renames");
  }
  return refuse("SPLIT_REFUSED",
                "renames " + described(action) + " to " + new_name_of(action) + why +
                    "keep the name and change only what the code calls it; or (expand, contract) add the new column, "
                    "have the code write both and read the new one, and drop the old one in a later release. An SQLite "
                    "trigger cannot modify the inserted row, so there is no --bridge-renames");
}

}  // namespace syzygy::migration
