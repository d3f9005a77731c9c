#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_default_dropped_at_once(const Action& action, const Subject& subject, Report& report) {
  if (!action.is<op::DropDefault>()) return;
  const Action* added = subject.done.find<op::AddColumn>(action.object, action.part);
  const bool set = subject.done.find<op::SetNotNull>(action.object, action.part) != nullptr;
  if (added == nullptr || (!added->get<op::AddColumn>().not_null && !set)) return;
  report.add(
      "drops the default of " + part_of(action) + " in the migration that adds it NOT NULL, so old code's inserts fail",
      "post_deploy, in a separate migration: ALTER TABLE " + sql_name(action.object) + " ALTER COLUMN " +
          sql_name(action.part) + " DROP DEFAULT;");
}

}  // namespace

const Rule kDefaultDroppedAtOnce{
    .id = "default-dropped-at-once",
    .aliases = {"NOT_NULL_DEFAULT_DROPPED"},
    .title = "A default is added and dropped in the same stage",
    .group = HazardGroup::kBreaksOldCode,
    .severity = Severity::kError,
    .consequence = Consequence::kFailsRelease,
    .ruling = {.split_flags = ""},
    .sqlite = true,
    .triggers = "A NOT NULL column is added with a DEFAULT, and the same migration drops that default, as Django does.",
    .why = "The default fills the existing rows, but old code's later inserts have no value for the column and fail.",
    .safe = R"sql(-- pre_deploy
ALTER TABLE orders ADD COLUMN channel text NOT NULL DEFAULT 'web';
-- post_deploy, in a separate migration
ALTER TABLE orders ALTER COLUMN channel DROP DEFAULT;)sql",
    .fires = {{.sql = R"sql(ALTER TABLE orders ADD COLUMN channel text DEFAULT 'web' NOT NULL;
ALTER TABLE orders ALTER COLUMN channel DROP DEFAULT)sql",
               .breaks = "INSERT INTO orders (id, number) VALUES (1001, 1001)"}},
    .silent = {{.sql = R"sql(ALTER TABLE orders ADD COLUMN channel text DEFAULT 'web';
ALTER TABLE orders ALTER COLUMN channel DROP DEFAULT)sql"}},
    .check = check_default_dropped_at_once,
};

}  // namespace syzygy::migration
