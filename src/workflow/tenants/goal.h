// goal.h - the steps that every tenant must have, and how a tenant's history differs from them. Pure.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "migration/source/order.h"
#include "workflow/pending/migration_files.h"
#include "workflow/tenants/survey.h"

namespace syzygy::workflow {

// Whether two checksums can belong to the same migration, as written or in steps. An unknown one agrees with any.
bool checksums_agree(const std::string& left, const std::string& right);

// Applied steps, in their order and by ID.
class StepSet {
 public:
  explicit StepSet(std::vector<migration::AppliedStep> rows);

  // The step's row, or that of its migration if that ran as written. Null if there is neither.
  [[nodiscard]] const migration::AppliedStep* find(const StepId& id) const;
  [[nodiscard]] bool contains(const StepId& id) const { return find(id) != nullptr; }
  // The row of a baseline, or else that with the lowest ID, other than a repeatable migration's. Null if there is none.
  [[nodiscard]] const migration::AppliedStep* start() const;
  [[nodiscard]] const std::vector<migration::AppliedStep>& rows() const { return rows_; }

 private:
  std::vector<migration::AppliedStep> rows_;
  std::map<StepId, std::size_t, migration::IdOrder> positions_;
};

// Changes `rows` as applying the step would.
void take_step(std::vector<migration::AppliedStep>& rows, const Step& step);

struct Standing {
  std::optional<StepId> lacks;    // the first step that it lacks
  bool lacks_pre_deploy = false;  // so a release that the lead permits may fail there
  bool has_other_text = false;    // of a step
  bool lacks_record = false;      // that the lead has made ahead in another tool's table
  std::vector<StepId> surplus;    // applied there, but not in the lead
  std::vector<StepId> surplus_post_deploy;
  std::vector<StepId> surplus_records;
};

struct LeadSteps {
  std::vector<migration::AppliedStep> applied;
  std::vector<StepId> recorded_ahead;  // and not applied
  StepId tried;                        // some tenants may have this step, and the lead does not; may be empty
};

class Goal {
 public:
  Goal(LeadSteps lead, std::shared_ptr<const MigrationFiles> files);
  Goal(const Goal&) = delete;
  Goal& operator=(const Goal&) = delete;

  [[nodiscard]] const StepSet& steps() const { return steps_; }
  [[nodiscard]] const std::vector<StepId>& recorded_ahead() const { return recorded_ahead_; }
  [[nodiscard]] const std::shared_ptr<const MigrationFiles>& files() const { return files_; }
  // Those files, with the lead's IDs.
  [[nodiscard]] const std::vector<migration::Migration>& directory() const { return directory_; }
  // The lead's steps whose text the files lack, except those that a squash has replaced.
  [[nodiscard]] const std::vector<StepId>& unknown() const { return unknown_; }

  // Whether a tenant with these steps must have the migration.
  [[nodiscard]] bool wants(const StepId& id, const StepSet& tenant) const;
  // The first of unknown() that the tenant lacks and cannot do without. The others have been deleted from the project.
  [[nodiscard]] std::optional<StepId> first_unavailable(const StepSet& tenant) const;
  [[nodiscard]] Standing standing_of(const SurveyedSteps& surveyed) const;

 private:
  void find_baselines();
  void find_unknown();
  [[nodiscard]] bool has_first_file() const;
  [[nodiscard]] bool began_after(const StepId& id, const StepSet& tenant) const;
  [[nodiscard]] bool is_deleted(const StepId& id) const;
  void add_lacked(const StepSet& tenant, Standing& standing) const;

  StepSet steps_;
  std::vector<StepId> recorded_ahead_;
  StepId tried_;
  std::shared_ptr<const MigrationFiles> files_;
  std::vector<migration::Migration> directory_;
  migration::DirectoryOrder order_;               // of directory_
  std::set<StepId, migration::IdOrder> implied_;  // baselines that the lead has passed, and what its own has replaced
  std::vector<StepId> unknown_;
};

}  // namespace syzygy::workflow
