#include "db/postgres/advice.h"

#include <algorithm>
#include <utility>

#include "base/join.h"
#include "db/quote.h"
#include "db/shared_sql.h"
#include "migration/rules/common/messages.h"

namespace syzygy::db {
namespace {

void add(std::vector<std::string>& statements, std::string statement) {
  if (std::ranges::find(statements, statement) == statements.end()) statements.push_back(std::move(statement));
}

// Only the owner can alter a table. Never advise granting membership in a superuser role.
std::string become_owner(const std::string& owner, bool superuser, const std::string& table, const std::string& role) {
  return superuser ? "ALTER TABLE " + table + " OWNER TO " + role : "GRANT " + owner + " TO " + role;
}

// Collects the privileges that a statement needs and this role lacks.
class MissingPrivileges {
 public:
  explicit MissingPrivileges(Driver& db) : db_(db) {}

  std::vector<std::string> lacking(const migration::Actions& actions) {
    look(actions);
    return std::move(grants_);
  }

 private:
  void look(std::span<const migration::Action> actions) {
    for (const migration::Action& action : actions) {
      const bool creates = action.is<migration::op::Create>();
      if (creates) look_at_place(action);
      const migration::ObjectName& table = action.table();
      if (!creates || !action.on.name.empty())
        look_at_table(table, action.is<migration::op::Write, migration::op::Truncate, migration::op::Select>()
                                 ? Need::kData
                                 : Need::kOwner);
      if (!action.other.name.empty()) look_at_table(action.other, Need::kReferences);
      look(migration::parts_of(action));
    }
  }

  // Checks the schema or database in which an object is created.
  void look_at_place(const migration::Action& action) {
    if (action.object.kind == migration::ObjectKind::kNone) return;
    const bool in_database =
        action.object.kind == migration::ObjectKind::kSchema || action.object.kind == migration::ObjectKind::kExtension;
    auto rows = db_.query(
        "select pg_catalog.quote_ident(current_user), pg_catalog.quote_ident(pg_catalog.current_database()), "
        "pg_catalog.has_database_privilege(pg_catalog.current_database(), 'create'), "
        "coalesce(pg_catalog.quote_ident(n.nspname), ''), coalesce(pg_catalog.has_schema_privilege(n.oid, 'create'), "
        "true) "
        "from (select 1) one left join pg_catalog.pg_namespace n "
        "on n.nspname = coalesce(nullif($1, ''), pg_catalog.current_schema())",
        {action.object.schema});
    if (!rows || rows->empty()) return;
    const Row& row = rows->front();
    if (in_database && row[2] != "t") add(grants_, "GRANT CREATE ON DATABASE " + row[1] + " TO " + row[0]);
    if (!in_database && row[4] != "t") add(grants_, "GRANT USAGE, CREATE ON SCHEMA " + row[3] + " TO " + row[0]);
  }

  enum class Need { kOwner, kData, kReferences };
  void look_at_table(const migration::ObjectName& name, Need need) {
    if (name.name.empty()) return;
    // CASE forces the order: the privilege function fails on anything but a sequence.
    auto rows = db_.query(
        "select pg_catalog.quote_ident(current_user), pg_catalog.format('%I.%I', n.nspname, c.relname), "
        "pg_catalog.quote_ident(n.nspname), pg_catalog.has_schema_privilege(n.oid, 'usage'), "
        "pg_catalog.quote_ident(o.rolname), o.rolsuper, pg_catalog.pg_has_role(c.relowner, 'usage'), "
        "pg_catalog.has_table_privilege(c.oid, 'references'), "
        "pg_catalog.has_table_privilege(c.oid, 'select') and pg_catalog.has_table_privilege(c.oid, 'insert') and "
        "pg_catalog.has_table_privilege(c.oid, 'update') and pg_catalog.has_table_privilege(c.oid, 'delete'), "
        "coalesce((select pg_catalog.string_agg(s.oid::pg_catalog.regclass::text, ', ') from pg_catalog.pg_depend d "
        "join pg_catalog.pg_class s on s.oid = d.objid where d.refobjid = c.oid "
        "and d.classid = 'pg_catalog.pg_class'::pg_catalog.regclass "
        "and case when s.relkind = 'S' then not pg_catalog.has_sequence_privilege(s.oid, 'usage') else false end), '') "
        "from pg_catalog.pg_class c join pg_catalog.pg_namespace n on n.oid = c.relnamespace "
        "join pg_catalog.pg_roles o on o.oid = c.relowner where c.relname = $2 and c.relkind in ('r', 'p', 'v', 'm', "
        "'f') "
        "and (n.nspname = $1 or ($1 = '' and n.nspname = any (pg_catalog.current_schemas(false))))",
        {name.schema, name.name});
    if (!rows || rows->empty()) return;
    const Row& row = rows->front();
    const std::string& role = row[0];
    const std::string& table = row[1];
    if (row[3] != "t") add(grants_, "GRANT USAGE ON SCHEMA " + row[2] + " TO " + role);
    if (row[6] == "t") return;
    if (need == Need::kOwner) add(grants_, become_owner(row[4], row[5] == "t", table, role));
    if (need == Need::kReferences && row[7] != "t") add(grants_, "GRANT REFERENCES ON " + table + " TO " + role);
    if (need != Need::kData) return;
    if (row[8] != "t") add(grants_, "GRANT SELECT, INSERT, UPDATE, DELETE ON " + table + " TO " + role);
    if (!row[9].empty()) add(grants_, "GRANT USAGE ON SEQUENCE " + row[9] + " TO " + role);
  }

  Driver& db_;
  std::vector<std::string> grants_;
};

std::string run_by_administrator(const std::vector<std::string>& statements) {
  if (statements.empty()) return "";
  return "The owner or an administrator can run:\n  " + joined(statements) + ";";
}

// Advice after a statement timeout. Syzygy disables that timeout wherever it can.
std::string advice_on_timeout(Driver& db, bool asked_for) {
  // Finds where the timeout is set. The most specific setting applies.
  auto rows = db.query(
      "select pg_catalog.current_setting('statement_timeout'), coalesce((select case "
      "when s.setrole = 0 then 'ALTER DATABASE ' || pg_catalog.quote_ident(d.datname) "
      "when s.setdatabase = 0 then 'ALTER ROLE ' || pg_catalog.quote_ident(current_user) "
      "else 'ALTER ROLE ' || pg_catalog.quote_ident(current_user) || ' IN DATABASE ' || "
      "pg_catalog.quote_ident(d.datname) "
      "end from pg_catalog.pg_db_role_setting s where s.setdatabase in (0, d.oid) and s.setrole in (0, r.oid) "
      "and pg_catalog.array_to_string(s.setconfig, ',') like '%statement_timeout=%' "
      "order by s.setrole = 0, s.setdatabase = 0 limit 1), 'ALTER ROLE ' || pg_catalog.quote_ident(current_user)) "
      "from pg_catalog.pg_database d, pg_catalog.pg_roles r "
      "where d.datname = pg_catalog.current_database() and r.rolname = current_user");
  if (!rows || rows->empty() || rows->front()[0] == "0") return "";
  const Row& row = rows->front();
  const std::string limit = "This session has a statement_timeout of " + row[0];
  if (asked_for) return limit + ", which is set in the --database URL.";
  return limit +
         ", which cannot be disabled through a pooler. Set --database to the server's own address, or disable it for "
         "the pooler's new sessions:\n  " +
         row[1] + " SET statement_timeout = 0;";
}

// Empty if the constraint was rolled back with its validation.
std::string advice_on_unvalidated(Driver& db, const migration::Action& validation) {
  const auto rows = db.query(shared_sql("unvalidated constraint"), {quoted_name(validation.object), validation.part});
  if (!rows || rows->empty()) return "";
  const Row& row = rows->front();
  return "The constraint remains NOT VALID and rejects the writes that violate it, so the application's writes can be "
         "failing now. To stop that, run:\n  " +
         row[0] + "\nIf you do, correct the rows and add it again before you rerun the command:\n  " + row[1];
}

}  // namespace

std::string joined(const std::vector<std::string>& statements) { return join_text(statements, "; "); }

Sql<std::vector<std::string>> missing_grants(Driver& db, const std::string& schema) {
  auto rows = SYZYGY_TRY(db.query(
      "select pg_catalog.quote_ident(current_user), pg_catalog.quote_ident(pg_catalog.current_database()), "
      "pg_catalog.has_database_privilege(pg_catalog.current_database(), 'create'), "
      "coalesce(pg_catalog.quote_ident(n.nspname), ''), "
      "coalesce(pg_catalog.has_schema_privilege(n.oid, 'usage'), false), "
      "coalesce(pg_catalog.has_schema_privilege(n.oid, 'create'), false), "
      "pg_catalog.count(c.oid) filter (where c.relname = 'fence'), "
      "coalesce(pg_catalog.bool_and(pg_catalog.has_table_privilege(c.oid, 'select') and "
      "(c.relname = 'meta' or (pg_catalog.has_table_privilege(c.oid, 'insert') and "
      "pg_catalog.has_table_privilege(c.oid, 'update') and pg_catalog.has_table_privilege(c.oid, 'delete')))), true) "
      "from (select 1) one left join pg_catalog.pg_namespace n on n.nspname = $1 "
      "left join pg_catalog.pg_class c on c.relnamespace = n.oid and c.relkind = 'r' "
      "and c.relname in ('meta', 'fence', 'outcome', 'history', 'begun', 'audit', 'backfill') group by n.oid, "
      "n.nspname",
      {schema}));
  std::vector<std::string> grants;
  const Row& row = rows.front();
  const std::string to = " TO " + row[0];
  if (row[3].empty()) {
    if (row[2] != "t") grants.push_back("GRANT CREATE ON DATABASE " + row[1] + to);
  } else if (row[6] == "0") {
    if (row[4] != "t" || row[5] != "t") grants.push_back("GRANT USAGE, CREATE ON SCHEMA " + row[3] + to);
  } else {
    if (row[4] != "t") grants.push_back("GRANT USAGE ON SCHEMA " + row[3] + to);
    if (row[7] != "t") {
      grants.push_back("GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA " + row[3] + to);
    }
  }
  return grants;
}

std::string advice_for_reader(Driver& db, const std::string& schema) {
  const auto rows =
      db.query("select pg_catalog.quote_ident($1) || ' TO ' || pg_catalog.quote_ident(current_user)", {schema});
  if (!rows) return "";
  const std::string& to = rows->front()[0];
  return run_by_administrator({"GRANT USAGE ON SCHEMA " + to, "GRANT SELECT ON ALL TABLES IN SCHEMA " + to});
}

std::string advice_on_own_query(Driver& db, const SqlError& error, const std::string& schema, bool limit_asked_for) {
  if (error.state == "57014") return advice_on_timeout(db, limit_asked_for);
  if (error.kind != SqlError::Kind::kPermissionDenied) return "";
  auto missing = missing_grants(db, schema);
  if (!missing) return "";
  if (!missing->empty()) return run_by_administrator(*missing);
  // No privilege is missing, so the tables need an upgrade, which only their owner can run.
  auto rows = db.query(
      "select pg_catalog.quote_ident(o.rolname), o.rolsuper, pg_catalog.quote_ident(current_user) "
      "from pg_catalog.pg_class c join pg_catalog.pg_namespace n on n.oid = c.relnamespace "
      "join pg_catalog.pg_roles o on o.oid = c.relowner where n.nspname = $1 and c.relname = 'fence' "
      "and not pg_catalog.pg_has_role(c.relowner, 'usage')",
      {schema});
  if (!rows || rows->empty()) return "";
  const Row& row = rows->front();
  if (row[1] == "t") {
    return "Syzygy's tables belong to " + row[0] +
           ", and only their owner can upgrade them. Run this command once as " + row[0] + ".";
  }
  return run_by_administrator({"GRANT " + row[0] + " TO " + row[2]});
}

std::string advice_on_statement(Driver& db, const SqlError& error, const migration::Analysis& analysis, bool atomic,
                                bool limit_asked_for) {
  if (error.state == "57014") return advice_on_timeout(db, limit_asked_for);
  // invalid_transaction_termination, active_sql_transaction
  if (atomic && (error.state == "2D000" || error.state == "25001")) {
    return "This statement cannot run in the migration's transaction. Add -- syzygy:no-transaction to the file.";
  }
  const migration::Action& action = analysis.actions.front();
  const bool violated = error.state == "23503" || error.state == "23514";  // a foreign key, a CHECK
  if (violated && action.is<migration::op::ValidateConstraint>() &&
      action.object.kind == migration::ObjectKind::kTable) {
    return advice_on_unvalidated(db, action);
  }
  if (error.kind != SqlError::Kind::kPermissionDenied) return "";
  return run_by_administrator(MissingPrivileges(db).lacking(analysis.actions));
}

}  // namespace syzygy::db
