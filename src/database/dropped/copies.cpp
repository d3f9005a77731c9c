#include "dropped/copies.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <cstdlib>

#include "db/postgres/keeping.h"
#include "db/postgres/message.h"
#include "db/quote.h"
#include "db/shared_sql.h"
#include "dropped/changes/blocks.h"

namespace syzygy::dropped {
namespace {

// A copy had rows, unless it is a log of gaps. The size of an unlogged table is 0 on a standby, which does not make it
// lost.
constexpr std::string_view kListQuery = R"sql(select /* syzygy */ kept.relname, kept.oid, description, c.relfilenode,
  pg_table_size(kept.oid), pg_relation_size(kept.oid) = 0 and not pg_is_in_recovery(), {intact}
from {copies} kept join pg_class c on c.oid = kept.oid where {application} in ('', description ->> 'application')
order by description -> 'copied_at', kept.oid)sql";

constexpr const char* kDumpersQuery = R"sql(with /* syzygy */ tables as materialized (
  select c.oid, c.relnamespace, c.relowner, c.relrowsecurity, c.relforcerowsecurity,
    n.nspname = 'syzygy_dropped' or c.oid in (select objoid from pg_description where description = 'syzygy:export 1') as is_copy
  from pg_class c join pg_namespace n on n.oid = c.relnamespace
  where c.relkind in ('r', 'p') and n.nspname !~ '^pg_' and n.nspname not in ('information_schema', 'syzygy', 'syzygy_target'))
select r.rolname from pg_roles r cross join lateral (
  select bool_and(may_dump) filter (where not is_copy), bool_and(may_dump) filter (where is_copy) from tables t cross join lateral (
    select has_schema_privilege(r.oid, relnamespace, 'usage') and has_table_privilege(r.oid, t.oid, 'select')
      and (not relrowsecurity or r.rolbypassrls or (pg_has_role(r.oid, relowner, 'usage') and not relforcerowsecurity))) one (may_dump)
  ) every (table_of_application, copy)
where r.rolcanlogin and not r.rolsuper and table_of_application and not copy order by 1)sql";

constexpr const char* kExportsQuery = R"sql(select /* syzygy */ objoid::regclass::text from pg_description
where classoid = 'pg_class'::regclass and objsubid = 0 and description = 'syzygy:export 1' order by 1)sql";

// See the journal in changes/queue.sql.
constexpr const char* kLostJournalQuery = R"sql(select /* syzygy */ journal.oid from pg_class journal, pg_class log
where journal.oid = to_regclass($1) and log.oid = to_regclass($2) and journal.relpersistence = 'u' and log.relpersistence = 'p'
  and pg_relation_size(to_regclass($1)) = 0)sql";

// The blocks of a restore use it without quotes.
bool is_name_of_log(std::string_view name) {
  constexpr std::string_view kPrefix = "changes_";
  return name.starts_with(kPrefix) && name.find_first_not_of("0123456789", kPrefix.size()) == std::string_view::npos;
}

std::string description_sql(const Copy& copy) {
  return fmt::format("pg_catalog.substr(pg_catalog.obj_description({}::regclass, 'pg_class'), {})::jsonb",
                     db::quoted_literal(copy.sql()), kDescriptionPrefix.size() + 1);
}

db::Sql<void> replace_description(CopySession& session, const Copy& copy, const std::string& expression) {
  return session.execute(db::as_do_block(
      fmt::format("begin execute pg_catalog.format('comment on table %s is %L', {}, {} || ({})::text); end",
                  db::quoted_literal(copy.sql()), db::quoted_literal(kDescriptionPrefix), expression)));
}

Result<std::string> answer_to_request(CopySession& session, std::string_view doing, const std::string& request,
                                      const std::vector<std::string>& statements) {
  std::string answer;
  const auto run_statements = [&]() -> db::Sql<void> {
    SYZYGY_TRY(db::set_request(session.db(), request));
    for (const std::string& statement : statements) {
      const auto rows = SYZYGY_TRY(session.db().query(statement));
      if (!rows.empty()) answer = rows.front().front();
    }
    return {};
  };
  SYZYGY_TRY(session.write(doing, run_statements));
  return answer;
}

Result<std::vector<std::string>> first_column(CopySession& session, std::string_view doing, const std::string& query) {
  const auto rows = SYZYGY_TRY(session.read(doing, query));
  std::vector<std::string> values;
  values.reserve(rows.size());
  for (const db::Row& row : rows) values.push_back(row[0]);
  return values;
}

Result<std::vector<std::string>> copies_in_use_on(const std::string& replica_url, const db::TargetOptions& options) {
  auto replica = SYZYGY_TRY(CopySession::open(replica_url, options));
  return first_column(replica, "read the locks", db::expanded_sql("copies in use"));
}

}  // namespace

Result<std::vector<Copy>> list_copies(CopySession& session, const std::string& application) {
  const auto rows = SYZYGY_TRY(
      session.read("list the copies", fmt::format(kListQuery, fmt::arg("application", db::quoted_literal(application)),
                                                  fmt::arg("copies", db::expanded_sql("copies")),
                                                  fmt::arg("intact", db::expanded_sql("original is intact")))));
  std::vector<Copy> copies;
  for (const db::Row& row : rows) {
    std::optional<Copy> copy = read_description(row[2], row[1]);
    if (!copy || (copy->is_change_log() && !is_name_of_log(row[0]))) continue;
    copy->name = row[0];
    copy->storage = row[3];
    copy->bytes = std::strtoull(row[4].c_str(), nullptr, 10);
    if (row[6] == "t" && copy->state == Copy::State::kKept) copy->state = Copy::State::kUnused;
    const bool had_rows = !(copy->is_change_log() || copy->is_of_overwrite()) || copy->rows > 0;
    if (row[5] == "t" && had_rows && copy->state != Copy::State::kUnused) copy->state = Copy::State::kLost;
    copies.push_back(std::move(*copy));
  }
  return copies;
}

Result<void> purge(CopySession& session, const Copy& copy) {
  return session.write("remove the copy", [&]() -> db::Sql<void> {
    SYZYGY_TRY(hold_copy(session, copy));
    SYZYGY_TRY(session.execute("drop table " + copy.sql()));
    if (copy.is_change_log()) SYZYGY_TRY(session.execute("drop table if exists " + staging_table(copy)));
    return drop_staging(session, copy);
  });
}

Result<bool> has_expired_copies(CopySession& session) {
  const std::string query = "select /* syzygy */ exists " + db::expanded_sql("expired copies");
  const auto answer =
      SYZYGY_TRY(answer_to_request(session, "list the copies", db::request_of(session.options().application), {query}));
  return answer == "t";
}

Result<std::vector<std::string>> remove_expired_copies(CopySession& session) {
  boost::json::array in_use;
  for (const std::string& url : session.options().replicas) {
    auto held = copies_in_use_on(url, session.options());
    if (!held) {
      held.error().message =
          "the expired copies stay until a later run, because a replica may be reading them: " + held.error().message;
      return std::unexpected(std::move(held.error()));
    }
    for (const std::string& oid : *held) in_use.emplace_back(oid);
  }
  const boost::json::object request{{"application", session.options().application}, {"in_use", std::move(in_use)}};
  const auto answer =
      SYZYGY_TRY(answer_to_request(session, "remove the expired copies", boost::json::serialize(request),
                                   {db::shared_block("remove expired copies"), db::kBlockResultQuery}));
  return boost::json::value_to<std::vector<std::string>>(boost::json::parse(answer));
}

Result<std::vector<std::string>> list_exports(CopySession& session) {
  return first_column(session, "list the exported rows", kExportsQuery);
}

Result<std::vector<std::string>> roles_that_cannot_dump(CopySession& session) {
  return first_column(session, "read the privileges", kDumpersQuery);
}

Result<void> require_journal(CopySession& session, const Copy& log) {
  const auto lost = SYZYGY_TRY(session.read("read the journal", kLostJournalQuery, {staging_table(log), log.sql()}));
  if (lost.empty()) return {};
  return refusal("RESTORE_NEEDS_TABLE",
                 "a crash or failover has emptied the unlogged list of the rows that an earlier restore returned. "
                 "Another restore could bring back rows that were deleted since, or add rows twice. To get the old "
                 "values as a table, add: --as changed_rows. To accept the risk instead, first run:\n  DROP TABLE " +
                     staging_table(log) + ";");
}

db::Sql<void> hold_copy(CopySession& session, const Copy& copy) {
  SYZYGY_TRY(session.execute("lock table " + copy.sql() + " in share update exclusive mode"));
  return session.db().require(
      {description_sql(copy) + " -> 'restore' is not distinct from " +
       (copy.restore ? db::quoted_literal(to_json(*copy.restore)) + "::jsonb" : std::string("null"))});
}

db::Sql<void> write_mark(CopySession& session, const Copy& copy, const std::optional<RestoreMark>& mark,
                         bool is_complete) {
  const std::string change =
      mark ? "{\"restore\": " + to_json(*mark) + "}" : std::string(is_complete ? R"({"restored": true})" : "{}");
  return replace_description(session, copy, description_sql(copy) + " - 'restore' || " + db::quoted_literal(change));
}

db::Sql<void> write_completed(CopySession& session, const Copy& copy, const CompletedRestore& completed) {
  if (std::ranges::count(copy.completed, completed) > 0) return {};
  return replace_description(
      session, copy,
      fmt::format("{0} || pg_catalog.jsonb_build_object('completed', coalesce({0} -> 'completed', '[]') || {1})",
                  description_sql(copy), db::quoted_literal(to_json(completed))));
}

db::Sql<void> write_missing_rows(CopySession& session, const Copy& log, std::uint64_t rows) {
  return replace_description(
      session, log, fmt::format("{} || pg_catalog.jsonb_build_object('missing_rows', {})", description_sql(log), rows));
}

db::Sql<void> write_row_count(CopySession& session, const Copy& copy, std::uint64_t rows) {
  return replace_description(
      session, copy, fmt::format("{} || pg_catalog.jsonb_build_object('rows', {})", description_sql(copy), rows));
}

// Every version expires a copy by this field.
db::Sql<Instant> restart_retention(CopySession& session, const Copy& log) {
  constexpr std::string_view kRestarted =
      R"sql({0} || jsonb_build_object('expires_at', greatest(({0} -> 'expires_at')::bigint,
  ceil(extract(epoch from clock_timestamp()))::bigint + ({0} -> 'seconds')::bigint)))sql";
  SYZYGY_TRY(replace_description(session, log, fmt::format(kRestarted, description_sql(log))));
  const auto expiry = SYZYGY_TRY(session.db().query("select " + description_sql(log) + " ->> 'expires_at'"));
  return Instant{std::strtoll(expiry.front().front().c_str(), nullptr, 10) * 1000};
}

db::Sql<void> drop_staging(CopySession& session, const Copy& copy) {
  if (copy.is_change_log()) return session.execute(db::as_do_block(expand_block(kCleanSql, staging_table(copy))));
  if (!copy.restore || copy.restore->into_existing) return {};
  if (copy.restore->column.empty()) return session.execute("drop table if exists " + staging_table(copy));
  const auto tables =
      SYZYGY_TRY(session.db().query("select c.oid::regclass from pg_attribute join pg_class c on c.oid = attrelid "
                                    "where attname = $1 and attinhcount = 0 and c.relkind in ('r', 'p')",
                                    {staging_column(copy)}));
  for (const db::Row& table : tables) {
    SYZYGY_TRY(session.prepare_to_alter(table[0]));
    SYZYGY_TRY(
        session.execute("alter table " + table[0] + " drop column " + db::quoted_identifier(staging_column(copy))));
  }
  return {};
}

std::string staging_table(const Copy& copy) {
  return std::string(db::kDroppedSchema) + "." + migration::sql_name(staging_column(copy));
}

// The name of a copy has at most 53 bytes.
std::string staging_column(const Copy& copy) { return "syzygy_" + copy.name; }

}  // namespace syzygy::dropped
