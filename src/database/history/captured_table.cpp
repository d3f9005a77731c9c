#include "history/captured_table.h"

#include <algorithm>
#include <map>

#include "base/name.h"
#include "db/quote.h"
#include "history/record_ahead.h"

namespace syzygy::history {
namespace {

using migration::ToolRecord;

std::string id_as_text(const migration::ToolTable& table) {
  return "cast(" + db::quoted_identifier(table.id_column) + " as text)";
}

// Literals, unlike parameters, take the type of their column.
db::Query insert_record(const migration::ToolTable& table, const ToolRecord& record) {
  std::string columns = db::quoted_identifier(table.id_column);
  std::string values = db::quoted_literal(record.id);
  for (const auto& [column, value] : record.columns) {
    columns += ", " + db::quoted_identifier(column);
    values += ", " + db::quoted_literal(value);
  }
  const std::string name = to_string(table);
  return {"insert into " + name + " (" + columns + ") select " + values + " where not exists (select 1 from " + name +
          " where " + id_as_text(table) + " = " + db::quoted_literal(record.id) + ")"};
}

// The table's rows while records are added and removed.
class ListedRows {
 public:
  ListedRows(const CapturedTable& table, const std::vector<KnownStep>& directory)
      : table_(table), rows_(table.ids.begin(), table.ids.end()) {
    const Listed listed(table, directory);
    for (const KnownStep& step : directory) {
      for (const ToolRecord& record : step.captured.records) {
        records_.emplace(record.id, &record);
        if (!listed.has(step)) continue;
        for (const std::string& id : record.replaces) ++replaced_[id];
      }
    }
  }

  void add(const ToolRecord& record) {
    for (const std::string& id : record.replaces) rows_.erase(id);
    rows_.insert(record.id);
    added_.push_back(record.id);
  }

  void remove(const ToolRecord& record) {
    rows_.erase(record.id);
    for (const std::string& id : record.replaces) {
      if (--replaced_[id] > 0) continue;  // another branch still follows it
      rows_.insert(id);
      added_.push_back(id);
    }
  }

  [[nodiscard]] std::vector<db::Query> queries() const {
    const migration::ToolTable& table = table_.table;
    std::vector<db::Query> queries;
    for (const std::string& id : table_.ids) {
      if (rows_.contains(id)) continue;
      queries.push_back({"delete from " + to_string(table) + " where " + id_as_text(table) + " = $1", {id}});
    }
    for (const std::string& id : added_) {
      if (!rows_.contains(id)) continue;
      const auto known = records_.find(id);
      queries.push_back(insert_record(table, known == records_.end() ? ToolRecord{table, id} : *known->second));
    }
    return queries;
  }

 private:
  const CapturedTable& table_;
  std::set<std::string> rows_;
  std::vector<std::string> added_;  // in order, because some tools sort their rows by a serial column
  std::map<std::string, const ToolRecord*> records_;
  std::map<std::string, int> replaced_;  // by how many listed records
};

std::unexpected<Error> unknown_version(const CapturedTable& table, const std::string& id, const std::string& advice) {
  return failure(ErrorCode::kFailedPrecondition, "FOREIGN_UNKNOWN_VERSION",
                 to_string(table.table) + " records " + escape_controls(id) +
                     " as applied, but no file of the migrations directory does. " + advice);
}

// Adds the step and the other parts of its migration, unless they are done.
void add_with_parts(const KnownStep& step, const std::vector<KnownStep>& directory, const StepStates& states,
                    std::vector<KnownStep>& steps) {
  steps.push_back(step);
  for (const StepId& id : step.split_into) {
    const auto part = std::ranges::find_if(directory, [&](const KnownStep& one) { return same_id(one.id, id); });
    if (part != directory.end() && !states.is_applied(id)) steps.push_back(*part);
  }
}

}  // namespace

Result<std::optional<migration::ToolTable>> captured_table_of(const std::vector<migration::Migration>& directory) {
  std::optional<migration::ToolTable> table;
  for (const migration::Migration& migration : directory) {
    for (const ToolRecord& record : migration.up.captured.records) {
      if (!table) table = record.table;
      if (record.table == *table) continue;
      return failure(ErrorCode::kInvalidArgument, "MIGRATIONS_BAD_MARKER",
                     migration.up.path + ": its -- syzygy:record names another table or ID column than the earlier " +
                         "files, which use " + to_string(*table) + "; give each tool a directory of its own",
                     {{"path", migration.up.path}});
    }
  }
  return table;
}

db::Sql<CapturedTable> read_captured_table(db::Driver& db, const migration::ToolTable& table) {
  const auto exists = SYZYGY_TRY(db.has_table(to_string(table)));
  CapturedTable read{table, exists};
  if (!read.exists) return read;
  const auto rows = SYZYGY_TRY(db.query("select " + id_as_text(table) + " from " + to_string(table) + " order by 1"));
  for (const db::Row& row : rows) read.ids.push_back(row[0]);
  return read;
}

Listed::Listed(const CapturedTable& table, const std::vector<KnownStep>& directory)
    : implied_(table.ids.begin(), table.ids.end()) {
  std::set<std::string_view> known;
  std::size_t files = 0;
  for (auto step = directory.rbegin(); step != directory.rend(); ++step) {
    if (!step->captured.records.empty()) ++files;
    for (const ToolRecord& record : step->captured.records) {
      known.insert(record.id);
      known.insert(record.replaces.begin(), record.replaces.end());
      may_replace_ = may_replace_ || !record.replaces.empty();
      if (implied_.contains(record.id)) implied_.insert(record.replaces.begin(), record.replaces.end());
    }
  }
  may_replace_ = may_replace_ || files < 2;  // a single file cannot show which kind of table this is
  const auto unknown = std::ranges::find_if(table.ids, [&](const std::string& id) { return !known.contains(id); });
  if (unknown != table.ids.end()) unknown_ = &*unknown;
}

bool Listed::has(const KnownStep& step) const {
  const std::vector<ToolRecord>& records = step.captured.records;
  return !records.empty() &&
         std::ranges::all_of(records, [&](const ToolRecord& record) { return implied_.contains(record.id); });
}

std::vector<db::Query> queries_to_list(const CapturedTable& table, const std::vector<KnownStep>& directory,
                                       std::span<const KnownStep* const> added,
                                       std::span<const KnownStep* const> removed) {
  ListedRows rows(table, directory);
  for (auto step = removed.rbegin(); step != removed.rend(); ++step) {
    for (const ToolRecord& record : (*step)->captured.records) rows.remove(record);
  }
  for (const KnownStep* step : added) {
    for (const ToolRecord& record : step->captured.records) rows.add(record);
  }
  return rows.queries();
}

db::Query is_unchanged(const CapturedTable& table) {
  std::string ids = "null";
  for (const std::string& id : table.ids) ids += ", " + db::quoted_literal(id);
  return {"(select count(case when " + id_as_text(table.table) + " in (" + ids +
          ") then 1 end) = " + std::to_string(table.ids.size()) +
          " and count(*) = " + std::to_string(table.ids.size()) + " from " + to_string(table.table) + ")"};
}

Drift captured_drift(const Snapshot& snapshot, const std::vector<KnownStep>& directory) {
  const Listed listed(*snapshot.captured, directory);
  const StepStates states(snapshot);
  Drift drift;
  for (const KnownStep& step : directory) {
    if (step.captured.records.empty()) continue;
    if (!states.is_applied(step.id)) {
      const bool explained = states.is_recorded_ahead(step.id) || states.is_running(step.id);
      if (listed.has(step) && !explained) add_with_parts(step, directory, states, drift.applied);
      continue;
    }
    // A worker without the directory completes a backfill without its record, which the next run adds.
    if (listed.has(step) || listed.may_be_newer() || step.backfill) continue;
    drift.reverted.push_back(step.id);
    for (const StepId& part : step.split_into) {
      if (states.is_applied(part)) drift.reverted.push_back(part);
    }
  }
  return drift;
}

Result<std::vector<KnownStep>> plan_captured_adoption(const CapturedTable& table,
                                                      const std::vector<KnownStep>& directory,
                                                      const migration::CommandFlags& flags) {
  const std::string at = migration::suggest(migration::suggested::kHistoryAdopt, flags, {"--at", "ID"});
  const Listed listed(table, directory);
  if (listed.unknown() != nullptr) {
    return unknown_version(table, *listed.unknown(), "Run syzygy capture, or name the last applied file: " + at);
  }
  const auto has_record = [](const KnownStep& step) { return !step.captured.records.empty(); };
  const auto first = std::ranges::find_if(directory, has_record);
  if (!table.exists || (!table.ids.empty() && first != directory.end() && !listed.has(*first))) {
    return failure(ErrorCode::kFailedPrecondition, "NOTHING_TO_ADOPT",
                   to_string(table.table) +
                       (table.exists ? " lacks a migration of the first captured file" : " does not exist") +
                       ". Bring the database up to date with its own tool, or name the last applied file: " + at);
  }
  std::vector<KnownStep> steps(directory.begin(), first);  // they create the tool's own tables
  for (const KnownStep& step : directory) {
    if (listed.has(step)) add_with_parts(step, directory, StepStates(Snapshot{}), steps);
  }
  return steps;
}

std::optional<Error> refuses_unknown_head(const Snapshot& snapshot, const std::vector<KnownStep>& directory) {
  const Listed listed(*snapshot.captured, directory);
  if (!listed.may_be_newer()) return std::nullopt;
  const StepStates states(snapshot);
  for (const KnownStep& step : directory) {
    if (step.captured.records.empty() || states.is_applied(step.id) || states.is_recorded_ahead(step.id)) continue;
    return unknown_version(
               *snapshot.captured, *listed.unknown(),
               "The tool may therefore have applied " + step.id.value +
                   " too. Use the directory of the release that has that migration, or run syzygy capture." +
                   (step.captured.records.back().replaces.empty() ? "" : "\n" + std::string(migration::kHotfixOfChain)))
        .error();
  }
  return std::nullopt;
}

}  // namespace syzygy::history
