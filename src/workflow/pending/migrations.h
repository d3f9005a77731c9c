// migrations.h - the migrations directory and the database named by the flags; computes what is pending.
//
// The directory is read once, and the database on every call. A migration that shares its number takes the id under
// which the database has it (match_history()). Belongs to one thread, like its Target.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include <map>
#include "applier/target.h"
#include "base/result.h"
#include "migration/plan/plan.h"
#include "migration/plan/tool_steps.h"
#include "migration/source/java/java_migrations.h"
#include "migration/source/source.h"
#include "migration/source/steps.h"
#include "workflow/config.h"
#include "workflow/context.h"
#include "workflow/pending/default_schema.h"
#include "workflow/pending/repeatables.h"
#include "workflow/project.h"

namespace syzygy::workflow {

// A pipeline may start before its database, as before its daemon, and waits for --connect-timeout. A command that only
// inspects the database reports that at once. kToRead is kOnce for a command that writes nothing, whose errors
// therefore advise no privilege to write. kToClaim is kOnce for a caller that reads the history with its claim.
enum class Reach : std::uint8_t { kOnce, kWithRetries, kToRead, kToClaim };

struct CurrentPlan {
  history::Snapshot snapshot;
  migration::MigrationPlan plan;
};

class Migrations;
class Fleet;            // tenants/fleet.h
struct MigrationFiles;  // migration_files.h

// What the plan of a lead must know about its tenants.
class Followers {
 public:
  virtual ~Followers() = default;
  virtual Fleet& fleet() = 0;
  virtual Result<void> admit(Migrations& lead, const migration::MigrationPlan& plan) = 0;
  // One record for each background backfill that is incomplete in any of them.
  virtual Result<std::vector<history::BackfillRecord>> incomplete_backfills() = 0;
  virtual Result<bool> holds_data(const migration::ObjectName& table, const std::string& column) = 0;
};

class Migrations {
 public:
  // Errors: those of read_directory() and open_target(). plan_exit_code() maps them to 65 or 66.
  static Result<Migrations> open(const Context& context, Reach reach = Reach::kOnce);
  // For a tenant, without reading the directory again.
  static Result<Migrations> open(const Context& context, const MigrationFiles& files, Reach reach = Reach::kOnce);
  // Null without Config::tenants.
  [[nodiscard]] const std::shared_ptr<const MigrationFiles>& files() const { return files_; }

  // Makes the following plans cover the tenants, which must outlive them. Null: no longer.
  void set_followers(Followers* followers) { followers_ = followers; }
  [[nodiscard]] Fleet* fleet() { return followers_ == nullptr ? nullptr : &followers_->fleet(); }
  // Those of the snapshot, and those that are incomplete only in a tenant.
  Result<std::vector<history::BackfillRecord>> incomplete_backfills(const history::Snapshot& snapshot);
  // As Target::holds_data(), here or in any tenant.
  Result<bool> holds_data(const migration::ObjectName& table, const std::string& column);

  // Fails, with a suggested command, if another tool's history has not been adopted, or if the history belongs to
  // another target or schema.
  Result<history::Snapshot> read_history();
  // Those checks alone.
  Result<void> accept_history(const history::Snapshot& snapshot);
  // As read_history(), and computes the plan.
  Result<CurrentPlan> read_plan();
  // The same with every pending step, whatever its stage and whatever it waits for.
  Result<CurrentPlan> read_remaining_plan();
  // As read_plan(), for a process that may apply: creates Syzygy's tables if they are missing, and refuses a
  // post-deploy plan that would overtake a pre-deploy migration.
  Result<CurrentPlan> read_plan_to_apply();
  [[nodiscard]] std::optional<Error> refuses_other_schema(const history::Snapshot& snapshot) const {
    return applier::refuses_other_schema(target_->describe(), options_, snapshot);
  }
  // Waits until each --replica has replayed what the primary has now.
  Result<void> await_replicas(const Context& context);
  // `flags` complete the commands that an error suggests.
  [[nodiscard]] Result<migration::MigrationPlan> plan(const history::Snapshot& snapshot,
                                                      const migration::CommandFlags& flags);

  // As in half_finished.h.
  [[nodiscard]] Error with_way_out(Error error, const history::Snapshot& snapshot,
                                   const migration::CommandFlags& flags);
  // After a successful run, records what the plans have shown to be outdated in the history, and no step has written.
  // Best effort, because a region that only votes may be unable to write; the next run tries again.
  void update_history(const std::string& who, bool applied_steps);

  // Replaces --to in the following plans. Empty: no limit.
  void stop_after(const StepId& last);
  // Makes a first deployment defer this migration and the later post-deploy ones. False, and nothing changes, if the
  // remaining migrations cannot do without them.
  bool defer_from(const StepId& lacked);

  // What the plans since the last call have shown of backfills.
  struct SeenBackfills {
    bool incomplete = false;     // one is incomplete, or was to be queued
    bool waiting = false;        // a migration was left out because of one
    std::optional<Step> queued;  // the last one that was to be queued
  };
  SeenBackfills take_seen_backfills() { return std::exchange(seen_, {}); }

  [[nodiscard]] applier::Target& target() { return *target_; }
  [[nodiscard]] const db::TargetOptions& options() const { return options_; }
  [[nodiscard]] std::string describe() const { return target_->describe(); }
  [[nodiscard]] std::vector<history::KnownStep> known() const { return history::known_steps(directory_); }
  [[nodiscard]] const std::vector<migration::Migration>& directory() const { return directory_; }
  [[nodiscard]] std::vector<migration::Migration> take_directory() && { return std::move(directory_); }
  [[nodiscard]] const DefaultSchemaCheck& default_schema() const { return default_schema_; }
  [[nodiscard]] Repeatables& repeatables() { return *repeatables_; }
  // Whether a plan has left something for a later run, or for a worker.
  [[nodiscard]] bool has_deferred() const { return has_deferred_; }
  // False if nothing can be due in the history of the directory's own tool; see history/record_ahead.h.
  [[nodiscard]] bool may_record_ahead() const {
    return options_.captured_table || options_.records_ahead == true || (has_deferred_ && may_keep_table_);
  }
  // The checks of a plan that is about to be applied.
  [[nodiscard]] Result<void> check_applicable(const migration::MigrationPlan& plan);
  [[nodiscard]] Result<void> check_java(const history::Snapshot& snapshot) const;  // see pending_java.h
  // Rewrites a message's advice in the terms of the tool that owns the directory.
  [[nodiscard]] std::string in_tool_syntax(const std::string& message) const;
  // The failure's message for this process's user, with the command that records a migration that was run by hand.
  [[nodiscard]] std::string failure_text(const StepId& step, const applier::StepFailed& failed) const;

 private:
  Result<void> connect(const Context& context, const migration::Project& project, Reach reach);
  [[nodiscard]] Result<CurrentPlan> plan_for(history::Snapshot snapshot);

  std::unique_ptr<applier::Target> target_;
  std::vector<migration::Migration> directory_;
  std::vector<migration::OrphanedSteps> orphans_;
  migration::PlanRequest request_;
  db::TargetOptions options_;
  std::vector<migration::JavaMigration> java_;  // outside the directory
  migration::ToolStepRules tool_rules_;
  std::string format_;
  DefaultSchemaCheck default_schema_;
  std::unique_ptr<Repeatables> repeatables_;  // refers to target_
  std::shared_ptr<const MigrationFiles> files_;
  Followers* followers_ = nullptr;
  bool may_lead_ = false;       // the settings account for any tenants
  bool leads_tenants_ = false;  // as in the last snapshot
  bool is_tenant_ = false;
  SeenBackfills seen_;
  std::optional<StepId> lacked_from_;
  bool history_empty_ = false;  // when it was last read
  bool local_ = false;
  bool has_deferred_ = false;
  bool may_keep_table_ = false;     // of another tool
  bool corrected_ = false;          // the last snapshot had a harmless correction
  bool tables_unrecorded_ = false;  // as in the last snapshot
};

// The value for Config::url_placeholders.
std::map<std::string, std::string> placeholders_of_url(const Config& config);
db::TargetOptions target_options(const Context& context, Reach reach = Reach::kOnce);
// How long to wait for the session of an earlier applier, or for a database that has gone away during a step: the
// shorter of --timeout and --lock-patience.
Duration database_wait_limit(const Config& config);

// Records the target's name in the fence row. Fails only if the row has another name: a party that only votes may lack
// write privileges, and the applier also records the name when it claims the fence.
std::optional<Error> bind(applier::Target& target);

}  // namespace syzygy::workflow
