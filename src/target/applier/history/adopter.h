// adopter.h - imports what another tool has applied, as Target::adopt() describes. REQUIRES: Target::prepare().
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "applier/history/reader.h"
#include "applier/target_session.h"

namespace syzygy::migration {

class HistoryAdopter {
 public:
  HistoryAdopter(TargetSession& session, HistoryReader& reader) : session_(session), reader_(reader) {}

  Result<Adoption> adopt(const std::vector<KnownStep>& directory, const std::optional<StepId>& at,
                         std::string_view who);

 private:
  Sql<Result<Adoption>> adopt_first(Snapshot& snap, const std::vector<KnownStep>& directory,
                                    const std::optional<StepId>& at, std::string_view who);
  Sql<Result<Adoption>> adopt_begun(const Snapshot& snap, const KnownStep& step, Direction direction,
                                    std::string_view who);
  Sql<Result<Adoption>> adopt_more(const Snapshot& snap, const std::vector<KnownStep>& directory,
                                   const std::optional<StepId>& at, std::string_view who);

  TargetSession& session_;
  HistoryReader& reader_;
  Driver& db_ = session_.db();
  Ledger& ledger_ = session_.ledger();
  const TargetOptions& options_ = session_.options();
};

}  // namespace syzygy::migration
