#include "migration/rules/drops/routines.h"

#include <set>
#include <utility>

namespace syzygy::migration::drop_rule {
namespace {

ObjectName without_schema(const ObjectName& object) { return {object.kind, "", object.name}; }
ObjectName routine_named(const std::string& name) { return {ObjectKind::kFunction, "", name}; }

}  // namespace

void Routines::define(const Action& created, std::string body) {
  Code code{.body = std::move(body)};
  for (const Action& part : parts_of(created)) {
    if (part.is<op::Call>()) code.calls.push_back(part.object.name);
    code.has_hidden_code = code.has_hidden_code || part.is<op::HiddenCode>();
  }
  defined_[without_schema(created.object)].insert_or_assign(signature_of(created), std::move(code));
}

void Routines::rename(const Action& action) {
  if (auto overloads = defined_.extract(without_schema(action.object)))
    defined_[without_schema(name_after(action))].merge(overloads.mapped());
}

// Another schema may have a routine of the same name, so only views are forgotten.
void Routines::drop(const Action& action) {
  if (action.object.kind == ObjectKind::kView) defined_.erase(without_schema(action.object));
}

RowWrites Routines::expanded(Dialect dialect, RowWrites code) {
  std::set<ObjectName> seen;
  std::vector<ObjectName> waiting;
  const auto note = [&](const NamesRead& names) {
    for (const std::string& function : names.functions) waiting.push_back(routine_named(function));
    for (const ObjectName& relation : names.relations) waiting.push_back({ObjectKind::kView, "", relation.name});
  };
  const auto note_all = [&](const RowWrites& one) {
    note(one.shared);
    for (const RowWrite& write : one.writes) note(write.value);
  };
  for (note_all(code); !waiting.empty();) {
    const auto found = defined_.find(waiting.back());
    waiting.pop_back();
    if (found == defined_.end() || !seen.insert(found->first).second) continue;
    for (auto& [signature, overload] : found->second) {
      if (!overload.read) overload.read = row_writes_of_body(dialect, overload.body);
      code.add(*overload.read);
      note_all(*overload.read);
    }
  }
  return code;
}

bool Routines::is_defined(const std::string& routine) const { return defined_.contains(routine_named(routine)); }

bool Routines::is_understood(const std::string& routine) const {
  std::set<std::string> seen{routine};
  for (std::vector<std::string> waiting{routine}; !waiting.empty();) {
    const auto found = defined_.find(routine_named(waiting.back()));
    waiting.pop_back();
    if (found == defined_.end()) return false;
    for (const auto& [signature, overload] : found->second) {
      if (overload.has_hidden_code) return false;
      for (const std::string& callee : overload.calls) {
        if (seen.insert(callee).second) waiting.push_back(callee);
      }
    }
  }
  return true;
}

}  // namespace syzygy::migration::drop_rule
