#include "capture/column_list.h"

#include <algorithm>

namespace syzygy::capture {
namespace {

// Rails parses each default, so it must be printed as in Rails's own sessions, and alike on every scratch server.
constexpr const char* kRailsSessionSettings = R"sql(
select set_config('intervalstyle', 'iso_8601', false), set_config('timezone', 'UTC', false),
       set_config('datestyle', 'ISO', false), set_config('standard_conforming_strings', 'on', false),
       set_config('bytea_output', 'hex', false), set_config('search_path', 'public', false))sql";

constexpr const char* kColumnListLines = R"sql(
select relname, concat(
    '{"table":', to_json(listed_name), ',"column":', to_json(attname),
    ',"default":', coalesce(to_json(pg_get_expr(adbin, adrelid)), 'null'),
    ',"primary_key":', coalesce(to_json(array_position(conkey, attnum)), 'null'),
    ',"identity":"' || nullif(attidentity::text, '') || '"', ',"generated":"' || nullif(attgenerated::text, '') || '"', '}')
  from pg_class c
  join pg_namespace n on n.oid = relnamespace
  cross join concat_ws('.', nullif(nspname, 'public'), relname) listed_name
  join pg_attribute on attrelid = c.oid and attnum > 0 and not attisdropped
  left join pg_attrdef on (adrelid, adnum) = (attrelid, attnum)
  left join pg_constraint on conrelid = c.oid and contype = 'p'
  where relkind in ('r', 'p', 'v', 'm', 'f') and not relispartition and nspname !~ '^(pg_|information_schema$|syzygy(_|$))'
    and not exists (select from pg_depend where classid = 'pg_class'::regclass and objid = c.oid and deptype = 'e')
  order by listed_name collate "C", attname)sql";

}  // namespace

Result<std::string> column_list_of(Workbench& bench, const Tool& tool) {
  SYZYGY_TRY(bench.query(kRailsSessionSettings));
  const db::Rows rows = SYZYGY_TRY(bench.query(kColumnListLines));
  std::string text;
  for (const db::Row& row : rows) {
    if (row[0] != tool.history.name && std::ranges::count(tool.ignore, row[0]) == 0) text += row[1] + "\n";
  }
  return text;
}

}  // namespace syzygy::capture
