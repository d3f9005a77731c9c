#include "rehearsal/table_states.h"

#include "db/postgres/reading.h"

namespace syzygy::rehearsal {
namespace {

std::uint64_t number_in(const migration::JsonValue& object, std::string_view key) {
  return db::reading::number(db::reading::member(object, key));
}

TableState table_state_of(const migration::JsonValue& object) {
  TableState table;
  table.name = db::reading::member(object, "name").text();
  table.root = number_in(object, "root");
  table.is_plain = db::reading::member(object, "kind").text() == "r";
  table.file = number_in(object, "file");
  table.bytes = number_in(object, "bytes");
  for (const migration::JsonValue& index : db::reading::member(object, "indexes"))
    table.indexes.push_back(db::reading::number(index));
  if (const std::uint64_t rows = number_in(object, "rows"); rows > 0) table.estimated_rows = rows;
  table.written = {number_in(object, "inserted"), number_in(object, "updated"), number_in(object, "deleted")};
  return table;
}

const TableState* state_in(const TableStates& states, db::RelationId id) {
  const auto found = states.tables.find(id);
  return found == states.tables.end() ? nullptr : &found->second;
}

// TRUNCATE and a rewrite both give the table a new file. After the first, it has only the rows inserted since.
applier::TableReport::Fate fate_of_table(const TableState& before, const TableState* after,
                                         const HasAtMost& has_at_most) {
  if (after == nullptr) return applier::TableReport::Fate::kDropped;
  if (after->file == before.file) return applier::TableReport::Fate::kKept;
  const bool is_emptied = before.is_plain && before.bytes > 0 &&
                          (after->bytes == 0 || has_at_most(*after, after->written.since(before.written).inserted));
  return is_emptied ? applier::TableReport::Fate::kEmptied : applier::TableReport::Fate::kRewritten;
}

// Planning a query opens all indexes of its table, so REINDEX also blocks reads.
std::optional<db::BlockingLock> lock_on_table(db::RelationId id, const TableState& table,
                                              const db::BlockingLocks& locks) {
  const auto own = locks.find(id);
  if (own == locks.end()) return std::nullopt;  // CONCURRENTLY locks an index only once queries no longer see it
  db::BlockingLock lock = own->second;
  for (const db::RelationId index : table.indexes) {
    if (const auto found = locks.find(index); found != locks.end()) lock.add(found->second);
  }
  return lock;
}

}  // namespace

std::optional<TableStates> read_table_states(std::string_view json) {
  const migration::JsonTree tree = db::reading::parse(json);
  if (!tree.root().is_object()) return std::nullopt;
  TableStates states;
  states.tracked = db::reading::member(tree.root(), "tracked").is_true();
  states.next_transaction = number_in(tree.root(), "xid");
  for (const migration::JsonValue& table : db::reading::member(tree.root(), "tables"))
    states.tables[number_in(table, "oid")] = table_state_of(table);
  return states;
}

std::map<std::string, db::RowCounts> rows_written_between(const TableStates& before, const TableStates& after) {
  std::map<std::string, db::RowCounts> rows;
  for (const auto& [id, table] : after.tables) {
    const TableState* earlier = state_in(before, id);
    const TableState* root = state_in(after, table.root);
    const db::RowCounts written = earlier == nullptr ? table.written : table.written.since(earlier->written);
    if (table.is_plain && root != nullptr && written.any()) rows[root->name].add(written);
  }
  return rows;
}

void add_fates_and_locks(const TableStates& before, const TableStates& after, const db::BlockingLocks& locks,
                         const HasAtMost& has_at_most, applier::StepReport& step) {
  using Fate = applier::TableReport::Fate;
  for (const auto& [id, table] : before.tables) {
    const TableState* later = state_in(after, id);
    const Fate fate = fate_of_table(table, later, has_at_most);
    std::optional<db::BlockingLock> lock = lock_on_table(id, table, locks);
    const auto of_root = table.root == id ? locks.end() : locks.find(table.root);
    const bool root_shows_lock = lock && of_root != locks.end() && of_root->second.mode >= lock->mode;
    if (fate == Fate::kKept && (!lock || root_shows_lock)) continue;
    // Sampling has missed the lock without which no file is replaced.
    if (!lock) lock = db::BlockingLock{db::BlockingLock::Mode::kAccessExclusive};
    // Two tables share an entry if one was dropped, and the other has taken its name.
    applier::TableReport& entry = step.tables[later == nullptr ? table.name : later->name];
    if (entry.lock) lock->add(*entry.lock);
    entry.lock = lock;
    entry.fate = std::max(entry.fate, fate);
    if (fate == Fate::kEmptied || fate == Fate::kDropped) entry.estimated_rows = table.estimated_rows;
  }
}

}  // namespace syzygy::rehearsal
