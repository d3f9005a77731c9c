// ddl_guard.h - installs, reads and removes the DDL guard.
//
// The public functions implement those of the same name in target.h, which states their contracts.
#pragma once

#include <string>
#include <string_view>

#include "applier/target_session.h"

namespace syzygy::applier {

class DdlGuardInstaller {
 public:
  explicit DdlGuardInstaller(TargetSession& session) : session_(session) {}

  Result<std::string> ddl_guard_script(const db::DdlGuard& guard);
  Result<db::DdlGuard> ddl_guard();
  Result<void> install_ddl_guard(const db::DdlGuard& guard, std::string_view who, std::string_view reason);
  Result<bool> remove_ddl_guard(std::string_view who, std::string_view reason);

 private:
  Result<void> change_ddl_guard(const std::string& script, const history::AuditEntry& entry);

  TargetSession& session_;
  db::Driver& db_ = session_.db();
  history::Ledger& ledger_ = session_.ledger();
  const db::TargetOptions& options_ = session_.options();
};

}  // namespace syzygy::applier
