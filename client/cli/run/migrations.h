// migrations.h - a migrations directory and the database it is for, as the flags name them: what is pending now.
//
// The directory is read once; the database each time. Belongs to one thread, as its Target does.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "applier/target.h"
#include "base/result.h"
#include "client/cli/commands/commands.h"
#include "client/cli/config/settings.h"
#include "migration/plan/plan.h"
#include "migration/source/source.h"

namespace syzygy::cli {

// A pipeline may start before its database, as before its daemon, and waits for --connect-timeout. A command that only
// inspects the database reports that at once.
enum class Reach : std::uint8_t { kOnce, kPatiently };

struct Looked {
  migration::Snapshot snapshot;
  MigrationPlan plan;
};

class Migrations {
 public:
  // Errors: those of read_directory() and open_target(); plan_exit_code() tells 65 from 66.
  static Result<Migrations> open(const Context& context, Reach reach = Reach::kOnce);

  // Reads the history and makes the plan. An unadopted history of another tool, or a fence of another
  // target's name, is an error that names the command.
  Result<Looked> look();
  // The same for a process that may apply: creates Syzygy's tables if they are missing, and refuses a post-deploy plan
  // that would overtake a pre-deploy migration.
  Result<Looked> look_before_applying();
  [[nodiscard]] std::optional<Error> refuses_other_schema(const migration::Snapshot& snapshot) const {
    return migration::refuses_other_schema(target_->describe(), options_, snapshot);
  }
  // Waits until each --replica has replayed what the primary has now.
  Result<void> await_replicas(const Context& context);
  [[nodiscard]] Result<MigrationPlan> plan(const migration::Snapshot& snapshot) const;

  [[nodiscard]] migration::Target& target() { return *target_; }
  [[nodiscard]] std::string describe() const { return target_->describe(); }
  [[nodiscard]] std::vector<migration::KnownStep> known() const { return migration::known_steps(directory_); }
  [[nodiscard]] const std::vector<Migration>& directory() const { return directory_; }
  // What a message advises, in the words of the tool that the directory belongs to (rules/own_words.h).
  [[nodiscard]] std::string in_its_words(const std::string& message) const;

 private:
  [[nodiscard]] Result<Looked> looked_at(migration::Snapshot snapshot) const;

  std::unique_ptr<migration::Target> target_;
  std::vector<Migration> directory_;
  PlanRequest request_;
  migration::TargetOptions options_;
  std::string format_;
};

Dialect dialect_of(const std::string& database_url);
// --dialect, else by --database, else PostgreSQL.
Dialect dialect_of(const Settings& settings);
PlanRequest plan_request(const Settings& settings);
// How the directory is to be read. `notes`: gets a line for each file that is passed over.
SourceOptions source_options(const Settings& settings, std::vector<std::string>* notes = nullptr);
migration::TargetOptions target_options(const Context& context, Reach reach = Reach::kOnce);
// How long to wait for the session of an earlier applier, or for a database that has gone away during a step: the
// shorter of --timeout and --lock-patience.
Duration database_wait_limit(const Settings& settings);

// Writes the target's name into its fence. Only another name there is an error: a role that may not write is no reason
// to end a party that only votes, and who claims writes it, too.
std::optional<Error> bind(migration::Target& target);

}  // namespace syzygy::cli
