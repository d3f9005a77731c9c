#include "migration/plan/doors.h"

#include <algorithm>
#include <utility>

#include "migration/schema/names.h"
#include "migration/sql/readers.h"

namespace syzygy {
namespace {

class Doors {
 public:
  explicit Doors(bool opens) : opens_(opens) {}

  // `of` without a name is all of its kind in its schema, and meets each of them.
  void add(const std::string& door, const ObjectName& of) {
    const std::string all = door + '\n' + key_of({of.kind, of.schema, ""});
    const bool one = !of.name.empty();
    if (one) doors_.push_back("one " + all + of.name);
    if (opens_ || !one) doors_.push_back("some " + all);
    if (opens_ != one) doors_.push_back("all " + all);
  }

  // Of a GRANT or REVOKE: one for each role and right.
  void add_rights(const Action& action) {
    static const std::vector<std::string> kEveryRight = {"select",     "insert",  "update",   "delete",  "truncate",
                                                         "references", "trigger", "maintain", "execute", "usage",
                                                         "create",     "connect", "temporary"};
    for (const std::string& role : action.roles) {
      for (const std::string& right : action.columns.empty() ? kEveryRight : action.columns)
        add(right + ' ' + role, action.on);
    }
  }

  // Rights to a thing are of use only with those to its schema.
  void add_way(const Action& action, const ObjectName& to) {
    for (const std::string& role : action.roles) add("way of " + role, to);
  }

  // A column that comes or goes: it meets the rights to itself, and those to its whole table.
  void add_column(const std::string& door, const Action& action) {
    add(door, action.object);
    add(door + ' ' + action.part, action.object);
  }

  // The columns that a GRANT or REVOKE lets be read or written, or no longer.
  void add_columns_of(const std::string& door, const Action& action) {
    for (const char* right : {"select", "insert", "update"}) {
      const auto named = action.columns.empty() ? 1 : std::ranges::count(action.columns, right);
      int of_columns = 0;
      for (const Action& part : action.parts) {
        if (!part.note.empty() && part.note != right) continue;
        ++of_columns;
        for (const std::string& column : part.columns) add(door + ' ' + column, action.on);
      }
      if (named > of_columns && action.on.kind == ObjectKind::kTable) add(door, action.on);
    }
  }

  std::vector<std::string> take() { return std::move(doors_); }

 private:
  bool opens_;
  std::vector<std::string> doors_;
};

}  // namespace

std::vector<std::string> doors_opened_by(const Action& action) {
  Doors doors(true);
  if (action.kind == ActionKind::kCreate || action.kind == ActionKind::kReplace) {
    if (action.object.kind == ObjectKind::kPolicy) doors.add("policy", action.on);
    if (action.on.name.empty() && !action.object.name.empty()) doors.add("itself", action.object);
  } else if (action.note == kRunsAsOwner) {
    doors.add("itself", action.object);
  } else if (action.kind == ActionKind::kAddColumn) {
    doors.add_column("new column", action);
  } else if (action.kind == ActionKind::kGrant && action.object.name.empty()) {
    doors.add_columns_of("old column", action);
    doors.add_rights(action);
    const bool schema = action.on.kind == ObjectKind::kSchema;
    doors.add("rows", schema ? ObjectName{ObjectKind::kTable, action.on.name, ""} : action.on);
    for (const ObjectKind kind : {ObjectKind::kTable, ObjectKind::kFunction}) {
      if (schema) doors.add_way(action, {kind, action.on.name, ""});
    }
  }
  return doors.take();
}

std::vector<std::string> doors_closed_by(const Action& action) {
  Doors doors(false);
  const bool policy = action.object.kind == ObjectKind::kPolicy;
  if (action.kind == ActionKind::kDrop && policy) doors.add("rows", action.on);
  if (action.kind == ActionKind::kDropColumn) doors.add_column("old column", action);
  if (action.kind == ActionKind::kDrop && action.object.kind == ObjectKind::kTable)
    doors.add("old column", action.object);
  if (action.kind != ActionKind::kRestrict) return doors.take();
  const bool revokes = action.object.name.empty();
  const ObjectName& its = revokes || policy ? action.on : action.object;
  doors.add("itself", its);
  if (revokes) {
    doors.add_columns_of("new column", action);
    doors.add_way(action, its);
    doors.add_rights(action);
  } else {
    doors.add("rows", its);
  }
  if (policy) doors.add("policy", its);
  return doors.take();
}

}  // namespace syzygy
