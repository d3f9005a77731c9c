#include "migration/rules/loses_data/opened_before_drop.h"

#include <algorithm>

#include "migration/rules/common/later_drops.h"
#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

constexpr const char* kExposed = " only afterwards: until then, rows that were hidden are exposed";

// Many projects repeat GRANT ON ALL TABLES in each migration, which opens nothing.
bool is_repeated(const Action& grant, const Privileges& before) {
  const auto& rights = grant.get<op::Rights>();
  return std::ranges::all_of(rights.roles, [&](const std::string& role) {
    const Privileges::Set held = before.held(grant.on, role);
    const auto is_held = [&](const std::string& privilege) { return held.contains(privilege); };
    return rights.privileges.empty() ? is_held("select") : std::ranges::all_of(rights.privileges, is_held);
  });
}

void check_grant_on_all_tables(const Action& grant, const Subject& subject, Report& report) {
  if (is_repeated(grant, subject.schema.privileges())) return;
  const std::string& schema = grant.on.schema;
  report.add({.message = "grants privileges on all tables of schema " + schema + " before the deployment",
              .assumed = true,
              .completion = [schema](const LaterDrops& later) -> std::string {
                const ObjectName* table = later.table_in(schema);
                return table == nullptr ? "" : ", and the release drops " + describe(*table) + kExposed;
              },
              .needs_stage = true});
}

void check_opened_before_drop(const Action& action, const Subject& subject, Report& report) {
  if (action.is<op::Grant>() && action.on.kind == ObjectKind::kTable && action.on.name.empty())
    return check_grant_on_all_tables(action, subject, report);
  const ObjectName& table = action.table();
  if (table.kind != ObjectKind::kTable || table.name.empty() || subject.is_new(table)) return;
  const std::string opening(opening_of_rows(action));
  if (opening.empty()) return;
  const KnownTable* known = subject.schema.find_table(table);
  const auto* const disabled = action.as<op::DisableRowSecurity>();
  const bool is_certain = disabled != nullptr && known != nullptr && known->row_security &&
                          (!disabled->force || known->forces_row_security);
  report.add(
      {.message = opening + describe(table) + " before the deployment",
       .assumed = !is_certain,
       .holds_after =
           [table, forces = disabled != nullptr ? std::optional(disabled->force) : std::nullopt](const Schema& after) {
             const KnownTable* left = forces ? after.find_table(table) : nullptr;
             return left == nullptr || !(*forces ? left->forces_row_security : left->row_security);
           },
       .completion = [table](const LaterDrops& later) -> std::string {
         return later.has_table(table) ? std::string(", and the release drops the table") + kExposed : "";
       },
       .needs_stage = true});
}

constexpr std::string_view kHiddenOrders = R"sql(ALTER TABLE orders ENABLE ROW LEVEL SECURITY;
CREATE POLICY own ON orders USING (note = current_user))sql";

}  // namespace

std::string_view opening_of_rows(const Action& action) {
  if (const auto* const disabled = action.as<op::DisableRowSecurity>())
    return disabled->force ? "exempts the owner from the policies of " : "disables row-level security on ";
  if (action.is<op::CreatePolicy>()) return "adds a policy to ";
  if (action.is<op::AlterPolicy>() || drops(action, ObjectKind::kPolicy)) return "changes the policies of ";
  const auto* const altered = action.as<op::AlterRelation>();  // policies do not apply to a table's owner
  if (altered != nullptr && altered->property == op::AlterRelation::Property::kOwner) return "changes the owner of ";
  return action.is<op::Grant>() ? "grants privileges on " : "";
}

const Rule kOpenedBeforeDrop{
    .id = "opened-before-drop",
    .title = "A table's rows are exposed until it is dropped",
    .group = HazardGroup::kLosesData,
    .severity = Severity::kWarning,
    .consequence = Consequence::kLosesData,
    .ruling =
        {.question =
             "May roles read and change rows of {object} that are hidden from them today, until the table is dropped?",
         .instead = "put this statement directly above the DROP TABLE, delete any .steps file beside the migration "
                    "that drops, and "
                    "run syzygy split, so that both statements run together",
         .if_no = "to keep the rows protected",
         .if_yes = "if the rows need no protection, leave them exposed until the drop"},
    .tables = Tables::kAny,
    .when = When::kBeforeDeployment,
    .triggers =
        "DISABLE ROW LEVEL SECURITY, NO FORCE, a change of the policies or the owner, or a GRANT runs before the "
        "deployment, on a "
        "table that the same release drops afterwards.",
    .why =
        "Drizzle disables row-level security right before it drops a table. If the two run in different stages, every "
        "tenant can read and change the other tenants' rows throughout the deployment and the hold.",
    .safe = "Keep the statement in the migration that drops the table.",
    .fires = {{.sql = "ALTER TABLE orders DISABLE ROW LEVEL SECURITY",
               .before = kHiddenOrders,
               .then = "DROP TABLE orders",
               .seen = "SELECT NOT relrowsecurity AND EXISTS (SELECT FROM pg_policy WHERE polrelid = c.oid) "
                       "FROM pg_class c WHERE oid = 'orders'::regclass"}},
    .silent = {{.sql = "ALTER TABLE orders DISABLE ROW LEVEL SECURITY", .before = kHiddenOrders},
               {.sql = R"sql(-- syzygy:stage post_deploy
ALTER TABLE orders DISABLE ROW LEVEL SECURITY;
DROP TABLE orders)sql",
                .before = kHiddenOrders}},
    .check = check_opened_before_drop,
};

}  // namespace syzygy::migration
