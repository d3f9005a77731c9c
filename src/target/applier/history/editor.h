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

namespace syzygy::migration {

class HistoryEditor {
 public:
  HistoryEditor(TargetSession& session, HistoryReader& reader, HistoryWriter& writer, ToolHistory& tool_history)
      : session_(session), reader_(reader), writer_(writer), tool_history_(tool_history) {}

  Result<std::string> accept(const StepId& step, const std::string& content, std::string_view who,
                             std::string_view reason);
  Result<std::vector<BegunStep>> settle_begun(const RunInfo& run, const std::vector<StepId>& steps,
                                              std::string_view reason);
  Result<BegunStep> repair(const StepId& step, std::string_view who, std::string_view reason);
  Result<void> mark_applied(const RunInfo& run, const Step& step, std::string_view reason);
  Result<void> record_begun(const RunInfo& run, const Step& step, bool last, std::string_view reason);

 private:
  Sql<void> write_settled(const BegunStep& mark, std::string_view who, std::string_view reason, Token token);
  Sql<Result<void>> record_by_hand(const RunInfo& run, const Step& step, bool last, const AuditEntry& entry);

  TargetSession& session_;
  HistoryReader& reader_;
  HistoryWriter& writer_;
  ToolHistory& tool_history_;
  Driver& db_ = session_.db();
  Ledger& ledger_ = session_.ledger();
  const TargetOptions& options_ = session_.options();
};

}  // namespace syzygy::migration
