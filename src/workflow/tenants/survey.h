// survey.h - the histories of all applications in one PostgreSQL database, read with one query.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "db/driver.h"
#include "history/records.h"

namespace syzygy::workflow {

struct SurveyedSteps {
  std::vector<migration::AppliedStep> applied;  // including `queued`; unordered; the stage is post-deploy or unknown
  std::vector<StepId> queued;                   // incomplete background backfills
  std::vector<StepId> recorded_ahead;           // as in Snapshot
};

struct Surveyed {
  std::shared_ptr<const SurveyedSteps> steps;  // shared by the applications whose histories are equal
  std::string target;
  Token token;
  bool has_open_claim = false;   // as in Ledger::open_claim()
  bool may_be_restored = false;  // none of its recorded tables exists; only a Snapshot can tell why
};

// By application; empty without Syzygy's tables. `durable` is as in Connection::end_read(). REQUIRES: no transaction.
db::Sql<std::map<std::string, Surveyed>> survey_applications(db::Driver& db, bool durable);

}  // namespace syzygy::workflow
