#include "workflow/pending/migrations.h"

#include <algorithm>
#include <boost/url/parse.hpp>

#include "address/address.h"
#include "address/postgres.h"
#include "applier/emptied_schema.h"
#include "base/name.h"
#include "capture/tool_step.h"
#include "history/captured_table.h"
#include "history/new_table.h"
#include "migration/plan/applied_steps.h"
#include "migration/plan/stage_order.h"
#include "migration/rules/diagnostics/tool_syntax.h"
#include "migration/source/formats.h"
#include "migration/stage/unmatched.h"
#include "workflow/pending/accepted.h"
#include "workflow/pending/amended_steps.h"
#include "workflow/pending/half_finished.h"
#include "workflow/pending/local_database.h"
#include "workflow/pending/migration_files.h"
#include "workflow/pending/pending_java.h"
#include "workflow/pending/release_verdict.h"
#include "workflow/pending/steps_checks.h"
#include "workflow/tenants/tenant_url.h"
#include "workflow/text/messages.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::workflow {

db::TargetOptions target_options(const Context& context, Reach reach) {
  const Config& config = context.config;
  db::TargetOptions options;
  options.application = config.application;
  options.target = config.target;
  options.rebind_command = rebind_command(config, "renamed, or a copy");
  options.command_flags = command_flags(config);
  options.lock_timeout = config.lock_timeout;
  options.lock_patience = config.lock_patience;
  options.yield_after = config.yield_after;
  if (config.lease.count() > 0) options.lease = config.lease;
  if (config.batch_time.count() > 0) options.backfill.batch_time = config.batch_time;
  if (config.batch_rows) options.backfill.batch_rows = *config.batch_rows;
  options.backfill.max_lag = config.max_lag;
  options.backfill.max_wal_rate = config.max_wal_rate;
  options.backfill.pause_when = config.pause_when;
  options.keep = {config.keep_dropped, config.keep_dropped_limit, config.discard_dropped};
  options.replicas = config.replicas;
  options.password_command = config.password_command;
  options.quit = context.quit;
  options.records_ahead = config.migrates_at_startup;
  options.is_tenant_schema = config.lead != nullptr && config.application != config.lead->application;
  options.reads_only = reach == Reach::kToRead;
  if (reach == Reach::kWithRetries) {
    options.reach_within = config.connect_timeout;
    options.on_unreachable = [&context](const std::string& why) {
      context.reporter.warn(why + " Retrying for up to " + duration_text(context.config.connect_timeout) +
                            " (--connect-timeout)");
    };
  }
  return options;
}

Duration database_wait_limit(const Config& config) {
  return config.lock_patience.count() > 0 ? std::min(config.timeout, config.lock_patience) : config.timeout;
}

std::optional<Error> bind(applier::Target& target) {
  auto bound = target.bind();
  if (bound || bound.error().reason != "TARGET_NAME_DIFFERS") return std::nullopt;
  return bound.error();
}

namespace {

Result<void> add_captured_tool(const Config& config, const std::vector<migration::Migration>& directory,
                               db::TargetOptions& options) {
  options.captured_table = SYZYGY_TRY(history::captured_table_of(directory));
  if (!options.captured_table) return {};
  const bool has_tenants = config.lead || !config.tenants.empty();
  options.run_tool = [tool = config.tool, url = config.database, options, has_tenants](const db::ToolRun& run) {
    // libpq rejects the parameter that selects a tenant.
    return capture::run_tool_step(tool, url, options, run, has_tenants ? url_without_search_path(url) : "");
  };
  return {};
}

// The default schema, if the connection settings specify one.
std::optional<std::string> schema_in_address(const Config& config) {
  if (address::kind_of(config.database) != address::Kind::kPostgres) return std::nullopt;
  const auto read = address::read_postgres(config.database, {.flag = "--database", .reason = "DATABASE_URL_INVALID"});
  return read ? read->first_schema() : std::nullopt;
}

// An address that sets search_path wins over the project's settings.
migration::ProjectSchemas schemas_for(const Context& context, const migration::Project& project) {
  migration::ProjectSchemas schemas = project.schemas;
  const auto in_address = schema_in_address(context.config);
  // Prisma creates the schema that its URL names.
  if (project.format == migration::kPrisma.name && in_address && !in_address->empty() && *in_address != "$user") {
    schemas.all.push_back(*in_address);
  }
  if (!in_address || schemas.first.empty()) return schemas;
  if (*in_address != schemas.first) {
    context.reporter.info("using the search_path from --database or PGOPTIONS instead of the schema " +
                          ascii_excerpt(schemas.first) + " from Flyway's settings");
  }
  schemas.first.clear();
  return schemas;
}

// The steps file of a migration that is applied, and was deleted in a squash, does no harm.
std::optional<Error> refuses_orphans(const std::vector<migration::OrphanedSteps>& orphans,
                                     const std::vector<migration::AppliedStep>& applied) {
  for (const migration::OrphanedSteps& orphan : orphans) {
    const auto completes_it = [&](const migration::AppliedStep& row) {
      const auto step = migration::read_step_checksum(row.content);
      if (!step) return row.content.starts_with(orphan.source);
      return orphan.source.starts_with(step->source) && step->number == step->count;
    };
    if (std::ranges::none_of(applied, completes_it)) return orphan.error;
  }
  return std::nullopt;
}

// The ID of a repeatable migration depends on the values of its placeholders, and a tenant must use the lead's.
void identify_like_lead(std::vector<migration::Migration>& directory,
                        const std::vector<migration::Migration>& of_lead) {
  std::map<std::string, const migration::Migration*> by_path;
  for (const migration::Migration& file : of_lead) {
    if (file.repeatable) by_path.emplace(file.up.path, &file);
  }
  for (migration::Migration& file : directory) {
    const auto found = by_path.find(file.up.path);
    if (found == by_path.end()) continue;
    file.id = found->second->id;
    file.up.content = found->second->up.content;
  }
}

// The usual advice would delete the history of every tenant.
std::string emptied_among_tenants(bool is_tenant, const migration::CommandFlags& flags) {
  const std::string text = " history lists applied migrations, but its schema has no tables. ";
  // A lead that started again would permit releases that its tenants have left behind.
  if (!is_tenant) return "the lead's" + text + "Restore them, or make one of its tenants the lead.";
  return "its" + text +
         "If they were dropped by mistake, restore them. If this is a new tenant with the name of a deleted one, "
         "run: " +
         migration::suggest(migration::suggested::kHistoryAdopt, flags, {"--at", "zero"});
}

}  // namespace

std::map<std::string, std::string> placeholders_of_url(const Config& config) {
  std::map<std::string, std::string> placeholders;
  if (const auto url = boost::urls::parse_uri(config.database); url && url->has_authority()) {
    const std::string database = url->segments().empty() ? std::string() : url->segments().front();
    if (!url->user().empty()) placeholders["flyway:user"] = url->user();
    placeholders["flyway:database"] = database.empty() ? url->user() : database;
  }
  if (const auto schema = schema_in_address(config); schema && !schema->empty()) {
    placeholders["flyway:defaultSchema"] = *schema;
  }
  return placeholders;
}

Result<Migrations> Migrations::open(const Context& context, Reach reach) {
  const Config& config = context.config;
  std::vector<std::string> notes;
  const migration::SourceOptions source = source_options(config, &notes);
  auto listing = migration::list_directory(config.dir, source);
  auto files = listing ? read_migration_files(std::move(*listing), source) : std::unexpected(listing.error());
  for (const std::string& note : notes) context.reporter.info(note);
  if (!files && files.error().reason == "MIGRATIONS_EMPTY" && (config.local || config.database_from_url)) {
    files.error().message += ", or create the first migration with syzygy new NAME";
  }
  if (!files) return std::unexpected(files.error());
  for (const std::string& why : migration::unmatched(config.stages, files->directory)) context.reporter.warn(why);
  if (config.lead && files->names_connection) {
    const auto of_lead = SYZYGY_TRY(migration::read_listing(files->listing, source_options(*config.lead, nullptr)));
    identify_like_lead(files->directory, of_lead);
  }
  Migrations migrations;
  if (!config.tenants.empty()) migrations.files_ = std::make_shared<const MigrationFiles>(*files);
  files->listing = migration::Listing{};  // its texts may be large
  migrations.directory_ = std::move(files->directory);
  migrations.orphans_ = std::move(files->orphans);
  if (files->project.format == migration::kFlyway.name)
    migrations.java_ = migration::find_java_migrations(config.dir, source.dialect, config.left_out);
  SYZYGY_TRY(migrations.connect(context, files->project, reach));
  return migrations;
}

Result<Migrations> Migrations::open(const Context& context, const MigrationFiles& files, Reach reach) {
  Migrations migrations;
  if (files.names_connection) {
    migrations.directory_ = SYZYGY_TRY(migration::read_listing(files.listing, source_options(context.config, nullptr)));
    identify_like_lead(migrations.directory_, files.directory);
  } else {
    migrations.directory_ = files.directory;
  }
  migrations.orphans_ = files.orphans;
  SYZYGY_TRY(migrations.connect(context, files.project, reach));
  return migrations;
}

Result<void> Migrations::connect(const Context& context, const migration::Project& project, Reach reach) {
  const Config& config = context.config;
  request_ = plan_request(config);
  request_.quit = context.quit;
  local_ = config.local;
  is_tenant_ = config.lead != nullptr;
  may_lead_ = !config.tenants.empty() || config.rehearse;
  format_ = project.format;
  options_ = target_options(context, reach);
  options_.schemas = schemas_for(context, project);
  options_.new_table =
      history::new_table_for(project, directory_, dialect_of(config.database), schema_in_address(config).has_value());
  tool_rules_ = tool_step_rules(config);
  SYZYGY_TRY(add_captured_tool(config, directory_, options_));
  const bool may_create = config.local && reach == Reach::kWithRetries && config.revert_to.empty();
  target_ =
      SYZYGY_TRY(may_create ? open_or_create(context, options_) : applier::open_target(config.database, options_));
  repeatables_ = std::make_unique<Repeatables>(context, *target_);
  if (project.format == migration::kFlyway.name && options_.schemas.first.empty()) {
    default_schema_ =
        SYZYGY_TRY(DefaultSchemaCheck::read(*target_, config, source_options(config, nullptr), directory_));
  }
  const auto shares = [](const migration::Migration& one) { return !one.number.empty() && one.id.value != one.number; };
  // Not every command goes on to plan.
  if (reach == Reach::kToClaim) return {};
  if (std::ranges::any_of(directory_, shares) || migration::has_steps_files(directory_)) {
    const auto snapshot = SYZYGY_TRY(target_->snapshot());
    migration::match_history(directory_, history::applied_steps(snapshot));
  }
  return {};
}

Result<std::vector<history::BackfillRecord>> Migrations::incomplete_backfills(const history::Snapshot& snapshot) {
  std::vector<history::BackfillRecord> incomplete = snapshot.backfills;
  const auto is_background = [](const migration::Migration& file) {
    return file.up.backfill && file.up.backfill->background;
  };
  if (followers_ == nullptr || request_.revert_to || std::ranges::none_of(directory_, is_background)) return incomplete;
  const history::StepStates states(snapshot);
  auto of_tenants = SYZYGY_TRY(followers_->incomplete_backfills());
  for (history::BackfillRecord& backfill : of_tenants) {
    if (!states.is_applied(backfill.step.id)) continue;
    // It is complete in the lead, where an edited file must not make it pending again.
    if (const migration::Migration* file = migration::find_migration(directory_, backfill.step.id))
      backfill.step.content = file->up.content;
    incomplete.push_back(std::move(backfill));
  }
  return incomplete;
}

Result<bool> Migrations::holds_data(const migration::ObjectName& table, const std::string& column) {
  if (SYZYGY_TRY(target_->holds_data(table, column))) return true;
  return followers_ == nullptr ? false : followers_->holds_data(table, column);
}

Result<migration::MigrationPlan> Migrations::plan(const history::Snapshot& snapshot,
                                                  const migration::CommandFlags& flags) {
  migration::match_history(directory_, history::applied_steps(snapshot));
  if (!request_.revert_to) SYZYGY_TRY(check_amended_not_begun(directory_, snapshot, *target_, flags));
  std::vector<migration::AppliedStep> applied = applied_steps_for(directory_, snapshot, *target_);
  if (auto refusal = refuses_orphans(orphans_, applied)) return std::unexpected(std::move(*refusal));
  migration::PlanRequest request = request_;
  request.command_flags = flags;
  SYZYGY_TRY(repeatables_->leave_out(directory_, snapshot, request, applied));
  request.first_deployment = snapshot.first_deployment;
  if (request.first_deployment) request.first_deployment->lacked_from = lacked_from_;
  request.server_version = snapshot.server_version;
  const auto backfills = SYZYGY_TRY(incomplete_backfills(snapshot));
  request.backfills.emplace();
  for (const history::BackfillRecord& backfill : backfills) request.backfills->push_back(backfill.for_planner());
  if (migration::may_wait_for_backfill(directory_, applied, *request.backfills)) {
    request.definitions = SYZYGY_TRY(target_->definitions());
  }
  auto plan = migration::make_plan(directory_, applied, request);
  if (!plan) plan.error() = with_verdicts_advice(std::move(plan.error()), directory_, applied, request);
  if (!plan) plan.error() = with_way_out(std::move(plan.error()), snapshot, flags);
  if (plan) SYZYGY_TRY(default_schema_.check(*plan));
  if (plan) {
    for (const migration::PlannedStep& one : plan->steps) {
      if (one.backfill && one.backfill->background) seen_.queued = one.step;
    }
  }
  seen_.incomplete |= !backfills.empty() || seen_.queued.has_value();
  seen_.waiting |= plan && !plan->waiting.empty();
  has_deferred_ |= seen_.incomplete || seen_.waiting || (plan && !plan->held_back.empty());
  may_keep_table_ |= std::ranges::any_of(snapshot.foreign, &history::ForeignHistory::kept) ||
                     (snapshot.applied.empty() && options_.new_table.has_value());
  if (!plan) plan.error().message = in_tool_syntax(plan.error().message);
  return plan;
}

Error Migrations::with_way_out(Error error, const history::Snapshot& snapshot, const migration::CommandFlags& flags) {
  migration::PlanRequest request = request_;
  request.command_flags = flags;
  return workflow::with_way_out(std::move(error), directory_, snapshot, *target_, request, local_);
}

void Migrations::update_history(const std::string& who, bool applied_steps) {
  const bool records_tables = std::exchange(tables_unrecorded_, false) && !applied_steps;
  if (!std::exchange(corrected_, false) && !records_tables) return;
  const auto snapshot = target_->snapshot();
  if (!snapshot || snapshot->other_schema) return;
  if (snapshot->tables_unrecorded) static_cast<void>(target_->record_tables(who));
  for (const auto& correction : migration::harmless_corrections(directory_, history::applied_steps(*snapshot)))
    static_cast<void>(target_->correct_steps(correction, known(), who, "the steps that have run are unchanged"));
}

void Migrations::stop_after(const StepId& last) { request_.to = last.empty() ? std::nullopt : std::optional(last); }

bool Migrations::defer_from(const StepId& lacked) {
  const std::optional<StepId> before = std::exchange(lacked_from_, lacked);
  const auto current = read_plan();
  const auto is_lacked = [&](const migration::HeldBack& one) { return same_id(one.id, lacked); };
  if (current && check_applicable(current->plan) && std::ranges::any_of(current->plan.held_back, is_lacked))
    return true;
  lacked_from_ = before;
  return false;
}

std::string Migrations::in_tool_syntax(const std::string& message) const {
  return migration::in_words_of(format_, message);
}

std::string Migrations::failure_text(const StepId& step, const applier::StepFailed& failed) const {
  std::string text = in_tool_syntax(failed.message) + stale_steps_advice(request_.dialect, directory_, step);
  if (migration::is_stopped_by_guard(failed.statement, failed.sql_state))
    text += guard_advice(directory_, step, migration::guard_cause_of(failed.cause), options_.command_flags);
  if (!failed.exists) return text;
  text += "\nIf the database already has every change of this migration, record it without running it: " +
          migration::suggest(migration::suggested::kHistoryMarkApplied, options_.command_flags, {step.value});
  if (history_empty_ && directory_.size() > 1 && same_id(step, directory_.front().id)) {
    text += "\nIf the database was loaded from a dump, name the last migration that it has: " +
            migration::suggest(migration::suggested::kHistoryAdopt, options_.command_flags, {"--at", "ID"});
  }
  return text;
}

Result<history::Snapshot> Migrations::read_history() {
  auto snapshot = SYZYGY_TRY(target_->snapshot());
  SYZYGY_TRY(accept_history(snapshot));
  return snapshot;
}

Result<CurrentPlan> Migrations::read_plan() {
  auto snapshot = SYZYGY_TRY(target_->snapshot());
  return plan_for(std::move(snapshot));
}

Result<CurrentPlan> Migrations::read_remaining_plan() {
  auto snapshot = SYZYGY_TRY(read_history());
  auto plan = SYZYGY_TRY(migration::make_plan(directory_, applied_steps_for(directory_, snapshot, *target_),
                                              migration::for_both_stages(request_)));
  return CurrentPlan{std::move(snapshot), std::move(plan)};
}

Result<CurrentPlan> Migrations::read_plan_to_apply() {
  auto snapshot = target_->snapshot();
  // Reading comes first because each call costs round trips, and most runs find the tables in place.
  if (snapshot && (!snapshot->prepared || snapshot->id.empty())) {
    SYZYGY_TRY(target_->prepare());
    snapshot = target_->snapshot();
  }
  if (!snapshot) return std::unexpected(snapshot.error());
  auto current = SYZYGY_TRY(plan_for(std::move(*snapshot)));
  SYZYGY_TRY(check_java(current.snapshot));
  SYZYGY_TRY(check_applicable(current.plan));
  return current;
}

Result<void> Migrations::check_applicable(const migration::MigrationPlan& plan) {
  if (leads_tenants_ && !may_lead_ && !plan.steps.empty()) {
    return failure(ErrorCode::kFailedPrecondition, "TENANTS_MISSING",
                   describe() +
                       " is the lead of tenants, which this run would leave behind. Nothing was applied. Set tenants "
                       "in syzygy.toml, or SYZYGY_TENANTS." +
                       (local_ ? "" : "\nIf it no longer has tenants, run: " + options_.rebind_command));
  }
  if (followers_ != nullptr) SYZYGY_TRY(followers_->admit(*this, plan));
  SYZYGY_TRY(migration::check_stage_order(plan, options_.command_flags));
  return migration::check_tool_steps(plan, directory_, tool_rules_);
}

Result<void> Migrations::check_java(const history::Snapshot& snapshot) const {
  return check_no_pending_java(java_, directory_, snapshot, request_);
}

Result<void> Migrations::await_replicas(const Context& context) {
  return target_->await_replicas([&](const applier::Progress& progress) { context.reporter.info(progress.text); },
                                 context.quit);
}

Result<void> Migrations::accept_history(const history::Snapshot& snapshot) {
  history_empty_ = snapshot.applied.empty();
  tables_unrecorded_ = snapshot.tables_unrecorded;
  leads_tenants_ = snapshot.leads_tenants;
  migration::match_history(directory_, history::applied_steps(snapshot));
  corrected_ = !migration::harmless_corrections(directory_, history::applied_steps(snapshot)).empty();
  if (auto refusal = applier::refuses_other_name(target_->describe(), options_, snapshot.target)) {
    return std::unexpected(*refusal);
  }
  const auto refuse_schema = [&](Error refusal) {
    if (refusal.reason == "SCHEMA_EMPTIED" && (is_tenant_ || files_ != nullptr || leads_tenants_))
      refusal.message = emptied_among_tenants(is_tenant_, options_.command_flags);
    return std::unexpected(std::move(refusal));
  };
  if (auto refusal = refuses_other_schema(snapshot)) return refuse_schema(*refusal);
  if (auto refusal = applier::refuses_emptied_schema(target_->describe(), options_, snapshot, directory_))
    return refuse_schema(*refusal);
  SYZYGY_TRY(migration::check_not_squashed(directory_, history::applied_steps(snapshot)));
  if (auto refusal = applier::refuses_unadopted(snapshot, known(), options_.command_flags))
    return std::unexpected(*refusal);
  return {};
}

Result<CurrentPlan> Migrations::plan_for(history::Snapshot snapshot) {
  SYZYGY_TRY(accept_history(snapshot));
  auto made = SYZYGY_TRY(plan(snapshot, options_.command_flags));
  return CurrentPlan{std::move(snapshot), std::move(made)};
}

}  // namespace syzygy::workflow
