#include "migration/rewrite/sql/table_bridge.h"

#include <fmt/format.h>
#include <utility>

#include "base/join.h"
#include "base/sha256.h"
#include "migration/rewrite/sql/bridge.h"

namespace syzygy::migration {
namespace {

// In all of these, p is the parent and c the child.

constexpr std::string_view kTableGuard =
    R"(  WITH side AS (SELECT * FROM pg_class WHERE oid IN ({parent_name}::regclass, {child_name}::regclass)),
    acl AS (SELECT DISTINCT oid, grantee, privilege_type, coalesce('role ' || nullif(grantee, 0)::regrole, 'PUBLIC') AS holder
      FROM side, aclexplode(coalesce(relacl, acldefault('r', relowner))) WHERE privilege_type IN ('SELECT', 'INSERT', 'UPDATE', 'DELETE'))
  SELECT reason INTO problem FROM (
    SELECT format('table %s has row-level security or partitions', oid::regclass) FROM side WHERE relrowsecurity OR relkind <> 'r'
    UNION ALL SELECT format('%s has %s on only one of the two tables', holder, privilege_type)
      FROM acl GROUP BY holder, privilege_type HAVING count(*) = 1
    UNION ALL SELECT format('%s needs SELECT, INSERT and UPDATE on both tables', holder)
      FROM acl GROUP BY holder HAVING bool_or(privilege_type <> 'SELECT') AND count(*) FILTER (WHERE privilege_type <> 'DELETE') < 6
    UNION ALL SELECT format('column %I has privileges of its own', attname) FROM pg_attribute JOIN side ON attrelid = oid
      WHERE attacl IS NOT NULL AND NOT attisdropped
    UNION ALL SELECT format('%s needs USAGE on sequence %s', holder, seqrelid::regclass)
      FROM acl, pg_attrdef AS def JOIN pg_depend ON classid = 'pg_attrdef'::regclass AND objid = def.oid JOIN pg_sequence ON seqrelid = refobjid
      WHERE adrelid = {child_name}::regclass AND privilege_type = 'INSERT' AND NOT has_sequence_privilege(grantee, seqrelid, 'USAGE, UPDATE')
    UNION ALL SELECT format('column %I has a default, or another type than its copy', p.attname)
      FROM pg_attribute AS p JOIN pg_type AS t ON t.oid = p.atttypid, pg_attribute AS c
      WHERE p.attrelid = {parent_name}::regclass AND c.attrelid = {child_name}::regclass AND (p.attname, c.attname) IN ({name_pairs})
        AND (p.atthasdef OR p.attidentity <> '' OR t.typdefault IS NOT NULL OR (p.atttypid, p.atttypmod) <> (c.atttypid, c.atttypmod))
    UNION ALL SELECT format('publication %I needs a primary key on the new table', pubname) FROM side JOIN pg_publication_tables ON tablename = relname
      WHERE oid = {child_name}::regclass AND relreplident = 'd' AND NOT EXISTS (SELECT FROM pg_index WHERE indrelid = side.oid AND indisprimary)
  ) AS problems (reason) LIMIT 1;
  IF problem IS NOT NULL THEN
    RAISE EXCEPTION 'cannot copy between % and %: %', {parent_name}, {child_name}, problem
      USING HINT = 'Remove the cause and rerun this migration, or correct the original migration and split it again.';
  END IF;
)";

// The functions read the tables instead of NEW, which another trigger may have outdated by the end of the statement.
// The parent's trigger sorts before those of the foreign key, so it moves the child before they look for it. It fires
// on every UPDATE, because UPDATE OF misses what a BEFORE trigger assigns.
constexpr std::string_view kTableTriggers =
    R"(CREATE FUNCTION {forward}() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $syzygy_function$
{forward_body}$syzygy_function$;
CREATE FUNCTION {back}() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $syzygy_function$
#variable_conflict use_column
BEGIN
  IF TG_OP = 'INSERT' AND num_nonnulls({new_child_values}) = 0 THEN RETURN NULL; END IF;
  IF TG_OP = 'UPDATE' AND NOT {child_changed} THEN RETURN NULL; END IF;
{clear_parent}
  UPDATE {parent} AS p SET {copy_back} FROM {child} AS c
    WHERE ({c_key}) IN (({old_child_key}), ({new_child_key})) AND {joined} AND {differs};
  RETURN NULL;
END
$syzygy_function$;
CREATE TRIGGER {trigger} AFTER INSERT OR UPDATE ON {parent} FOR EACH ROW EXECUTE FUNCTION {forward}();
ALTER TABLE {parent} ENABLE ALWAYS TRIGGER {trigger};
CREATE TRIGGER {back_trigger} AFTER INSERT OR UPDATE OR DELETE ON {child} FOR EACH ROW
  WHEN (current_setting({copying}, true) IS DISTINCT FROM 'on') EXECUTE FUNCTION {back}();
ALTER TABLE {child} ENABLE ALWAYS TRIGGER {back_trigger})";

// The parent's trigger need not look for a hidden child after new code has deleted or reassigned a visible one.
constexpr std::string_view kClearParent = R"(  PERFORM set_config({copying}, 'child is gone', true);
  UPDATE {parent} AS p SET {clear}
    WHERE ({p_key}) = ({old_child_key}) AND num_nonnulls({p_values}) > 0 AND NOT EXISTS (SELECT FROM {child} AS c WHERE {joined});
  PERFORM set_config({copying}, '', true);)";

constexpr std::string_view kTableVerification = R"(DO $syzygy$
#variable_conflict use_column
BEGIN
  IF EXISTS (SELECT FROM {parent} AS p LEFT JOIN {child} AS c ON {joined} WHERE {differs}) THEN
    RAISE EXCEPTION 'rows of % differ from their copies in %', {parent_name}, {child_name}
      USING HINT = $syzygy_hint$Nothing was dropped. A write has bypassed the triggers. Give these rows the same value in both tables, then rerun the migration.
SELECT {p_key}, {p_values}, {c_values} FROM {parent} AS p LEFT JOIN {child} AS c ON {joined} WHERE {differs};$syzygy_hint$;
  END IF;
END
$syzygy$)";

constexpr std::string_view kTableRemoval = R"(DROP TRIGGER {back_trigger} ON {child};
DROP TRIGGER {trigger} ON {parent};
DROP FUNCTION {forward}(), {back}())";

// A list with an item for each pair of columns, in which {0} is the parent's and {1} the child's.
std::string for_each_pair(const TableMove::Columns& columns, std::string_view item,
                          std::string (*spell)(std::string_view) = field_name) {
  std::string list;
  for (std::size_t i = 0; i < columns.of_parent.size(); ++i)
    append_item(list, ", ", fmt::format(fmt::runtime(item), spell(columns.of_parent[i]), spell(columns.of_child[i])));
  return list;
}

}  // namespace

TableBridge table_bridge(const TableMove& move, const TableBridgeNames& names) {
  constexpr std::size_t kHashDigits = 12;
  const std::string hash = sha256_hex(names.child).substr(0, kHashDigits);
  const std::string filling = "syzygy.filling_" + hash;
  const auto key = [&](std::string_view item) { return for_each_pair(move.key, item); };
  const auto values = [&](std::string_view item) { return for_each_pair(move.values, item); };
  const auto fill = [&](std::string_view sql, auto&&... parts) {
    return fmt::format(
        fmt::runtime(sql), fmt::arg("parent", names.parent), fmt::arg("child", names.child),
        fmt::arg("forward", names.forward), fmt::arg("back", names.back), fmt::arg("trigger", names.trigger),
        fmt::arg("back_trigger", names.back_trigger), fmt::arg("parent_name", as_sql_text(names.parent)),
        fmt::arg("child_name", as_sql_text(names.child)),
        fmt::arg("name_pairs", for_each_pair(move.values, "({0}, {1})", as_sql_text)),
        fmt::arg("filling", as_sql_text(filling)), fmt::arg("new_parent_values", values("NEW.{0}")),
        fmt::arg("old_parent_values", values("OLD.{0}")), fmt::arg("copying", as_sql_text("syzygy.copying_" + hash)),
        fmt::arg("p_key", key("p.{0}")), fmt::arg("c_key", key("c.{1}")), fmt::arg("child_key", key("{1}")),
        fmt::arg("p_values", values("p.{0}")), fmt::arg("c_values", values("c.{1}")),
        fmt::arg("child_values", values("{1}")), fmt::arg("old_parent_key", key("OLD.{0}")),
        fmt::arg("new_parent_key", key("NEW.{0}")), fmt::arg("old_child_key", key("OLD.{1}")),
        fmt::arg("new_child_key", key("NEW.{1}")), fmt::arg("new_child_values", values("NEW.{1}")),
        fmt::arg("joined", "(" + key("c.{1}") + ") = (" + key("p.{0}") + ")"),
        fmt::arg("differs", differs_sql(values("p.{0}"), values("c.{1}"))),
        fmt::arg("parent_key_changed", differs_sql(key("NEW.{0}"), key("OLD.{0}"))),
        fmt::arg("parent_changed", differs_sql(values("NEW.{0}"), values("OLD.{0}"))),
        fmt::arg("child_changed",
                 differs_sql(key("NEW.{1}") + ", " + values("NEW.{1}"), key("OLD.{1}") + ", " + values("OLD.{1}"))),
        fmt::arg("follow_key", key("{1} = NEW.{0}")), fmt::arg("adopt", values("{0} = coalesce(c.{1}, p.{0})")),
        fmt::arg("copy_forward", values("{1} = p.{0}")), fmt::arg("take_excluded", values("{1} = excluded.{1}")),
        fmt::arg("copy_back", values("{0} = c.{1}")), fmt::arg("clear", values("{0} = NULL")),
        std::forward<decltype(parts)>(parts)...);
  };
  // With NOT EXISTS, each batch could hash the whole child. The subquery that sets the signal is evaluated once for
  // each batch.
  const std::string own_key = join_text(move.key.of_parent, ", ",
                                        [&](const std::string& name) { return names.parent + "." + field_name(name); });
  const std::string unfilled = fmt::format(
      "{}(SELECT true FROM {} AS syzygy_child WHERE ({}) = ({})) IS NULL AND (SELECT set_config('{}', 'on', true)) <> "
      "''",
      move.has_every_row ? "" : "num_nonnulls(" + values("{0}") + ") > 0 AND ", names.child, key("syzygy_child.{1}"),
      own_key, filling);
  return {.guard = fill(kTableGuard),
          .install = fill(kTableTriggers, fmt::arg("forward_body", fill(copy_to_child_body())),
                          fmt::arg("clear_parent", fill(kClearParent))),
          .touch = values("{0} = {0}"),
          .unfilled = unfilled,
          .verify = fill(kTableVerification),
          .remove = fill(kTableRemoval)};
}

}  // namespace syzygy::migration
