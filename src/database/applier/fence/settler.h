// settler.h - determines the outcome of a step whose connection was lost, as StepTarget::settle() describes.
#pragma once

#include <stop_token>
#include <variant>

#include "applier/fence/fence_row.h"
#include "applier/history/reader.h"
#include "applier/target_session.h"

namespace syzygy::applier {

class Settler {
 public:
  Settler(TargetSession& session, HistoryReader& reader) : session_(session), reader_(reader) {}

  SettleResult settle(const history::RunInfo& run, const Step& step, Duration wait_max, const OnProgress& progress,
                      const std::stop_token& stop);

 private:
  db::Sql<std::variant<Settled, LockBusy>> poll(const history::RunInfo& run, const Step& step,
                                                const std::stop_token& stop);

  TargetSession& session_;
  HistoryReader& reader_;
  db::Driver& db_ = session_.db();
  const db::TargetOptions& options_ = session_.options();
};

}  // namespace syzygy::applier
