#include "verify/checker.h"

#include <fmt/format.h>

#include <cstdlib>

#include "base/utf8.h"
#include "db/quote.h"
#include "migration/sql/editing/conflict_target.h"
#include "migration/sql/text/keywords.h"
#include "migration/sql/uses/row_copies.h"

namespace syzygy::verify {
namespace {

using db::quoted_literal;

constexpr const char* kStatementName = "syzygy_statement";
constexpr std::string_view kNoMatchingIndex = "42P10";
constexpr std::string_view kDiscard = "rollback to savepoint syzygy_statement; deallocate syzygy_statement";

// The tables are empty, so the planner must be pushed towards every index that it could use. Its penalties would
// trigger JIT compilation.
constexpr std::string_view kPlannerSettings =
    "set plan_cache_mode = force_generic_plan; set enable_seqscan = off; set enable_hashjoin = off; "
    "set enable_mergejoin = off; set jit = off; set max_parallel_workers_per_gather = 0; set transaction_read_only = "
    "on";

// The search_path that role {0} gets when it logs in, if the migrations or the server set one.
constexpr std::string_view kLoginPath =
    "(select pg_catalog.substr(c, 13) from pg_catalog.pg_db_role_setting, pg_catalog.unnest(setconfig) c "
    "where pg_catalog.starts_with(c, 'search_path=') "
    "and setrole in (0, (select oid from pg_catalog.pg_roles where rolname = {0})) "
    "and setdatabase in (0, (select oid from pg_catalog.pg_database where datname = pg_catalog.current_database())) "
    "order by setrole desc, setdatabase desc limit 1)";

// A BEFORE INSERT row trigger that names a column is assumed to fill it, as the triggers of `split` do.
constexpr std::string_view kRequiredColumns =
    "select a.attnum, a.attname from pg_catalog.pg_class c join pg_catalog.pg_namespace n on n.oid = c.relnamespace "
    "join pg_catalog.pg_attribute a on a.attrelid = c.oid join pg_catalog.pg_type y on y.oid = a.atttypid "
    "where n.nspname = $1 and c.relname = $2 and c.relkind in ('r', 'p') and a.attnum > 0 "
    "and (a.attnotnull or y.typnotnull) and a.attgenerated = '' and not exists ("
    "select from pg_catalog.pg_trigger t join pg_catalog.pg_proc p on p.oid = t.tgfoid "
    "where t.tgrelid = c.oid and t.tgtype & 7 = 7 and t.tgenabled in ('O', 'A') and pg_catalog.strpos("
    "pg_catalog.lower(p.prosrc || pg_catalog.encode(t.tgargs, 'escape')), pg_catalog.lower(a.attname)) > 0)";

// The PL/pgSQL row triggers of the tables named $1 for the operation $2. In tgtype, 1 is FOR EACH ROW.
constexpr std::string_view kRowTriggers =
    "select t.tgname, pg_catalog.format('%I.%I', n.nspname, c.relname), p.prosrc from pg_catalog.pg_class c "
    "join pg_catalog.pg_namespace n on n.oid = c.relnamespace join pg_catalog.pg_trigger t on t.tgrelid = c.oid "
    "join pg_catalog.pg_proc p on p.oid = t.tgfoid join pg_catalog.pg_language l on l.oid = p.prolang "
    "where c.relname = $1 and t.tgname !~ '^~syzygy_keep_' and l.lanname = 'plpgsql' and t.tgenabled in ('O', 'A') and "
    "t.tgtype & 1 = 1 and t.tgtype & "
    "case $2::text when 'Insert' then 4 when 'Delete' then 8 when 'Update' then 16 else 28 end <> 0";

constexpr std::string_view kIndexDefinitions =
    "select c.relname, pg_catalog.pg_get_indexdef(c.oid) from pg_catalog.pg_index i "
    "join pg_catalog.pg_class c on c.oid = i.indexrelid where i.indisvalid and c.oid >= 16384 "
    "and c.relnamespace <> 'pg_toast'::pg_catalog.regnamespace";

// Empty for CALL, which has no plan. The arguments do not affect a generic plan.
std::string explain_command(std::string_view text, std::size_t parameters) {
  if (begins_with(migration::Dialect::kPostgres, text, {"CALL"})) return "";
  const bool inserts = find_keyword(migration::Dialect::kPostgres, text, "INSERT") != std::string_view::npos;
  std::string command = fmt::format("explain (format json, costs off, verbose {}) execute {}", inserts, kStatementName);
  for (std::size_t i = 0; i < parameters; ++i) command += i == 0 ? "(null" : ",null";
  return parameters == 0 ? command : command + ")";
}

}  // namespace

Checker::Checker(scratch::ScratchDatabase& database, const SearchPaths& search_paths)
    : database_(database),
      search_paths_(search_paths),
      session_(*database.session),
      nested_(session_.in_transaction()) {
  run(fmt::format("{}; {}; {}; savepoint syzygy_role", nested_ ? "savepoint syzygy_checks" : "begin",
                  database.reset_settings, kPlannerSettings));
}

db::Sql<void> Checker::end() {
  run(nested_ ? "rollback to savepoint syzygy_checks; release savepoint syzygy_checks" : "rollback");
  if (failure_) return std::unexpected(*failure_);
  return {};
}

std::expected<Recorded, Refusal> Checker::record(const workload::WorkloadStatement& statement, bool as_role,
                                                 std::span<const workload::Rename> renames) {
  if (auto refusal = assume(statement.role, as_role)) return std::unexpected(std::move(*refusal));
  if (!statement.with_constants.empty()) {
    if (auto exact = record_text(statement.with_constants); exact && exact->before.plan) {
      return Recorded{&statement, as_role, std::move(exact->form), std::move(exact->before)};
    }
  }
  auto seen = record_text(statement.text);
  std::string respelled;
  for (std::string& text : seen ? std::vector<std::string>() : workload::respellings(renames, statement.text)) {
    auto other = record_text(text);
    if (!other) continue;
    seen = std::move(other);
    respelled = std::move(text);
    break;
  }
  if (!seen) return std::unexpected(std::move(seen.error()));
  std::string index = seen->refused_with(kNoMatchingIndex) ? restore_conflict_target(*seen) : "";
  if (seen->refused_with(kInsufficientPrivilege)) return std::unexpected(*seen->before.plan_refusal);
  return Recorded{&statement,           as_role,         std::move(seen->form), std::move(seen->before),
                  std::move(respelled), std::move(index)};
}

std::expected<Checker::Seen, Refusal> Checker::record_text(const std::string& text) {
  auto form = SYZYGY_TRY(repair(text, [this](const Preparable& trial) { return prepare(trial); }));
  Observation before = observe(form, describe());
  return Seen{std::move(form), std::move(before)};
}

std::string Checker::restore_conflict_target(Seen& seen) {
  for (const auto& [name, definition] : indexes()) {
    const auto text = migration::with_constants_of_index(seen.form.text, definition);
    if (!text) continue;
    if (auto other = record_text(*text); other && !other->refused_with(kNoMatchingIndex)) {
      seen = std::move(*other);
      return name;
    }
  }
  return "";
}

std::vector<Problem> Checker::recheck(const Recorded& recorded, const IndexDefinitions& earlier) {
  auto refusal = assume(recorded.statement->role, recorded.as_role);
  if (!refusal) refusal = prepare(recorded.form);
  // The copies of a constant have the same type in the real query, but only one of them may have a cast here.
  if (refusal && is_about_repeats(*refusal)) refusal = prepare({recorded.form.text, client_types(recorded.before)});
  if (refusal) return {broken_by(*refusal)};

  // The server infers other types after a column's type has changed, but a running client still sends the old ones.
  db::StatementDescription description = describe();
  if (description.parameters != recorded.before.parameters) {
    discard();
    if (const auto typed = prepare({recorded.form.text, client_types(recorded.before)})) {
      return {Problem{Problem::Kind::kBroken, typed->message + " (with the earlier parameter types)"}};
    }
    description = describe();
  }
  Observation after = observe(recorded.form, std::move(description));
  // The server's message is the same for every index, and equal problems are assumed to have one cause.
  if (!recorded.conflict_index.empty() && after.plan_refusal && after.plan_refusal->state == kNoMatchingIndex) {
    after.plan_refusal->message += " (it used " + recorded.conflict_index + ")";
  }
  return problems_between(recorded.before, after, [&](const std::string& name) {
    for (auto index = earlier.lower_bound({name, ""}); index != earlier.end() && index->first == name; ++index) {
      if (!indexes().contains(*index)) return true;
    }
    return false;
  });
}

const IndexDefinitions& Checker::indexes() {
  if (!indexes_) {
    indexes_.emplace();
    for (const db::Row& row : query(kIndexDefinitions, {})) indexes_->emplace(row[0], row[1]);
  }
  return *indexes_;
}

std::optional<Refusal> Checker::assume(const std::string& role, bool as_role) {
  if (assumed_ && assumed_->first == role && assumed_->second == as_role) return std::nullopt;
  assumed_.reset();
  type_names_.clear();  // both depend on the search_path
  row_copies_.clear();
  // Replayed migrations have created their tables in the session's path, so that stays at the end.
  const auto exported = database_.sets_search_path ? search_paths_.end() : search_paths_.find(role);
  const std::string first = exported == search_paths_.end() ? "" : exported->second + ", ";
  std::string sql = fmt::format(
      "rollback to savepoint syzygy_role; select pg_catalog.set_config('search_path', pg_catalog.replace("
      "coalesce({}, {} || pg_catalog.current_setting('search_path')), '\"$user\"', {}), true); ",
      database_.sets_search_path ? "null" : fmt::format(kLoginPath, quoted_literal(role)), quoted_literal(first),
      quoted_literal(db::quoted_identifier(role.empty() ? "$user" : role)));
  if (as_role) sql += "set role " + db::quoted_identifier(role) + "; ";
  db::Replies replies;
  const auto done = session_.script(sql + "savepoint syzygy_statement", replies, nullptr);
  if (!done) return refusal_of(done.error(), replies);
  assumed_.emplace(role, as_role);
  return std::nullopt;
}

std::optional<Refusal> Checker::prepare(const Preparable& form) {
  db::Replies replies;
  const auto done = session_.prepare(kStatementName, form.text, form.types, replies);
  prepared_ = done.has_value();
  if (done) return std::nullopt;
  Refusal refusal = refusal_of(done.error(), replies);
  if (replies.position > 0) refusal.offset = character_offset(form.text, replies.position);
  discard();
  return refusal;
}

db::StatementDescription Checker::describe() {
  auto description = session_.describe(kStatementName);
  if (description) return std::move(*description);
  if (!failure_) failure_ = description.error();
  return {};
}

Observation Checker::observe(const Preparable& form, db::StatementDescription description) {
  Observation seen;
  seen.parameters = std::move(description.parameters);
  if (const std::string explain = explain_command(form.text, seen.parameters.size()); !explain.empty()) {
    db::Replies replies;
    if (const auto done = session_.script(fmt::format("{}; {}", explain, kDiscard), replies, nullptr); !done) {
      seen.plan_refusal = refusal_of(done.error(), replies);
    } else {
      prepared_ = false;
      if (!replies.rows.front().empty()) seen.plan = read_plan_facts(replies.rows.front().front().front());
    }
  }
  if (prepared_) discard();
  for (auto& column : description.columns) {
    seen.columns.push_back({std::move(column.name), type_name(column.type, column.modifier), column.table});
  }
  if (!seen.plan) return seen;
  for (const TableInsert& insert : seen.plan->inserts) {
    const auto& required = required_columns(insert);
    for (const std::size_t number : insert.null_columns) {
      const auto column = required.find(number);
      if (column != required.end()) seen.unfilled.insert(insert.table + "." + column->second);
    }
  }
  for (const auto& change : seen.plan->changes) {
    const RowCopies& copies = row_copies(change);
    seen.row_copies.insert(copies.begin(), copies.end());
  }
  return seen;
}

void Checker::discard() {
  run(std::string(std::exchange(prepared_, false) ? kDiscard : "rollback to savepoint syzygy_statement"));
}

const std::string& Checker::type_name(std::uint32_t type, int modifier) {
  const auto [name, added] = type_names_.try_emplace({type, modifier});
  if (added) {
    const auto rows = query("select pg_catalog.format_type($1, $2)", {std::to_string(type), std::to_string(modifier)});
    if (!rows.empty()) name->second = rows[0][0];
  }
  return name->second;
}

const std::map<std::size_t, std::string>& Checker::required_columns(const TableInsert& insert) {
  const auto [columns, added] = required_columns_.try_emplace({insert.schema, insert.table});
  if (added) {
    for (const db::Row& row : query(kRequiredColumns, {insert.schema, insert.table})) {
      columns->second.emplace(std::strtoul(row[0].c_str(), nullptr, 10), row[1]);
    }
  }
  return columns->second;
}

const RowCopies& Checker::row_copies(const std::pair<std::string, std::string>& change) {
  const auto [copies, added] = row_copies_.try_emplace(change);
  if (!added) return copies->second;
  for (const db::Row& row : query(kRowTriggers, {change.first, change.second})) {
    for (const std::string& sql : migration::row_copies_in(row[2], row[1])) {
      const auto refusal = prepare({sql});
      if (!refusal) discard();
      copies->second[sql] =
          refusal ? fmt::format("{} (in trigger {} on {})", refusal->message, row[0], change.first) : "";
    }
  }
  return copies->second;
}

void Checker::run(const std::string& sql) {
  db::Replies replies;
  const auto done = session_.script(sql, replies, nullptr);
  if (!done && !failure_) failure_ = done.error();
}

db::Rows Checker::query(std::string_view sql, const std::vector<std::string>& params) {
  auto rows = session_.one(sql, params);
  if (rows) return std::move(*rows);
  if (!failure_) failure_ = rows.error();
  return {};
}

Refusal Checker::refusal_of(const db::SqlError& error, const db::Replies& replies) {
  if (error.kind == db::SqlError::Kind::kLost && !failure_) failure_ = error;
  return {error.state, replies.primary.empty() ? error.message : replies.primary};
}

}  // namespace syzygy::verify
