#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_transaction_control(const Action& action, const Subject& subject, Report& report) {
  const bool controls = action.is<op::Begin, op::Commit, op::Rollback>();
  if (!controls || subject.as_written || subject.statement().implied) return;

  const std::size_t last = subject.analyses.size() - 1;
  const Analysis& first = subject.analyses.front();
  const Analysis& final = subject.analyses.back();
  const bool wrapped = last > 0 && !subject.statements.front().implied && !subject.statements.back().implied &&
                       first.plain_wrapper && first.actions.front().is<op::Begin>() && final.plain_wrapper &&
                       final.actions.front().is<op::Commit>();
  if (wrapped && (subject.index == 0 || subject.index == last)) return;
  report.add(describe_detail(action) + " in a migration that runs in one transaction");
}

}  // namespace

const Rule kTransactionControl{
    .id = "transaction-control",
    .aliases = {"transaction-nesting"},
    .title = "Transaction control that a migration cannot contain",
    .group = HazardGroup::kCannotWork,
    .severity = Severity::kError,
    .consequence = Consequence::kCannotRun,
    .tables = Tables::kAny,
    .sqlite = true,
    .triggers =
        "ROLLBACK, COMMIT AND CHAIN or a two-phase commit, or BEGIN and COMMIT around a statement that cannot run in a "
        "transaction.",
    .why = "The history could list a migration whose changes were rolled back or are not committed.",
    .safe = "Remove it (each migration already runs in a transaction), or write -- syzygy:no-transaction.",
    .fires = {{.sql = R"sql(ALTER TABLE orders ADD COLUMN a int;
ROLLBACK;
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
