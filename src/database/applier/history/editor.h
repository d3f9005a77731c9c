// editor.h - changes the history on an operator's word: accepts a changed file, resolves an interrupted step, or
// records one that Syzygy never ran. Every change is audited.
//
// The public functions implement those of the same name in target.h, which states their contracts.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "applier/history/reader.h"
#include "applier/history/writer.h"
#include "applier/target_session.h"

namespace syzygy::applier {

class HistoryEditor {
 public:
  HistoryEditor(TargetSession& session, HistoryReader& reader, HistoryWriter& writer, ToolHistory& tool_history)
      : session_(session), reader_(reader), writer_(writer), tool_history_(tool_history) {}

  Result<std::string> accept(const StepId& step, const std::string& content, std::string_view who,
                             std::string_view reason);
  Result<void> correct_steps(const migration::StepsCorrection& correction,
                             const std::vector<history::KnownStep>& directory, std::string_view who,
                             std::string_view reason);
  Result<std::vector<history::BegunStep>> settle_begun(const history::RunInfo& run, const std::vector<StepId>& steps,
                                                       std::string_view reason);
  Result<history::BegunStep> repair(const StepId& step, std::string_view who, std::string_view reason);
  Result<void> forget_begun(const StepId& step, std::string_view who, std::string_view reason);
  Result<void> mark_applied(const history::RunInfo& run, const Step& step, std::string_view reason);
  Result<void> record_begun(const history::RunInfo& run, const Step& step, bool last, std::string_view reason);
  Result<history::ListingChange> record_ahead(const std::vector<history::KnownStep>& directory,
                                              const history::ListingGoal& goal, const std::string& who);

 private:
  [[nodiscard]] bool records_ahead(const history::Snapshot& snapshot) const;
  Result<history::ListingChange> write_listing(const std::vector<history::KnownStep>& directory,
                                               const history::ListingGoal& goal, const std::string& who);
  Result<bool> rewrite_checksum(const history::KeptTable& kept, const StepId& id,
                                const std::vector<history::KnownStep>& directory, const std::string& who);
  history::ListingChange plan_listing(const history::Snapshot& snapshot,
                                      const std::vector<history::KnownStep>& directory,
                                      const history::ListingGoal& goal, const std::string& who);
  db::Sql<Result<void>> forget_removed_steps(const migration::StepsCorrection& correction,
                                             const std::vector<history::BegunStep>& begun);
  db::Sql<void> write_correction(const migration::StepsCorrection& correction, history::AuditEntry entry);
  db::Sql<void> write_settled(const history::BegunStep& mark, std::string_view who, std::string_view reason,
                              Token token);
  db::Sql<Result<void>> record_by_hand(const history::RunInfo& run, const Step& step, bool last,
                                       const history::AuditEntry& entry);

  TargetSession& session_;
  HistoryReader& reader_;
  HistoryWriter& writer_;
  ToolHistory& tool_history_;
  db::Driver& db_ = session_.db();
  history::Ledger& ledger_ = session_.ledger();
  const db::TargetOptions& options_ = session_.options();
};

}  // namespace syzygy::applier
