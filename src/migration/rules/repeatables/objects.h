// objects.h - follows the objects of repeatable migrations through the statements of a release.
//
// Refers to the migrations that it is given, which must outlive it. A drop is linear in the number of objects. Pure.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "migration/schema/schema.h"
#include "migration/source/source.h"

namespace syzygy::migration::repeatables {

// A statement of the release.
struct Site {
  const Migration* migration = nullptr;
  Statement statement;
};

struct Object {
  Action creation;                  // the latest
  const Migration* file = nullptr;  // the repeatable migration that has last created it
  std::vector<ObjectName> needs = {};
  std::vector<std::string> columns = {};  // of a view, in order; empty if they are not known
  std::optional<Site> removed_by = {};

  [[nodiscard]] std::string description() const { return describe(creation.object); }
};

// Whether the action creates an object that outlives the session.
bool creates_lasting(const Action& action);

class Objects {
 public:
  // Notes what a statement of `by` creates, renames or drops. `schema` is that before the statement.
  void apply(const Action& action, const Analysis& analysis, const Site& by, const Schema& schema);

  // The object that the action creates, even if it is removed now; nullptr if no repeatable migration has created it.
  [[nodiscard]] const Object* find(const Action& creation) const;
  // The existing objects because of which PostgreSQL rejects the action.
  [[nodiscard]] std::vector<const Object*> blocking(const Action& action, const Analysis& analysis,
                                                    const Schema& schema) const;
  // Including the removed ones that `schema` still has.
  [[nodiscard]] std::vector<const Object*> users_of(const Action& on_column, const Schema& schema) const;
  // Directly or not.
  [[nodiscard]] std::vector<const Object*> needed_by(const Object& object) const;
  [[nodiscard]] const std::map<std::string, Object>& all() const { return objects_; }

 private:
  void create(const Action& action, const Analysis& analysis, const Migration& by);
  void rename(const Action& action, const Site& by);
  void drop(const Action& action, const Site& by, const Schema& schema);
  void remove_dependents(const ObjectName& dropped, const Site& by, const Schema& schema);

  std::map<std::string, Object> objects_;
};

}  // namespace syzygy::migration::repeatables
