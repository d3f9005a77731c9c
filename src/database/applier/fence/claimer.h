// claimer.h - takes the fence for an election.
//
// The public functions implement those of the same name in target.h, which states their contracts.
#pragma once

#include <optional>
#include <stop_token>
#include <variant>

#include "applier/fence/fence_row.h"
#include "applier/history/reader.h"
#include "applier/target_session.h"

namespace syzygy::applier {

class Claimer {
 public:
  Claimer(TargetSession& session, HistoryReader& reader) : session_(session), reader_(reader) {}

  ClaimResult claim(const ClaimRequest& request, const OnProgress& progress, const std::stop_token& stop);
  Result<Target::Fencing> fencing();
  Result<bool> mark_ended(Token token, const IncarnationId& incarnation);

 private:
  using Poll = std::variant<ClaimResult, LockBusy>;

  db::Sql<Poll> poll(const ClaimRequest& request, std::optional<history::ClaimRow>& previous);
  db::Sql<std::variant<history::ClaimRow, Poll>> commit_token(const ClaimRequest& request);

  TargetSession& session_;
  HistoryReader& reader_;
  db::Driver& db_ = session_.db();
  history::Ledger& ledger_ = session_.ledger();
  const db::TargetOptions& options_ = session_.options();
};

}  // namespace syzygy::applier
