// first_deployment.h - detects an application's first deployment to a database.
//
// In that case no old code is running, so a pre-deploy plan can apply both stages. The database may contain objects of
// extensions, other tools or other applications; what matters is whether the migrations change any of them. Pure.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "migration/sql/analysis.h"
#include "migration/sql/statements.h"

namespace syzygy::migration {

// An existing table, view, type or function that does not belong to the system, an extension or Syzygy.
struct ExistingObject {
  std::string schema;
  std::string name;
  bool seen = true;  // visible to the migrating session without its schema
};

// The state of a target whose history is empty, or whose first deployment is still in progress.
struct FirstDeployment {
  // A first deployment has started and none has succeeded since, so the objects that it created do not count.
  bool in_progress = false;
  std::vector<ExistingObject> existing_objects;  // not read if `in_progress`
};

class ExistingObjects {
 public:
  explicit ExistingObjects(const std::vector<ExistingObject>& things);

  // Whether the statements change any of the objects. Opaque code is assumed to change whatever it names; a mere
  // reference is not a change.
  [[nodiscard]] bool changed_by(const std::vector<Statement>& statements, const std::vector<Analysis>& analyses) const;

 private:
  [[nodiscard]] bool exists(const ObjectName& object, bool any_schema) const;
  [[nodiscard]] bool changed_by(const Action& action, std::string_view statement, bool any_schema) const;
  [[nodiscard]] bool named_in(std::string_view text) const;

  std::map<std::string, std::vector<ExistingObject>> by_name_;  // lowercase, like `schemas_`
  std::set<std::string> schemas_;
};

}  // namespace syzygy::migration
