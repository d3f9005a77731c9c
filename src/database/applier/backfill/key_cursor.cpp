#include "applier/backfill/key_cursor.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/escaping.h"
#include "base/join.h"
#include "db/quote.h"
#include "migration/sql/uses/own_conditions.h"

namespace syzygy::applier {
namespace {

constexpr std::uint64_t kBatchRowsMin = 10;
constexpr int kDefinitionDepthMax = 32;  // views and functions that use each other

std::string from_clause(const migration::BatchedStatement& statement) {
  return (statement.only ? "only " : "") + statement.table_sql;
}

std::vector<std::string> key_columns(const std::vector<std::string>& key, const std::string& qualifier) {
  std::vector<std::string> columns;
  for (const std::string& column : key) columns.push_back(qualifier + "." + db::quoted_identifier(column));
  return columns;
}

// The key of the row at `offset`, as literals. Empty if there is no such row.
db::Sql<migration::KeyValues> read_key(db::Backfilling& db, const migration::BatchedStatement& statement,
                                       const history::BackfillRecord& record, const std::string& where,
                                       std::string_view order, std::uint64_t offset) {
  const std::vector<std::string> columns = key_columns(record.key, "t");
  std::vector<std::string> literals;
  std::vector<std::string> ordering;
  for (const std::string& column : columns) {
    literals.push_back(db.literal_of(column));
    ordering.push_back(column + std::string(order));
  }
  const auto rows = SYZYGY_TRY(
      db.read(record.settings, {fmt::format("select {} from (select {} from {} t{} order by {} limit 1 offset {}) t",
                                            migration::join_key(literals), migration::join_key(columns),
                                            from_clause(statement), where, migration::join_key(ordering), offset)}));
  return rows.empty() ? migration::KeyValues{} : rows.front();
}

// Follows the views and functions that the statement uses. Returns why one of them rules out batches, or "".
db::Sql<std::string> check_definitions(db::Backfilling& db, const std::string& settings,
                                       const migration::BatchedStatement& statement, const db::TableFacts& table) {
  migration::DefinitionCheck check(db.dialect(), statement, table);
  for (int depth = 0; !check.is_done(); ++depth) {
    if (depth == kDefinitionDepthMax)
      return "its views and functions are nested too deeply to check. Remove the marker";
    const migration::DefinitionCheck::Names names = check.take_names();
    const auto definitions = SYZYGY_TRY(db.look_up(settings, statement, names.relations, names.functions));
    for (const db::Definition& definition : definitions) {
      if (std::string why = check.why_not(definition, depth > 0); !why.empty()) return why;
    }
  }
  return std::string();
}

class KeyCursor final : public BackfillCursor {
 public:
  KeyCursor(db::Driver& db, const history::BackfillTable& table, migration::BatchedStatement statement,
            history::BackfillRecord record, const KeyedTable& keyed, std::uint64_t rows_max)
      : db_(db),
        table_(table),
        statement_(std::move(statement)),
        record_(std::move(record)),
        confines_(keyed.confines),
        locks_rows_(keyed.locks_rows),
        bounding_type_(keyed.bounding_type),
        joined_(bounding_type_.empty() ? std::vector<migration::ColumnPath>()
                                       : migration::equated_columns(statement_.within("true"), keyed.key.front())),
        rows_max_(rows_max) {}

  [[nodiscard]] BatchLimits limits() const override { return {kBatchRowsMin, rows_max_}; }

  db::Sql<std::optional<Batch>> next(std::uint64_t size) override {
    if (record_.position == record_.last_key) return std::nullopt;
    db::Backfilling& backfilling = db_.backfilling();
    const migration::KeyValues after = migration::split_key(backfilling.dialect(), record_.position);
    const migration::KeyValues last = migration::split_key(backfilling.dialect(), record_.last_key);
    if (last.size() != record_.key.size() || (!after.empty() && after.size() != last.size())) {
      return std::unexpected(
          db::SqlError{db::SqlError::Kind::kRefused, "the stored cursor does not match the key", "", 0});
    }
    const std::vector<std::string> columns = key_columns(record_.key, "t");
    const std::string where = " where " + migration::compare_key(columns, "<=", last) +
                              (after.empty() ? "" : " and " + migration::compare_key(columns, ">", after));
    auto end = SYZYGY_TRY(read_key(backfilling, statement_, record_, where, "", size - 1));

    if (!after.empty() && end == after) {
      return std::unexpected(db::SqlError{db::SqlError::Kind::kRefused,
                                          "the cursor cannot advance, because a key value has no exact text form", "",
                                          0});
    }

    Batch batch;
    const bool full = !end.empty();
    const std::string range =
        migration::key_range(key_columns(record_.key, statement_.qualifier), after, full ? end : last);
    std::string rows = range + joined_range(after, full ? end : last);
    if (const std::optional<db::RowLocking> locking = locking_of(range)) {
      batch.locking_sql = locking->statement;
      rows += " AND " + locking->is_locked;
    }
    const std::string sql = statement_.within(rows);
    batch.sql = confines_ ? backfilling.confined(sql, range) : sql;
    batch.position = full ? migration::join_key(end) : record_.last_key;
    // The rows of the last batch are not counted.
    batch.done = full ? record_.done + size : std::clamp(record_.total, record_.done, record_.done + size);
    batch.total = batch.position == record_.last_key ? batch.done : std::max(record_.total, batch.done);
    batch.waits_long = size == 1;
    return batch;
  }

  // The rows of one page are often alike, so it takes a few from each of many pages.
  [[nodiscard]] std::optional<SampleBatch> sample() const override {
    constexpr double kRowsRead = 30'000;
    constexpr double kRowsChanged = 1'000;
    const auto total = static_cast<double>(std::max<std::uint64_t>(record_.total, 1));
    const double of_pages = std::min(1.0, kRowsRead / total);
    const double of_rows = std::min(1.0, kRowsChanged / (total * of_pages));
    const std::string rows = fmt::format(
        "({}) IN (WITH syzygy_sample AS MATERIALIZED (SELECT {} FROM {} t TABLESAMPLE SYSTEM ({}) "
        "WHERE random() < {}) SELECT * FROM syzygy_sample)",
        migration::join_key(key_columns(record_.key, statement_.qualifier)),
        migration::join_key(key_columns(record_.key, "t")), from_clause(statement_), 100 * of_pages, of_rows);
    SampleBatch sample;
    sample.batch.sql = statement_.within(rows);
    sample.scale = 1 / (of_pages * of_rows);
    return sample;
  }

  [[nodiscard]] db::Query is_current() const override { return table_.has_position(record_.step.id, record_.position); }

  // The planner misjudges a range of a composite key, and of a table without statistics. A join is left to it where
  // possible, because scanning the other table may be right.
  db::Sql<void> submit(const Batch& batch, std::size_t index, const db::RunOptions& waits) override {
    const bool by_index = record_.key.size() > 1 || statement_.references.read.empty();
    auto done = db_.backfilling().apply_settings(record_.settings, by_index);
    if (done && !batch.locking_sql.empty()) done = db_.submit({batch.locking_sql, index}, waits);
    return done ? db_.submit({batch.sql, index}, waits) : done;
  }

  db::Sql<void> advance(const Batch& batch) override {
    record_.position = batch.position;
    record_.done = batch.done;
    return {};
  }

 private:
  [[nodiscard]] std::optional<db::RowLocking> locking_of(const std::string& range) const {
    if (!locks_rows_) return std::nullopt;
    const std::string& alias = statement_.qualifier;
    return db_.backfilling().row_locking(fmt::format("{} AS {} WHERE {}", from_clause(statement_), alias, range),
                                         migration::join_key(key_columns(record_.key, alias)));
  }

  // The planner does not carry a range across a join. With its own bounds, a joined table or a subquery with GROUP BY
  // is read only for this batch. They are inclusive, so that a conversion which rounds excludes no row.
  [[nodiscard]] std::string joined_range(const migration::KeyValues& after, const migration::KeyValues& last) const {
    std::string sql;
    for (const migration::ColumnPath& path : joined_) {
      const std::string column = join_text(path, ".", db::quoted_identifier);
      if (!after.empty()) sql += fmt::format(" AND {} >= {}::{}", column, after.front(), bounding_type_);
      sql += fmt::format(" AND {} <= {}::{}", column, last.front(), bounding_type_);
    }
    return sql;
  }

  db::Driver& db_;
  const history::BackfillTable& table_;
  migration::BatchedStatement statement_;
  history::BackfillRecord record_;
  bool confines_;
  bool locks_rows_;
  std::string bounding_type_;
  std::vector<migration::ColumnPath> joined_;  // the columns that equal the key's first
  std::uint64_t rows_max_;
};

}  // namespace

db::Sql<std::expected<KeyedTable, std::string>> inspect_backfill(db::Backfilling& db, const std::string& settings,
                                                                 const migration::BatchedStatement& statement,
                                                                 const std::vector<std::string>& wanted) {
  using Inspected = std::expected<KeyedTable, std::string>;
  const auto facts = SYZYGY_TRY(db.describe_table(settings, statement));
  auto key = migration::choose_key(db.dialect(), statement, facts, wanted);
  if (!key) return Inspected{std::unexpect, std::move(key.error())};
  auto why = SYZYGY_TRY(check_definitions(db, settings, statement, facts));
  if (!why.empty()) return Inspected{std::unexpect, std::move(why)};
  // A background backfill should not be the first to find a misspelled column or a missing privilege.
  SYZYGY_TRY(db.read(settings, {"explain " + statement.within("1 = 1")}));
  KeyedTable table{std::move(*key)};
  if (const auto type = facts.bounding_types.find(table.key.front()); type != facts.bounding_types.end()) {
    table.bounding_type = type->second;
  }
  for (const db::TableFacts::Trigger& trigger : facts.triggers) {
    table.confines = table.confines || trigger.changes_row;
    if (trigger.on_every_row) append_item(table.triggers, ", ", trigger.name);
  }
  return Inspected{std::move(table)};
}

db::Sql<void> measure_backfill(db::Backfilling& db, const migration::BatchedStatement& statement,
                               history::BackfillRecord& record) {
  const auto last = SYZYGY_TRY(read_key(db, statement, record, "", " desc", 0));
  const auto rows = SYZYGY_TRY(db.estimate_rows(record.settings, from_clause(statement)));
  record.last_key = migration::join_key(last);
  record.total = rows;
  return {};
}

std::string batched_text(const migration::BatchedStatement& statement) {
  return (statement.deletes ? "deleting from " : "filling ") + sanitize_line(statement.table_sql);
}

std::unique_ptr<BackfillCursor> key_cursor(db::Driver& db, const history::BackfillTable& table,
                                           migration::BatchedStatement statement, history::BackfillRecord record,
                                           const KeyedTable& keyed, std::uint64_t rows_max) {
  return std::make_unique<KeyCursor>(db, table, std::move(statement), std::move(record), keyed, rows_max);
}

}  // namespace syzygy::applier
