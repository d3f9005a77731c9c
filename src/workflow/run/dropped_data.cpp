#include "workflow/run/dropped_data.h"

#include <algorithm>
#include <set>
#include <string>
#include <tuple>
#include <utility>

#include "applier/changes/step_writes.h"
#include "base/join.h"
#include "base/name.h"
#include "dropped/copies.h"
#include "dropped/lookup.h"
#include "migration/rules/common/secrets.h"
#include "migration/rules/linter/steps_lint.h"
#include "migration/rules/rules.h"
#include "migration/source/markers.h"
#include "migration/source/order.h"
#include "migration/source/step_identity.h"
#include "migration/source/steps.h"
#include "migration/sql/generated/validation.h"
#include "migration/sql/uses/row_writes.h"
#include "workflow/daemon/calls.h"
#include "workflow/keep_changed.h"
#include "workflow/pending/steps_checks.h"
#include "workflow/run/rollback_advice.h"
#include "workflow/text/progress.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::workflow {
namespace {

constexpr Duration kPauseAskedWithin{2'000};

bool wants_no_copy(const migration::Migration& file, Direction direction) {
  const migration::Migration& original = migration::original_of(file);
  if (direction == Direction::kUp) return migration::forbids_copies(original.up);
  return original.down && migration::forbids_copies(*original.down);
}

void remove_expired(const Context& context, dropped::CopySession& session, Client* client) {
  if (!dropped::has_expired_copies(session).value_or(false) || may_be_paused(context, client)) return;
  const auto removed = dropped::remove_expired_copies(session);
  if (!removed) return context.reporter.warn(removed.error().message);
  if (removed->empty()) return;
  context.reporter.info("removed the expired " + std::string(removed->size() == 1 ? "copy " : "copies ") +
                        escape_controls(join_text(*removed, ", ")));
}

bool is_copy_of_migration(const dropped::Copy& copy, const StepId& step) {
  return !copy.by_revert && same_id(StepId{dropped::migration_of(copy)}, migration::migration_id(step));
}

bool has_secret_of(const dropped::Copy& copy, const migration::Finding& finding) {
  if (!is_copy_of_migration(copy, finding.id) || copy.state == dropped::Copy::State::kUnused) return false;
  if (copy.is_change_log()) return finding.rule == &migration::kOverwrittenSecret && copy.rows > 0;
  const auto is_about = [&](const std::string& column) {
    return finding.about == migration::secret_column(copy.table, column);
  };
  return finding.rule == &migration::kDroppedSecret &&
         (is_about("") || std::ranges::any_of(copy.columns, is_about, &dropped::KeptColumn::name));
}

migration::LintReport lint_secrets(const Config& config, const std::vector<migration::Migration>& directory,
                                   const std::vector<dropped::Copy>& copies) {
  migration::LintOptions options;
  options.stages = config.stages;
  options.fingerprints = false;
  options.severities = verdict_options(config).severities;
  for (const migration::Rule* rule : migration::all_rules()) {
    if (rule != &migration::kDroppedSecret && rule != &migration::kOverwrittenSecret)
      options.severities[std::string(rule->id)] = migration::Severity::kOff;
  }
  std::vector<bool> selected;
  selected.reserve(directory.size());
  for (const migration::Migration& file : directory) {
    selected.push_back(
        std::ranges::any_of(copies, [&](const dropped::Copy& copy) { return is_copy_of_migration(copy, file.id); }));
  }
  return migration::lint_with_steps(directory, selected, options);
}

bool may_keep_secrets(const std::vector<migration::Migration>& directory) {
  return std::ranges::any_of(directory, [](const migration::Migration& file) {
    return file.step <= 1 && migration::may_digest(migration::original_of(file).up.text);
  });
}

// It removes nothing, because the rules can only guess.
void warn_of_kept_secrets(const Context& context, const std::vector<migration::Migration>& directory,
                          dropped::CopySession& session) {
  const Config& config = context.config;
  const auto copies = dropped::list_copies(session, config.application);
  if (!copies || copies->empty()) return;
  std::set<std::string> named;
  for (const migration::Finding& finding : lint_secrets(config, directory, *copies).findings) {
    for (const dropped::Copy& copy : *copies) {
      if (finding.ignored_because || !has_secret_of(copy, finding)) continue;
      // Each tenant's copy has a name of its own, but the same table and column.
      const bool is_of_each_tenant = !config.tenants.empty() && copy.only_column() != nullptr;
      const std::string name = escape_controls(is_of_each_tenant ? copy.table + "." + copy.only_column()->name
                                                                 : dropped::shortest_name(*copies, copy));
      if (!named.insert(name).second) continue;
      context.reporter.warn("migration " + escape_controls(dropped::migration_of(copy)) + " " + finding.message +
                            ". Every dump has them until the copy expires. To erase them now, run: " +
                            migration::suggest(migration::suggested::kDroppedPurge, command_flags(config), {name}));
    }
  }
}

bool drops_column(const migration::PlannedStep& step) {
  return std::ranges::any_of(step.analyses.distinct(), [](const migration::Analysis& analysis) {
    return std::ranges::any_of(analysis.actions, &migration::Action::is<migration::op::DropColumn>);
  });
}

// By the steps that precede this one. Numbered files do not say where their split began, so only a verification counts
// that the step itself relies on.
std::vector<migration::MovedColumn> moved_before(const std::vector<migration::Migration>& directory,
                                                 const migration::Migration& step) {
  const auto is_earlier_step = [&](const migration::Migration& other) {
    if (step.step > 0) return other.steps_file == step.steps_file;
    return step.up.text.contains("_verify") && other.up.text.contains("syzygy");
  };
  std::vector<migration::Statement> statements;
  std::vector<migration::Reverse> reverses;
  for (const migration::Migration* later = &step; later != directory.data() && is_earlier_step(*(later - 1)); --later) {
    const auto read = migration::statements_of(migration::Dialect::kPostgres, (later - 1)->up);
    if (!read) return {};
    statements.insert(statements.begin(), read->begin(), read->end());
    reverses.insert(reverses.begin(), (later - 1)->up.reverses.begin(), (later - 1)->up.reverses.end());
  }
  std::erase_if(statements, [&](const migration::Statement& statement) {
    const auto validation = step.step > 0 ? std::nullopt : migration::read_validation(statement.text);
    if (!validation) return false;
    const std::string& name = validation->name;
    return !step.up.text.contains(name.starts_with('"') ? name.substr(1, name.size() - 2) : name);
  });
  return migration::moved_columns(statements, std::move(reverses));
}

// Reads the steps of its migration that an earlier run has applied. `previous` is the plan's step before it.
void read_earlier_steps(const std::vector<migration::Migration>& directory, const migration::Migration& step,
                        const migration::Migration* previous, applier::AddedColumns& added) {
  if (step.step <= 1 || (previous != nullptr && previous->steps_file == step.steps_file)) return;
  const migration::Migration* earlier = &step;
  while (earlier != directory.data() && (earlier - 1)->steps_file == step.steps_file) --earlier;
  for (; earlier != &step; ++earlier) {
    const auto statements = migration::statements_of(migration::Dialect::kPostgres, earlier->up);
    if (!statements) continue;
    for (const migration::Statement& statement : *statements)
      added.read(statement, migration::analyze_statement(migration::Dialect::kPostgres, statement.text));
  }
}

void add_change_options(const Config& config, const std::vector<migration::Migration>& directory,
                        const migration::MigrationPlan& plan, std::map<StepId, applier::KeepOptions>& modes) {
  const db::ChangeOptions options = change_options(config);
  if (options.mode == db::KeepChanged::kOff) return;
  const migration::DirectoryOrder order(directory);
  applier::AddedColumns added;
  const migration::Migration* previous = nullptr;
  for (const migration::PlannedStep& planned : plan.steps) {
    const migration::Migration* const file = order.find(planned.step.id);
    if (file != nullptr && planned.step.direction == Direction::kUp)
      read_earlier_steps(directory, *file, previous, added);
    previous = file;
    if (applier::KeepOptions& keep = modes[planned.step.id]; keep.mode == applier::KeepMode::kCopy) {
      keep.changes = options;
      keep.changes.fresh = added.updated_by(planned);
    }
    for (std::size_t i = 0; i < planned.analyses.size(); ++i) added.read(planned.statements[i], planned.analyses[i]);
  }
}

std::vector<std::string> arguments_after_revert(const std::vector<dropped::Copy>& copies, const dropped::Copy& copy) {
  const std::string name = escape_controls(dropped::shortest_name(copies, copy));
  if (copy.is_change_log()) return {name};
  const bool is_computed = copy.loss == "replace" || (copy.loss == "convert" && copy.casts.empty());
  if (!is_computed && (!copy.has_lost_columns() || copy.key)) return {name, "--into-existing"};
  const dropped::KeptColumn* const column = copy.only_column();
  return {name, "--as", escape_controls(column == nullptr ? copy.table : column->name) + "_before"};
}

}  // namespace

// A down migration brings back a table or column, but not its values. Those of a moved column it has to move back.
std::vector<RestoreOffer> restore_offers(const Config& config, dropped::CopySession& session,
                                         const std::vector<migration::AppliedStep>& applied) {
  std::vector<RestoreOffer> offers;
  const bool has_tenants = config.lead || !config.tenants.empty();
  const auto copies = dropped::list_copies(session, has_tenants ? config.application : "");
  if (!copies) return offers;
  std::vector<const dropped::Copy*> offered;
  for (const dropped::Copy& copy : *copies) {
    const auto is_its_step = [&](const migration::AppliedStep& row) { return same_id(row.id, StepId{copy.migration}); };
    // One restore covers all change logs of a migration.
    const auto covers_it = [&](const dropped::Copy* other) {
      return other->is_change_log() && is_of_same_migration(copy, *other);
    };
    if (copy.is_of_overwrite()) continue;
    if (copy.is_change_log() && (copy.changed_tables.empty() || std::ranges::any_of(offered, covers_it))) continue;
    if (copy.application == config.application && !copy.by_revert && copy.state == dropped::Copy::State::kKept &&
        copy.moves.empty() && is_in_revert_range(config, StepId{copy.migration}) &&
        std::ranges::none_of(applied, is_its_step))
      offered.push_back(&copy);
  }
  // Tables come first, because a column may refer to their rows.
  std::ranges::sort(offered, {}, [](const dropped::Copy* one) {
    return std::tuple(one->is_change_log(), one->has_lost_columns(), one);
  });
  for (const dropped::Copy* const copy : offered) {
    offers.push_back({copy->objects(), migration::migration_id(StepId{copy->migration}).value,
                      arguments_after_revert(*copies, *copy)});
  }
  return offers;
}

std::string offer_text(const Config& config, const RestoreOffer& offer) {
  const migration::CommandFlags flags = command_flags(config);
  return "to restore the values that " + escape_controls(join_text(offer.objects, ", ")) + " had before migration " +
         escape_controls(offer.migration) +
         ", run: " + migration::suggest(migration::suggested::kDroppedRestore, flags, offer.arguments) +
         flags.target;  // for the commands that it suggests in turn
}

bool may_be_paused(const Context& context, Client* client) {
  if (context.config.local) return false;
  if (client == nullptr) return true;
  const auto seen = get_target(*client, context.config.target, context.within(kPauseAskedWithin));
  if (!seen) return seen.error().reason != "TARGET_UNKNOWN";
  return seen->target().has_paused() && !is_paused_by_store_loss(seen->target());
}

db::ChangeOptions change_options(const Config& config) {
  db::ChangeOptions options{.time = config.keep_dropped, .bytes_max = config.keep_dropped_limit};
  if (keeps_changed_rows(config))
    options.mode = config.keep_changed == "require" ? db::KeepChanged::kRequire : db::KeepChanged::kTry;
  return options;
}

std::map<StepId, applier::KeepOptions> keep_modes(const Config& config,
                                                  const std::vector<migration::Migration>& directory,
                                                  const migration::MigrationPlan& plan,
                                                  const history::Snapshot& snapshot) {
  std::map<StepId, applier::KeepOptions> modes;
  if (config.keep_dropped.count() == 0 || !plan.first_deployment_reason.empty() || snapshot.is_of_empty_database())
    return modes;
  const migration::DirectoryOrder order(directory);
  for (const migration::PlannedStep& planned : plan.steps) {
    const Step& step = planned.step;
    const migration::Migration* file = order.find(step.id);
    applier::KeepOptions& keep = modes[step.id] = {applier::KeepMode::kCopy};
    if (file == nullptr || dialect_of(config) != migration::Dialect::kPostgres) continue;
    if (wants_no_copy(*file, step.direction)) keep.mode = applier::KeepMode::kErase;
    if (step.direction == Direction::kUp && drops_column(planned)) keep.moved = moved_before(directory, *file);
  }
  add_change_options(config, directory, plan, modes);
  return modes;
}

std::vector<applier::CopyWarning> foresee_copies(const Config& config, Migrations& migrations) {
  std::vector<applier::CopyWarning> warnings;
  if (config.keep_dropped.count() == 0) return warnings;
  const auto rest = migrations.read_remaining_plan();
  if (!rest) return warnings;
  const auto modes = keep_modes(config, migrations.directory(), rest->plan, rest->snapshot);
  for (const migration::PlannedStep& step : rest->plan.steps) {
    const auto mode = modes.find(step.step.id);
    if (mode == modes.end() || mode->second.mode != applier::KeepMode::kCopy) continue;
    if (auto found = migrations.target().foresee_copies(step, mode->second))
      std::ranges::move(*found, std::back_inserter(warnings));
  }
  return warnings;
}

void attend_to_copies(const Context& context, Migrations& migrations, const Ended& ended, Client* client) {
  const Config& config = context.config;
  if (context.quit.stop_requested() || ended.exit_code == kExitDatabase) return;
  if (config.pre_deploy && ended.exit_code == kExitOk && migrations.has_deferred()) {
    for (const applier::CopyWarning& warning : foresee_copies(config, migrations))
      context.reporter.warn(warning.text + ". " + warning.advice);
  }
  if (config.keep_changed == "try" && !keeps_changed_rows(config) && ended.steps_done > 0)
    context.reporter.warn("no changed rows were kept, because keep_changed needs PostgreSQL and keep_dropped");
  if (!migrations.target().had_copies()) return;
  const applier::CopiesLeft copies = migrations.target().tidy_copies(
      [&](const applier::Progress& progress) { report_progress(context.reporter, "", progress); }, context.quit);
  const bool checks_secrets = copies.may_exist && may_keep_secrets(migrations.directory());
  // Most runs need no second connection.
  if (config.revert_to.empty() && !copies.may_have_expired && !checks_secrets) return;
  db::TargetOptions options = target_options(context);
  options.lock_patience = Duration{1};
  auto session = dropped::CopySession::open(config.database, std::move(options));
  if (!session) return;
  if (config.revert_to.empty()) {
    if (copies.may_have_expired) remove_expired(context, *session, client);
    if (checks_secrets) warn_of_kept_secrets(context, migrations.directory(), *session);
    return;
  }
  if (ended.exit_code != kExitOk || migrations.fleet() != nullptr) return;  // see tenants/tenant_copies.h
  const auto snapshot = migrations.target().snapshot();
  if (!snapshot) return;
  for (const RestoreOffer& offer : restore_offers(config, *session, history::applied_steps(*snapshot)))
    context.reporter.info(offer_text(config, offer));
}

}  // namespace syzygy::workflow
