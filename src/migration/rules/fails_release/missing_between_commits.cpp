#include "migration/rules/common/messages.h"
#include "migration/rules/common/replaced.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

// The name under which code would miss the object, with the kind that can take its place. Nullopt for other actions.
std::optional<ObjectName> name_removed_by(const Action& action, const Subject& subject) {
  const ObjectName& object = action.object;
  if (!drops(action, object.kind) && !renames(action, object.kind)) return std::nullopt;
  switch (object.kind) {
    case ObjectKind::kTable:  // a view can replace it
      return ObjectName{ObjectKind::kView, object.schema, object.name};
    case ObjectKind::kTrigger:  // DROP TRIGGER IF EXISTS usually precedes the first CREATE
      return !action.if_exists || subject.schema.exists(object) ? std::optional(object) : std::nullopt;
    case ObjectKind::kView:
    case ObjectKind::kMaterializedView:
    case ObjectKind::kFunction:
    case ObjectKind::kSequence:
    case ObjectKind::kType:
    case ObjectKind::kDomain:
      return object;
    default:
      return std::nullopt;
  }
}

void check_missing_between_commits(const Action& action, const Subject& subject, Report& report) {
  const auto name = name_removed_by(action, subject);
  if (!name || is_named_here(action.object, subject)) return;
  const auto again = subject.given.next(subject.index, *name);
  if (!again || subject.given.in_one_transaction(subject.index, again->statement)) return;
  const Action& made = *again->action;
  const bool overload = name->kind == ObjectKind::kFunction && !signature_of(action).empty() &&
                        !signature_of(made).empty() && signature_of(action) != signature_of(made);
  if (overload || !same_object(action.on, made.on)) return;
  // Before the deployment, the rules about drops and renames already report one that commits by itself.
  const bool reported = !subject.in_transaction && name->kind != ObjectKind::kTrigger;
  report.add(describe(action.object) + " is missing until a later transaction creates it again", {},
             reported ? When::kAfterDeployment : When::kAlways);
}

}  // namespace

const Rule kMissingBetweenCommits{
    .id = "missing-between-commits",
    .title = "An object is missing between two transactions",
    .group = HazardGroup::kBreaksOldCode,
    .severity = Severity::kError,
    .consequence = Consequence::kFailsRelease,
    .ruling = {.instead = "remove and create the object in one transaction"},
    .despite_stage = true,
    .triggers =
        "A table, view, function, sequence, type or trigger is dropped or renamed in one transaction of a file, and a "
        "later transaction creates it again.",
    .why =
        "Between the two commits, queries that use it fail and a trigger does not fire. If the second transaction "
        "fails, the object stays missing.",
    .safe = R"sql(BEGIN;
DROP VIEW customer_names;
CREATE VIEW customer_names AS SELECT id, name, 1 AS level FROM customers;
COMMIT;)sql",
    .fires = {{.sql = R"sql(BEGIN;
DROP VIEW customer_names;
COMMIT;
BEGIN;
CREATE VIEW customer_names AS SELECT id, name, 1 AS level FROM customers;
COMMIT)sql",
               .breaks = "SELECT id FROM customer_names",
               .breaks_when = Breaks::kBetweenTransactions},
              {.sql = R"sql(BEGIN;
ALTER TABLE keyless RENAME TO keyed;
COMMIT;
CREATE VIEW keyless AS SELECT id FROM keyed)sql",
               .breaks = "SELECT id FROM keyless",
               .breaks_when = Breaks::kBetweenTransactions}},
    .silent = {{.sql = R"sql(BEGIN;
DROP VIEW customer_names;
CREATE VIEW customer_names AS SELECT id, name, 1 AS level FROM customers;
COMMIT;
ANALYZE customers)sql"},
               {.sql = R"sql(BEGIN;
DROP VIEW IF EXISTS order_notes;
COMMIT;
CREATE VIEW order_notes AS SELECT id, note FROM orders)sql"}},
    .check = check_missing_between_commits,
};

}  // namespace syzygy::migration
