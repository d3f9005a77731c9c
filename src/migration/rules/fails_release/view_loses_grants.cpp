#include <algorithm>

#include "base/join.h"
#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

// "SELECT (email)" for "select(email)"
std::string privilege_sql(const std::string& privilege) {
  const std::size_t open = std::min(privilege.find('('), privilege.size());
  std::string sql = privilege.substr(0, open);
  std::ranges::transform(sql, sql.begin(),
                         [](char c) { return c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c; });
  if (open == privilege.size()) return sql;
  return sql + " (" + sql_name(std::string_view(privilege).substr(open + 1, privilege.size() - open - 2)) + ")";
}

void check_view_loses_grants(const Action& action, const Subject& subject, Report& report) {
  const ObjectName& view = action.object;
  if (view.kind != ObjectKind::kView && view.kind != ObjectKind::kMaterializedView) return;
  // OR REPLACE and IF NOT EXISTS keep a view that is still there.
  const bool may_keep = replaces(action) || action.if_exists;
  if (!action.is<op::Create>() || action.temporary) return;
  const Privileges& before = subject.schema.privileges();
  if (!before.knows(view) || (may_keep && !subject.schema.was_dropped(view))) return;
  std::string roles;
  std::string grants;
  for (const std::string& role : before.roles_of(view)) {
    Privileges::Set kept = subject.given.privileges().held(view, role);
    kept.merge(subject.given.privileges().held(view, ""));
    kept.merge(before.by_default(role));
    std::string lost;
    for (const std::string& privilege : before.held(view, role)) {
      if (!Privileges::covers(kept, privilege)) append_item(lost, ", ", privilege_sql(privilege));
    }
    if (lost.empty()) continue;
    const std::string grantee = role.empty() ? "PUBLIC" : sql_name(role);
    append_item(roles, ", ", grantee);
    grants += "\nGRANT " + lost + " ON " + sql_name(view) + " TO " + grantee + ";";
  }
  if (roles.empty()) return;
  report.add("recreates " + describe(view) + " without the privileges that were granted to " + roles,
             "-- in the same transaction" + grants);
}

}  // namespace

const Rule kViewLosesGrants{
    .id = "view-loses-grants",
    .title = "A recreated view loses its grants",
    .group = HazardGroup::kBreaksOldCode,
    .severity = Severity::kError,
    .consequence = Consequence::kFailsRelease,
    .ruling = {.question = "Does the application work without the privileges that were granted on {object}?",
               .instead = "repeat the GRANT in the same transaction",
               .if_no = "if any role still needs those privileges",
               .if_yes = "if no role needs those privileges, create the view without them"},
    .tables = Tables::kAny,
    .despite_stage = true,
    .triggers =
        "A view or materialized view is dropped and created again, and the migration does not repeat its grants. They "
        "are known from earlier migrations, including ON ALL TABLES IN SCHEMA, or from --database.",
    .why = "Privileges are dropped with the view, so the application gets \"permission denied\".",
    .safe = R"sql(-- CREATE OR REPLACE VIEW keeps the grants; otherwise repeat them in the same transaction
GRANT SELECT ON customer_names TO clerk;)sql",
    .fires = {{.sql = R"sql(DROP VIEW customer_names;
CREATE VIEW customer_names AS SELECT id, name, 1 AS level FROM customers)sql",
               .before = "GRANT SELECT ON ALL TABLES IN SCHEMA public TO clerk",
               .breaks = "SET ROLE clerk; SELECT id FROM customer_names"},
              {.sql = R"sql(DROP VIEW customer_names;
CREATE VIEW customer_names AS SELECT id, name, 1 AS level FROM customers;
GRANT SELECT (id) ON customer_names TO clerk)sql",
               .before = "GRANT SELECT (id, name) ON customer_names TO clerk",
               .breaks = "SET ROLE clerk; SELECT name FROM customer_names"}},
    .silent = {{.sql = R"sql(DROP VIEW customer_names;
CREATE VIEW customer_names AS SELECT id, name, 1 AS level FROM customers;
GRANT SELECT ON customer_names TO clerk)sql",
                .before = "GRANT SELECT ON customer_names TO clerk"},
               {.sql = "CREATE OR REPLACE VIEW customer_names AS SELECT id, name, 1 AS level FROM customers",
                .before = "GRANT SELECT ON customer_names TO clerk"},
               {.sql = R"sql(DROP VIEW customer_names;
CREATE VIEW customer_names AS SELECT id, name, 1 AS level FROM customers)sql",
                .before = R"sql(GRANT SELECT ON customer_names TO clerk;
ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO clerk)sql"}},
    .check = check_view_loses_grants,
};

}  // namespace syzygy::migration
