#include "applier/steps/partition_indexes.h"

#include <set>
#include <string>

#include "applier/statements.h"

namespace syzygy::applier {
namespace {

// Partitions can get their first rows during a pass. The statement itself indexes those that the last one has missed.
constexpr int kPartitionPassesMax = 3;

class PartitionIndexer {
 public:
  PartitionIndexer(StepRunner& runner, const migration::Action& create) : runner_(runner), create_(create) {}

  db::Sql<void> run() {
    for (int pass = 0; pass < kPartitionPassesMax; ++pass) {
      const auto built_any = build_missing();
      if (!built_any) {
        if (built_any.error().kind != db::SqlError::Kind::kLost) remove_leftovers(built_any.error());
        return std::unexpected(built_any.error());
      }
      if (!*built_any) break;
    }
    return {};
  }

 private:
  db::Sql<bool> build_missing() {
    bool built_any = false;
    const auto parts = SYZYGY_TRY(db_.split_support()->partition_indexes(create_));
    for (const db::PartitionIndex& part : parts) {
      if (part.is_valid) continue;
      if (!part.drop.empty()) SYZYGY_TRY(execute(part.drop));
      begun_.insert(part.partition);
      SYZYGY_TRY(execute(part.build));
      built_any = true;
    }
    return built_any;
  }

  // The next run uses the valid indexes, but unique ones would reject writes for a migration that has failed. A stop
  // does not wait for this.
  void remove_leftovers(const db::SqlError& error) {
    if (begun_.empty() || error.kind == db::SqlError::Kind::kCancelled) return;
    const bool is_unique = constraint_kind(create_) == migration::ConstraintKind::kUnique;
    const auto parts = db_.split_support()->partition_indexes(create_);
    if (!parts) return;
    for (const db::PartitionIndex& part : *parts) {
      if (part.drop.empty() || !begun_.contains(part.partition) || (part.is_valid && !is_unique)) continue;
      if (!execute(part.drop)) return;
    }
  }

  db::Sql<void> execute(const std::string& sql) {
    const StepContext& context = runner_.context();
    if (context.stop.stop_requested()) return std::unexpected(stopped_error());
    return db_.run(sql, runner_.reporter().run_options(context, statement_excerpt(sql), YieldPolicy::kNever));
  }

  StepRunner& runner_;
  const migration::Action& create_;
  db::Driver& db_ = runner_.session().db();
  std::set<std::string> begun_;  // the partitions on which this run has begun a build
};

}  // namespace

db::Sql<void> index_partitions(StepRunner& runner, std::size_t index) {
  const migration::PlannedStep& step = runner.context().step;
  if (runner.session().db().split_support() == nullptr || index >= step.analyses.size()) return {};
  const migration::Analysis& analysis = step.analyses[index];
  const migration::Action& action = analysis.actions.front();
  if (analysis.is_block || !action.is<migration::op::CreateIndex>() || action.concurrently || action.only) return {};
  return PartitionIndexer(runner, action).run();
}

}  // namespace syzygy::applier
