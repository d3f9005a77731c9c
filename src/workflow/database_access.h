// database_access.h - everything that check, lint, split and plan may ask of a database.
//
// Those commands otherwise only read and write files, and are also built as the portable program, which has no code
// that connects. The native program passes NativeDatabase, and the portable one NoDatabase. An implementation keeps no
// connection between calls. "The database" is that of Config::database.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "migration/plan/plan.h"
#include "migration/schema/schema.h"
#include "workflow/check/branch_check.h"
#include "workflow/failure.h"

namespace syzygy::workflow {

// How a LiveSchema names the objects of its working schema.
enum class CatalogNames : std::uint8_t {
  kQualified,
  kUnqualified,  // they hide the objects of `public` that have the same names
};

struct LiveSchema {
  migration::Schema schema;
  int server = 0;                        // major version
  std::vector<std::string> definitions;  // statements that would create its indexes and constraints
  std::string working_schema;            // the first of the search path; empty if none exists
};

struct DatabasePlan {
  std::string database;  // for messages
  std::vector<migration::Migration> directory;
  migration::MigrationPlan plan;
};

class DatabaseAccess {
 public:
  // In which tenants, if there are any, a step must be to count as applied.
  enum class Applied : std::uint8_t {
    kEverywhere,  // also refuses a history that another tool still keeps
    kAnywhere,
    kBegunAnywhere,  // a step that has run in part counts too
  };

  virtual ~DatabaseAccess() = default;

  // Fails with kCannotConnect if this program cannot do what `flag` asks for.
  [[nodiscard]] virtual Result<void> require(const std::string& flag) const = 0;

  // The catalog of the PostgreSQL database at `url`.
  [[nodiscard]] virtual Result<LiveSchema> catalog(const Context& context, const std::string& url,
                                                   CatalogNames names) const = 0;
  // The steps that the database's history lists.
  [[nodiscard]] virtual Result<std::vector<migration::AppliedStep>> history(const Context& context,
                                                                            Applied where) const = 0;
  // What `migrate` would run in the database.
  [[nodiscard]] virtual Result<DatabasePlan> plan(const Context& context) const = 0;
  // As in edit/split_guards.h.
  [[nodiscard]] virtual Result<void> run_guards(const Context& context, const migration::Migration& original,
                                                const std::vector<std::string>& steps, bool is_settled) const = 0;
  // Replays the migrations in a temporary database, and compares the result with the schema file. Fails if a migration
  // cannot be replayed for a reason outside the branch.
  [[nodiscard]] virtual Attempt<void> compare_schema_file(const Context& context, CheckReport& report) const = 0;
  // Adds the problem that check/branch_replay.h finds. If it cannot replay the branch, it only warns.
  [[nodiscard]] virtual Attempt<void> replay_steps(const Context& context, CheckReport& report) const = 0;
  // Writes or replaces the captured files of the branch's migrations, as in edit/capture.h.
  [[nodiscard]] virtual Attempt<void> capture_branch(const Context& context, const std::string& base) const = 0;
  // Warns of each privilege that the connected role lacks for the pending steps, unless it owns no table at all.
  virtual void check_privileges(const Context& context) const = 0;
  // Adds the database's rows that pending constraints would reject.
  [[nodiscard]] virtual Attempt<void> check_rows(const Context& context, Duration time_limit,
                                                 CheckReport& report) const = 0;
};

}  // namespace syzygy::workflow
