#include "migration/schema/search_path.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "migration/sql/builtins.h"

namespace syzygy::migration {
namespace {

class Path {
 public:
  Path(const Schema& before, std::string_view own) : before_(before), own_(own) { begin(); }

  void qualify(Analysis& analysis) {
    for (Action& action : analysis.actions) qualify(action);
    for (ObjectName& name : analysis.names) look_for(name);
  }

 private:
  void begin() {
    begins_ = !own_.empty();
    schemas_.clear();
    if (begins_) schemas_ = {own_, "public"};
  }

  void set(const std::vector<std::string>& path) {
    if (path.empty()) return begin();  // TO DEFAULT
    begins_ = false;
    schemas_.clear();
    for (const std::string& schema : path) {
      if (schema != "$user" && !schema.empty()) schemas_.push_back(schema);
    }
    if (schemas_.size() == 1 && schemas_.front() == "public") schemas_.clear();
  }

  void qualify(Action& action) {
    if (action.is<op::ResetAll>() || sets(action, "search_path")) {
      const std::vector<std::string> path =
          action.is<op::Set>() ? action.get<op::Set>().search_path : std::vector<std::string>();
      if (!is_set_local(action)) lasting_ = path;
      return set(path);
    }
    if (action.is<op::Commit, op::Rollback>()) {
      for (const std::string& table : until_commit_) temporary_.erase(table);
      until_commit_.clear();
      return set(lasting_);
    }
    look_for(action.on);
    look_for(action.other);
    const bool creates = action.is<op::Create>();
    if (!action.on.name.empty()) {
      if (action.object.schema.empty()) action.object.schema = action.on.schema;  // it is in its table's schema
    } else if (creates) {
      create(action);
    } else {
      look_for(action.object);
      if (action.is<op::Drop>()) temporary_.erase(action.object.name);
      if (action.part.empty()) move(action);
    }
    look_for_type(action);
    if (auto* const trigger = action.as<op::CreateTrigger>()) look_for(trigger->function);
    if (auto* const view = action.as<op::View>()) {
      for (ObjectName& relation : view->selection.all_of) look_for(relation);
    }
    auto* const whole = action.as<op::Parts>();
    if (whole == nullptr) return;
    for (Action& part : whole->parts) {
      look_for_type(part);
      const bool of_it = action.object.kind == ObjectKind::kTable;
      if (of_it) part.object = action.object;
      look_for(of_it ? part.other : part.object);
    }
  }

  // Records the object under its new name.
  void move(const Action& action) {
    const ObjectName moved = name_after(action);
    if (moved != action.object) made_.insert(key_of(moved));
    if (moved.schema == "pg_temp" && temporary_.erase(action.object.name) != 0) temporary_.insert(moved.name);
  }

  void create(Action& action) {
    if (action.temporary) {
      temporary_.insert(action.object.name);
      const auto* const table = action.as<op::CreateTable>();
      if (table != nullptr && table->ends_at_commit) until_commit_.insert(action.object.name);
      return;
    }
    ObjectName& object = action.object;
    if (object.schema.empty() && !schemas_.empty() && stands_in_schema(object.kind)) object.schema = schemas_.front();
    made_.insert(key_of(object));
  }

  void look_for(ObjectName& name) const {
    if (name.name.empty() || !name.schema.empty() || !stands_in_schema(name.kind)) return;
    if (is_relation(name.kind) && temporary_.contains(name.name)) {
      name.schema = "pg_temp";
      return;
    }
    if (schemas_.size() == 1) name.schema = schemas_.front();
    for (const std::string& schema : schemas_) {
      const ObjectName there{name.kind, schema, name.name};
      if (!made_.contains(key_of(there)) && !before_.exists(there)) continue;
      name.schema = schema;
      return;
    }
    if (begins_) name.schema = own_;
  }

  // Qualifies a column's type if a migration created it.
  void look_for_type(Action& action) const {
    auto* const column = action.as<op::ColumnType>();
    if (column == nullptr) return;
    const ObjectName type = type_named(column->type);
    if (schemas_.empty() || !type.schema.empty()) return;
    for (const std::string& schema : schemas_) {
      const ObjectName there{type.kind, schema, type.name};
      if (!made_.contains(key_of(there)) && !before_.exists(there)) continue;
      if (schema != "public") column->type.insert(0, schema + ".");
      return;
    }
  }

  static bool stands_in_schema(ObjectKind kind) {
    return kind != ObjectKind::kSchema && kind != ObjectKind::kExtension && kind != ObjectKind::kDatabase &&
           kind != ObjectKind::kRole;
  }

  const Schema& before_;
  const std::string own_;
  bool begins_ = false;                 // the path is still the session's initial one
  std::vector<std::string> schemas_;    // empty: the default
  std::vector<std::string> lasting_;    // ignoring SET LOCAL
  std::set<std::string> temporary_;     // tables
  std::set<std::string> until_commit_;  // of these
  std::set<std::string> made_;          // by this migration so far
};

// A statement that writes rows also has the effects of the directory's own functions that it calls. These can be
// identified only after names are qualified. Other functions are assumed to have no side effects.
class OwnCalls {
 public:
  explicit OwnCalls(const Schema& before) : before_(before) {}

  void add_to(Analysis& analysis) {
    if (calls_rare_builtin(analysis)) add_namesakes(analysis);  // first, because `made_` points into the actions
    for (const Action& action : analysis.actions) {
      const bool creates = action.is<op::Create>();
      if (creates && action.object.kind == ObjectKind::kFunction) made_.emplace(key_of(action.object), &action);
    }
    if (std::ranges::all_of(analysis.actions, writes_rows)) add_changing_calls(analysis);
    for (const Action& action : analysis.actions) {
      if (action.is<op::Opaque>() && action.object.kind == ObjectKind::kFunction && has_rare_builtin(action.object))
        analysis.rare_builtins.push_back(function_key(action.object));
    }
  }

 private:
  static constexpr int kCallsMax = 256;  // followed per function; beyond that it may change anything

  static bool writes_rows(const Action& action) { return action.is<op::Write, op::AsQuery, op::SelectInto>(); }

  void add_changing_calls(Analysis& analysis) {
    for (const ObjectName& name : analysis.names) {
      looked_ = 0;
      if (name.kind != ObjectKind::kFunction || !may_change(name)) continue;
      analysis.actions.emplace_back(op::Call{}, name);
    }
  }

  [[nodiscard]] bool has_rare_builtin(const ObjectName& function) const {
    const auto [first, end] = made_.equal_range(key_of(function));
    if (first == end) return before_.has_rare_builtin(function);
    const auto* const latest = std::prev(end)->second->as<op::CreateRoutine>();
    return latest != nullptr && latest->calls_rare_builtin;
  }

  // A function of the directory may have the name of a built-in one, such as strip or scale.
  void add_namesakes(Analysis& analysis) const {
    for (const ObjectName& name : analysis.names) {
      const bool is_own = name.kind == ObjectKind::kFunction && (made_.contains(key_of(name)) || before_.exists(name));
      if (!is_own || std::erase(analysis.rare_builtins, name.name) == 0) continue;
      if (!analysis.is_block && analysis.actions.front().is<op::Select>()) {
        analysis.actions.front() = Action(op::Call{}, name);
      } else {
        analysis.actions.emplace_back(op::Call{}, name);
      }
    }
  }

  bool may_change(const ObjectName& function) {
    if (++looked_ > kCallsMax) return true;
    const auto changes = [&](const Action& inner) {
      if (!inner.is<op::Opaque>() || inner.object.kind != ObjectKind::kFunction) {
        return !inner.is<op::Session, op::Select>();
      }
      return !same_object(inner.object, function) && may_change(inner.object);
    };
    for (auto [one, end] = made_.equal_range(key_of(function)); one != end; ++one) {
      if (++looked_ > kCallsMax || std::ranges::any_of(parts_of(*one->second), changes)) return true;
    }
    const auto* const body = before_.body_of(function);
    return body != nullptr ? std::ranges::any_of(*body, changes) : before_.exists(function);
  }

  const Schema& before_;
  std::multimap<std::string, const Action*> made_;  // by this migration so far
  int looked_ = 0;
};

// SQLite's two schemas.
void rename_schemas(ObjectName& name) {
  if (name.schema == "main") name.schema.clear();
  if (name.schema == "temp") name.schema = "pg_temp";
}

}  // namespace

void qualify(Dialect dialect, std::vector<Analysis>& migration, const Schema& before, std::string_view own) {
  if (dialect == Dialect::kSqlite) {
    for (Analysis& analysis : migration) {
      for (Action& action : analysis.actions) {
        for (ObjectName* name : {&action.object, &action.on, &action.other}) rename_schemas(*name);
      }
    }
  }
  if (own == "public") own = {};
  const bool needed = !own.empty() || std::ranges::any_of(migration, [](const Analysis& analysis) {
    return std::ranges::any_of(analysis.actions,
                               [](const Action& action) { return action.temporary || sets(action, "search_path"); });
  });
  Path path(before, own);
  OwnCalls calls(before);
  for (Analysis& analysis : migration) {
    if (needed) path.qualify(analysis);
    calls.add_to(analysis);
  }
}

}  // namespace syzygy::migration
