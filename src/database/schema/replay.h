// replay.h - a temporary database in which migrations run, so that the schema that they build can be read.
//
// PostgreSQL uses a scratch server (scratch/scratch.h), and SQLite a temporary file. The destructor removes everything.
// Belongs to one thread.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/result.h"
#include "db/options.h"
#include "migration/plan/plan.h"
#include "schema/description.h"
#include "schema/protection_history.h"
#include "scratch/scratch.h"

namespace syzygy::schema {

struct ReplayOptions {
  migration::Dialect dialect = migration::Dialect::kPostgres;
  scratch::ScratchOptions scratch = {};  // SQLite uses only `quit`
  // The history table of the directory's own tool. Migrations may refer to it, but it is not described.
  std::optional<db::NewTable> tool_table = std::nullopt;
  // Only for PostgreSQL. `setup` creates what an administrator has before the first migration. `dump` is from pg_dump,
  // and replaces both that and the tool's table.
  std::optional<migration::PlannedStep> setup = std::nullopt;
  std::optional<migration::PlannedStep> dump = std::nullopt;
  std::string only_schema = {};  // to describe; as in read_postgres_catalog()
};

class Replay {
 public:
  using AfterStatement = std::function<Result<void>()>;

  // Errors: those of Scratch::open().
  static Result<std::unique_ptr<Replay>> open(ReplayOptions options);
  virtual ~Replay() = default;

  // Starts again with a new database.
  virtual Result<void> reset() = 0;
  // Errors: MIGRATION_FAILED, with the file and line, after which only reset() may be called; STATEMENT_SKIPPED, if a
  // statement that may change the schema cannot run there; SCRATCH_FAILED; STOPPED. `after` may call describe().
  virtual Result<void> apply(const migration::PlannedStep& step, const AfterStatement& after) = 0;
  virtual Result<Description> describe() = 0;
  // Between two steps. Empty for SQLite, which has no steps files.
  virtual Result<ProtectionRows> read_protections() { return {}; }
  // For further sessions of the superuser, until the next reset(). REQUIRES: PostgreSQL.
  [[nodiscard]] virtual db::PostgresAddress address() const { return {}; }

  // The same errors.
  Result<void> apply_all(std::span<const migration::PlannedStep> steps);
};

// The schema that the steps build. Errors: as above.
Result<Description> describe_steps(std::span<const migration::PlannedStep> steps, ReplayOptions options);

}  // namespace syzygy::schema
