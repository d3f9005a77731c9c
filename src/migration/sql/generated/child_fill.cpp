#include "migration/sql/generated/child_fill.h"

#include <fmt/format.h>

#include "migration/sql/generated/pattern.h"

namespace syzygy::migration {

// p is the parent and c the child.
std::string copy_to_child_body() {
  constexpr std::string_view kStart = R"(#variable_conflict use_column
DECLARE
  syzygy_fills boolean := current_setting({filling}, true) IS NOT DISTINCT FROM 'on';
  syzygy_moved boolean := TG_OP = 'UPDATE' AND {parent_key_changed};
  syzygy_written boolean := TG_OP = 'UPDATE' AND {parent_changed};
BEGIN
  IF TG_OP = 'UPDATE' AND NOT (syzygy_fills OR syzygy_moved OR syzygy_written) THEN RETURN NULL; END IF;
)";
  // Only ON CONFLICT looks past the snapshot, and every other write reaches the one in kCopy. After a change of the
  // key, the row violates its foreign key, which is checked after the conflict.
  constexpr std::string_view kDetection =
      R"(  IF (syzygy_moved OR syzygy_written AND num_nonnulls({new_parent_values}) = 0)
      AND current_setting('transaction_isolation') <> 'read committed'
      AND current_setting({copying}, true) IS DISTINCT FROM 'child is gone' THEN
    BEGIN
      PERFORM set_config({copying}, 'on', true);
      INSERT INTO {child} ({child_key}, {child_values}) SELECT {old_parent_key}, {old_parent_values}
        WHERE NOT EXISTS (SELECT FROM {child} AS c WHERE ({c_key}) = ({old_parent_key}))
        ON CONFLICT ({child_key}) DO NOTHING;
      RAISE SQLSTATE 'SZ001';  -- rolls back this block
    EXCEPTION WHEN SQLSTATE 'SZ001' OR foreign_key_violation THEN NULL;
    END;
  END IF;
)";
  constexpr std::string_view kCopy = R"(  IF syzygy_moved THEN
    PERFORM set_config({copying}, 'on', true);
    UPDATE {child} AS c SET {follow_key} WHERE ({c_key}) = ({old_parent_key});
  END IF;
  IF TG_OP = 'INSERT' OR syzygy_moved AND NOT syzygy_written THEN  -- adopt a child that came first
    UPDATE {parent} AS p SET {adopt} FROM {child} AS c
      WHERE ({p_key}) = ({new_parent_key}) AND {joined} AND {differs};
  END IF;
  PERFORM set_config({copying}, 'on', true);
  UPDATE {child} AS c SET {copy_forward} FROM {parent} AS p
    WHERE ({p_key}) = ({new_parent_key}) AND {joined} AND {differs};
  INSERT INTO {child} ({child_key}, {child_values}) SELECT {p_key}, {p_values} FROM {parent} AS p
    WHERE ({p_key}) = ({new_parent_key}) AND (syzygy_fills OR num_nonnulls({p_values}) > 0)
      AND NOT EXISTS (SELECT FROM {child} AS c WHERE {joined} AND NOT {differs})
    ON CONFLICT ({child_key}) DO UPDATE SET {take_excluded};
  PERFORM set_config({copying}, '', true);
  RETURN NULL;
END
)";
  return fmt::format(
      "{}  -- Raises a serialization failure if the backfill has inserted a child that this snapshot lacks.\n{}{}",
      kStart, kDetection, kCopy);
}

bool only_touches(const Backfill& backfill) {
  std::string rest = backfill.set;
  while (const auto first = match_sql(rest, "{column} = {column}, {rest}")) rest = first->at("rest");
  return match_sql(rest, "{column} = {column}").has_value();
}

// FOR SHARE waits for a writer of the parent and reads its values, and makes the next writer's trigger find the child.
// The setting keeps the child's trigger from copying the values back.
std::optional<FillStatement> child_insert(const Backfill& backfill, std::string_view function_body) {
  const auto found = match_sql(function_body, copy_to_child_body());
  if (!found || !backfill.where.contains(found->at("filling"))) return std::nullopt;
  const Captures& part = *found;
  return FillStatement{
      .before = fmt::format("INSERT INTO {} ({}, {}) SELECT {}, {} FROM (SELECT * FROM {}", part.at("child"),
                            part.at("child_key"), part.at("child_values"), part.at("p_key"), part.at("p_values"),
                            backfill.table),
      .after = fmt::format(
          " FOR SHARE) AS p WHERE (SELECT set_config({}, 'on', true)) <> '' ON CONFLICT ({}) DO UPDATE SET {}",
          part.at("copying"), part.at("child_key"), part.at("take_excluded")),
      .updates_table = false};
}

}  // namespace syzygy::migration
