#include "workload/system_names.h"

#include <algorithm>
#include <string>
#include <utility>

namespace syzygy::workload {
namespace {

constexpr const char* kSystemNamesQuery = R"(select kind, name from (
  select 'table', relname, relnamespace from pg_catalog.pg_class union all
  select 'type', typname, typnamespace from pg_catalog.pg_type union all
  select 'routine', proname, pronamespace from pg_catalog.pg_proc) o (kind, name, schema)
where schema = 'pg_catalog'::pg_catalog.regnamespace)";

bool has_all(const Mentions::Names& known, const Mentions::Names& names) {
  return std::ranges::all_of(names, [&](const std::string& name) { return known.contains(name); });
}

}  // namespace

bool SystemNames::cover(const Mentions& mentions) const {
  if (!has_all({"information_schema", "pg_catalog"}, mentions.schemas) || !has_all(routines, mentions.routines)) {
    return false;
  }
  if (!mentions.tables.empty()) return has_all(tables, mentions.tables);
  // Any other relation is a WITH query, which may hide a table of the same name.
  const auto administers = [](const std::string& routine) { return routine.starts_with("pg_"); };
  return has_all(types, mentions.relations) &&
         (!mentions.schemas.empty() || std::ranges::any_of(mentions.routines, administers));
}

Result<SystemNames> read_system_names(db::Driver& db) {
  auto rows = db.query(kSystemNamesQuery, {});
  if (!rows) return std::unexpected(db::to_error(rows.error(), db, "read the catalog"));
  SystemNames names;
  for (db::Row& row : *rows) {
    (row[0] == "table" ? names.tables : row[0] == "type" ? names.types : names.routines).insert(std::move(row[1]));
  }
  return names;
}

}  // namespace syzygy::workload
