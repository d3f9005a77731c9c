#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_revoke(const Action& action, const Subject& subject, Report& report) {
  if (!is_revoke(action) || subject.schema.revokes_trigger_function(action)) return;
  report.add("revokes privileges that old code may still need");
}

}  // namespace

const Rule kRevoke{
    .id = "revoke",
    .title = "Privileges are revoked while old code is running",
    .group = HazardGroup::kBreaksOldCode,
    .severity = Severity::kWarning,
    .consequence = Consequence::kFailsRelease,
    .ruling = {.question = "Does old code work without the privileges on {object} that this statement revokes?",
               .instead = kMoveLater,
               .if_no = "if old code still needs the privileges",
               .if_yes = "if old code does not use the privileges, revoke them while old code still runs"},
    .when = When::kBeforeDeployment,
    .triggers =
        "REVOKE before the deployment, on an object in use, unless its transaction grants the same privileges again. "
        "For REVOKE ALL, those are the ones that earlier migrations granted.",
    .why = "Old code may still need the privileges.",
    .safe = R"sql(-- post_deploy, once no old code is running
REVOKE INSERT ON orders FROM clerk;)sql",
    .fires = {{.sql = R"sql(-- syzygy:stage pre_deploy
REVOKE SELECT ON orders FROM clerk)sql",
               .breaks = "SET ROLE clerk; SELECT id FROM orders"},
              {.sql = R"sql(-- syzygy:stage pre_deploy
REVOKE ALL ON orders FROM clerk;
GRANT INSERT ON orders TO clerk)sql",
               .breaks = "SET ROLE clerk; SELECT id FROM orders"}},
    .silent = {{.sql = "REVOKE SELECT ON orders FROM clerk"},
               {.sql = R"sql(REVOKE ALL ON orders FROM clerk;
GRANT SELECT, INSERT ON orders TO clerk)sql"},
               {.sql = R"sql(-- syzygy:stage pre_deploy
GRANT INSERT ON orders TO clerk)sql"},
               {.sql = R"sql(-- syzygy:stage pre_deploy
CREATE TABLE parcels (id bigint);
REVOKE ALL ON parcels FROM PUBLIC)sql"}},
    .check = check_revoke,
};

}  // namespace syzygy::migration
