#include "db/sqlite/backfilling.h"

#include <algorithm>
#include <cstdlib>
#include <map>
#include <utility>

#include "base/join.h"
#include "db/quote.h"
#include "migration/sql/text/tokens.h"

namespace syzygy::db {
namespace {

// The implicit rowid is not among them, because VACUUM may renumber it.
constexpr const char* kUniqueIndexesQuery =
    "select i.name, lower(k.name), coalesce(c.\"notnull\" and c.hidden = 0 and not k.desc, 0) "
    "from pragma_index_list($1) i join pragma_index_xinfo(i.name) k left join pragma_table_xinfo($1) c on c.cid = "
    "k.cid "
    "where i.\"unique\" and not i.partial and i.origin <> 'pk' and k.key order by i.name, k.seqno";

// Without a column, a foreign key refers to the primary key.
constexpr const char* kReferencedQuery =
    "select lower(c.name) from pragma_foreign_key_list($1) f join pragma_table_info($1) c "
    "on coalesce(c.name = f.\"to\" collate nocase, c.pk > 0) "
    "where f.\"table\" = $1 collate nocase and (select foreign_keys from pragma_foreign_keys)";

// Each referenced column ('' for the primary key), with the tables that foreign key actions can reach from it. $2 is
// the verb.
constexpr const char* kSqliteCascadesQuery =
    "with recursive refers (child, parent, origin, on_delete, on_update) as (select lower(m.name), lower(f.\"table\"), "
    "lower(coalesce(f.\"to\", '')), f.on_delete not in ('NO ACTION', 'RESTRICT'), "
    "f.on_update not in ('NO ACTION', 'RESTRICT') from sqlite_master m join pragma_foreign_key_list(m.name) f "
    "where m.type = 'table' and (select foreign_keys from pragma_foreign_keys)), "
    "reached (origin, name) as (select origin, child from refers "
    "where parent = $1 and case $2 when 'delete' then on_delete else on_update end "
    "union select reached.origin, child from refers join reached on parent = name where on_delete or on_update) "
    "select origin, name from reached";

// A REAL does not always survive quote(), so it cannot be a cursor. Numbers sort before '', which lets an index skip
// the texts.
Sql<bool> has_real_values(Connection& db, const std::string& table, const std::vector<std::string>& key) {
  std::string any;
  for (const std::string& column : key) {
    const std::string name = quoted_identifier(column);
    append_item(any, " or ", name + " < '' and typeof(" + name + ") = 'real'");
  }
  const auto rows = SYZYGY_TRY(db.query("select 1 from " + table + " where " + any + " limit 1"));
  return !rows.empty();
}

// The verb of CREATE TRIGGER is the first one in its text.
void add_sqlite_trigger(const Row& row, bool deletes, TableFacts& facts) {
  const migration::TokenList tokens(migration::Dialect::kSqlite, row[1]);
  std::size_t i = 0;
  while (i < tokens.size() && !tokens.is_any(i, {"INSERT", "UPDATE", "DELETE"})) ++i;
  if (tokens[i].is(deletes ? "DELETE" : "UPDATE")) facts.triggers.push_back({row[0], row[1], !tokens[i + 1].is("OF")});
}

// SQLite's primary keys may contain NULL.
Sql<bool> has_null_values(Connection& db, const std::string& table, const std::vector<std::string>& key) {
  std::string any;
  for (const std::string& column : key) append_item(any, " or ", quoted_identifier(column) + " is null");
  const auto rows = SYZYGY_TRY(db.query("select 1 from " + table + " where " + any + " limit 1"));
  return !rows.empty();
}

// The keys that a cursor can follow, the primary key first. `indexes` are the rows of kUniqueIndexesQuery.
Sql<std::vector<std::vector<std::string>>> cursor_keys(Connection& db, const std::string& table,
                                                       const std::vector<std::string>& primary, bool by_rowid,
                                                       const Rows& indexes) {
  std::vector<std::vector<std::string>> keys;
  if (!primary.empty()) {
    const auto nulls = SYZYGY_TRY(has_null_values(db, table, primary));
    if (!nulls) keys.push_back(primary);
  }
  std::map<std::string, std::vector<std::string>> unique;
  for (const Row& row : indexes) unique[row[0]].push_back(row[1]);
  for (const Row& row : indexes) {
    if (row[2] == "0") unique.erase(row[0]);
  }
  for (auto& [index, columns] : unique) keys.push_back(std::move(columns));
  for (std::size_t i = keys.size(); i > (by_rowid ? 1U : 0U); --i) {  // a rowid is always an integer
    const auto inexact = SYZYGY_TRY(has_real_values(db, table, keys[i - 1]));
    if (inexact) keys.erase(keys.begin() + static_cast<std::ptrdiff_t>(i - 1));
  }
  return keys;
}

}  // namespace

Sql<std::string> SqliteBackfilling::current_settings(const std::vector<std::string>&) { return std::string(); }

Sql<Rows> SqliteBackfilling::read(const std::string&, const Query& query) { return db_.query(query.sql, query.params); }

Sql<void> SqliteBackfilling::apply_settings(const std::string&, bool) { return {}; }

Sql<TableFacts> SqliteBackfilling::describe_table(const std::string&, const migration::BatchedStatement& statement) {
  const std::string& table = statement.table.name;
  const auto all = db_.query_all(
      {{"select 1 from " + statement.table_sql + " limit 0"},  // fails if there is none
       {"select 1 from sqlite_master where type = 'table' and name = $1 collate nocase", {table}},
       {"select lower(name) from pragma_table_info($1) where pk > 0 order by pk", {table}},
       {kUniqueIndexesQuery, {table}},
       {"select name, sql from sqlite_master where type = 'trigger' and tbl_name = $1 collate nocase", {table}},
       {kReferencedQuery, {table}},
       {kSqliteCascadesQuery, {table, statement.deletes ? "delete" : "update"}},
       {"select 1 from pragma_index_list($1) where origin = 'pk'", {table}}});
  if (!all) return std::unexpected(all.error());
  TableFacts facts;
  if ((*all)[1].empty()) facts.obstacle = TableFacts::Obstacle::kNotATable;

  std::vector<std::string> primary;
  for (const Row& row : (*all)[2]) primary.push_back(row[0]);
  const auto is_set = [&](const std::string& column) { return statement.assigned.contains(column); };
  for (const Row& row : (*all)[6]) {
    const bool changes = row[0].empty() ? std::ranges::any_of(primary, is_set) : is_set(row[0]);
    if (statement.deletes || changes) facts.cascades_to.insert(row[1]);
  }
  // Without an index of its own, the primary key is the rowid.
  facts.keys =
      SYZYGY_TRY(cursor_keys(db_, statement.table_sql, primary, !primary.empty() && (*all)[7].empty(), (*all)[3]));

  for (const Row& row : (*all)[4]) add_sqlite_trigger(row, statement.deletes, facts);
  for (const Row& row : (*all)[5]) facts.checked_late.insert(row[0]);
  facts.refers_to_itself = !facts.checked_late.empty();
  return facts;
}

Sql<std::vector<Definition>> SqliteBackfilling::look_up(const std::string&,
                                                        const migration::BatchedStatement& statement,
                                                        const std::vector<migration::ObjectName>& relations,
                                                        const std::vector<std::string>&) {
  std::vector<Definition> definitions;
  for (const migration::ObjectName& relation : relations) {
    const auto view = SYZYGY_TRY(
        db_.query("select sql from sqlite_master where type = 'view' and name = $1 collate nocase", {relation.name}));
    const auto kind = relation.name == statement.table.name ? Definition::Kind::kTarget : Definition::Kind::kRelation;
    definitions.push_back({relation.name, kind, view.empty() ? "" : view[0][0]});
  }
  return definitions;
}

Sql<std::uint64_t> SqliteBackfilling::estimate_rows(const std::string&, const std::string& from) {
  const auto rows = SYZYGY_TRY(db_.query("select count(*) from " + from));
  return std::strtoull(rows.front()[0].c_str(), nullptr, 10);
}

// quote() ends a text at its first NUL. The concatenation removes the affinity of the cast.
std::string SqliteBackfilling::literal_of(const std::string& column) const {
  return "case when typeof(" + column + ") = 'text' and instr(" + column + ", char(0)) then '(cast(x''' || hex(" +
         column + ") || ''' as text) || '''')' else quote(" + column + ") end";
}

// SQLite's triggers cannot change a row before it is stored.
std::string SqliteBackfilling::confined(const std::string& update, const std::string&) const { return update; }

Sql<ReplicaLag> SqliteBackfilling::replica_lag() { return ReplicaLag{Duration{0}, "SQLite has no standbys"}; }

Sql<Rows> SqliteBackfilling::ask(const std::string& query) { return db_.query(query); }

Sql<void> SqliteBackfilling::copy_privileges(const std::string&, const std::string&) { return {}; }

}  // namespace syzygy::db
