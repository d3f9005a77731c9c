// adopter.h - imports what another tool has applied, as Target::adopt() describes. REQUIRES: Target::prepare().
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "applier/history/reader.h"
#include "applier/target_session.h"

namespace syzygy::applier {

class HistoryAdopter {
 public:
  HistoryAdopter(TargetSession& session, HistoryReader& reader) : session_(session), reader_(reader) {}

  Result<Adoption> adopt(const std::vector<history::KnownStep>& directory, const std::optional<StepId>& at,
                         std::string_view who);

 private:
  db::Sql<Result<Adoption>> adopt_first(history::Snapshot& snap, const std::vector<history::KnownStep>& directory,
                                        const std::optional<StepId>& at, std::string_view who);
  db::Sql<Result<Adoption>> adopt_begun(const history::Snapshot& snap, const history::KnownStep& step,
                                        Direction direction, std::string_view who);
  db::Sql<Result<Adoption>> adopt_restored(const history::Snapshot& snap,
                                           const std::vector<history::KnownStep>& directory,
                                           const std::optional<StepId>& at, std::string_view who);
  db::Sql<void> write_revert(const history::Snapshot& snap, const StepId& id, std::string_view who);
  db::Sql<Result<Adoption>> adopt_more(const history::Snapshot& snap, const std::vector<history::KnownStep>& directory,
                                       const std::optional<StepId>& at, std::string_view who);

  TargetSession& session_;
  HistoryReader& reader_;
  db::Driver& db_ = session_.db();
  history::Ledger& ledger_ = session_.ledger();
  const db::TargetOptions& options_ = session_.options();
};

}  // namespace syzygy::applier
