// first_deployment.h - detects an application's first deployment to a database.
//
// In that case a pre-deploy plan can apply both stages, up to the first migration that old code may lack. The database
// may contain objects of extensions, other tools or other applications; what matters is whether the migrations change
// any of them. Pure.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "migration/sql/analysis.h"
#include "migration/sql/text/statements.h"

namespace syzygy::migration {

// An existing table, view, type or function that does not belong to the system, an extension or Syzygy.
struct ExistingObject {
  std::string schema;
  std::string name;
  bool seen = true;  // visible to the migrating session without its schema
};

// A migration that another application of the database has applied.
struct ForeignStep {
  StepId id;
  std::string checksum;  // its first digits, which do not depend on placeholders; empty if unknown
};

// The state of a target whose history is empty, or whose first deployment is still in progress.
struct FirstDeployment {
  // A first deployment has started and none has succeeded since, so the objects that it created do not count.
  bool in_progress = false;
  std::vector<ExistingObject> existing_objects;  // not read if `in_progress`
  // What the other applications have applied. Those that began with the same migration share one list.
  std::vector<std::vector<ForeignStep>> other_histories = {};
  std::optional<StepId> lacked_from = {};  // a running release lacks this migration
};

class ExistingObjects {
 public:
  // `has_siblings`: other schemas have these migrations too, and so objects of the same names. An object outside the
  // search path then counts only for a statement that names its schema.
  ExistingObjects(const std::vector<ExistingObject>& things, bool has_siblings);

  // Whether the statements change any of the objects. Opaque code is assumed to change whatever it names; a mere
  // reference is not a change.
  [[nodiscard]] bool changed_by(const std::vector<Statement>& statements, const std::vector<Analysis>& analyses) const;

 private:
  [[nodiscard]] bool exists(const ObjectName& object, bool any_schema) const;
  [[nodiscard]] bool changed_by(const Action& action, std::string_view statement, bool any_schema) const;
  [[nodiscard]] bool named_in(std::string_view text) const;

  std::map<std::string, std::vector<ExistingObject>> by_name_;  // lowercase, like `schemas_`
  std::set<std::string> schemas_;
  bool has_siblings_;
};

}  // namespace syzygy::migration
