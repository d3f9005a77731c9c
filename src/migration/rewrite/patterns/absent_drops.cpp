// DROP FUNCTION IF EXISTS of a function that no migration has made.
#include <fmt/format.h>

#include "migration/rewrite/patterns/patterns.h"
#include "migration/sql/generated/pattern.h"

namespace syzygy::migration {
namespace {

Result<bool> require_absent_functions(const SplitDraft& draft, std::vector<Restated>& statements, PatternReport&) {
  bool changed = false;
  for (auto one = statements.begin(); one != statements.end(); ++one) {
    const ObjectName function = one->analysis.actions.front().object;
    const auto parts = match_sql(one->statement.text, "DROP FUNCTION IF EXISTS {signature}");
    const auto names_it = [&](const Action& action) { return related(action.object, function); };
    if (!parts || one->analysis.actions.size() > 1 || one->analysis.actions.front().cascade ||
        draft.schema.may_exist(function) || draft.directory.may_exist(function) ||
        any_action({statements.begin(), one}, names_it)) {
      continue;
    }
    change_text(draft, *one,
                fmt::format(R"(DO $syzygy$
BEGIN
  COMMENT ON FUNCTION {} IS NULL;
  RAISE EXCEPTION 'function % exists, although no migration has created it', {}
    USING HINT = 'If no code calls it, drop it. Then rerun the migration.';
EXCEPTION WHEN undefined_function OR undefined_object THEN
  NULL;
END
$syzygy$)",
                            parts->at("signature"), as_sql_text(function.name)));
    one->piece.emplace().purpose =
        Purpose{"check_" + function.name, "check that function " + function.name + " does not exist"};
    one->piece->undo = Undo{};
    changed = true;
  }
  return changed;
}

}  // namespace

const Pattern kAbsentDrops{
    .purpose = "leave out the drop", .apply = require_absent_functions, .removes = true, .is_last_resort = true};

}  // namespace syzygy::migration
