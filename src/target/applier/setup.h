// setup.h - creates Syzygy's tables, and reads and changes the identity and the name in the fence row.
//
// The public functions implement those of the same name in target.h, which states their contracts.
#pragma once

#include <string>
#include <string_view>

#include "applier/target_session.h"

namespace syzygy::migration {

class TargetSetup {
 public:
  explicit TargetSetup(TargetSession& session) : session_(session) {}

  Result<Identity> identity();
  Result<Identity> identity(const Snapshot& seen);
  Result<void> prepare();
  Result<void> bind();
  Result<std::string> rebind(std::string_view who, std::string_view reason);

 private:
  Sql<bool> try_prepare(const Identity& here);

  TargetSession& session_;
  Driver& db_ = session_.db();
  Ledger& ledger_ = session_.ledger();
  const TargetOptions& options_ = session_.options();
};

}  // namespace syzygy::migration
