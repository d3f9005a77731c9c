// table_states.h - the tables of a database at one moment, and what two such readings say about a step. Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "applier/counting/step_report.h"

namespace syzygy::rehearsal {

struct TableState {
  std::string name;
  db::RelationId root = 0;  // of a partition; otherwise the table itself
  bool is_plain = false;    // neither partitioned nor any kind of view
  std::uint64_t file = 0;
  std::uint64_t bytes = 0;
  std::vector<db::RelationId> indexes;
  std::optional<std::uint64_t> estimated_rows;
  db::RowCounts written;  // by all sessions
};

struct TableStates {
  std::map<db::RelationId, TableState> tables;
  bool tracked = false;  // otherwise TableState::written means nothing
  std::uint64_t next_transaction = 0;
  std::optional<std::uint64_t> wal_position;  // from the query "wal position", which the server may refuse
};

// From the result of the query "table states".
std::optional<TableStates> read_table_states(std::string_view json);

// By the name of the root.
std::map<std::string, db::RowCounts> rows_written_between(const TableStates& before, const TableStates& after);

using HasAtMost = std::function<bool(const TableState& table, std::uint64_t rows)>;

// Adds the fate and the lock of each table that existed before the step. No session can have waited for a new one.
void add_fates_and_locks(const TableStates& before, const TableStates& after, const db::BlockingLocks& locks,
                         const HasAtMost& has_at_most, applier::StepReport& step);

}  // namespace syzygy::rehearsal
