// settler.h - determines the outcome of a step whose connection was lost, as StepTarget::settle() describes.
#pragma once

#include <stop_token>
#include <variant>

#include "applier/fence/fence_row.h"
#include "applier/history/reader.h"
#include "applier/target_session.h"

namespace syzygy::migration {

class Settler {
 public:
  Settler(TargetSession& session, HistoryReader& reader) : session_(session), reader_(reader) {}

  SettleResult settle(const RunInfo& run, const Step& step, Duration wait_max, const OnProgress& progress,
                      const std::stop_token& stop);

 private:
  Sql<std::variant<Settled, LockBusy>> poll(const RunInfo& run, const Step& step, const std::stop_token& stop);

  TargetSession& session_;
  HistoryReader& reader_;
  Driver& db_ = session_.db();
  const TargetOptions& options_ = session_.options();
};

}  // namespace syzygy::migration
