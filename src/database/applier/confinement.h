// confinement.h - keeps the steps of one tenant, or of the lead, within its schema.
//
// admit() resolves the names of a whole plan before it starts, and prepare() those of a step just before it runs. What
// no name shows, such as dynamic SQL or a cascade, the server checks before a transactional step commits. Nothing
// happens until admit() is called.
#pragma once

#include <optional>
#include <set>
#include <span>

#include "applier/target_session.h"
#include "migration/tenants/boundary.h"

namespace syzygy::applier {

class Confinement {
 public:
  explicit Confinement(TargetSession& session) : session_(session) {}

  // The migrations in `exempt` may use shared objects. Error: SHARED_OBJECT.
  Result<void> admit(migration::TenantLayout layout, std::set<StepId> exempt,
                     std::span<const migration::PlannedStep> steps);

  // The step to run instead, if a statement has to be told its schema. Error: SHARED_OBJECT.
  Result<std::optional<migration::PlannedStep>> prepare(const migration::PlannedStep& step);

  // Deferred, around the statements of the prepared step.
  db::Sql<void> watch();
  db::Sql<void> check();

  // Deferred, also without admit(): at the end of every transaction, and before tables are chosen for keeping triggers.
  // Once a tenant's schema has been dropped, the server finds the tables of its statements in the next schema of the
  // search path, which may be the lead's.
  db::Sql<void> require_own_schema();

 private:
  Result<migration::NamedObjects> resolve(std::span<const migration::PlannedStep> steps);
  [[nodiscard]] bool is_exempt(const migration::PlannedStep& step) const;

  TargetSession& session_;
  std::optional<migration::TenantLayout> layout_;
  std::set<StepId> exempt_;
  std::optional<StepId> watched_;  // the migration of the prepared step, if the server is to check it
};

}  // namespace syzygy::applier
