#include "migration/plan/first_deployment.h"
#include "base/text.h"

#include <algorithm>
#include <cctype>
#include <string_view>
#include <utility>

namespace syzygy::migration {
namespace {

// False for reads, and for effects that end with the session.
bool has_lasting_effect(const Action& action) {
  return !action.is<op::Select, op::Session, op::Maintenance, op::Reindex, op::Begin, op::Commit, op::Rollback,
                    op::Savepoint>();
}

// Objects with their own name in a schema. A trigger or policy belongs to its table.
bool stands_by_itself(ObjectKind kind) {
  switch (kind) {
    case ObjectKind::kTrigger:
    case ObjectKind::kPolicy:
    case ObjectKind::kRule:
    case ObjectKind::kExtension:
    case ObjectKind::kDatabase:
    case ObjectKind::kRole:
    case ObjectKind::kOther:
      return false;
    default:
      return true;
  }
}

}  // namespace

ExistingObjects::ExistingObjects(const std::vector<ExistingObject>& things, bool has_siblings)
    : has_siblings_(has_siblings) {
  for (const ExistingObject& thing : things) {
    by_name_[to_lower(thing.name)].push_back(thing);
    schemas_.insert(to_lower(thing.schema));
  }
}

bool ExistingObjects::exists(const ObjectName& object, bool any_schema) const {
  if (object.name.empty() || !stands_by_itself(object.kind)) return false;
  const auto found = by_name_.find(to_lower(object.name));
  return found != by_name_.end() && std::ranges::any_of(found->second, [&](const ExistingObject& thing) {
           return object.schema.empty() ? thing.seen || any_schema : to_lower(object.schema) == to_lower(thing.schema);
         });
}

bool ExistingObjects::changed_by(const Action& action, std::string_view statement, bool any_schema) const {
  if (action.temporary || !has_lasting_effect(action)) return false;
  // Unlike has_unknown_effects(), this omits the update of an extension, as in the plan hash of 0.8.0.
  if (action.is<op::Opaque, op::Unknown>()) return named_in(statement);
  if (action.object.kind == ObjectKind::kSchema) {
    return !creates_new(action) && schemas_.contains(to_lower(action.object.name));
  }
  return exists(action.object, any_schema) || exists(action.on, any_schema);
}

// Checks every word, including those in strings and bodies.
bool ExistingObjects::named_in(std::string_view text) const {
  const auto in_word = [](char c) {
    const auto byte = static_cast<unsigned char>(c);
    return std::isalnum(byte) != 0 || byte == '_' || byte == '$' || byte >= 0x80;
  };
  std::set<std::string> words;
  while (!text.empty()) {
    const auto begin = std::ranges::find_if(text, in_word);
    const auto end = std::find_if_not(begin, text.end(), in_word);
    words.insert(to_lower(std::string_view(begin, end)));
    text.remove_prefix(static_cast<std::size_t>(end - text.begin()));
  }
  const auto is_meant = [&](const ExistingObject& thing) {
    return !has_siblings_ || thing.seen || words.contains(to_lower(thing.schema));
  };
  return std::ranges::any_of(words, [&](const std::string& word) {
    const auto found = by_name_.find(word);
    return found != by_name_.end() && std::ranges::any_of(found->second, is_meant);
  });
}

bool ExistingObjects::changed_by(const std::vector<Statement>& statements,
                                 const std::vector<Analysis>& analyses) const {
  if (by_name_.empty()) return false;
  const bool any_schema = !has_siblings_ && std::ranges::any_of(statements, [](const Statement& statement) {
    return to_lower(statement.text).contains("search_path");
  });
  for (std::size_t i = 0; i < analyses.size(); ++i) {
    for (const Action& action : analyses[i].actions) {
      if (changed_by(action, statements[i].text, any_schema)) return true;
    }
  }
  return false;
}

}  // namespace syzygy::migration
