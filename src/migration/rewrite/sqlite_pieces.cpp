// The SQLite rewrites of docs/split.md. A change that needs a table rebuild is refused with a recipe. A rebuild that
// the author wrote is kept unchanged (split.cpp).
#include "base/name.h"
#include "migration/rewrite/deparse.h"
#include "migration/rewrite/pieces.h"
#include "migration/sql/lexer.h"
#include "migration/sql/sqlite_replay.h"

namespace syzygy::migration {
namespace {

// A number, string or boolean: the defaults that ADD COLUMN accepts on a non-empty table.
bool is_literal(std::string_view expression) {
  Lexer lexer(Dialect::kSqlite, expression);
  auto token = lexer.next_visible();
  int open = 0;
  for (; token && token->kind == LexemeKind::kOpen; token = lexer.next_visible()) ++open;
  if (token && (token->text == "-" || token->text == "+")) token = lexer.next_visible();
  const bool value = token && (token->kind == LexemeKind::kNumber || token->kind == LexemeKind::kString ||
                               token->is("TRUE") || token->is("FALSE"));
  if (!value) return false;
  while ((token = lexer.next_visible())) {
    if (token->kind != LexemeKind::kClose || open-- == 0) return false;
  }
  return open == 0;
}

// The DEFAULT expression of an ADD COLUMN; empty if there is none.
std::string default_in(std::string_view statement) {
  Lexer lexer(Dialect::kSqlite, statement);
  auto token = lexer.next_visible();
  while (token && !token->is("DEFAULT")) token = lexer.next_visible();
  if (token) token = lexer.next_visible();
  if (!token) return {};
  const std::size_t begin = token->offset;
  if (token->text == "-" || token->text == "+") token = lexer.next_visible();
  for (int depth = 0; token; token = lexer.next_visible()) {
    if (token->kind == LexemeKind::kOpen) ++depth;
    if (token->kind == LexemeKind::kClose) --depth;
    if (depth == 0) return std::string(statement.substr(begin, token->end() - begin));
  }
  return {};
}

}  // namespace

Rewriter::Treated Rewriter::treat_in_sqlite(const Action& action, const ClassifiedAction& classified) {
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

Rewriter::Treated Rewriter::add_column_in_sqlite(const Action& action) {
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
    expression = default_in(statement_);
  } else {
    return std::nullopt;
  }
  if (!is_literal(expression)) {
    return refuse("SPLIT_REFUSED", "adds " + described(action) + " with the default " + printable(expression) +
                                       ", but SQLite accepts only a constant default when adding a column to a "
                                       "non-empty table. Recipe: ADD COLUMN " +
                                       column + " without a default and without NOT NULL; UPDATE " + table + " SET " +
                                       column + " = " + printable(expression) + " WHERE " + column +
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

Rewriter::Treated Rewriter::drop_column_in_sqlite(const Action& action) {
  const KnownColumn* known = schema_.column(action.object, action.part);
  if (known == nullptr || !known->not_null || known->has_default) return std::nullopt;
  return refuse("SPLIT_REFUSED",
                "drops " + described(action) +
                    ", which is NOT NULL without a default, so new code that omits it cannot insert until it is "
                    "dropped. SQLite can change that only by rebuilding the table. Recipe: in an earlier pre_deploy "
                    "migration, rebuild the table (CREATE TABLE new, copy, DROP, RENAME) with the column nullable or "
                    "with a DEFAULT; run this one after the deployment");
}

Rewriter::Treated Rewriter::rename_in_sqlite(const Action& action) {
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
