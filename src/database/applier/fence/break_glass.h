// break_glass.h - takes the fence without an election, for a break-glass or local run. The session holds the step lock
// for the whole run, so that every other claim waits.
//
// The public functions implement those of the same name in target.h, which states their contracts.
#pragma once

#include <stop_token>

#include "applier/history/reader.h"
#include "applier/target_session.h"

namespace syzygy::applier {

class BreakGlassRun {
 public:
  BreakGlassRun(TargetSession& session, HistoryReader& reader) : session_(session), reader_(reader) {}

  BreakGlassResult break_glass_begin(const BreakGlass& request, const OnProgress& progress,
                                     const std::stop_token& stop);
  Result<void> break_glass_end();
  Result<void> refuse_coordinated();

 private:
  TargetSession& session_;
  HistoryReader& reader_;
  db::Driver& db_ = session_.db();
  history::Ledger& ledger_ = session_.ledger();
};

}  // namespace syzygy::applier
