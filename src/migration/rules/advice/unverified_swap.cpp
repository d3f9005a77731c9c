#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"
#include "migration/sql/generated/legacy_swap.h"

namespace syzygy::migration {
namespace {

void check_unverified_swap(const Action& action, const Subject& subject, Report& report) {
  if (!drops(action, ObjectKind::kTrigger)) return;
  const auto swap = read_legacy_swap(subject.statements, subject.index);
  if (!swap) return;
  report.add("drops column " + (swap->converts ? swap->original : swap->copy) + " of " + describe(action.on) +
             " without verifying that " + (swap->converts ? swap->copy : swap->original) + " has the same values");
}

}  // namespace

const Rule kUnverifiedSwap{
    .id = "unverified-swap",
    .title = "A copied column is swapped without verification",
    .group = HazardGroup::kLosesData,
    .severity = Severity::kWarning,
    .consequence = Consequence::kAdvice,
    .about_meaning = true,
    .tables = Tables::kAny,
    .triggers = "The last file of a type change or bridged rename that syzygy split 0.2.0+7143278 or earlier wrote.",
    .why =
        "The copy can miss rows: those hidden by row-level security, stored in child tables, changed by a later "
        "trigger, or written by a replication session. The file drops the only correct values without noticing. syzygy "
        "migrate compares the columns first, but checks a volatile USING only for missing values, and converts times "
        "in the time zone of its own session.",
    .safe =
        "Apply the file with this version of syzygy migrate, which compares the columns first. If you use another tool "
        "and none of the split files is applied yet, restore the original migration and run syzygy split again.",
    .fires = {{.sql = R"sql(DROP TRIGGER syzygy_orders_quantity_sync ON orders;
DROP FUNCTION syzygy_orders_quantity_sync();
ALTER TABLE orders DROP COLUMN quantity;
ALTER TABLE orders RENAME COLUMN quantity_syzygy_new TO quantity)sql",
               .before = R"sql(UPDATE orders SET quantity = 1;
ALTER TABLE orders ADD COLUMN quantity_syzygy_new bigint;
CREATE FUNCTION syzygy_orders_quantity_sync() RETURNS trigger LANGUAGE plpgsql
  AS 'BEGIN NEW.quantity_syzygy_new := NEW.quantity; RETURN NEW; END';
CREATE TRIGGER syzygy_orders_quantity_sync BEFORE INSERT OR UPDATE ON orders
  FOR EACH ROW EXECUTE FUNCTION syzygy_orders_quantity_sync())sql",
               .seen = "SELECT count(quantity) = 0 FROM orders"}},
    .silent = {{.sql = R"sql(ALTER TABLE orders DROP COLUMN quantity;
ALTER TABLE orders RENAME COLUMN weight TO quantity)sql"}},
    .check = check_unverified_swap,
};

}  // namespace syzygy::migration
