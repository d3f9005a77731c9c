#include "migration/plan/privilege_changes.h"

#include <algorithm>
#include <utility>

#include "migration/schema/names.h"

namespace syzygy::migration {
namespace {

class AccessKeys {
 public:
  explicit AccessKeys(bool opens) : opens_(opens) {}

  // An `of` without a name means all objects of its kind in its schema, and matches each of them.
  void add(const std::string& access, const ObjectName& of) {
    const std::string all = access + '\n' + key_of({of.kind, of.schema, ""});
    const bool one = !of.name.empty();
    if (one) keys_.push_back("one " + all + of.name);
    if (opens_ || !one) keys_.push_back("some " + all);
    if (opens_ != one) keys_.push_back("all " + all);
  }

  // For GRANT and REVOKE: one key per role and privilege.
  void add_rights(const Action& action) {
    static const std::vector<std::string> kEveryRight = {"select",     "insert",  "update",   "delete",  "truncate",
                                                         "references", "trigger", "maintain", "execute", "usage",
                                                         "create",     "connect", "temporary"};
    for (const std::string& role : action.roles) {
      for (const std::string& right : action.columns.empty() ? kEveryRight : action.columns)
        add(right + ' ' + role, action.on);
    }
  }

  // Privileges on an object are usable only together with privileges on its schema.
  void add_way(const Action& action, const ObjectName& to) {
    for (const std::string& role : action.roles) add("way of " + role, to);
  }

  // An added or dropped column matches privileges on the column and on its whole table.
  void add_column(const std::string& access, const Action& action) {
    add(access, action.object);
    add(access + ' ' + action.part, action.object);
  }

  // The columns whose read or write access a GRANT or REVOKE changes.
  void add_columns_of(const std::string& access, const Action& action) {
    for (const char* right : {"select", "insert", "update"}) {
      const auto named = action.columns.empty() ? 1 : std::ranges::count(action.columns, right);
      int of_columns = 0;
      for (const Action& part : action.parts) {
        if (!part.part.empty() && part.part != right) continue;
        ++of_columns;
        for (const std::string& column : part.columns) add(access + ' ' + column, action.on);
      }
      if (named > of_columns && action.on.kind == ObjectKind::kTable) add(access, action.on);
    }
  }

  std::vector<std::string> take() { return std::move(keys_); }

 private:
  bool opens_;
  std::vector<std::string> keys_;
};

}  // namespace

std::vector<std::string> access_opened_by(const Action& action) {
  AccessKeys keys(true);
  if (action.kind == ActionKind::kCreate || action.kind == ActionKind::kReplace) {
    if (action.object.kind == ObjectKind::kPolicy) keys.add("policy", action.on);
    if (action.on.name.empty() && !action.object.name.empty()) keys.add("itself", action.object);
  } else if (action.detail == ActionDetail::kSecurityDefiner) {
    keys.add("itself", action.object);
  } else if (action.kind == ActionKind::kAddColumn) {
    keys.add_column("new column", action);
  } else if (action.kind == ActionKind::kGrant && action.object.name.empty()) {
    keys.add_columns_of("old column", action);
    keys.add_rights(action);
    const bool schema = action.on.kind == ObjectKind::kSchema;
    keys.add("rows", schema ? ObjectName{ObjectKind::kTable, action.on.name, ""} : action.on);
    for (const ObjectKind kind : {ObjectKind::kTable, ObjectKind::kFunction}) {
      if (schema) keys.add_way(action, {kind, action.on.name, ""});
    }
  }
  return keys.take();
}

std::vector<std::string> access_closed_by(const Action& action) {
  AccessKeys keys(false);
  const bool policy = action.object.kind == ObjectKind::kPolicy;
  if (action.kind == ActionKind::kDrop && policy) keys.add("rows", action.on);
  if (action.kind == ActionKind::kDropColumn) keys.add_column("old column", action);
  if (action.kind == ActionKind::kDrop && action.object.kind == ObjectKind::kTable)
    keys.add("old column", action.object);
  if (action.kind != ActionKind::kRestrict) return keys.take();
  const bool revokes = action.object.name.empty();
  const ObjectName& its = revokes || policy ? action.on : action.object;
  keys.add("itself", its);
  if (revokes) {
    keys.add_columns_of("new column", action);
    keys.add_way(action, its);
    keys.add_rights(action);
  } else {
    keys.add("rows", its);
  }
  if (policy) keys.add("policy", its);
  return keys.take();
}

}  // namespace syzygy::migration
