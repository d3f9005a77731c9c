#include "workflow/tenants/pass_lock.h"

#include <utility>

#include "workflow/tenants/lead.h"
#include "workflow/text/duration_text.h"

namespace syzygy::workflow {
namespace {

constexpr int kPassLockPingsPerLease = 4;

// Waiting in the server would hold a snapshot, for which the holder's CREATE INDEX CONCURRENTLY would wait in turn.
db::Sql<bool> try_pass_lock(db::Driver& db, const std::string& application) {
  SYZYGY_TRY(db.begin_write());
  const db::Rows rows = SYZYGY_TRY(db.query(
      "select pg_catalog.pg_try_advisory_xact_lock(pg_catalog.hashtext('syzygy tenants'), pg_catalog.hashtext($1))",
      {application}));
  if (rows[0][0] == "t") return true;
  db.rollback();
  return false;
}

}  // namespace

Attempt<void> PassLock::take(const Context& lead, const std::stop_token& stop) {
  const Config& config = lead.config;
  session_ = SYZYGY_TRY(from_plan(open_session(lead)));
  const db::Deadline deadline(config.timeout);
  const auto try_lock = [&] { return try_pass_lock(session_->db(), config.application); };
  for (;;) {
    if (SYZYGY_TRY(from_plan(session_->with_retries<bool>("lock the tenants", try_lock)))) break;
    if (deadline.over()) {
      return exit_with(kExitElsewhere,
                       "timed out after " + duration_text(config.timeout) +
                           ", while another run is migrating the tenants; rerun this command when it has ended");
    }
    if (!std::exchange(has_waited_, true))
      lead.reporter.info("waiting for another run, which is migrating the tenants");
    lead.reporter.tick();
    if (!db::pause(session_->options().poll_interval, stop)) return {};
  }
  keeper_ = std::jthread([this](const std::stop_token& released) {
    while (db::pause(session_->options().lease / kPassLockPingsPerLease, released)) {
      if (!session_->db().query("show transaction_isolation")) return;  // takes no snapshot
    }
    session_->db().rollback();
  });
  return {};
}

}  // namespace syzygy::workflow
