#include "history/backfill_table.h"

#include <algorithm>
#include <cstdlib>

#include "db/backfilling.h"
#include "db/quote.h"
#include "history/ledger.h"
#include "migration/sql/text/keywords.h"

namespace syzygy::history {
namespace {

// The columns are the fields of BackfillRecord. `at` is the last heartbeat.
constexpr const char* kBackfillLayout = R"(create table if not exists {schema}backfill (
  application text not null, key text not null,
  step text not null default '', direction text not null default '', stage text not null default '',
  content text not null default '', name text not null default '', round text not null default '',
  token bigint not null default 0, background bigint not null default 0, table_name text not null default '',
  statement text not null default '', settings text not null default '', key_columns text not null default '',
  last_key text not null default '', position text not null default '',
  done bigint not null default 0, total bigint not null default 0, rate bigint not null default 0,
  control text not null default 'run', edit_accepted bigint not null default 0,
  changed_by text not null default '', reason text not null default '',
  revision bigint not null default 0, incarnation text not null default '', worker text not null default '',
  lease_ms bigint not null default 0,
  throttle text not null default '', detail text not null default '', warning text not null default '',
  error text not null default '', started_at {at} not null, at {at} not null,
  primary key (application, key)))";

// Every reader may see these.
constexpr const char* kBackfillColumns =
    "step, direction, stage, content, name, round, token, background, table_name, statement, settings, key_columns, "
    "done, total, rate, control, edit_accepted, changed_by, reason, revision, incarnation, worker, "
    "lease_ms, throttle, detail, warning, error";
constexpr const char* kCursorColumns = "last_key, position";

// The enumerator up to `last` whose name is `text`; `last` if there is none.
template <class Enum, class Name>
Enum enumerator_named(const std::string& text, Enum last, Name name_of_one) {
  for (std::uint8_t i = 0; i < static_cast<std::uint8_t>(last); ++i) {
    if (name_of_one(static_cast<Enum>(i)) == text) return static_cast<Enum>(i);
  }
  return last;
}

// The row has kBackfillColumns and kCursorColumns, then the idle time, the age, and whether the step has a mark.
BackfillRecord backfill_from(const db::Row& row) {
  auto column = row.begin();
  const auto text = [&]() -> const std::string& { return *column++; };
  const auto number = [&] { return static_cast<std::uint64_t>(std::max(0LL, std::atoll(text().c_str()))); };
  const auto duration = [&] { return Duration{static_cast<Duration::rep>(number())}; };
  const auto spelling = [](auto one) { return to_string(one); };
  BackfillRecord record;
  record.step.id = StepId{text()};
  record.step.direction = enumerator_named(text(), Direction::kDown, spelling);
  record.step.stage = enumerator_named(text(), Stage::kUnknown, spelling);
  record.step.content = text();
  record.step.atomic = false;
  record.name = text();
  record.round = RoundId{text()};
  record.token = Token{number()};
  record.background = number() != 0;
  record.table = text();
  record.statement = text();
  record.settings = text();
  record.key = migration::names_in(migration::Dialect::kPostgres, text());
  record.done = number();
  record.total = number();
  record.rate = number();
  record.control = enumerator_named(text(), BackfillControl::kCancel, spelling);
  record.edit_accepted = number() != 0;
  record.changed_by = text();
  record.reason = text();
  record.revision = number();
  record.incarnation = IncarnationId{text()};
  record.worker = text();
  record.lease = duration();
  record.throttle.by = enumerator_named(text(), activity::Throttle::kOther, throttle_name);
  record.throttle.detail = text();
  record.throttle.warning = text();
  record.error = text();
  record.last_key = text();
  record.position = text();
  record.idle = duration();
  record.age = duration();
  record.complete = number() == 0;
  return record;
}

}  // namespace

db::Sql<bool> BackfillTable::exists() {
  const std::string name = db_.table("backfill");
  return db_.has_table(db_.backfilling().dialect() == migration::Dialect::kSqlite ? db::quoted_identifier(name) : name);
}

db::Sql<void> BackfillTable::create() {
  const auto alone = SYZYGY_TRY(db_.lock_for_prepare());
  if (!alone) {
    return std::unexpected(
        db::SqlError{db::SqlError::Kind::kLockTimeout, "another process is creating Syzygy's tables", "", 0});
  }
  auto done = db_.write({db_.ddl(kBackfillLayout)});
  return done ? db_.backfilling().copy_privileges(db_.table("begun"), db_.table("backfill")) : done;
}

std::string BackfillTable::has_mark() const {
  return "exists (select 1 from " + db_.table("begun") +
         " m where m.application = b.application and m.key = b.key and m.round = '')";
}

db::Sql<std::vector<BackfillRecord>> BackfillTable::all() { return read("'', ''"); }

db::Sql<std::vector<BackfillRecord>> BackfillTable::read(const std::string& cursor) {
  const std::string now = db_.millis(db_.now());
  const auto rows = SYZYGY_TRY(
      db_.query(std::string("select ") + kBackfillColumns + ", " + cursor + ", " + now + " - " + db_.millis("at") +
                    ", " + now + " - " + db_.millis("started_at") + ", case when " + has_mark() +
                    " then 1 else 0 end from " + db_.table("backfill") + " b where application = $1 and (" +
                    has_mark() + " or exists (select 1 from " + db_.table("history") +
                    " h where h.application = b.application and h.key = b.key and h.direction = b.direction and "
                    "h.direction = 'up' and h.content = b.content and h.reverted_by is null))",
                {application_}));
  std::vector<BackfillRecord> records;
  for (const db::Row& row : rows) records.push_back(backfill_from(row));
  std::ranges::sort(records, [](const BackfillRecord& one, const BackfillRecord& other) {
    return compare_ids(one.step.id.value, other.step.id.value) < 0;
  });
  return records;
}

db::Sql<std::optional<BackfillRecord>> BackfillTable::incomplete(const StepId& id) {
  auto records = SYZYGY_TRY(read(kCursorColumns));
  for (BackfillRecord& record : records) {
    if (same_id(record.step.id, id) && !record.complete) return std::move(record);
  }
  return std::nullopt;
}

void BackfillTable::hide_cursor(const BackfillRecord& record) {
  if (record.key.empty() || db_.backfilling().dialect() != migration::Dialect::kPostgres) return;
  auto done = db_.begin_write();
  if (done) done = db_.backfilling().apply_settings(record.settings, false);
  const std::string others = std::string("application, key, started_at, at, ") + kBackfillColumns;
  if (done) done = db_.backfilling().limit_readers(db_.table("backfill"), others, record.table);
  if (done) done = db_.commit_unflushed({});
  if (!done) db_.rollback();
}

void BackfillTable::forget_cursors() {
  auto done = db_.begin_write();
  if (done) {
    done = db_.write({"update " + db_.table("backfill") +
                          " as b set last_key = '', position = '' where application = $1 and last_key <> '' and not " +
                          has_mark(),
                      {application_}});
  }
  if (done) done = db_.commit_unflushed({});
  if (!done) db_.rollback();
}

db::Query BackfillTable::row_where(const StepId& id, const std::string& condition,
                                   std::vector<std::string> params) const {
  params.insert(params.begin(), {application_, step_key(id)});
  return {"exists (select 1 from " + db_.table("backfill") + " b where application = $1 and key = $2 and " + condition +
              ")",
          std::move(params)};
}

// Two statements, so that the condition sees what the previous holder of the row has committed.
db::Sql<void> BackfillTable::lock_and_require(const StepId& id, const db::Query& condition) {
  auto locked = db_.write(
      {"select 1 from " + db_.table("backfill") + " where application = $1 and key = $2" + db_.row_lock(false),
       {application_, step_key(id)}});
  return locked ? db_.require(condition) : locked;
}

db::Sql<void> BackfillTable::require_revision(const BackfillRecord& seen) {
  const StepId& id = seen.step.id;
  return lock_and_require(id, row_where(id, "revision = $3 and " + has_mark(), {std::to_string(seen.revision)}));
}

db::Sql<void> BackfillTable::require_worker(const BackfillRecord& held) {
  const StepId& id = held.step.id;
  return lock_and_require(id, row_where(id, "revision = $3 and incarnation = $4 and " + has_mark(),
                                        {std::to_string(held.revision), held.incarnation.value}));
}

db::Query BackfillTable::is_absent(const StepId& id) const {
  db::Query condition = row_where(id, has_mark(), {});
  condition.sql = "not " + condition.sql;
  return condition;
}

db::Query BackfillTable::has_position(const StepId& id, const std::string& position) const {
  return row_where(id, "position = $3", {position});
}

db::Query BackfillTable::is_free_for(const StepId& id, const IncarnationId& worker) const {
  return row_where(id,
                   "(incarnation in ('', $3) or " + db_.millis(db_.now()) + " - " + db_.millis("at") + " >= lease_ms)",
                   {worker.value});
}

db::Sql<void> BackfillTable::update(const StepId& id, const Columns& columns, const std::string& also,
                                    const Columns& only_if) {
  db::Query query{"update " + db_.table("backfill") + " set " + also, {application_, step_key(id)}};
  const auto add = [&](std::string_view before, const Columns& some) {
    for (const auto& [name, value] : some) {
      query.params.push_back(value);
      query.sql.append(before).append(name).append(" = $").append(std::to_string(query.params.size()));
    }
  };
  add(", ", columns);
  query.sql += " where application = $1 and key = $2";
  add(" and ", only_if);
  return db_.write(query);
}

db::Sql<void> BackfillTable::write_started(const BackfillRecord& record, bool from_start) {
  const Step& step = record.step;
  const std::string table = db_.table("backfill");
  const std::vector<std::string> row{application_, step_key(step.id)};
  db::Sql<void> done;
  if (from_start) {
    done = db_.write({"delete from " + table + " where application = $1 and key = $2", row});
    if (done) {
      done = db_.write({"insert into " + table + " (application, key, started_at, at) values ($1, $2, " + db_.now() +
                            ", " + db_.now() + ")",
                        row});
    }
    if (done) done = write_progress(record);
  }
  std::vector<std::string> key;
  for (const std::string& column : record.key) key.push_back(db::quoted_identifier(column));
  if (done) {
    done = update(step.id,
                  {{"step", step.id.value},
                   {"direction", std::string(to_string(step.direction))},
                   {"stage", std::string(to_string(step.stage))},
                   {"content", step.content},
                   {"name", record.name},
                   {"round", record.round.value},
                   {"token", std::to_string(record.token.value)},
                   {"background", record.background ? "1" : "0"},
                   {"table_name", record.table},
                   {"statement", record.statement},
                   {"settings", record.settings},
                   {"key_columns", migration::join_key(key)},
                   {"last_key", record.last_key},
                   {"control", std::string(to_string(record.control))},
                   {"changed_by", record.changed_by},
                   {"reason", record.reason}},
                  "edit_accepted = 0");
  }
  return done ? write_claimed(record) : done;
}

db::Sql<void> BackfillTable::write_claimed(const BackfillRecord& record) {
  return update(record.step.id,
                {{"revision", std::to_string(record.revision)},
                 {"incarnation", record.incarnation.value},
                 {"worker", record.worker},
                 {"lease_ms", std::to_string(record.lease.count())}},
                "error = '', throttle = '', detail = '', at = " + db_.now());
}

db::Sql<void> BackfillTable::write_progress(const BackfillRecord& record) {
  return update(record.step.id,
                {{"position", record.position},
                 {"done", std::to_string(record.done)},
                 {"total", std::to_string(record.total)},
                 {"rate", std::to_string(record.rate)},
                 {"throttle", std::string(throttle_name(record.throttle.by))},
                 {"detail", record.throttle.detail},
                 {"warning", record.throttle.warning}},
                "at = " + db_.now());
}

db::Sql<void> BackfillTable::write_released(const BackfillRecord& record) {
  return update(record.step.id, {{"error", record.error}}, "incarnation = '', throttle = '', detail = ''",
                {{"incarnation", record.incarnation.value}});
}

db::Sql<void> BackfillTable::write_control(const BackfillRecord& record) {
  return update(record.step.id,
                {{"control", std::string(to_string(record.control))},
                 {"edit_accepted", record.edit_accepted ? "1" : "0"},
                 {"changed_by", record.changed_by},
                 {"reason", record.reason}},
                "revision = revision + 1");
}

}  // namespace syzygy::history
