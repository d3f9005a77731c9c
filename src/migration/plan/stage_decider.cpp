#include "migration/plan/stage_decider.h"

#include <utility>

#include "migration/schema/search_path.h"
#include "migration/stage/deduplicated_stage.h"

namespace syzygy::migration::planning {

StageDecision StageDecider::decide(const Migration& migration, Read& read) {
  const auto index = static_cast<std::size_t>(&migration - migrations_.data());
  for (; decided_ < index; ++decided_) {
    const Migration& earlier = migrations_[decided_];
    schema_.begin_migration();
    if (request_.dialect == Dialect::kSqlite) {
      for (const Analysis& analysis : classified(earlier, Read{})) schema_.apply(analysis);
    } else {
      replay(earlier);
    }
  }
  ++decided_;
  // The analyses in `read` are for the applier, whose session may have a different search_path.
  std::vector<Analysis> of_project;
  if (!migration.schema.empty()) {
    of_project = read.analyses;
    qualify(request_.dialect, of_project, schema_, migration.schema);
  }
  const std::vector<Analysis>& named = migration.schema.empty() ? read.analyses : of_project;
  // SQLite's net effects use names as written.
  const std::vector<Analysis>& analyses = migration.schema.empty() ? classified(migration, read) : of_project;
  if (request_.quit.stop_requested()) return {};  // make_plan() reports it
  qualify(request_.dialect, read.analyses, schema_);
  if (needs_footprints_) {
    if (hides_triggers(read.statements, named)) knows_triggers_ = false;
    read.footprint = deciding_footprint(read, named);
    read.wide_footprint = footprint_of(request_.dialect, read.statements, named, schema_);
  }
  // A replaced baseline needs no stage.
  if (analyses.size() != read.statements.size()) return {};
  if (migration.repeatable) schema_.assume_anything();  // an earlier text of it may have created anything
  const auto said =
      classify(analyses, migration.up.no_transaction || !read.mode.atomic, request_.stages.new_constraint, schema_);
  return decide_stage(migration, migration.up, read.statements, analyses, said, request_.stages, read.times);
}

// Statements that share an analysis differ in their keys, so rows are told apart only if all are read.
Footprint StageDecider::deciding_footprint(const Read& read, const std::vector<Analysis>& named) const {
  constexpr std::size_t kKeyedStatementsMax = 500;
  const FootprintDetail detail = footprint_detail();
  if (detail != FootprintDetail::kColumns || read.count() > kKeyedStatementsMax)
    return file_footprint_of(request_.dialect, read.statements, named, schema_, detail);
  std::vector<Statement> statements;
  std::vector<Analysis> analyses;
  read.for_each([&](const Statement& statement, std::size_t kept) {
    statements.push_back(statement);
    analyses.push_back(named[kept]);
  });
  return file_footprint_of(request_.dialect, statements, analyses, schema_, FootprintDetail::kRows);
}

FootprintDetail StageDecider::footprint_detail() const {
  // A first deployment applies both stages if the plan that defers is refused, so there a refusal decides the hash.
  if (request_.first_deployment && request_.first_deployment->lacked_from) return FootprintDetail::kTables;
  return knows_triggers_ ? FootprintDetail::kColumns : FootprintDetail::kKeys;
}

// Applies an earlier migration to the schema. An unreadable one may have done anything.
void StageDecider::replay(const Migration& earlier) {
  auto statements = statements_of(request_.dialect, earlier.up);
  if (!statements) return schema_.assume_anything();
  ReadStatements read =
      read_statements(request_.dialect, std::move(*statements), [this] { return request_.quit.stop_requested(); });
  qualify(request_.dialect, read.analyses, schema_, earlier.schema);
  if (needs_footprints_ && hides_triggers(read.statements, read.analyses)) knows_triggers_ = false;
  for (const Analysis& analysis : read.analyses) schema_.apply(analysis);
}

const StageDecision& StageDecider::decision_of(const Migration& migration) {
  const auto index = static_cast<std::size_t>(&migration - migrations_.data());
  while (decisions_.size() <= index) {
    auto read = read_script(request_, migrations_[decisions_.size()].up);
    Read unread;  // its error is reported when it is applied
    decisions_.push_back(decide(migrations_[decisions_.size()], read ? *read : unread));
  }
  return decisions_[index];
}

// The analyses that determine the stage. For SQLite these are the net effects, which need a replay of earlier
// migrations.
const std::vector<Analysis>& StageDecider::classified(const Migration& migration, const Read& read) {
  if (request_.dialect != Dialect::kSqlite) return read.analyses;
  for (const auto index = static_cast<std::size_t>(&migration - migrations_.data()); effects_.size() <= index;) {
    const Migration& next = migrations_[effects_.size()];
    if (is_replaced(next)) {
      effects_.emplace_back();
      continue;
    }
    if (&next == &migration && !read.statements.empty()) {
      effects_.push_back(replay_.effect(read.statements, read.analyses));
      continue;
    }
    auto script = read_script(request_, next.up);
    effects_.push_back(script ? replay_.effect(script->statements, std::move(script->analyses))
                              : std::vector<Analysis>());
  }
  return effects_[static_cast<std::size_t>(&migration - migrations_.data())];
}

bool StageDecider::is_replaced(const Migration& migration) const {
  const auto index = static_cast<std::size_t>(&migration - migrations_.data());
  return migration.baseline ? start_ != index : start_ && index < *start_;
}

}  // namespace syzygy::migration::planning
