#include "migration/rewrite/choose/own_transactions.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "migration/effects/effects.h"
#include "migration/effects/operation_traits.h"
#include "migration/rewrite/choose/chunks.h"
#include "migration/rewrite/questions/refusal.h"
#include "migration/schema/replay.h"
#include "migration/sql/analysis/readers.h"
#include "migration/sql/analysis/script_analysis.h"
#include "migration/stage/transaction.h"

namespace syzygy::migration {
namespace {

// What ties a statement to the rest of its file in a way that only a split of the whole file checks; empty if nothing.
std::string_view tie_of(const Action& action, Dialect dialect) {
  const Prediction its = effects(action, dialect);
  if (!its || !its->writes.empty() || has_unknown_effects(action) || action.is<op::AsQuery, op::SelectInto>())
    return "may change rows";
  if (action.is<op::Restrict>()) return "restricts access";
  if (is_temporary(action)) return "creates a temporary object";
  return action.is<op::Set>() && !is_set_local(action) ? "changes a setting" : "";
}

class TransactionSplitter {
 public:
  TransactionSplitter(const Migration& migration, const Schema& before, const SplitOptions& options)
      : migration_(migration), directory_(before), file_rules_(options.stages), options_(options) {
    // Settings for the whole file say nothing about a part of it.
    options_.stages = {};
    options_.unreleased = {};  // one part would not know what another has filled
    options_.stages.new_constraint = options.stages.new_constraint;
    if (options.catalogue != nullptr) options_.catalogue = &database_.emplace(*options.catalogue);
  }

  Result<SplitResult> split() {
    statements_ = SYZYGY_TRY(statements_of(options_.dialect, migration_.up));
    analyses_ = analyses_of(options_.dialect, statements_, directory_, migration_.schema);
    chunks_ = cut_chunks(options_.dialect, migration_.up.text, statements_);
    SYZYGY_TRY(check_separable());
    const StageDecision inferred = decide_unsplit(part_of_file(0, statements_.size()), options_.stages);
    if (!inferred.question) whole_ = inferred.stage;
    const StageDecision unsplit = decide_unsplit(migration_, file_rules_);
    for (std::size_t first = 0, end = 0; first < statements_.size(); first = end) {
      end = first + 1;
      while (end < statements_.size() && !analyses_[end].actions.front().is<op::Begin>() &&
             !analyses_[end - 1].actions.front().is<op::Commit>()) {
        ++end;
      }
      if (end == first + 1 && is_control(first) && (end < statements_.size() || !result_.parts.empty()))
        continue;  // a stray one
      const bool block = is_control(first) || is_control(end - 1);
      SYZYGY_TRY(add_parts(first, end, block));
    }
    if (!rewritten_ && result_.parts.front().stage == result_.parts.back().stage) {
      if (unsplit.question) return refuse(0, "TRANSACTION_CONTROL", "the file has no single stage: it " + unsplit.why);
      result_.why_not = "its transactions all belong to one stage, and split does not rewrite them";
      result_.parts.clear();
      return std::move(result_);
    }
    if (migration_.down) {
      return refuse(0, "SPLIT_DOWN", "the down migration cannot be divided among the file's transactions");
    }
    result_.parts.front().up.insert(0, chunks_.header);
    result_.parts.back().up += chunks_.rest;
    return std::move(result_);
  }

 private:
  [[nodiscard]] std::unexpected<Error> refuse(std::size_t statement, std::string reason, const std::string& why) const {
    return refusal_at(
        options_.dialect, migration_.up.path, statements_[statement],
        {.reason = std::move(reason),
         .problem = why,
         .fixes = {edit_fix("remove the file's BEGIN and COMMIT, since each split file already runs in a transaction"),
                   unsplit_fix()}});
  }

  [[nodiscard]] bool is_control(std::size_t statement) const {
    return analyses_[statement].actions.front().is<op::Begin, op::Commit>();
  }

  [[nodiscard]] Result<void> check_separable() const {
    if (statements_.size() > kSplitStatementsMax) {
      return refuse(
          0, "SPLIT_NOT_UNDERSTOOD",
          "the file has more than " + std::to_string(kSplitStatementsMax) + " statements, the limit for split");
    }
    for (std::size_t i = 0; i < analyses_.size(); ++i) {
      for (const Action& action : analyses_[i].actions) {
        const std::string_view tie = tie_of(action, options_.dialect);
        if (tie.empty()) continue;
        return refuse(i, "TRANSACTION_CONTROL",
                      "this statement " + std::string(tie) + ", so the file's own transactions cannot be separated");
      }
    }
    return {};
  }

  // The statements [first, end) as a migration, at their own lines.
  [[nodiscard]] Migration part_of_file(std::size_t first, std::size_t end) const {
    Migration part;
    part.id = migration_.id;
    part.schema = migration_.schema;
    part.up.path = migration_.up.path;
    part.up.stage = migration_.up.stage;
    for (std::size_t i = first; i < end; ++i) part.up.text += chunks_.statements[i].text();
    part.up.text.erase(0, part.up.text.find_first_not_of('\n'));
    const std::string& lead = chunks_.statements[first].before;
    const auto comments =
        lead.begin() + static_cast<std::ptrdiff_t>(std::min(lead.find_first_not_of('\n'), lead.size()));
    part.up.first_line =
        statements_[first].place.line - static_cast<std::size_t>(std::count(comments, lead.end(), '\n'));
    return part;
  }

  // REQUIRES: `file` has all the statements, and no part has been added.
  [[nodiscard]] StageDecision decide_unsplit(const Migration& file, const StageRules& rules) const {
    Schema after = directory_;
    const auto classified = classify(analyses_, false, rules.new_constraint, after);
    return decide_stage(file, file.up, statements_, analyses_, classified, rules);
  }

  Result<void> add_parts(std::size_t first, std::size_t end, bool block) {
    const Migration part = part_of_file(first, end);
    std::vector<SplitPart> parts;
    if (!block) {
      options_.is_later_part = first > 0;
      auto split = SYZYGY_TRY(split_migration(part, directory_, options_));
      parts = std::move(split.parts);
      rewritten_ = rewritten_ || !parts.empty();
      std::ranges::move(split.notes, std::back_inserter(result_.notes));
      std::ranges::move(split.decisions, std::back_inserter(result_.decisions));
      std::ranges::move(split.sources, std::back_inserter(result_.sources));
    }
    const auto slice = [&](const auto& all) {
      return std::vector(all.begin() + static_cast<std::ptrdiff_t>(first),
                         all.begin() + static_cast<std::ptrdiff_t>(end));
    };
    const std::vector<Analysis> analyses = slice(analyses_);
    const auto classified = classify(analyses, false, options_.stages.new_constraint, directory_);
    if (database_) {
      database_->begin_migration();
      for (const Analysis& analysis : analyses) database_->apply(analysis);
    }
    const Stage so_far = result_.parts.empty() ? whole_.value_or(Stage::kPreDeploy) : result_.parts.back().stage;
    if (parts.empty()) {
      const StageDecision decision =
          decide_stage(part, part.up, slice(statements_), analyses, classified, options_.stages);
      if (decision.question && !whole_)
        return refuse(first, "TRANSACTION_CONTROL", "this transaction has no single stage: it " + decision.why);
      const bool neutral = std::ranges::all_of(
          classified, [](const ClassifiedStatement& one) { return one.whole.verdict == Verdict::kNeutral; });
      const bool outside = std::ranges::any_of(
          analyses, [](const Analysis& one) { return one.in_transaction == InTransaction::kRefused; });
      parts.push_back({neutral ? so_far : whole_.value_or(decision.stage), outside && !block, part.up.text, {}});
      for (std::size_t i = 0; i < analyses.size(); ++i) {
        if (classified[i].whole.verdict == Verdict::kNeutral) continue;
        for (const Action& action : analyses[i].actions) parts.back().purposes.push_back(purpose_of(action));
      }
    }
    const bool begins_marked_file = result_.parts.empty() && part.up.stage;  // an addition may still go first
    if (so_far == Stage::kPostDeploy && !begins_marked_file && parts.front().stage == Stage::kPreDeploy) {
      return refuse(first, "SPLIT_ORDER",
                    "a pre_deploy change follows a post_deploy transaction, and split does not reorder them");
    }
    std::ranges::move(parts, std::back_inserter(result_.parts));
    return {};
  }

  const Migration& migration_;
  Schema directory_;                // before the next part
  std::optional<Schema> database_;  // likewise
  StageRules file_rules_;
  SplitOptions options_;
  std::vector<Statement> statements_;
  std::vector<Analysis> analyses_;
  Chunks chunks_;
  std::optional<Stage> whole_;  // if set, the stage of every part that is not rewritten
  SplitResult result_;
  bool rewritten_ = false;
};

}  // namespace

bool has_own_transactions(Dialect dialect, const Script& script) {
  if (dialect != Dialect::kPostgres || script.no_transaction) return false;
  const auto statements = statements_of(dialect, script);
  if (!statements) return false;
  const auto mode = transaction_mode(dialect, script, *statements, analyze_statements(dialect, *statements));
  return mode && !mode->atomic;
}

Result<SplitResult> split_between_transactions(const Migration& migration, const Schema& before,
                                               const SplitOptions& options) {
  return TransactionSplitter(migration, before, options).split();
}

}  // namespace syzygy::migration
