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
#include "migration/source/formats.h"
#include "migration/sql/analysis/name_uses.h"

namespace syzygy::migration {

inline constexpr const char* kSharedObject = "SHARED_OBJECT";  // the reason of such an error

// A tenant's application is called like its schema, with this prefix if another application has that name.
inline constexpr std::string_view kTenantApplicationPrefix = "tenant://";
std::string schema_of_tenant(std::string_view application);

// Flyway's ${flyway:defaultSchema} is each tenant's own schema, but in the lead's text it looks like the lead's name.
// This maps each statement that has it to a text in which the two can be told apart.
using OwnSchemaTexts = std::map<std::string, std::string>;

// In this file, the kind of every ObjectName is as in NameUse.
struct TenantLayout {
  std::string lead = {};
  std::string own = {};                    // in which the steps run
  std::set<std::string> tenants = {};      // the other schemas that get the migrations
  std::set<std::string> listed_from = {};  // the shared tables that list the tenants: "public.customers"
  std::set<ObjectName> created = {};       // unqualified, by any migration; needed only for the lead
  OwnSchemaTexts own_schema_texts = {};    // likewise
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
  std::optional<Diagnostic> crossed_by(const PlannedStep& written);

 private:
  struct Crossing {
    std::string problem;
    std::string fix;
  };

  [[nodiscard]] bool replaces_path(const Action& action) const;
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

// The step's first statement that runs without an error, but whose effect leaves or skips a tenant: a routine with a
// fixed search_path, or a search of the catalog that also finds other tenants' objects. Unlike a crossing of
// TenantBoundary, it must not stop the replay of an applied migration, which a later one may have repaired.
std::optional<Diagnostic> silent_crossing(const PlannedStep& written, const TenantLayout& layout);

// The script's statements and analyses, for TenantBoundary. None if it cannot be read.
PlannedStep unplanned_step(const StepId& id, const Script& script);
// Likewise. A plan's analyses have the schemas that the project's settings imply.
PlannedStep with_written_names(PlannedStep step);
// For TenantLayout.
OwnSchemaTexts own_schema_texts(const Listing& listing, SourceOptions source);
std::set<ObjectName> created_by(const std::vector<Migration>& directory, const OwnSchemaTexts& texts);
std::set<std::string> tables_read_by(std::string_view query);

// Whether the migration has -- syzygy:allow-shared, or is named by the setting allow_shared.
bool may_use_shared(const Migration& migration, Direction direction, const std::vector<std::string>& setting);

}  // namespace syzygy::migration
