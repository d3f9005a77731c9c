#include "applier/fence/ddl_guard.h"

namespace syzygy::applier {

Result<std::string> DdlGuardInstaller::ddl_guard_script(const db::DdlGuard& guard) {
  if (const db::DdlGuarding* guarding = db_.ddl_guarding()) return guarding->install_script(guard);
  return failure(
      ErrorCode::kFailedPrecondition, "GUARD_NOT_POSSIBLE",
      db_.describe() + " has no event triggers. The DDL guard requires PostgreSQL; use this database without it.");
}

Result<db::DdlGuard> DdlGuardInstaller::ddl_guard() {
  if (db_.ddl_guarding() == nullptr) return db::DdlGuard{};
  return session_.with_retries<db::DdlGuard>("read the DDL guard", [&] { return db_.ddl_guarding()->read_guard(); });
}

Result<void> DdlGuardInstaller::install_ddl_guard(const db::DdlGuard& guard, std::string_view who,
                                                  std::string_view reason) {
  auto script = SYZYGY_TRY(ddl_guard_script(guard));
  return change_ddl_guard(script, {"guard", StepId{}, "installed, mode " + std::string(to_string(guard.mode)),
                                   std::string(who), std::string(reason), Instant{}, Token{}});
}

Result<bool> DdlGuardInstaller::remove_ddl_guard(std::string_view who, std::string_view reason) {
  auto installed = SYZYGY_TRY(ddl_guard());
  if (installed.mode == db::DdlGuard::Mode::kNone) return false;
  SYZYGY_TRY(change_ddl_guard(db_.ddl_guarding()->removal_script(), {"guard", StepId{}, "removed", std::string(who),
                                                                     std::string(reason), Instant{}, Token{}}));
  return true;
}

// Runs `script` and writes the audit row, in one transaction.
Result<void> DdlGuardInstaller::change_ddl_guard(const std::string& script, const history::AuditEntry& entry) {
  std::optional<Error> refused;
  auto done = session_.with_retries<bool>("change the DDL guard", [&]() -> db::Sql<bool> {
    SYZYGY_TRY(db_.begin_write());
    if (auto run = db_.ddl_guarding()->run_script(script); !run) {
      if (run.error().kind != db::SqlError::Kind::kPermissionDenied) return std::unexpected(run.error());
      refused =
          Error{ErrorCode::kPermissionDenied,
                "GUARD_NEEDS_SUPERUSER",
                db_.describe() + ": only a superuser can create or drop an event trigger (" + run.error().message +
                    "). Set --database to a superuser's URL, or have a superuser run the output of: " +
                    migration::suggest(migration::suggested::kGuardInstall, options_.command_flags, {"--print"}) + ".",
                {},
                std::nullopt};
      db_.rollback();
      return false;
    }
    SYZYGY_TRY(ledger_.write_audit(entry));
    SYZYGY_TRY(db_.commit());
    return true;
  });
  if (!done) return std::unexpected(done.error());
  if (refused) return std::unexpected(*refused);
  return {};
}

}  // namespace syzygy::applier
