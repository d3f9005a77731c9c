// validator.h - adds a constraint and validates it, as the block in sql/generated/validation.h does for other tools.
//
// Each statement runs in a transaction of its own behind the fence. An interrupted validation needs no operator. The
// next run replaces a constraint that has a name of ours. A key that has its final name could be an administrator's, so
// the next run resumes with it only if the step's mark shows that the step has added it.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <vector>

#include "applier/execution/runner.h"
#include "migration/sql/generated/validation.h"

namespace syzygy::applier {

class ConstraintValidator {
 public:
  explicit ConstraintValidator(StepRunner& runner) : runner_(runner) {}

  // nullopt: the constraint is in place and valid. After a failure it has been dropped, or the message says how to.
  // `index` is the statement of the step that it works for.
  EarlyResult validate(std::size_t index, const migration::Validation& validation);
  // Runs generated SQL for statement `index` in one transaction, under the settings that precede that statement.
  EarlyResult run_on_behalf(std::size_t index, const std::vector<std::string>& statements, Leftover left);

 private:
  EarlyResult add_key(std::size_t index, const migration::Validation& key);
  EarlyResult drop(std::size_t index, const migration::Validation& validation);
  // As run_on_behalf(), with the locks of `statements`. `body` calls submit(), and may read and write the step's mark.
  EarlyResult with_locks(std::size_t index, const std::vector<std::string>& statements, Leftover left,
                         const std::function<db::Sql<void>(LockWaiter&, const db::RunOptions&)>& body);
  db::Sql<void> submit(std::size_t index, const std::vector<std::string>& statements, LockWaiter& waiter,
                       const db::RunOptions& waits);

  StepRunner& runner_;
  const StepContext& context_ = runner_.context();
  const migration::PlannedStep& step_ = context_.step;
  db::Driver& db_ = runner_.session().db();
  history::Ledger& ledger_ = runner_.session().ledger();
};

}  // namespace syzygy::applier
