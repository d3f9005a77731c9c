// Constraints and indexes, without a scan under a lock that keeps writes out.
#include <utility>

#include <algorithm>
#include "migration/rewrite/deparse.h"
#include "migration/rewrite/pieces.h"
#include "migration/rules/words.h"

namespace syzygy {

Rewriter::Treated Rewriter::add_constraint(const Action& action, const JudgedAction& judged) {
  if (!action.using_index.empty()) return std::nullopt;
  if (action.constraint == ConstraintKind::kUnique) return add_unique(action, judged);
  const bool foreign = action.constraint == ConstraintKind::kForeignKey;
  if (!foreign && action.constraint != ConstraintKind::kCheck) return std::nullopt;
  if (foreign && is_partitioned(action.object)) {
    notes_.push_back(place_ +
                     ": a foreign key of a partitioned table cannot be NOT VALID; it stays as it is, and "
                     "scans each partition under its lock");
    return std::nullopt;
  }
  // That a default keeps it, only the scan proves: without one it has to wait.
  const bool by_default = std::ranges::any_of(action.columns, [&](const std::string& column) {
    const Added* added = added_column(action.object, column);
    return added != nullptr && added->action.fills_itself;
  });
  const bool on_new_column = is_pre(judged) && !by_default;
  const Stage stage = on_new_column ? Stage::kPreDeploy : options_.stages.new_constraint;
  const std::string columns_word = foreign && action.columns.size() == 1 ? action.columns.front() : "";
  const std::string name = columns_word.empty() ? made_name({action.object.name, foreign ? "fkey" : "check"})
                                                : servers_name({action.object.name, columns_word, "fkey"});
  const auto apart = not_valid(statement_, action.position, name);
  if (!apart) return not_taken_apart();
  Pieces pieces;
  if (action.not_valid) {
    if (!on_new_column) return std::nullopt;
    const bool alone = command_count(statement_) == 1 && !action.part.empty();  // then byte for byte
    pieces.push_back(principal(pre(0, alone ? "" : apart->sql)));
    return pieces;
  }
  pieces.push_back(principal(piece(stage, 0, apart->sql)));
  const bool later = on_new_column && options_.stages.new_constraint == Stage::kPostDeploy;
  pieces.push_back(piece(later ? Stage::kPostDeploy : stage, later ? 0 : 1,
                         "ALTER TABLE " + table_of(action) + " VALIDATE CONSTRAINT " + sql_name(apart->name)));
  return pieces;
}

Rewriter::Treated Rewriter::add_unique(const Action& action, const JudgedAction& judged) {
  if (is_partitioned(action.object)) {
    notes_.push_back(place_ +
                     ": an index of a partitioned table cannot be built CONCURRENTLY; the constraint stays as "
                     "it is, and its index is built under a lock that blocks writes");
    return std::nullopt;
  }
  const std::optional<Stage> stage = is_pre(judged) ? Stage::kPreDeploy : options_.unclear;
  if (!stage) {
    return refuse("SPLIT_STAGE_NEEDED",
                  "makes " + (action.columns.empty() ? std::string("columns") : action.columns.front()) + " of " +
                      describe(action.object) +
                      " unique: before the deployment only if old code never writes the same value twice, else after "
                      "it. Say which: --stage pre_deploy or --stage post_deploy, or -- syzygy:stage in the file");
  }
  std::vector<std::string_view> words{action.object.name};
  for (const std::string& column : action.columns) words.push_back(column);
  words.emplace_back("key");
  const auto apart = unique_apart(statement_, action.position, table_of(action), servers_name(words));
  if (!apart) return not_taken_apart();
  Piece index =
      outside(piece(*stage, 0, apart->index, "DROP INDEX CONCURRENTLY IF EXISTS " + name_beside(action, apart->name)));
  index.down_outside = true;
  Pieces pieces;
  pieces.push_back(std::move(index));
  pieces.push_back(principal(piece(*stage, 1, apart->constraint)));
  return pieces;
}

std::unexpected<Error> Rewriter::built_anew(const Action& index) const {
  return refuse("SPLIT_REFUSED",
                "drops " + describe(index.object) +
                    " and builds it anew under the same name, so that there is none meanwhile. Recipe: give the new "
                    "index another name; then it is built CONCURRENTLY before the deployment, and the old one is "
                    "dropped after it");
}

Rewriter::Treated Rewriter::create_index(const Action& action, const JudgedAction& judged) {
  if (action.concurrently) return std::nullopt;
  if (judged.made_anew) return built_anew(action);
  if (is_partitioned(action.on)) {
    notes_.push_back(place_ +
                     ": an index of a partitioned table cannot be built CONCURRENTLY; it stays as it is, and "
                     "blocks writes while it is built");
    return std::nullopt;
  }
  std::optional<Stage> stage = Stage::kPreDeploy;
  if (action.constraint == ConstraintKind::kUnique) {
    stage = is_pre(judged) ? Stage::kPreDeploy : options_.unclear;
  }
  if (!stage) {
    return refuse("SPLIT_STAGE_NEEDED",
                  "creates a unique index on " + describe(action.on) +
                      ": before the deployment only if old code never writes the same value twice, else after it. Say "
                      "which: --stage pre_deploy or --stage post_deploy, or -- syzygy:stage in the file");
  }
  const auto apart = concurrently(statement_, 0);
  if (!apart) return not_taken_apart();
  Pieces pieces;
  pieces.push_back(principal(outside(piece(*stage, 0, apart->sql))));
  return pieces;
}

Rewriter::Treated Rewriter::drop_index(const Action& action, const JudgedAction& judged) {
  if (action.concurrently || action.cascade) return std::nullopt;
  if (judged.made_anew) return built_anew(action);
  if (const KnownIndex* index = schema_.index(action.object); index != nullptr && is_partitioned(index->table)) {
    notes_.push_back(place_ + ": an index of a partitioned table cannot be dropped CONCURRENTLY; it stays as it is");
    return std::nullopt;
  }
  const auto apart = concurrently(statement_, action.position);
  if (!apart) return not_taken_apart();
  Pieces pieces;
  pieces.push_back(principal(outside(post(0, apart->sql))));
  return pieces;
}

}  // namespace syzygy
