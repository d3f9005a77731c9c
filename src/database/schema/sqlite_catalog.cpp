#include "schema/catalog.h"
#include "schema/sqlite_text.h"

namespace syzygy::schema {
namespace {

// Tables and views come first. Shadow tables belong to a virtual table, and their layout to the version of SQLite.
constexpr const char* kSqliteObjects = R"sql(
select type, name, tbl_name, sql from sqlite_master
where sql is not null and substr(tbl_name, 1, 7) not in ('sqlite_', 'syzygy_')
  and tbl_name not in (select name from pragma_table_list where type = 'shadow')
order by type in ('index', 'trigger'))sql";

}  // namespace

db::Sql<Description> read_sqlite_catalog(const ReadRows& read) {
  const auto rows = SYZYGY_TRY(read({kSqliteObjects}));
  Description description{.dialect = migration::Dialect::kSqlite};
  for (const db::Row& row : rows) {
    const Key key{row[0], sqlite_name(row[1])};
    if (key.kind == "table") {
      description.objects[key] = sqlite_table(row[3]);
    } else if (key.kind == "view") {
      description.objects[key].definition = sqlite_definition(row[3]);
    } else {
      const Key view{"view", sqlite_name(row[2])};
      const Key parent = description.objects.contains(view) ? view : Key{"table", view.name};
      description.objects[parent].parts[key] = sqlite_definition(row[3]);
    }
  }
  return description;
}

}  // namespace syzygy::schema
