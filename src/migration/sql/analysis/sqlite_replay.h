// sqlite_replay.h - computes the net effect of SQLite migrations that rebuild tables.
//
// SQLite's ALTER TABLE is limited, so tables are rebuilt: CREATE TABLE new_t, copy, DROP TABLE t, RENAME. Taken singly,
// those statements drop and rename a table in use. So the migrations are replayed in order on an empty in-memory
// database, and the effect of a rebuild is the difference between the table before and after. The replay cannot reach
// anything outside that database. A statement's cost is bounded, and depends on what it names, not on the size of the
// schema. Not thread-safe.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <stop_token>
#include <string>
#include <vector>

#include "migration/sql/analysis.h"
#include "migration/sql/text/statements.h"

namespace syzygy::migration {

class SqliteReplay {
 public:
  // Replaying stops once `quit` is requested. The owner must check it before using a result.
  explicit SqliteReplay(std::stop_token quit = {});
  ~SqliteReplay();
  SqliteReplay(const SqliteReplay&) = delete;
  SqliteReplay& operator=(const SqliteReplay&) = delete;

  // Replays one migration and returns its net effects. If a statement cannot be replayed (a missing module), returns
  // `analyses` unchanged. REQUIRES: one analysis per statement, without bodies.
  std::vector<Analysis> effect(std::span<const Statement> statements, std::vector<Analysis> analyses);

  // What the last migration does to a column beyond its net effects, which decide its stage.
  struct Remark {
    enum class Kind : std::uint8_t {
      kNotCopied,  // a rebuild keeps the column, but not its values
      kChecked,    // it is dropped, and until then a CHECK may reject the rows that omit it
    };
    Kind kind = Kind::kNotCopied;
    std::size_t statement = 0;
    ObjectName table;
    std::string column;
  };
  [[nodiscard]] const std::vector<Remark>& remarks() const { return remarks_; }

  // The tables after the migrations replayed so far.
  struct Column {
    std::string name, type;
    bool not_null = false;
    std::optional<std::string> fallback;  // its DEFAULT
    bool generated = false;
  };
  struct Table {
    std::string name;
    std::vector<Column> columns;
    std::vector<std::string> referenced = {};  // the tables to which its foreign keys refer
  };
  [[nodiscard]] std::vector<Table> tables() const;

  // The number of tables inspected so far. Plain CREATEs must not need any, or a directory takes quadratic time.
  [[nodiscard]] std::size_t tables_read() const;
  // The peak number of tables, indexes, views and triggers in the database, which determines the cost of ALTER TABLE.
  [[nodiscard]] std::size_t held_most() const;

 private:
  struct State;
  std::unique_ptr<State> state_;
  std::vector<Remark> remarks_;
};

}  // namespace syzygy::migration
