// DROP ... IF EXISTS of something that no migration has created. It only makes the file rerunnable, so a guard takes
// its place, which stops the migration if the live database has the object after all.
#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "migration/rewrite/patterns/patterns.h"
#include "migration/sql/generated/pattern.h"

namespace syzygy::migration {
namespace {

bool is_conditional_drop(const Action& action) {
  return action.if_exists && action.is<op::Drop, op::DropColumn, op::DropConstraint>();
}

bool is_in_history(const Schema& schema, const Action& drop) {
  if (drop.is<op::DropColumn>()) return schema.column(drop.object, drop.part) != nullptr;
  if (drop.is<op::Drop>()) return schema.exists(drop.object) || schema.is_index_of_key(drop.object);
  return schema.constraint(drop.object, drop.part) != nullptr || schema.dependent(drop.object, drop.part);
}

bool is_known_absent(const Schema& schema, const Action& drop) {
  if (schema.assumes_anything() || is_in_history(schema, drop)) return false;
  if (drop.is<op::Drop>()) return !schema.may_exist(drop);
  // The server also names NOT NULL constraints, and numbers the names that are taken.
  const bool is_numbered = drop.part.find_last_of("0123456789") == drop.part.size() - 1;
  if (drop.is<op::DropConstraint>() && (is_numbered || drop.part.ends_with("_not_null"))) return false;
  return schema.table(drop.object) != nullptr;
}

// What follows COMMENT ON; empty for a kind of object that the history does not follow by name.
std::string comment_target(const SplitDraft& draft, const Restated& one) {
  const Action& drop = one.analysis.actions.front();
  const std::string relation = name_beside(draft, drop.object, drop.object.name);
  if (drop.is<op::DropColumn>()) return "COLUMN " + relation + "." + sql_name(drop.part);
  if (drop.is<op::DropConstraint>()) return "CONSTRAINT " + sql_name(drop.part) + " ON " + relation;
  if (drop.object.kind == ObjectKind::kIndex) return "INDEX " + relation;
  for (const char* kind : {"TABLE", "VIEW", "MATERIALIZED VIEW", "TYPE", "DOMAIN", "FUNCTION", "PROCEDURE", "POLICY"}) {
    for (const char* option : {" CASCADE", " RESTRICT", ""}) {
      const auto parts = match_sql(one.statement.text, fmt::format("DROP {} IF EXISTS {{name}}{}", kind, option));
      if (parts) return fmt::format("{} {}", kind, parts->at("name"));
    }
  }
  return {};
}

// COMMENT finds an object as DROP does.
constexpr std::string_view kAbsenceGuard = R"(DO $syzygy$
BEGIN
  COMMENT ON {} IS NULL;
  RAISE EXCEPTION '% exists, although no migration has created it', {}
    USING HINT = 'If nothing needs it, drop it. Then rerun the migration.';
EXCEPTION WHEN undefined_table OR undefined_column OR undefined_function OR undefined_object OR invalid_schema_name THEN
  NULL;
END
$syzygy$)";

std::string dropped_thing(const Action& drop) {
  if (drop.is<op::Drop>()) return describe(drop.object);
  return drop.is<op::DropColumn>() ? described(drop) : "constraint " + drop.part + " of " + describe(drop.object);
}

// `now` is the history up to the statement.
std::optional<Restated> absence_guard(const SplitDraft& draft, const Restated& one, const Schema& now,
                                      PatternReport& report) {
  const Action& drop = one.analysis.actions.front();
  if (one.analysis.is_block || one.analysis.actions.size() > 1 || !is_conditional_drop(drop)) return std::nullopt;
  const std::string target = comment_target(draft, one);
  if (target.empty() || is_in_history(now, drop) || is_in_history(draft.schema, drop)) return std::nullopt;
  if (!is_known_absent(now, drop)) {
    if (now.assumes_anything()) report.decline(one, "earlier code that it cannot read may have created the object");
    return std::nullopt;
  }
  const std::string thing = dropped_thing(drop);
  Restated guard = one;
  change_text(draft, guard, fmt::format(kAbsenceGuard, target, as_sql_text(thing)));
  guard.piece.emplace().purpose = Purpose{"check_" + drop.object.name, "check that " + thing + " does not exist"};
  guard.piece->undo = Undo{};
  report.decisions.push_back("no migration has created " + thing + ", so the steps fail if it exists");
  return guard;
}

Result<bool> guard_absent_drops(const SplitDraft& draft, std::vector<Restated>& statements, PatternReport& report) {
  if (!any_action(statements, is_conditional_drop)) return false;
  Schema now = draft.directory;
  std::vector<Restated> result;
  std::ptrdiff_t front = 0;  // the guards precede whatever could create their objects, but follow the settings
  bool changed = false;
  for (const Restated& one : statements) {
    std::vector<Restated> kept;
    const std::vector<Restated> parts =
        any_action({&one, 1}, is_conditional_drop) ? divided(draft, one) : std::vector{one};
    for (const Restated& part : parts) {
      if (auto guard = absence_guard(draft, part, now, report)) {
        result.insert(result.begin() + front++, std::move(*guard));
        changed = true;
      } else {
        kept.push_back(part);
      }
    }
    // Relations that depend on each other can only be dropped together.
    if (kept.size() == parts.size() || (kept.size() > 1 && !one.analysis.alters_table)) kept = {one};
    result.insert(result.end(), kept.begin(), kept.end());
    if (is_setting(Dialect::kPostgres, one.statement.text, one.analysis)) front = std::ssize(result);
    now.apply(one.analysis);
  }
  statements = std::move(result);
  return changed;
}

}  // namespace

const Pattern kAbsentDrops{
    .purpose = "leave out the drop", .apply = guard_absent_drops, .removes = true, .is_last_resort = true};

}  // namespace syzygy::migration
