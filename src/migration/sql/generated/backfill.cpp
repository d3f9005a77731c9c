#include "migration/sql/generated/backfill.h"

#include <fmt/format.h>

#include <charconv>
#include <utility>

#include "migration/sql/generated/pattern.h"
#include "migration/sql/object_name.h"

namespace syzygy::migration {
namespace {

// PL/pgSQL, with the placeholder {table}. Its effect lasts until the transaction ends.
std::string skip_triggers_body(Triggers triggers) {
  if (triggers == Triggers::kFire) return {};
  return fmt::format(R"(    BEGIN
      SET LOCAL session_replication_role = replica;  -- skips the table's ordinary triggers
    EXCEPTION WHEN insufficient_privilege THEN
      {};
    END;
)",
                     triggers == Triggers::kSkip ? "IF EXISTS (SELECT FROM {table}) THEN RAISE; END IF" : "NULL");
}

// Stored format: a backfill in a file of format 1 is recognised by this text. It is also in the checksums of steps.
std::string backfill_body(Filled filled, Triggers triggers, bool prefer_columns) {
  constexpr std::string_view kLoop = R"(
DECLARE
  {batch} CONSTANT bigint := {size};  -- pages
  {page} bigint := 0;
  {pages} bigint;
BEGIN
  SELECT coalesce(max(pg_relation_size(part)), 0) / current_setting('block_size')::bigint INTO {pages}
    FROM (SELECT {literal}::regclass AS part UNION SELECT relid FROM pg_partition_tree({literal}::regclass)) AS parts;
  WHILE {page} <= {pages} LOOP
)";
  constexpr std::string_view kBatch = R"(    UPDATE {table} SET {set}
      WHERE ctid >= format('(%s,0)', {page})::tid AND ctid < format('(%s,0)', {page} + {batch})::tid AND {where};
    COMMIT;
    {page} := {page} + {batch};
  END LOOP;
)";
  constexpr std::string_view kMovedRows = R"(  -- Rows that were written meanwhile stand on other pages now.
  UPDATE {table} SET {set} WHERE {where};
  COMMIT;
)";
  const std::string skip = skip_triggers_body(triggers);
  return fmt::format("{}{}{}{}{}END\n", prefer_columns ? "\n#variable_conflict use_column" : "", kLoop, skip, kBatch,
                     filled == Filled::kByNobody ? skip + std::string(kMovedRows) : "");
}

}  // namespace

std::string backfill_sql(const Backfill& backfill, bool columns_clash) {
  const std::string prefix = columns_clash ? "syzygy_" : "";
  return "DO $syzygy$" +
         fmt::format(fmt::runtime(backfill_body(backfill.filled, backfill.triggers, columns_clash)),
                     fmt::arg("batch", prefix + "batch"), fmt::arg("page", prefix + "page"),
                     fmt::arg("pages", prefix + "pages"), fmt::arg("size", backfill.pages),
                     fmt::arg("literal", as_sql_text(backfill.table)), fmt::arg("table", backfill.table),
                     fmt::arg("set", backfill.set), fmt::arg("where", backfill.where)) +
         "$syzygy$";
}

std::string fill_at_once_sql(const Backfill& backfill) {
  if (backfill.triggers == Triggers::kFire) return "UPDATE " + backfill.table + " SET " + backfill.set;
  return fmt::format(
      R"(DO $syzygy$
#variable_conflict use_column
DECLARE
  syzygy_role text := current_setting('session_replication_role');
BEGIN
{}    UPDATE {} SET {};
    IF current_setting('session_replication_role') <> syzygy_role THEN
      SET LOCAL session_replication_role TO DEFAULT;
    END IF;
END
$syzygy$)",
      fmt::format(fmt::runtime(skip_triggers_body(backfill.triggers)), fmt::arg("table", backfill.table)),
      backfill.table, backfill.set);
}

std::optional<Backfill> read_backfill(std::string_view statement) {
  static constexpr std::array<std::pair<Filled, Triggers>, 6> kForms{{{Filled::kByTrigger, Triggers::kFire},
                                                                      {Filled::kByNobody, Triggers::kFire},
                                                                      {Filled::kByTrigger, Triggers::kSkip},
                                                                      {Filled::kByTrigger, Triggers::kSkipIfAllowed},
                                                                      {Filled::kByNobody, Triggers::kSkip},
                                                                      {Filled::kByNobody, Triggers::kSkipIfAllowed}}};
  for (const auto& [filled, triggers] : kForms) {
    auto found = match_do_block(statement, backfill_body(filled, triggers, false));
    if (!found) found = match_do_block(statement, backfill_body(filled, triggers, true));
    if (!found) continue;
    Backfill backfill{found->at("table"), found->at("set"), found->at("where"), filled};
    backfill.triggers = triggers;
    const auto measured = literal_value(found->at("literal"));
    if (!measured || !match_sql(*measured + ";" + backfill.table, "{table};{table}")) return std::nullopt;
    const std::string& size = found->at("size");
    const auto [end, error] = std::from_chars(size.data(), size.data() + size.size(), backfill.pages);
    if (error != std::errc() || end != size.data() + size.size() || backfill.pages == 0) return std::nullopt;
    return backfill;
  }
  return std::nullopt;
}

}  // namespace syzygy::migration
