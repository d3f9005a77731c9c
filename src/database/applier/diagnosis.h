// diagnosis.h - the checks of `syzygy doctor`, as Target::diagnose() describes. They change nothing.
#pragma once

#include <vector>

#include "applier/fence/ddl_guard.h"
#include "applier/history/reader.h"
#include "applier/target_session.h"

namespace syzygy::applier {

class Diagnosis {
 public:
  Diagnosis(TargetSession& session, HistoryReader& reader, DdlGuardInstaller& guard)
      : session_(session), reader_(reader), guard_(guard) {}

  std::vector<db::Finding> diagnose();

 private:
  TargetSession& session_;
  HistoryReader& reader_;
  DdlGuardInstaller& guard_;
  db::Driver& db_ = session_.db();
  const db::TargetOptions& options_ = session_.options();
};

}  // namespace syzygy::applier
