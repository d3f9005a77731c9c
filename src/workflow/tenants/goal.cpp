#include "workflow/tenants/goal.h"

#include <algorithm>
#include <ranges>
#include <span>
#include <utility>

#include "base/repeatable.h"
#include "migration/plan/applied_steps.h"
#include "migration/source/step_identity.h"

namespace syzygy::workflow {
namespace {

bool are_texts_of_one_file(const StepId& left, const StepId& right) {
  return !repeatable_file(left).empty() && repeatable_file(left) == repeatable_file(right);
}

std::vector<migration::Migration> matched_with(std::vector<migration::Migration> directory, const StepSet& steps) {
  migration::match_history(directory, steps.rows());
  return directory;
}

bool has_text_of(const migration::Migration& file, const migration::AppliedStep& row) {
  // A steps file outlives a change of trailing blanks.
  return checksums_agree(file.up.content, row.content) ||
         (file.steps_file && !file.steps_file->refusal && row.content.starts_with(file.steps_file->source));
}

// For a release that lacks the baseline's file.
bool has_passed_baseline(const StepSet& lead, const StepId& id) {
  return id.value.ends_with(migration::kBaselineSuffix) &&
         lead.contains(StepId{std::string(migration::without_baseline_suffix(id.value))});
}

}  // namespace

bool checksums_agree(const std::string& left, const std::string& right) {
  return left.empty() || right.empty() || migration::same_file(left, right) || migration::is_step_of(left, right) ||
         migration::is_step_of(right, left);
}

StepSet::StepSet(std::vector<migration::AppliedStep> rows) : rows_(std::move(rows)) {
  for (std::size_t i = 0; i < rows_.size(); ++i) positions_.emplace(rows_[i].id, i);
}

const migration::AppliedStep* StepSet::find(const StepId& id) const {
  if (const auto own = positions_.find(id); own != positions_.end()) return &rows_[own->second];
  const auto first = positions_.find(migration::migration_id(id));
  if (first == positions_.end()) return nullptr;
  const migration::AppliedStep& row = rows_[first->second];
  return migration::read_step_checksum(row.content) ? nullptr : &row;
}

const migration::AppliedStep* StepSet::start() const {
  // `history mark-applied` can add a row below the baseline.
  for (const migration::AppliedStep& row : rows_) {
    if (row.id.value.ends_with(migration::kBaselineSuffix)) return &row;
  }
  for (const auto& [id, position] : positions_) {
    if (repeatable_file(id).empty()) return &rows_[position];
  }
  return nullptr;
}

void take_step(std::vector<migration::AppliedStep>& rows, const Step& step) {
  const bool is_up = step.direction == Direction::kUp;
  std::erase_if(rows, [&](const migration::AppliedStep& row) {
    return is_up ? same_id(row.id, step.id) || are_texts_of_one_file(row.id, step.id)
                 : migration::belongs_to(row.id, step.id);
  });
  if (is_up) rows.push_back({step.id, step.content, step.stage});
}

Goal::Goal(LeadSteps lead, std::shared_ptr<const MigrationFiles> files)
    : steps_(std::move(lead.applied)),
      recorded_ahead_(std::move(lead.recorded_ahead)),
      tried_(std::move(lead.tried)),
      files_(std::move(files)),
      directory_(matched_with(files_->directory, steps_)),
      order_(directory_) {
  find_baselines();
  find_unknown();
}

void Goal::find_baselines() {
  std::vector<StepId> lacked;
  for (const migration::Migration& file : directory_) {
    const bool is_applied = steps_.contains(file.id);
    if (!file.baseline) {
      if (!is_applied) lacked.push_back(file.id);
    } else if (is_applied) {
      implied_.insert(lacked.begin(), lacked.end());
      lacked.clear();
    } else if (lacked.empty() && !steps_.rows().empty()) {
      implied_.insert(file.id);
    }
  }
}

// A squash replaces the earlier migrations only once the lead has it.
bool Goal::has_first_file() const {
  const StepId& first = directory_.front().id;
  return steps_.contains(first) || implied_.contains(first);
}

void Goal::find_unknown() {
  const auto half_finished = migration::whole_migrations(directory_, steps_.rows()).half_finished;
  for (const migration::AppliedStep& row : steps_.rows()) {
    const StepId id = migration::migration_id(row.id);
    const migration::Migration* file = order_.find(row.id);
    if (file == nullptr) file = order_.find(id);
    const bool is_squashed = file == nullptr && order_.precedes(row.id, directory_.front().id) && has_first_file();
    // Without its steps file, a migration would run further than it has in the lead.
    const bool is_known = file != nullptr && has_text_of(*file, row) && (file->step > 0 || !half_finished.contains(id));
    if (!is_known && !is_squashed) unknown_.push_back(row.id);
  }
  for (const StepId& id : recorded_ahead_) {
    if (order_.find(id) == nullptr) unknown_.push_back(id);
  }
}

// Whether the tenant was created from a later release's squash or baseline, which contains that migration.
bool Goal::began_after(const StepId& id, const StepSet& tenant) const {
  const migration::AppliedStep* start = tenant.start();
  if (start == nullptr || order_.find(start->id) != nullptr) return false;
  if (!repeatable_file(id).empty() || !order_.precedes(id, start->id)) return false;
  if (start->id.value.ends_with(migration::kBaselineSuffix)) return true;
  // A migration with a low ID may also have been merged late.
  const migration::AppliedStep* replaced = steps_.find(id);
  const migration::AppliedStep* squash = steps_.find(start->id);
  return replaced != nullptr && squash != nullptr && replaced < squash;
}

bool Goal::wants(const StepId& id, const StepSet& tenant) const {
  // The earlier text may be unable to replace the one that a failed run has left.
  if (are_texts_of_one_file(id, tried_) && tenant.contains(tried_)) return false;
  return (steps_.contains(id) || implied_.contains(id)) && !began_after(id, tenant);
}

// Otherwise the files are older than the step.
bool Goal::is_deleted(const StepId& id) const {
  if (!repeatable_file(id).empty()) {
    return std::ranges::none_of(directory_,
                                [&](const migration::Migration& file) { return are_texts_of_one_file(file.id, id); });
  }
  if (order_.precedes(id, directory_.front().id)) return has_first_file();
  const auto is_later = [&](const migration::Migration& file) {
    return !file.repeatable && order_.precedes(id, file.id);
  };
  return order_.find(migration::migration_id(id)) == nullptr && std::ranges::any_of(directory_, is_later);
}

std::optional<StepId> Goal::first_unavailable(const StepSet& tenant) const {
  for (const StepId& id : unknown_) {
    if (!tenant.contains(id) && wants(id, tenant) && !is_deleted(id)) return id;
  }
  return std::nullopt;
}

void Goal::add_lacked(const StepSet& tenant, Standing& standing) const {
  const auto add = [&](const StepId& id) {
    const migration::AppliedStep* row = steps_.find(id);
    standing.lacks = id;
    standing.lacks_pre_deploy |= row == nullptr || row->stage != Stage::kPostDeploy;
  };
  if (const auto unavailable = first_unavailable(tenant)) add(*unavailable);
  for (const migration::Migration& file : std::views::reverse(directory_)) {
    const bool is_applied = tenant.contains(file.id);
    if (file.baseline && is_applied) break;
    const bool can_run = !file.baseline || tenant.rows().empty();
    if (!is_applied && can_run && wants(file.id, tenant)) add(file.id);
  }
  // The files may have a migration as written, of which the tenant has run only some steps.
  for (const migration::AppliedStep& row : steps_.rows()) {
    if (!standing.lacks && !tenant.contains(row.id) && tenant.contains(migration::migration_id(row.id))) add(row.id);
  }
}

Standing Goal::standing_of(const SurveyedSteps& surveyed) const {
  const StepSet tenant(surveyed.applied);
  Standing standing;
  add_lacked(tenant, standing);
  for (const migration::AppliedStep& row : tenant.rows()) {
    if (const migration::AppliedStep* of_lead = steps_.find(row.id)) {
      standing.has_other_text |= !checksums_agree(row.content, of_lead->content);
    } else if (!implied_.contains(row.id) && !has_passed_baseline(steps_, row.id) &&
               !order_.precedes(row.id, directory_.front().id)) {
      standing.surplus.push_back(row.id);
      if (row.stage == Stage::kPostDeploy) standing.surplus_post_deploy.push_back(row.id);
    }
  }
  for (const StepId& id : recorded_ahead_) {
    const bool is_listed = tenant.contains(id) || std::ranges::count(surveyed.recorded_ahead, id) > 0;
    standing.lacks_record |= !is_listed && order_.find(id) != nullptr;
  }
  for (const StepId& id : surveyed.recorded_ahead) {
    if (!steps_.contains(id) && std::ranges::count(recorded_ahead_, id) == 0) standing.surplus_records.push_back(id);
  }
  return standing;
}

}  // namespace syzygy::workflow
