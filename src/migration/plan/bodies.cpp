#include "migration/plan/bodies.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "migration/sql/references.h"

namespace syzygy {
namespace {

bool is_on_rows(const Action& action) {
  return action.kind == ActionKind::kSelect || action.kind == ActionKind::kInsert ||
         action.kind == ActionKind::kUpdate || action.kind == ActionKind::kDelete;
}

// Otherwise it only defines something that names a view or routine.
bool evaluates_names(const Action& action) {
  return is_on_rows(action) || action.kind == ActionKind::kOpaque || action.detail == ActionDetail::kAsQuery ||
         action.detail == ActionDetail::kRefresh;
}

Action in_body(ActionKind kind, ObjectKind object_kind, const ObjectName& object) {
  Action action;
  action.kind = kind;
  action.object = {object_kind, object.schema, object.name};
  action.detail = ActionDetail::kReadInBody;
  return action;
}

// Appends the actions of one view or routine, but not of those that it uses in turn.
void append_body(Dialect dialect, const Schema& schema, const ObjectName& name, std::vector<Action>& actions) {
  if (dialect == Dialect::kSqlite && schema.exists(name) && schema.kind_of(name) == ObjectKind::kView) {
    actions.push_back(in_body(ActionKind::kSelect, ObjectKind::kView, name));
  }
  if (const std::vector<ObjectName>* reads = schema.read_by(name)) {
    for (const ObjectName& read : *reads) actions.push_back(in_body(ActionKind::kSelect, ObjectKind::kTable, read));
  }
  const std::vector<Action>* body = name.kind == ObjectKind::kFunction ? schema.body_of(name) : nullptr;
  if (body == nullptr) return;
  for (const Action& one : *body) {
    actions.push_back(is_on_rows(one) ? in_body(one.kind, ObjectKind::kTable, one.object) : one);
    if (one.kind != ActionKind::kSelect && one.detail != ActionDetail::kInsertsValues &&
        (is_on_rows(one) || one.reads_rows)) {
      actions.push_back(in_body(ActionKind::kSelect, ObjectKind::kFunction, name));
    }
  }
}

}  // namespace

std::vector<Analysis> with_bodies(Dialect dialect, std::span<const Statement> statements,
                                  std::vector<Analysis> analyses, const Schema& before) {
  Schema own;  // what this migration has defined so far
  for (std::size_t i = 0; i < analyses.size(); ++i) {
    Analysis& analysis = analyses[i];
    std::vector<Action> added;
    if (std::ranges::any_of(analysis.actions, evaluates_names)) {
      std::vector<ObjectName> names =
          dialect == Dialect::kSqlite ? references_of(dialect, statements[i].text).read : analysis.names;
      for (const Action& action : analysis.actions) names.push_back(action.object);
      for (std::set<std::string> seen; !names.empty();) {
        const ObjectName name = std::move(names.back());
        names.pop_back();
        if (!seen.insert(key_of(name)).second) continue;
        const std::size_t first = added.size();
        append_body(dialect, own.exists(name) ? own : before, name, added);
        for (std::size_t next = first; next < added.size(); ++next) names.push_back(added[next].object);
      }
    }
    own.apply(analysis);
    analysis.actions.insert(analysis.actions.end(), added.begin(), added.end());
  }
  return analyses;
}

}  // namespace syzygy
