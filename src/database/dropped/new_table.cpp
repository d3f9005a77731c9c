#include "dropped/new_table.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>

#include "db/postgres/message.h"
#include "db/quote.h"
#include "dropped/definitions.h"
#include "migration/sql/object_name.h"

namespace syzygy::dropped {
namespace {

// A description does not say what a view reads, so the server is asked once the view exists.
constexpr std::string_view kRequireOwnSources = R"sql(begin
  if exists (select from pg_rewrite w join pg_depend on classid = w.tableoid and objid = w.oid
    where ev_class = {view}::regclass and refclassid = 'pg_class'::regclass
      and refobjid <> all (array[{view}, {sources}]::regclass[]))
  then
    raise 'the view reads another table';
  end if;
end)sql";

db::Sql<void> add_key(CopySession& session, const std::string& named, const std::string& unnamed) {
  const bool is_added = SYZYGY_TRY(session.attempt({named}));
  if (!is_added) SYZYGY_TRY(session.attempt({unnamed}));
  return {};
}

db::Sql<void> add_unique_indexes(CopySession& session, const Copy& copy, const std::string& table) {
  for (const KeptDefinition& index : copy.indexes) {
    // That of a partition's key is listed too.
    if (!index.is_unique || std::ranges::count(copy.constraints, index.name, &KeptDefinition::name) > 0) continue;
    KeptDefinition unnamed = index;
    unnamed.name.clear();
    SYZYGY_TRY(add_key(session, create_index(index, table), create_index(unnamed, table)));
  }
  return {};
}

}  // namespace

db::Sql<void> recreate_keys(CopySession& session, const Copy& copy, const std::string& table) {
  const bool has_own_name = table == copy.original_sql();
  for (const KeptDefinition& key : copy.constraints) {
    const bool is_primary = key.text.starts_with("PRIMARY KEY");
    const std::string unnamed = fmt::format("ALTER TABLE {} ADD {}", table, key.text);
    if (has_own_name && (is_primary || key.text.starts_with("UNIQUE") || key.text.starts_with("EXCLUDE"))) {
      const std::string name = migration::sql_name(key.name);
      SYZYGY_TRY(add_key(session, fmt::format("ALTER TABLE {} ADD CONSTRAINT {} {}", table, name, key.text), unnamed));
    } else if (is_primary) {
      SYZYGY_TRY(session.attempt({unnamed}));
    }
  }
  if (!has_own_name) return {};
  SYZYGY_TRY(add_unique_indexes(session, copy, table));
  if (copy.replica_identity.starts_with("USING"))
    SYZYGY_TRY(session.attempt({"ALTER TABLE " + table + " REPLICA IDENTITY " + copy.replica_identity}));
  return {};
}

db::Sql<void> recreate_own_views(CopySession& session, const Copy& copy) {
  const auto grantees = SYZYGY_TRY(session.db().query(kDefaultGranteesQuery));
  std::string sources = db::quoted_literal(copy.original_sql());
  for (const KeptView& view : copy.views) {
    if (view.kind != "VIEW") continue;
    const std::string name = db::quoted_literal(view.name);
    Statements statements = view_statements(view, grantees.front().front());
    statements.push_back(
        db::as_do_block(fmt::format(kRequireOwnSources, fmt::arg("view", name), fmt::arg("sources", sources))));
    const bool is_created = SYZYGY_TRY(session.attempt(statements));
    if (is_created) sources += ", " + name;
  }
  return {};
}

}  // namespace syzygy::dropped
