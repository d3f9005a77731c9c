#include "schema/catalog.h"

#include <algorithm>

#include "migration/sql/text/keywords.h"
#include "schema/sqlite_text.h"

namespace syzygy::schema {

ReadRows rows_from(db::Connection& connection) {
  return [&connection](const std::vector<std::string>& statements) -> db::Sql<db::Rows> {
    db::Sql<db::Rows> rows;
    SYZYGY_TRY(connection.begin_read());
    for (const std::string& statement : statements) {
      if (rows) rows = connection.query(statement);
    }
    if (!rows) {
      connection.rollback();
    } else if (auto ended = connection.end_read(false); !ended) {
      return std::unexpected(ended.error());
    }
    return rows;
  };
}

void remove_tool_table(Description& description, const std::string& table) {
  const std::vector<std::string> names = migration::names_in(description.dialect, table);
  if (names.empty()) return;
  if (description.dialect == migration::Dialect::kSqlite) {
    description.objects.erase({"table", sqlite_name(names.front())});
    return;
  }
  description.objects.erase({"table", table});
  const std::string schema(migration::first_token(description.dialect, table));
  const auto is_inside = [prefix = schema + "."](const auto& entry) { return entry.first.name.starts_with(prefix); };
  if (schema != "public" && std::ranges::none_of(description.objects, is_inside)) {
    description.objects.erase({"schema", schema});
  }
}

}  // namespace syzygy::schema
