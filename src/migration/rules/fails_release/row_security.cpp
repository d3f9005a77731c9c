#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_row_security(const Action& action, const Subject&, Report& report) {
  if (!action.is<op::Restrict>() || action.object.name.empty()) return;
  report.add(describe_detail(action) + " for " + describe(action.table()) + ", which old code may not expect");
}

}  // namespace

const Rule kRowSecurity{
    .id = "row-security",
    .title = "Row-level security is enabled while old code is running",
    .group = HazardGroup::kBreaksOldCode,
    .severity = Severity::kError,
    .consequence = Consequence::kFailsRelease,
    .ruling = {.question = "Do the policies of {object} allow everything that old code reads and writes?",
               .instead = kMoveLater,
               .if_no = "if the policies may hide or reject old code's rows",
               .if_yes = "if the policies allow everything that old code does, enforce them while old code still runs"},
    .when = When::kBeforeDeployment,
    .triggers = "ENABLE or FORCE ROW LEVEL SECURITY, or a restrictive policy, before the deployment.",
    .why =
        "Without a permissive policy, roles other than the owner can neither read nor write any rows. Old code does "
        "not set the values that the new policies check.",
    .safe = R"sql(-- pre_deploy: the policies, which do nothing yet
CREATE POLICY orders_all ON orders USING (true);
-- post_deploy
ALTER TABLE orders ENABLE ROW LEVEL SECURITY;)sql",
    .fires = {{.sql = R"sql(-- syzygy:stage pre_deploy
ALTER TABLE orders ENABLE ROW LEVEL SECURITY)sql",
               .breaks = "SET ROLE clerk; SELECT 1 / count(*) FROM orders"}},
    .silent = {{.sql = "ALTER TABLE orders ENABLE ROW LEVEL SECURITY"}, {.sql = R"sql(-- syzygy:stage pre_deploy
ALTER TABLE orders DISABLE ROW LEVEL SECURITY)sql"}},
    .check = check_row_security,
};

}  // namespace syzygy::migration
