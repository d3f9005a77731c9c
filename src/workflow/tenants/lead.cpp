#include "workflow/tenants/lead.h"

#include <algorithm>
#include <utility>

#include "migration/source/step_identity.h"
#include "workflow/tenants/stored_directory.h"

namespace syzygy::workflow {

Result<std::unique_ptr<applier::TargetSession>> open_session(const Context& context) {
  db::TargetOptions options = target_options(context);
  options.replicas.clear();
  auto driver = SYZYGY_TRY(db::postgres_driver(context.config.database, options));
  auto replicas = SYZYGY_TRY(applier::Replicas::open(options));
  return std::make_unique<applier::TargetSession>(std::move(driver), std::move(replicas), std::move(options));
}

Lead::Lead(const Context& context, Migrations& migrations, std::unique_ptr<applier::TargetSession> session)
    : context_(context),
      target_(migrations.target()),
      files_(migrations.files()),
      session_(std::move(session)),
      table_(session_->db(), context.config.application) {}

Result<void> Lead::refresh(const history::RunInfo* run) {
  const auto read = [&]() -> db::Sql<LeadPosition> {
    const bool has_tables = snapshot_.prepared || SYZYGY_TRY(session_->db().find_own_tables(true)).schema;
    return has_tables ? table_.position() : LeadPosition{};
  };
  LeadPosition now = SYZYGY_TRY(session_->with_retries<LeadPosition>("read the lead's history", read));
  if (!is_current_ || now != position_) goal_.reset();
  if (!is_current_ || now.revision != position_.revision) snapshot_ = SYZYGY_TRY(target_.snapshot());
  position_ = std::move(now);
  is_current_ = true;
  if (run == nullptr || (run->token == position_.token && run->incarnation == position_.incarnation)) return {};
  return failure(ErrorCode::kAborted, kLeadClaimLost, "another run has claimed the lead, and migrates the tenants");
}

bool Lead::has_reverted(const StepId& id) const {
  return std::ranges::any_of(snapshot_.recent, [&](const Step& step) {
    return step.direction == Direction::kDown && migration::belongs_to(id, step.id);
  });
}

std::optional<Step> Lead::unfinished_revert() const {
  const auto& announced = position_.announced;
  return announced && announced->step.direction == Direction::kDown ? std::optional(announced->step) : std::nullopt;
}

std::optional<Step> Lead::imminent_step() const {
  const auto& announced = position_.announced;
  const bool is_imminent = announced && announced->is_final && !history::is_done(snapshot_, announced->step);
  return is_imminent ? std::optional(announced->step) : std::nullopt;
}

LeadSteps Lead::steps_after(const std::optional<Step>& next) const {
  LeadSteps steps;
  steps.applied = history::applied_steps(snapshot_);
  if (const auto revert = unfinished_revert()) take_step(steps.applied, *revert);
  if (next) take_step(steps.applied, *next);
  if (!next && position_.announced) steps.tried = position_.announced->step.id;
  const StepSet applied(steps.applied);
  for (const StepId& id : snapshot_.recorded_ahead) {
    if (!applied.contains(id)) steps.recorded_ahead.push_back(id);
  }
  return steps;
}

Result<std::shared_ptr<const Goal>> Lead::goal(const std::optional<Step>& next) {
  if (goal_ != nullptr && next == goal_after_) return goal_;
  goal_ = SYZYGY_TRY(with_best_files(steps_after(next), next));
  goal_after_ = next;
  return goal_;
}

// After a rollback and a fix on the older branch, neither this release nor the stored directory has every step.
Result<std::shared_ptr<const Goal>> Lead::with_best_files(const LeadSteps& steps, const std::optional<Step>& next) {
  auto best = std::make_shared<const Goal>(steps, files_);
  // A revert needs this release's down migrations.
  if (best->unknown().empty() || !context_.config.revert_to.empty()) return best;
  const std::string text =
      SYZYGY_TRY(session_->with_retries<std::string>("read the stored migrations", [&] { return table_.directory(); }));
  const migration::Listing& own = files_->listing;
  const auto stored = text.empty() ? std::nullopt : decode_directory(text, own);
  if (!stored) return best;
  const auto shortfall = [&](const Goal& candidate) {
    return std::pair(next && std::ranges::count(candidate.unknown(), next->id) > 0, candidate.unknown().size());
  };
  const migration::SourceOptions source = source_options(context_.config, nullptr);
  for (const migration::Listing& listing : {*stored, with_files_of(own, *stored), with_files_of(*stored, own)}) {
    auto files = read_migration_files(listing, source);
    if (!files) continue;
    auto other = std::make_shared<const Goal>(steps, std::make_shared<const MigrationFiles>(std::move(*files)));
    if (shortfall(*other) < shortfall(*best)) best = std::move(other);
    if (best->unknown().empty()) break;
  }
  return best;
}

Result<void> Lead::publish(const history::RunInfo* run, const std::optional<Step>& next) {
  const std::string stored = SYZYGY_TRY(
      session_->with_retries<std::string>("read the stored migrations", [&] { return table_.directory_index(); }));
  SYZYGY_TRY(refresh(run));  // afterwards, so that the goal is no older than what it replaces
  const auto wanted = SYZYGY_TRY(goal(next ? next : imminent_step()));
  const bool stores = context_.config.revert_to.empty() && improves_on(*wanted, stored);
  if (!stores && snapshot_.leads_tenants) return {};
  const auto write_both = [&]() -> db::Sql<void> {
    if (!snapshot_.leads_tenants) {
      SYZYGY_TRY(
          session_->ledger().write_audit({std::string(history::kLeadEntry), StepId{}, "tenants follow this history",
                                          actor_of(context_.config), "", Instant{}, position_.token}));
    }
    if (!stores) return {};
    return table_.write_directory(directory_index(*wanted), encode_directory(wanted->files()->listing),
                                  run == nullptr ? std::optional(stored) : std::nullopt);
  };
  SYZYGY_TRY(write(run, "store the migrations for new tenants", write_both));
  snapshot_.leads_tenants = true;
  return {};
}

Result<void> Lead::announce(const history::RunInfo* run, const std::optional<Announcement>& announced) {
  return write(run, "announce the step to the tenants", [&] { return table_.write_announcement(announced); });
}

Result<void> Lead::write(const history::RunInfo* run, std::string_view doing,
                         const std::function<db::Sql<void>()>& body) {
  auto written = session_->with_retries<void>(doing, [&]() -> db::Sql<void> {
    SYZYGY_TRY(session_->db().begin_write());
    SYZYGY_TRY(table_.prepare());
    if (run != nullptr) SYZYGY_TRY(session_->ledger().require_claim(*run));
    SYZYGY_TRY(body());
    return session_->db().commit();
  });
  if (!written) SYZYGY_TRY(refresh(run));  // a lost claim is the better explanation
  return written;
}

}  // namespace syzygy::workflow
