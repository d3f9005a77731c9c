#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_hidden_invalid_index(const Action& action, const Subject& subject, Report& report) {
  if (!action.is<op::CreateIndex>() || !action.concurrently || !action.if_exists) return;
  if (subject.done.find<op::Drop>(action.object, "") != nullptr) return;
  if (subject.script.path.ends_with(".steps")) return;  // only Syzygy runs a step, and it rebuilds such an index
  report.add("builds " + describe(action.object) +
                 " only if it does not exist, so an INVALID index from a failed build would be kept",
             "DROP INDEX CONCURRENTLY IF EXISTS " + sql_name(action.object) + ";  -- run this first");
}

}  // namespace

const Rule kHiddenInvalidIndex{
    .id = "hidden-invalid-index",
    .title = "IF NOT EXISTS hides an INVALID index",
    .group = HazardGroup::kCannotWork,
    .severity = Severity::kWarning,
    .consequence = Consequence::kAdvice,
    .triggers = "CREATE INDEX CONCURRENTLY IF NOT EXISTS.",
    .why =
        "A failed build leaves an INVALID index. The next run finds the name, does nothing and reports success, but no "
        "query uses the index. `syzygy migrate` detects this and rebuilds it; other tools do not.",
    .safe = R"sql(-- syzygy:no-transaction
DROP INDEX CONCURRENTLY IF EXISTS orders_total;
CREATE INDEX CONCURRENTLY orders_total ON orders (total);)sql",
    .fires = {{.sql = R"sql(-- syzygy:no-transaction
CREATE INDEX CONCURRENTLY IF NOT EXISTS orders_total ON orders (total))sql",
               .before = R"sql(CREATE INDEX orders_total ON orders (total);
UPDATE pg_index SET indisvalid = false WHERE indexrelid = 'orders_total'::regclass  -- as a failed build leaves it)sql",
               .seen = "SELECT NOT indisvalid FROM pg_index WHERE indexrelid = to_regclass('orders_total')"}},
    .silent = {{.sql = R"sql(-- syzygy:no-transaction
DROP INDEX CONCURRENTLY IF EXISTS orders_total;
CREATE INDEX CONCURRENTLY IF NOT EXISTS orders_total ON orders (total))sql"},
               {.sql = R"sql(-- syzygy:no-transaction
CREATE INDEX CONCURRENTLY orders_total ON orders (total))sql"}},
    .check = check_hidden_invalid_index,
};

}  // namespace syzygy::migration
