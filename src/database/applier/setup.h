// setup.h - creates Syzygy's tables, and reads and changes the identity and the name in the fence row.
//
// The public functions implement those of the same name in target.h, which states their contracts.
#pragma once

#include <string>
#include <string_view>

#include "applier/target_session.h"

namespace syzygy::applier {

class TargetSetup {
 public:
  explicit TargetSetup(TargetSession& session) : session_(session) {}

  Result<db::Identity> identity();
  Result<db::Identity> identity(const history::Snapshot& seen);
  Result<void> prepare();
  Result<void> bind();
  Result<std::string> rebind(std::string_view who, std::string_view reason);
  Result<void> record_tables(std::string_view who);
  Result<void> record_deployment(const history::AuditEntry& entry);

 private:
  db::Sql<bool> try_prepare(const db::Identity& here);

  TargetSession& session_;
  db::Driver& db_ = session_.db();
  history::Ledger& ledger_ = session_.ledger();
  const db::TargetOptions& options_ = session_.options();
};

}  // namespace syzygy::applier
