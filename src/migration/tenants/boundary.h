// boundary.h - finds the statements that would leave a tenant's schema, by resolving their names. Pure.
//
// A migration runs once in each schema. It may read and reference a shared object, but not change it, and it may not
// use another schema's copy of an object that every tenant has. What cannot be resolved with certainty passes.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "migration/plan/plan.h"
#include "migration/rules/diagnostics/diagnostic.h"
#include "migration/sql/analysis/name_uses.h"

namespace syzygy::migration {

inline constexpr const char* kSharedObject = "SHARED_OBJECT";  // the reason of such an error

// In this file, the kind of every ObjectName is as in NameUse.
struct TenantLayout {
  std::string lead = {};
  std::string own = {};                    // in which the steps run
  std::set<std::string> tenants = {};      // the other schemas that get the migrations
  std::set<std::string> listed_from = {};  // the shared tables that list the tenants: "public.customers"
  std::set<ObjectName> created = {};       // unqualified, by any migration; needed only for the lead
};

// What the database has under the names that some steps use.
struct NamedObjects {
  enum class Origin : std::uint8_t { kStatement, kMaybeImplicit /* an index or sequence */, kExtension };

  std::vector<std::string> path = {};
  std::map<ObjectName, Origin> objects = {};
  bool shows_tenants = false;  // it covers all schemas, and one of the tenants is not empty
};

class TenantBoundary {
 public:
  // Both must outlive it.
  TenantBoundary(const TenantLayout& layout, const NamedObjects& catalog) : layout_(layout), catalog_(catalog) {}

  // The step's first such statement. Call it for each step in order, because it notes what they create and drop.
  std::optional<Diagnostic> crossed_by(const PlannedStep& step);

 private:
  struct Crossing {
    std::string problem;
    std::string fix;
  };

  [[nodiscard]] std::optional<Crossing> of_qualified(const NameUse& use) const;
  [[nodiscard]] std::optional<Crossing> of_unqualified(const NameUse& use, const Step& step, bool is_conditional) const;
  [[nodiscard]] bool has(const std::string& schema, const ObjectName& object) const;
  [[nodiscard]] bool is_in_every_tenant(const ObjectName& object) const;
  [[nodiscard]] bool is_only_in_lead(const NameUse& use, const Step& step) const;
  void note(const NameUse& use);

  const TenantLayout& layout_;
  const NamedObjects& catalog_;
  std::map<ObjectName, bool> exists_;  // in the own schema, for the names that the steps have created or removed
  bool may_have_any_ = false;          // code has run that can create anything
  bool may_have_implicit_ = false;     // a statement has run that can create an index or sequence without naming it
};

// A warning for each block whose IF EXISTS (SELECT ...) may find the object of another tenant.
std::vector<std::string> catalog_search_warnings(const PlannedStep& step);

// The script's statements and analyses, for TenantBoundary. None if it cannot be read.
PlannedStep unplanned_step(const StepId& id, const Script& script);
// Likewise. A plan's analyses have the schemas that the project's settings imply.
PlannedStep with_written_names(PlannedStep step);
// For TenantLayout.
std::set<ObjectName> created_by(const std::vector<Migration>& directory);
std::set<std::string> tables_read_by(std::string_view query);

// Whether the migration has -- syzygy:allow-shared, or is named by the setting allow_shared.
bool may_use_shared(const Migration& migration, Direction direction, const std::vector<std::string>& setting);

}  // namespace syzygy::migration
