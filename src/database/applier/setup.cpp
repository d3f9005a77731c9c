#include "applier/setup.h"

#include <chrono>

namespace syzygy::applier {
namespace {

// Every snapshot looks up its application's rows. The index is no part of the layout, because only the owner of the
// table can create it.
void try_to_index_audit(db::Driver& db) {
  if (db.has_table(db.table("audit_by_application")).value_or(true)) return;
  const bool created = db.begin_write() && db.lock_for_prepare().value_or(false) &&
                       db.write({"create index if not exists audit_by_application on " + db.table("audit") +
                                 " (application, what, seq)"}) &&
                       db.commit();
  if (!created) db.rollback();
}

}  // namespace

Result<db::Identity> TargetSetup::identity() {
  auto fence = session_.with_retries<std::optional<history::Ledger::Fence>>(
      "read the fence", [&]() -> db::Sql<std::optional<history::Ledger::Fence>> {
        auto version = SYZYGY_TRY(ledger_.version());
        if (version == 0) return std::nullopt;
        return ledger_.fence();
      });
  if (!fence) return std::unexpected(fence.error());
  auto identity = session_.read_identity();
  if (identity && fence->has_value() && !history::is_copied((*fence)->id, *identity)) {
    identity->id = (*fence)->id;
    identity->target = (*fence)->target;
  }
  return identity;
}

Result<db::Identity> TargetSetup::identity(const history::Snapshot& seen) {
  auto identity = session_.read_identity();
  if (identity) {
    identity->id = seen.id;
    identity->target = seen.target;
  }
  return identity;
}

Result<void> TargetSetup::prepare() {
  const db::Deadline deadline(options_.connect_timeout + std::chrono::seconds(20));
  for (;;) {
    auto here = SYZYGY_TRY(session_.read_identity());
    auto ready = SYZYGY_TRY(session_.with_retries<bool>("prepare the fence", [&] { return try_prepare(here); }));
    if (ready && options_.is_tenant_schema) try_to_index_audit(db_);
    if (ready) return {};
    if (deadline.over()) {
      return failure(ErrorCode::kUnavailable, "DATABASE_BUSY",
                     db_.describe() +
                         ": timed out waiting for a lock to create or upgrade Syzygy's tables. Another migration or "
                         "Syzygy process holds it. Wait for that session to end, then rerun this command.");
    }
    static_cast<void>(db::pause(std::chrono::milliseconds(20), {}));
  }
}

Result<void> TargetSetup::bind() {
  if (options_.target.empty()) return {};
  auto recorded = session_.with_retries<std::string>("record the target name", [&]() -> db::Sql<std::string> {
    auto fence = ledger_.fence();
    if (!fence) return std::unexpected(fence.error());
    if (fence->has_value() && history::is_copied((*fence)->id, session_.identity()))
      return "";  // this role may not record the copy
    if (!fence->has_value() || !(*fence)->target.empty()) return fence->has_value() ? (*fence)->target : "";
    SYZYGY_TRY(db_.begin_write());
    fence = ledger_.lock_fence(false);
    if (!fence) return std::unexpected(fence.error());
    if (!fence->has_value() || !(*fence)->target.empty()) {
      db_.rollback();
      return fence->has_value() ? (*fence)->target : "";
    }
    SYZYGY_TRY(ledger_.write_target(options_.target));
    SYZYGY_TRY(db_.commit());
    return options_.target;
  });
  if (!recorded) return std::unexpected(recorded.error());
  if (auto refused = refuses_other_name(db_.describe(), options_, *recorded)) return std::unexpected(*refused);
  return {};
}

Result<std::string> TargetSetup::rebind(std::string_view who, std::string_view reason) {
  return session_.with_retries<std::string>("record the target name", [&]() -> db::Sql<std::string> {
    SYZYGY_TRY(db_.begin_write());
    auto fence = SYZYGY_TRY(ledger_.lock_fence(false));
    if (!fence.has_value()) {
      return std::unexpected(db::SqlError{db::SqlError::Kind::kRefused, "the fence row is missing", "", 0});
    }
    std::string previous = fence->target;
    auto written = ledger_.write_target(options_.target);
    // The last token was granted for another name or database. This target's record does not know it, and would
    // conclude that the store had lost data. Only an unfenced run can still be active.
    const bool over = fence->claim.fenced || fence->claim.ended;
    if (written && over) written = ledger_.forget_claims();
    if (written) written = ledger_.write_schema(who);
    if (written) {
      written = ledger_.write_audit({"rebind", StepId{},
                                     "from " + (previous.empty() ? "no name" : previous) + " to " + options_.target,
                                     std::string(who), std::string(reason), Instant{}, fence->claim.token});
    }
    if (written) written = db_.commit();
    if (!written) return std::unexpected(written.error());
    return previous;
  });
}

Result<void> TargetSetup::record_tables(std::string_view who) {
  const auto record = [&]() -> db::Sql<bool> {
    SYZYGY_TRY(db_.begin_write());
    SYZYGY_TRY(ledger_.write_tables(who));
    SYZYGY_TRY(db_.commit());
    return true;
  };
  SYZYGY_TRY(session_.with_retries<bool>("record the schema's tables", record));
  return {};
}

Result<void> TargetSetup::record_deployment(const history::AuditEntry& entry) {
  const auto record = [&]() -> db::Sql<bool> {
    SYZYGY_TRY(db_.begin_write());
    SYZYGY_TRY(ledger_.write_audit(entry));
    SYZYGY_TRY(db_.commit());
    return true;
  };
  SYZYGY_TRY(session_.with_retries<bool>("record the deployment", record));
  return {};
}

// False: another process holds the lock; try again.
db::Sql<bool> TargetSetup::try_prepare(const db::Identity& here) {
  const history::Ledger::Installation installed = SYZYGY_TRY(ledger_.installation());
  const bool is_current = installed.version == history::kLedgerVersion && installed.id.has_value();
  const bool copied = is_current && history::is_copied(*installed.id, here);
  if (is_current && !copied) return true;
  auto prepared = ledger_.prepare(here);
  if (prepared) return prepared;
  if (prepared.error().kind == db::SqlError::Kind::kLockTimeout) return false;
  // A daemon whose store is this database creates the same schema at its first start, without taking our lock.
  // If it has not committed yet, ours violates a unique key of the catalog.
  const db::ErrorClass error_class = db_.classify(prepared.error().state);
  if (installed.version == 0 &&
      (error_class == db::ErrorClass::kDuplicateObject || error_class == db::ErrorClass::kInvalidData))
    return false;
  // A read-only role can still vote. Its snapshots treat the database as a copy.
  if (copied && (prepared.error().kind == db::SqlError::Kind::kPermissionDenied ||
                 prepared.error().kind == db::SqlError::Kind::kReadOnly)) {
    return true;
  }
  return prepared;
}

}  // namespace syzygy::applier
