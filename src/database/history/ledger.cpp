#include "history/ledger.h"

#include "history/record_ahead.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "base/utf8.h"
#include "db/pacing.h"
#include "db/shared_sql.h"
#include "history/undo_record.h"
#include "migration/source/step_identity.h"

namespace syzygy::history {
namespace {

static_assert(kRecentMax == 256);  // as "recent" in ledger.sql

void fill_in(std::string& sql, std::string_view what, std::string_view with) {
  for (std::size_t at = sql.find(what); at != std::string::npos; at = sql.find(what, at + with.size())) {
    sql.replace(at, what.size(), with);
  }
}

std::string ledger_sql(const db::Driver& db, const std::string& name) {
  std::string sql = db.ddl(db::shared_sql(name));
  fill_in(sql, "{now}", db.now());
  fill_in(sql, "{ms}", db.millis("at"));
  sql.erase(sql.find_last_not_of(" \n") + 1);
  return sql;
}

// The statements that upgrade the previous layout to `version`.
std::vector<std::string> layout_sql(const db::Driver& db, int version) {
  std::vector<std::string> statements;
  std::string text = ledger_sql(db, "layout " + std::to_string(version));
  for (std::size_t end = text.find(';'); end != std::string::npos; end = text.find(';')) {
    statements.push_back(text.substr(0, end));
    text.erase(0, end + 1);
  }
  return statements;
}

constexpr std::string_view kFirstDeployment = "first deployment";  // in audit.what: read again, so never changed
// An audit row, because a role that does not own the tables cannot add a column. `detail` is the schema, and `reason`
// the role whose default it was (Visibility::working_schema). `step` is kHasTables if the schema had any.
constexpr const char* kSchemaRow = "'schema'";
constexpr const char* kHasTables = "'has tables'";
// Likewise. `step` is a tenant's schema, and `detail` identifies its tables (Visibility::identities_in). `reason`
// identifies the history itself, so that the row has no effect once the whole database is restored. `token` is the last
// row of the history at the time.
constexpr const char* kTablesRow = "'tables'";

constexpr const char* kIsApplied = "application = $1 and direction = 'up' and reverted_by is null";

bool truth(const std::string& text) { return text == "t" || text == "1" || text == "true"; }
const char* text_of(bool value) { return value ? "1" : "0"; }
Token token_of(const std::string& text) { return Token{std::strtoull(text.c_str(), nullptr, 10)}; }
Instant instant_of(const std::string& text) { return Instant{std::atoll(text.c_str())}; }
Duration duration_of(const std::string& text) { return Duration{std::atoll(text.c_str())}; }
std::string text_of(Token token) { return std::to_string(token.value); }
Direction direction_of(const std::string& text) { return text == "down" ? Direction::kDown : Direction::kUp; }

std::optional<Stage> stage_of(const std::string& text) {
  if (text == to_string(Stage::kPreDeploy)) return Stage::kPreDeploy;
  if (text == to_string(Stage::kPostDeploy)) return Stage::kPostDeploy;
  if (text == to_string(Stage::kUnknown)) return Stage::kUnknown;
  return std::nullopt;
}

std::optional<OutcomeRow> outcome_from(const db::Rows& rows) {
  if (rows.empty()) return std::nullopt;
  const db::Row& row = rows.front();
  return OutcomeRow{RoundId{row[0]}, token_of(row[1]), row[2] == "succeeded" ? Outcome::kSucceeded : Outcome::kFailed};
}

db::Sql<int> version_from(const db::Rows& rows) {
  const int version = rows.empty() ? 0 : std::atoi(rows[0][0].c_str());
  if (version <= kLedgerVersion) return version;
  return std::unexpected(db::SqlError{db::SqlError::Kind::kRefused,
                                      "Syzygy's tables have version " + std::to_string(version) +
                                          ", but this program supports versions up to " +
                                          std::to_string(kLedgerVersion) + "; upgrade syzygy",
                                      "", 0});
}

std::optional<Ledger::Fence> fence_from(const db::Rows& rows) {
  if (rows.empty()) return std::nullopt;
  const db::Row& row = rows.front();
  const auto claim_at = [&](std::size_t i) {
    return ClaimRow{token_of(row[i]), IncarnationId{row[i + 1]}, RoundId{row[i + 2]}, truth(row[i + 3]),
                    truth(row[i + 4])};
  };
  return Ledger::Fence{row[0], claim_at(1), claim_at(6), truth(row[11]), row[12], row[13]};
}

std::vector<AppliedRow> applied_from(const db::Rows& rows) {
  std::vector<AppliedRow> applied;
  for (const db::Row& row : rows) {
    AppliedRow& one = applied.emplace_back();
    one.step.id = StepId{row[0]};
    one.step.content = row[2];
    one.step.stage = truth(row[8]) ? std::nullopt : stage_of(row[1]);
    one.who = row[3];
    one.at = instant_of(row[4]);
    one.took = duration_of(row[5]);
    one.round = RoundId{row[6]};
    one.token = token_of(row[7]);
  }
  return applied;
}

std::vector<Step> recent_from(const db::Rows& rows) {
  std::vector<Step> steps;
  for (const db::Row& row : rows) {
    // Whether it ran in a transaction is not recorded, and no caller needs it.
    steps.push_back({StepId{row[0]}, direction_of(row[1]), stage_of(row[2]).value_or(Stage::kPreDeploy), row[3], true});
  }
  return steps;
}

std::vector<BegunStep> begun_from(const db::Rows& rows) {
  std::vector<BegunStep> begun;
  for (const db::Row& row : rows) {
    const std::size_t line = row[6].find('\n');
    begun.push_back({StepId{row[0]}, direction_of(row[1]), RoundId{row[2]}, token_of(row[3]), instant_of(row[4]),
                     row[5], line == std::string::npos ? "" : row[6].substr(line + 1)});
  }
  return begun;
}

// BegunStep::reached of a -- syzygy:backfill begins with this.
constexpr std::string_view kKeyedBackfill = "backfill";

std::string queued_text(const Step& step) { return std::string(kKeyedBackfill) + " queued " + step.content; }

std::string reached_text(const RunInfo& run, std::string_view reached) {
  return run.incarnation.value + "\n" + std::string(reached);
}

}  // namespace

std::string step_key(const StepId& id) {
  std::string key;
  const std::string& text = id.value;
  const auto digit = [&](std::size_t i) { return i < text.size() && text[i] >= '0' && text[i] <= '9'; };
  for (std::size_t i = 0; i < text.size(); ++i) {
    const bool starts_number = digit(i) && (i == 0 || !digit(i - 1));
    if (starts_number) {
      while (text[i] == '0' && digit(i + 1)) ++i;
    }
    key += text[i];
  }
  return key;
}

bool is_repeatable(const StepId& id) { return id.value.starts_with("R__") && id.value.contains('@'); }

bool is_of_keyed_backfill(const BegunStep& mark) { return mark.reached.starts_with(kKeyedBackfill); }

bool is_copied(const std::string& id, const db::Identity& here) {
  const auto at = id.find('@');
  return here.place_is_unique && at != std::string::npos && id.substr(at + 1) != here.place;
}

db::Sql<void> Ledger::write(std::string_view sql, const std::vector<std::string>& params) {
  return db_.write({std::string(sql), params});
}

db::Sql<bool> Ledger::find_tables() {
  const auto found = SYZYGY_TRY(db_.find_own_tables(std::exchange(failed_, false)));
  if (!found.readable)
    return std::unexpected(db::SqlError{db::SqlError::Kind::kPermissionDenied, found.message, "", 0});
  has_target_ = found.has_target;
  return found.schema;
}

db::Sql<int> Ledger::version() {
  const auto found = SYZYGY_TRY(find_tables());
  if (!found) return 0;
  const auto rows = db_.query(ledger_sql(db_, "version"));
  failed_ = !rows;
  if (!rows) return std::unexpected(rows.error());
  return version_from(*rows);
}

db::SqlError Ledger::explain_failed_read(db::SqlError error) {
  failed_ = true;
  db_.rollback();
  if (error.kind != db::SqlError::Kind::kRefused) return error;
  const auto known = version();  // a newer layout is the better explanation
  return known ? error : known.error();
}

db::Sql<Ledger::Versioned> Ledger::query_with_version(const std::function<db::Query()>& query) {
  const auto found = SYZYGY_TRY(find_tables());
  if (!found) return Versioned{};
  auto all = db_.query_all({{ledger_sql(db_, "version")}, query()});
  if (!all) return std::unexpected(explain_failed_read(std::move(all.error())));
  const int layout = SYZYGY_TRY(version_from(all->front()));
  return Versioned{layout, layout == 0 ? db::Rows{} : std::move(all->back())};
}

db::Sql<Ledger::Contents> Ledger::read_all(const RoundId& round, const db::Query& also) {
  const auto found = SYZYGY_TRY(find_tables());
  std::vector<db::Query> queries{also};
  if (found) {
    queries.push_back({ledger_sql(db_, "version")});
    queries.push_back({fence_sql(), {application_}});
    for (const char* name : {"applied", "recent", "begun", "last outcome"}) {
      queries.push_back({ledger_sql(db_, name), {application_}});
    }
    queries.push_back({ledger_sql(db_, "outcome"), {application_, round.value}});
    if (const db::Visibility* visibility = db_.visibility()) {
      queries.push_back(
          {std::string("select a.detail, a.reason, w.schema, w.default_of, a.detail = any (w.path), w.occupied, ") +
               "a.step = " + kHasTables + " and not " + visibility->has_tables("a.detail") + " and not " +
               visibility->has_tables("w.schema") + " from (" + last_schema_sql() + ") a, (" +
               visibility->working_schema() + ") w",
           {application_}});
      // The working schema, if none is recorded and the search path has no tables: see applier/emptied_schema.h.
      queries.push_back({"select w.schema from (" + visibility->empty_search_path() + ") w where not exists (" +
                             last_schema_sql() + ")",
                         {application_}});
      queries.push_back({compare_tables_sql(*visibility), {application_}});
    }
    queries.push_back(
        {"select what, step from " + t("audit") + " where application = $1 and what in ($2, $3, $4) order by seq + 0",
         {application_, std::string(kRecordedAhead), std::string(kRecordRemoved),
          std::string(kRecordsAheadByDefault)}});
    queries.push_back({"select what from " + t("audit") +
                           " where application = $1 and what in ($2, 'rebind') order by seq + 0 desc limit 1",
                       {application_, std::string(kLeadEntry)}});
  }
  auto all = db_.query_all(queries);
  if (!all) return std::unexpected(explain_failed_read(std::move(all.error())));
  const std::vector<db::Rows>& rows = *all;
  Contents contents;
  contents.also = rows[0];
  contents.has_tables = found;
  if (!found) return contents;
  SYZYGY_TRY(version_from(rows[1]));
  contents.fence = fence_from(rows[2]);
  if (!contents.fence) return contents;
  contents.leads_tenants = !rows.back().empty() && rows.back()[0][0] == kLeadEntry;
  for (const db::Row& row : rows[rows.size() - 2])
    contents.listings.push_back({row[0], StepId{row[1]}, "", "", "", Instant{}, Token{}});
  contents.applied = applied_from(rows[3]);
  contents.recent = recent_from(rows[4]);
  contents.begun = begun_from(rows[5]);
  contents.last_outcome = outcome_from(rows[6]);
  if (!round.empty()) contents.outcome = outcome_from(rows[7]);
  if (db_.visibility() != nullptr && !contents.applied.empty()) {
    contents.other_schema = SYZYGY_TRY(compare_schemas(rows[8], !contents.begun.empty()));
    if (!rows[9].empty() && contents.begun.empty()) {
      std::string ours = t("");
      ours.pop_back();  // the dot
      contents.other_schema = OtherSchema{"", rows[9][0][0], false, std::move(ours)};
    }
    if (!rows[10].empty()) {
      const db::Row& tables = rows[10].front();
      const bool recorded = truth(tables[1]);
      // An interrupted run, or one that recorded no tables, has migrated since, and may have replaced the tables
      // itself.
      const bool outdated = truth(tables[2]) || !contents.begun.empty();
      if (recorded && !truth(tables[3]) && !(outdated && truth(tables[4]))) contents.restored_schema = tables[0];
      contents.tables_unrecorded = !recorded || truth(tables[2]);
    }
  }
  return contents;
}

// A schema counts as moved, not as another one, if it was renamed or if the role's default search path was changed.
// An empty schema that hides the recorded one is always another: it lacks what the history says is applied.
db::Sql<std::optional<OtherSchema>> Ledger::compare_schemas(const db::Rows& rows, bool step_begun) {
  if (rows.empty()) return std::nullopt;
  const db::Row& row = rows.front();
  const bool same_default = !row[1].empty() && row[1] == row[3];
  const bool on_path = truth(row[4]);
  const bool occupied = truth(row[5]);
  OtherSchema other{row[0], row[2], row[3].empty() && !on_path};
  // An unfinished step may have dropped the last table itself.
  if (truth(row[6]) && !step_begun) {
    other.surviving_history = t("");
    other.surviving_history.pop_back();  // the dot
    return other;
  }
  if (other.recorded == other.current || (same_default && (on_path || occupied))) return std::nullopt;
  if (!occupied) return other;
  const auto exists = SYZYGY_TRY(db_.visibility()->has_schema(other.recorded));
  return exists ? std::optional(other) : std::nullopt;
}

std::string Ledger::last_schema_sql() const {
  return "select detail, reason, step from " + t("audit") + " where application = $1 and what = " + kSchemaRow +
         " order by seq desc limit 1";
}

std::string Ledger::last_change_sql() const {
  return "(select coalesce(max(seq), 0) from " + t("history") + " where application = $1)";
}

std::string Ledger::history_identity_sql(const db::Visibility& visibility) const {
  return "(select id from " + t("fence") + " where application = $1) || ' ' || " + visibility.identity_of(t("history"));
}

// A row for a tenant: its schema; whether its tables are recorded; whether the history has grown since; whether one of
// those tables is left; and whether the schema itself is.
std::string Ledger::compare_tables_sql(const db::Visibility& visibility) const {
  return "select w.schema, a.detail is not null, a.token <> " + last_change_sql() + ", " +
         visibility.has_table_of("w.schema", "a.detail") + ", " + visibility.is_schema_of("w.schema", "a.detail") +
         " from (" + visibility.working_schema() + ") w left join (select step, detail, reason, token from " +
         t("audit") + " where application = $1 and what = " + kTablesRow +
         " order by seq desc limit 1) a on a.step = w.schema and a.reason = " + history_identity_sql(visibility) +
         " where w.schema not in ('', 'public')";
}

db::Sql<void> Ledger::write_tables(std::string_view who) {
  const db::Visibility* visibility = db_.visibility();
  if (visibility == nullptr) return {};
  return write("insert into " + t("audit") + " (application, what, step, detail, who, reason, token, at) select $1, " +
                   kTablesRow + ", w.schema, " + visibility->identities_in("w.schema") + ", $2, " +
                   history_identity_sql(*visibility) + ", " + last_change_sql() + ", " + db_.now() + " from (" +
                   visibility->working_schema() + ") w where w.schema not in ('', 'public')",
               {application_, std::string(who)});
}

db::Sql<void> Ledger::write_schema(std::string_view who) {
  const db::Visibility* visibility = db_.visibility();
  if (visibility == nullptr) return {};
  return write("insert into " + t("audit") + " (application, what, step, detail, who, reason, token, at) select $1, " +
                   kSchemaRow + ", w.step, w.schema, $2, w.default_of, 0, " + db_.now() +
                   " from (select s.schema, s.default_of, case when " + visibility->has_tables("s.schema") + " then " +
                   kHasTables + " else '' end as step from (" + visibility->working_schema() +
                   ") s) w where w.schema <> '' and (w.schema, w.default_of, w.step) not in (" + last_schema_sql() +
                   ")",
               {application_, std::string(who)});
}

db::Sql<void> Ledger::lock_row() {
  return write("select 1 from " + t("fence") + " where application = $1" + db_.row_lock(false), {application_});
}

db::Sql<void> Ledger::require_claim(const RunInfo& run) {
  const std::string row = "select 1 from " + t("fence") + " where application = $1";
  // Two statements, so that the conditions that follow see what the previous holder of the row has committed.
  SYZYGY_TRY(lock_row());
  return db_.require({"exists (" + row + " and token = $2 and incarnation = $3)",
                      {application_, text_of(run.token), run.incarnation.value}});
}

db::Query Ledger::is_done(const Step& step) const {
  const bool up = step.direction == Direction::kUp;
  const std::string recorded = "(exists (" + ledger_sql(db_, "is applied") + ") or exists (select 1 from " +
                               t("begun") + " where application = $1 and key = $2 and incarnation " +
                               (up ? "=" : "like") + " $3))";
  return {up ? recorded : "not " + recorded,
          {application_, step_key(step.id),
           reached_text(RunInfo{}, up ? queued_text(step) : std::string(kKeyedBackfill) + "%")}};
}

db::Query Ledger::is_pending(const Step& step) const {
  db::Query condition = is_done(step);
  condition.sql = "not (" + condition.sql + ") and not exists (select 1 from " + t("begun") +
                  " where application = $1 and key = $2 and failed = '')";
  return condition;
}

db::Query Ledger::has_reached(const RunInfo& run, const StepId& id, std::string_view reached) const {
  return {"exists (select 1 from " + t("begun") + " where application = $1 and key = $2 and incarnation = $3)",
          {application_, step_key(id), reached_text(run, reached)}};
}

db::Query Ledger::keeps(const std::string& kept_table, std::size_t applied) const {
  std::string sql = "exists (select 1 from " + t("fence") + " where application = $1 and kept_table = $2)";
  if (!kept_table.empty())
    sql +=
        " and " + std::to_string(applied) + " = (select count(*) from " + t("history") + " where " + kIsApplied + ")";
  return {std::move(sql), {application_, kept_table}};
}

db::Sql<Ledger::Installation> Ledger::installation() {
  const auto ids = [&] { return db::Query{ledger_sql(db_, "id"), {application_}}; };
  const Versioned read = SYZYGY_TRY(query_with_version(ids));
  return Installation{read.version, read.rows.empty() ? std::nullopt : std::optional(read.rows.front()[0])};
}

db::Sql<int> Ledger::begin_layout() {
  const auto found = SYZYGY_TRY(find_tables());
  // A schema-only copy has the tables without their rows.
  const int layout = !found ? 0 : has_target_ ? 2 : 1;
  SYZYGY_TRY(found ? write(ledger_sql(db_, "restore version"), {std::to_string(layout)}) : db_.create_schema());
  return layout;
}

db::Sql<bool> Ledger::prepare(const db::Identity& here) {
  const std::string minted = db::random_hex(32) + (here.place.empty() ? "" : "@" + here.place);
  const auto attempt = [&]() -> db::Sql<bool> {
    SYZYGY_TRY(db_.begin_write());
    auto own = SYZYGY_TRY(db_.lock_for_prepare());
    if (!own) return false;
    auto found_version = version();
    if (found_version && *found_version == 0) found_version = begin_layout();
    if (!found_version) return std::unexpected(found_version.error());
    for (int next = *found_version + 1; next <= kLedgerVersion; ++next) {
      for (const std::string& statement : layout_sql(db_, next)) SYZYGY_TRY(write(statement));
    }
    if (*found_version != kLedgerVersion) {
      SYZYGY_TRY(write(ledger_sql(db_, "write version"), {std::to_string(kLedgerVersion)}));
    }
    SYZYGY_TRY(write(ledger_sql(db_, "write row"), {application_, minted}));
    has_target_ = true;
    auto fence = SYZYGY_TRY(lock_fence(true));
    if (fence.has_value() && is_copied(fence->id, here)) SYZYGY_TRY(reset_copied_fence(*fence, minted));
    SYZYGY_TRY(db_.commit());
    return true;
  };
  auto done = attempt();
  if (!done || !*done) db_.rollback();
  return done;
}

db::Sql<void> Ledger::reset_copied_fence(const Fence& copied, const std::string& minted) {
  auto done = write(ledger_sql(db_, "begin anew"), {application_, minted});
  if (done) done = forget_claims();
  if (!done) return done;
  return write_audit({"copied", StepId{},
                      "copied, restored or moved from the target " +
                          (copied.target.empty() ? "without a name" : copied.target) + ", id " + copied.id +
                          "; new id " + minted,
                      "syzygy", "detected while preparing the fence", Instant{}, copied.claim.token});
}

std::string Ledger::fence_sql() const {
  std::string sql = ledger_sql(db_, "fence");
  fill_in(sql, "{target}", has_target_ ? "target" : "''");
  return sql;
}

db::Sql<std::optional<Ledger::Fence>> Ledger::read_fence(const std::string& suffix) {
  auto rows = SYZYGY_TRY(db_.query(fence_sql() + suffix, {application_}));
  return fence_from(rows);
}

db::Sql<std::optional<Ledger::Fence>> Ledger::fence() { return read_fence(""); }

db::Sql<std::optional<Ledger::Fence>> Ledger::lock_fence(bool nowait) { return read_fence(db_.row_lock(nowait)); }

db::Sql<std::optional<Coordinated>> Ledger::coordinated(const db::Identity& here) {
  const auto fences = [&] {
    return db::Query{std::string("select application, ") + (has_target_ ? "target" : "''") + ", id, round from " +
                         t("fence") + " order by application <> $1, application",
                     {application_}};
  };
  const Versioned read = SYZYGY_TRY(query_with_version(fences));
  for (const db::Row& row : read.rows) {
    const bool claimed = !row[3].empty() && !row[3].starts_with(kLocalRoundPrefix);
    if ((claimed || !row[1].empty()) && !is_copied(row[2], here)) return Coordinated{row[0], row[1]};
  }
  return std::nullopt;
}

db::Sql<std::vector<AppliedRow>> Ledger::applied() {
  auto rows = SYZYGY_TRY(db_.query(ledger_sql(db_, "applied"), {application_}));
  return applied_from(rows);
}

db::Sql<bool> Ledger::is_applied(const StepId& id) {
  auto rows = SYZYGY_TRY(db_.query(ledger_sql(db_, "is applied"), {application_, step_key(id)}));
  return !rows.empty();
}

db::Sql<std::vector<BegunStep>> Ledger::begun() {
  auto rows = SYZYGY_TRY(db_.query(ledger_sql(db_, "begun"), {application_}));
  return begun_from(rows);
}

db::Sql<std::optional<BegunStep>> Ledger::begun(const StepId& id) {
  auto rows = SYZYGY_TRY(db_.query(ledger_sql(db_, "begun step"), {application_, step_key(id)}));
  if (rows.empty()) return std::nullopt;
  return begun_from(rows).front();
}

db::Sql<std::vector<HistoryEntry>> Ledger::history() {
  const auto changes = [&] {
    return db::Query{"select step, direction, stage, content, who, " + db_.millis("at") +
                         ", took_ms, round, token, reverted_by is not null, adopted from " + t("history") +
                         " where application = $1 order by seq",
                     {application_}};
  };
  const Versioned read = SYZYGY_TRY(query_with_version(changes));
  std::vector<HistoryEntry> entries;
  entries.reserve(read.rows.size());
  for (const db::Row& row : read.rows) {
    entries.push_back({StepId{row[0]}, direction_of(row[1]), stage_of(row[2]), row[3], row[4], instant_of(row[5]),
                       duration_of(row[6]), RoundId{row[7]}, token_of(row[8]), truth(row[9]), truth(row[10])});
  }
  return entries;
}

db::Sql<std::vector<AuditEntry>> Ledger::audit() {
  return read_audit("what not in ('" + std::string(kDeploymentEntry) + "', '" + std::string(kRecordsAheadByDefault) +
                    "', " + kSchemaRow + ", " + kTablesRow + ") order by seq");
}

db::Sql<std::vector<AuditEntry>> Ledger::deployments() {
  auto newest = read_audit("what = '" + std::string(kDeploymentEntry) + "' order by seq desc limit " +
                           std::to_string(kDeploymentsReadMax));
  if (newest) std::ranges::reverse(*newest);
  return newest;
}

db::Sql<std::vector<AuditEntry>> Ledger::read_audit(const std::string& selection) {
  const auto selected = [&] {
    return db::Query{"select what, step, detail, who, reason, " + db_.millis("at") + ", token from " + t("audit") +
                         " where application = $1 and " + selection,
                     {application_}};
  };
  const Versioned read = SYZYGY_TRY(query_with_version(selected));
  std::vector<AuditEntry> entries;
  entries.reserve(read.rows.size());
  for (const db::Row& row : read.rows) {
    entries.push_back({row[0], StepId{row[1]}, row[2], row[3], row[4], instant_of(row[5]), token_of(row[6])});
  }
  return entries;
}

db::Sql<std::optional<Token>> Ledger::open_claim() {
  const auto rows = SYZYGY_TRY(db_.query(
      "select token from " + t("fence") + " f where application = $1 and round <> '' and not exists (select 1 from " +
          t("outcome") + " o where o.application = f.application and o.round = f.round)",
      {application_}));
  if (rows.empty()) return std::nullopt;
  return token_of(rows.front()[0]);
}

db::Sql<void> Ledger::write_claim(const ClaimRow& claim, const ClaimRow& previous) {
  return write(ledger_sql(db_, "claim"),
               {application_, text_of(claim.token), claim.incarnation.value, claim.round.value, text_of(claim.fenced),
                text_of(claim.ended), text_of(previous.token), previous.incarnation.value, previous.round.value,
                text_of(previous.fenced), text_of(previous.ended)});
}

db::Sql<void> Ledger::write_ended() { return write(ledger_sql(db_, "end"), {application_}); }

db::Sql<void> Ledger::write_target(std::string_view name) {
  return write(ledger_sql(db_, "name target"), {application_, std::string(name)});
}

db::Sql<void> Ledger::forget_claims() {
  SYZYGY_TRY(write_claim(ClaimRow{}, ClaimRow{}));
  // The outcomes remain, but the newest is found by its token, and the next token will be low.
  return write(ledger_sql(db_, "forget tokens"), {application_});
}

db::Sql<void> Ledger::write_begun(const RunInfo& run, const Step& step) {
  SYZYGY_TRY(forget_begun(step.id));
  SYZYGY_TRY(note_if_amended(run, step));
  if (const auto undo = undo_entry(run, step)) SYZYGY_TRY(write_audit(*undo));
  return write(ledger_sql(db_, "begin step"),
               {application_, step_key(step.id), step.id.value, std::string(to_string(step.direction)), run.round.value,
                text_of(run.token), run.incarnation.value});
}

db::Sql<void> Ledger::note_if_amended(const RunInfo& run, const Step& step) {
  const auto is_amended = [&](const KnownStep& one) { return one.amended && same_id(one.id, step.id); };
  if (step.direction != Direction::kUp || std::ranges::none_of(run.directory, is_amended)) return {};
  return write_audit({std::string(kBeganAmended), step.id, step.content, run.who, "", Instant{}, run.token});
}

db::Sql<void> Ledger::forget_begun(const StepId& id) {
  return write(ledger_sql(db_, "forget begun"), {application_, step_key(id)});
}

db::Sql<void> Ledger::write_begun_ended(const StepId& id, std::string_view reason) {
  return write(ledger_sql(db_, "begun ended"), {application_, step_key(id), std::string(reason)});
}

db::Sql<void> Ledger::write_backfill_begun(const RunInfo& run, const Step& step) {
  RunInfo without_round;
  without_round.token = run.token;
  auto done = write_begun(without_round, step);
  if (done) done = note_if_amended(run, step);
  if (done) done = write_begun_ended(step.id, "the backfill is incomplete, and resumes where it stopped");
  return done && run.first_deployment ? mark_first_deployment(run) : done;
}

db::Sql<void> Ledger::write_keyed_backfill(const Step& step, bool queued) {
  return write_reached(RunInfo{}, step.id, queued ? queued_text(step) : std::string(kKeyedBackfill));
}

db::Sql<void> Ledger::write_reached(const RunInfo& run, const StepId& id, std::string_view reached) {
  return write(ledger_sql(db_, "begun reached"), {application_, step_key(id), reached_text(run, reached)});
}

db::Sql<void> Ledger::write_reverted(const std::string& key, std::string_view which) {
  return write("update " + t("history") + " set reverted_by = (select max(seq) from " + t("history") +
                   " where application = $1 and key = $2) where " + kIsApplied + " and " + std::string(which),
               {application_, key});
}

db::Sql<void> Ledger::write_later_steps_reverted(const StepId& id, const std::string& who) {
  const std::string prefix = step_key(id) + std::string(migration::kStepInfix);
  const std::string later = "substr(key, 1, length(cast($2 as text))) = $2";
  const std::string history = t("history");
  auto done = write("delete from " + t("begun") + " where application = $1 and " + later, {application_, prefix});
  if (!done) return done;
  done = write("insert into " + history +
                   " (application, step, key, direction, stage, content, who, at, took_ms, round, token, adopted) "
                   "select application, step, key, 'down', '', '', $3, " +
                   db_.now() + ", 0, '', 0, true from " + history + " where " + kIsApplied + " and " + later +
                   " order by seq desc",
               {application_, prefix, who});
  if (!done) return done;
  return write("update " + history + " set reverted_by = (select max(seq) from " + history +
                   " where application = $1) where " + kIsApplied + " and " + later,
               {application_, prefix});
}

db::Sql<void> Ledger::write_history(const RunInfo& run, const Step& step, Duration took) {
  if (step.direction == Direction::kDown) SYZYGY_TRY(write_later_steps_reverted(step.id, run.who));
  const std::string key = step_key(step.id);
  std::string insert = ledger_sql(db_, "history");
  fill_in(insert, "$8", db_.took(took));
  SYZYGY_TRY(write(insert, {application_, step.id.value, key, std::string(to_string(step.direction)),
                            std::string(to_string(step.stage)), step.content, run.who, "", run.round.value,
                            text_of(run.token), text_of(false)}));
  if (step.direction == Direction::kDown) return write_reverted(key, "key = $2");
  // "R__views@5d41402abc4b" replaces the previous text of R__views.
  if (!is_repeatable(step.id)) return {};
  const auto name = std::string_view(key).substr(0, key.find('@') + 1);
  const std::string length = std::to_string(character_count(name));
  return write_reverted(key, "key <> $2 and substr(key, 1, " + length + ") = substr($2, 1, " + length + ")");
}

db::Sql<void> Ledger::write_outcome(const RunInfo& run, Outcome outcome) {
  return write(ledger_sql(db_, "write outcome"), {application_, run.round.value, text_of(run.token),
                                                  outcome == Outcome::kSucceeded ? "succeeded" : "failed"});
}

db::Sql<void> Ledger::write_adopted(const KnownStep& step, std::string_view who) {
  SYZYGY_TRY(forget_begun(step.id));
  return write("insert into " + t("history") +
                   " (application, step, key, direction, stage, content, who, at, took_ms, round, token, adopted) "
                   "values ($1, $2, $3, 'up', '', $4, $5, " +
                   db_.now() + ", 0, '', 0, true)",
               {application_, step.id.value, step_key(step.id), step.content, std::string(who)});
}

db::Sql<void> Ledger::write_adopted_revert(const StepId& id, std::string_view who) {
  SYZYGY_TRY(forget_begun(id));
  SYZYGY_TRY(write_later_steps_reverted(id, std::string(who)));
  auto done = write("insert into " + t("history") +
                        " (application, step, key, direction, stage, content, who, at, took_ms, round, token, adopted) "
                        "values ($1, $2, $3, 'down', '', '', $4, " +
                        db_.now() + ", 0, '', 0, true)",
                    {application_, id.value, step_key(id), std::string(who)});
  return done ? write_reverted(step_key(id), "key = $2") : done;
}

db::Sql<void> Ledger::write_adoption(const std::string& kept_table) {
  return write("update " + t("fence") + " set adopted = true, kept_table = $2 where application = $1",
               {application_, kept_table});
}

db::Query Ledger::set_kept_table(const std::string& kept_table) const {
  return {"update " + t("fence") + " set kept_table = $2 where application = $1", {application_, kept_table}};
}

db::Sql<std::vector<std::string>> Ledger::tables_of_others() {
  const auto rows = SYZYGY_TRY(
      db_.query("select kept_table from " + t("fence") + " where application <> $1 and not adopted", {application_}));
  std::vector<std::string> tables;
  for (const db::Row& row : rows) tables.push_back(row[0]);
  return tables;
}

db::Sql<std::vector<std::vector<migration::ForeignStep>>> Ledger::histories_of_others() {
  std::vector<std::vector<migration::ForeignStep>> histories;
  const auto found = SYZYGY_TRY(find_tables());
  if (!found) return histories;
  const std::string unfinished = "select application from " + t("audit") +
                                 " where what = $2 and application not in (select application from " + t("outcome") +
                                 " where outcome = 'succeeded')";
  const std::string first_rows = "select min(seq) from " + t("history") +
                                 " where application <> $1 and application not in (" + unfinished +
                                 ") group by application";
  const auto rows = SYZYGY_TRY(
      db_.query("select distinct f.key || ' ' || substr(f.content, 1, 16), h.step, substr(h.content, 1, 16) from " +
                    t("history") + " f join " + t("history") + " h on h.application = f.application where f.seq in (" +
                    first_rows + ") and h.direction = 'up' and h.reverted_by is null order by 1",
                {application_, std::string(kFirstDeployment)}));
  for (std::string first; const db::Row& row : rows) {
    if (std::exchange(first, row[0]) != row[0]) histories.emplace_back();
    histories.back().push_back({StepId{row[1]}, row[2]});
  }
  return histories;
}

db::Sql<void> Ledger::write_content(const StepId& id, const std::string& content) {
  return write("update " + t("history") +
                   " set content = $3 where application = $1 and key = $2 and direction = 'up' and reverted_by is null",
               {application_, step_key(id), content});
}

std::string Ledger::first_deployment_sql() const {
  return "select 1 from " + t("audit") + " where application = $1 and what = $2 and not exists (select 1 from " +
         t("outcome") + " where application = $1 and outcome = 'succeeded') limit 1";
}

db::Sql<bool> Ledger::first_deployment_in_progress() {
  auto rows = SYZYGY_TRY(db_.query(first_deployment_sql(), {application_, std::string(kFirstDeployment)}));
  return !rows.empty();
}

db::Sql<void> Ledger::mark_first_deployment(const RunInfo& run) {
  return write("insert into " + t("audit") +
                   " (application, what, step, detail, who, reason, token, at) select $1, $2, '', "
                   "'applies both stages', $3, 'no earlier release has used this database', "
                   "cast($4 as bigint), " +
                   db_.now() + " where not exists (" + first_deployment_sql() + ")",
               {application_, std::string(kFirstDeployment), run.who, text_of(run.token)});
}

db::Sql<void> Ledger::write_records_ahead_by_default() {
  return write_audit({std::string(kRecordsAheadByDefault), StepId{},
                      "deferred migrations are listed in the tool's table", "syzygy", "", Instant{}, Token{}});
}

db::Sql<void> Ledger::write_audit(const AuditEntry& entry) {
  return write(ledger_sql(db_, "audit"), {application_, entry.what, entry.step.value, entry.detail, entry.who,
                                          entry.reason, text_of(entry.token)});
}

}  // namespace syzygy::history
