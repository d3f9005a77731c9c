#include "applier/target_session.h"

#include <memory>
#include <utility>

namespace syzygy::applier {

TargetSession::TargetSession(std::unique_ptr<db::Driver> driver, Replicas replicas, db::TargetOptions options)
    : options_(std::move(options)),
      db_(std::move(driver)),
      replicas_(std::move(replicas)),
      ledger_(*db_, options_.application),
      backfills_(*db_, options_.application) {}

Result<db::Identity> TargetSession::read_identity() {
  SYZYGY_TRY(db_->connect());
  auto here = db_->identity();
  if (here) identity_ = *here;
  return here;
}

}  // namespace syzygy::applier
