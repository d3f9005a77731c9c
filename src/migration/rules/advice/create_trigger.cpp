#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_create_trigger(const Action& action, const Subject&, Report& report) {
  const bool creates = action.is<op::Create>();
  if (!creates || action.object.kind != ObjectKind::kTrigger) return;
  const std::string change = "puts " + describe(action.object) + " on " + describe(action.on);
  report.add(change + ", which blocks writes briefly and then fires on old code's writes", "", When::kBeforeDeployment);
  report.add(change + ", which briefly blocks writes",
             "Keep its transaction short and set a lock_timeout, but do not part it from a fill that it continues.",
             When::kAfterDeployment);
}

}  // namespace

const Rule kCreateTrigger{
    .id = "create-trigger",
    .title = "A trigger is added to a table in use",
    .group = HazardGroup::kBlocks,
    .severity = Severity::kWarning,
    .consequence = Consequence::kAdvice,
    .tables = Tables::kFilled,
    .triggers = "CREATE TRIGGER, CREATE CONSTRAINT TRIGGER or CREATE OR REPLACE TRIGGER.",
    .why =
        "It takes a SHARE ROW EXCLUSIVE lock, so it waits for running writes and blocks new ones. Afterwards the "
        "trigger fires on the writes of every release that is running.",
    .safe =
        "Keep its transaction short and set a lock_timeout, but do not part it from a fill that it continues. Make "
        "sure that the trigger accepts everything that old code writes.",
    .claim = Claim{.lock = LockMode::kShareRowExclusive},
    .fires = {{.sql = "CREATE TRIGGER touched BEFORE UPDATE ON orders FOR EACH ROW EXECUTE FUNCTION "
                      "suppress_redundant_updates_trigger()"}},
    .silent = {{.sql = R"sql(CREATE TABLE parcels (id bigint);
CREATE TRIGGER touched BEFORE UPDATE ON parcels FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger())sql"}},
    .check = check_create_trigger,
};

}  // namespace syzygy::migration
