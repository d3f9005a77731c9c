#include "migration/rewrite/backfill.h"

#include <fmt/format.h>

#include <charconv>

#include "migration/rewrite/deparse.h"
#include "migration/sql/generated/pattern.h"

namespace syzygy::migration {
namespace {

// Released clients recognise this text byte for byte, including its comments.
std::string backfill_body(Filled filled, bool prefer_columns) {
  constexpr std::string_view kBatches = R"(
DECLARE
  {batch} CONSTANT bigint := {size};  -- pages
  {page} bigint := 0;
  {pages} bigint;
BEGIN
  SELECT coalesce(max(pg_relation_size(part)), 0) / current_setting('block_size')::bigint INTO {pages}
    FROM (SELECT {literal}::regclass AS part UNION SELECT relid FROM pg_partition_tree({literal}::regclass)) AS parts;
  WHILE {page} <= {pages} LOOP
    UPDATE {table} SET {set}
      WHERE ctid >= format('(%s,0)', {page})::tid AND ctid < format('(%s,0)', {page} + {batch})::tid AND {where};
    COMMIT;
    {page} := {page} + {batch};
  END LOOP;
)";
  constexpr std::string_view kMovedRows = R"(  -- Rows that were written meanwhile stand on other pages now.
  UPDATE {table} SET {set} WHERE {where};
  COMMIT;
)";
  return fmt::format("{}{}{}END\n", prefer_columns ? "\n#variable_conflict use_column" : "", kBatches,
                     filled == Filled::kByNobody ? kMovedRows : "");
}

}  // namespace

std::string backfill_sql(const Backfill& backfill, bool columns_clash) {
  const std::string prefix = columns_clash ? "syzygy_" : "";
  return "DO $syzygy$" +
         fmt::format(fmt::runtime(backfill_body(backfill.filled, columns_clash)), fmt::arg("batch", prefix + "batch"),
                     fmt::arg("page", prefix + "page"), fmt::arg("pages", prefix + "pages"),
                     fmt::arg("size", backfill.pages), fmt::arg("literal", as_sql_text(backfill.table)),
                     fmt::arg("table", backfill.table), fmt::arg("set", backfill.set),
                     fmt::arg("where", backfill.where)) +
         "$syzygy$";
}

std::optional<Backfill> read_backfill(std::string_view statement) {
  for (const Filled filled : {Filled::kByTrigger, Filled::kByNobody}) {
    auto found = match_do_block(statement, backfill_body(filled, false));
    if (!found) found = match_do_block(statement, backfill_body(filled, true));
    if (!found) continue;
    Backfill backfill{found->at("table"), found->at("set"), found->at("where"), filled};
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
