#include "migration/rules/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_transaction_control(const Action& action, const Subject& subject, Report& report) {
  const bool controls = action.is<op::Begin, op::Commit, op::Rollback>();
  if (!controls || subject.as_written) return;

  const std::size_t last = subject.analyses.size() - 1;
  const Analysis& first = subject.analyses.front();
  const Analysis& final = subject.analyses.back();
  const bool wrapped = last > 0 && first.plain_wrapper && first.actions.front().is<op::Begin>() &&
                       final.plain_wrapper && final.actions.front().is<op::Commit>();
  if (wrapped && (subject.index == 0 || subject.index == last)) return;
  report.add(describe_detail(action) + " in a migration that runs in one transaction");
}

}  // namespace

const Rule kTransactionControl{
    .id = "transaction-control",
    .aliases = {"transaction-nesting"},
    .title = "BEGIN or COMMIT in a migration that already runs in a transaction",
    .group = HazardGroup::kCannotWork,
    .severity = Severity::kError,
    .tables = Tables::kAny,
    .sqlite = true,
    .triggers =
        "BEGIN, COMMIT or ROLLBACK in a migration that runs in one transaction, unless a plain BEGIN and COMMIT "
        "enclose the whole file. A COMMIT that follows only ALTER TYPE ... ADD VALUE is allowed.",
    .why =
        "A COMMIT ends the transaction that protects the migration. A later failure would leave it partly applied and "
        "missing from the history.",
    .safe = "Remove it (each migration already runs in a transaction), or write -- syzygy:no-transaction.",
    .fires = {{.sql = R"sql(ALTER TABLE orders ADD COLUMN a int;
COMMIT;
ALTER TABLE orders ADD COLUMN b int)sql",
               .seen = "SELECT pg_current_xact_id_if_assigned() IS NULL"}},
    .silent = {{.sql = R"sql(BEGIN;
ALTER TABLE orders ADD COLUMN a int;
COMMIT)sql"},
               {.sql = R"sql(SAVEPOINT here;
ALTER TABLE orders ADD COLUMN a int)sql"}},
    .check = check_transaction_control,
};

}  // namespace syzygy::migration
