// backfill_wait.h - lets `migrate` wait for the background backfills that some of its migrations depend on.
//
// A plan leaves those migrations out (MigrationPlan::waiting). The wait comes after the rest has been applied, outside
// any round and without a claim, so it holds up no other deployment. Belongs to the thread of its Migrations.
#pragma once

#include <cstddef>

#include "workflow/outcome.h"
#include "workflow/pending/migrations.h"

namespace syzygy::workflow {

class BackfillWait {
 public:
  // The references must outlive it. `timeout` counts from now.
  BackfillWait(const Context& context, Migrations& migrations, Duration timeout)
      : context_(context), migrations_(migrations), until_(BootClock::now() + timeout) {}

  // Call it after each run. True: another run can apply migrations that were left out, or that the database has lost
  // since. Otherwise `ended` is final: it names the backfills that are incomplete, and is a failure if a migration is
  // still waiting for one.
  bool runs_again(Ended& ended);

 private:
  bool await(Ended& ended, const Migrations::SeenBackfills& seen);

  const Context& context_;
  Migrations& migrations_;
  BootTime until_;
  std::size_t earlier_steps_ = 0;  // of the runs before the last
};

}  // namespace syzygy::workflow
