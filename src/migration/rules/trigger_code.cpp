#include "migration/rules/trigger_code.h"

#include <algorithm>
#include <set>
#include <utility>

#include "migration/schema/names.h"
#include "migration/sql/keywords.h"
#include "migration/sql/references.h"
#include "migration/sql/split_output.h"

namespace syzygy::migration {
namespace {

constexpr int kStringDepth = 2;  // a function's body, inside a DO block

std::set<std::string> names_with_strings(const std::string& code) {
  std::vector<std::string> texts = string_values(Dialect::kPostgres, code);
  texts.push_back(code);
  std::set<std::string> names;
  for (const std::string& text : texts) {
    for (std::string& name : names_in(Dialect::kPostgres, text)) names.insert(std::move(name));
  }
  return names;
}

std::vector<std::string> columns_added_by(const Analysis& analysis) {
  std::vector<std::string> columns;
  for (const Action& action : analysis.actions) {
    if (action.is<op::AddColumn>()) columns.push_back(action.part);
  }
  return columns;
}

}  // namespace

bool Forwarding::carries(const std::string& column) const {
  const auto expands_row = [](const std::string& body) { return references_of(Dialect::kPostgres, body).whole_rows; };
  return std::ranges::any_of(functions, [&](const std::string& function) {
    return has_any_name(function, {&column, 1}, kStringDepth) ||
           std::ranges::any_of(string_values(Dialect::kPostgres, function), expands_row);
  });
}

void TriggerCode::begin(std::span<const Statement> statements, std::span<const Analysis> analyses,
                        std::size_t migration) {
  installed_.apply(statements, analyses, migration);
  for (std::size_t i = 0; i < analyses.size(); ++i) {
    for (const Action& action : analyses[i].actions) {
      if (action.is<op::CreateRoutine>()) functions_[action.object.name] = statements[i].text;
      if (const auto* const trigger = action.as<op::CreateTrigger>()) {
        tables_[key_of(action.on)][action.object.name] = {statements[i].text, trigger->fires_on_update.has_value(),
                                                          migration};
        if (action.object.name.starts_with("~syzygy_"))
          copies_.push_back({action.on, statements[i].text, columns_added_by(analyses[i]), migration});
      }
    }
  }
}

void TriggerCode::end(std::span<const Analysis> analyses) {
  std::map<std::pair<std::string, std::string>, bool> dropped;  // in the end, by table and name
  for (const Analysis& analysis : analyses) {
    for (const Action& action : analysis.actions) {
      if (action.object.kind == ObjectKind::kTrigger && action.is<op::Drop, op::CreateTrigger>())
        dropped[{key_of(action.on), action.object.name}] = action.is<op::Drop>();
    }
  }
  for (const auto& [trigger, is_gone] : dropped) {
    if (is_gone) tables_[trigger.first].erase(trigger.second);
  }
}

std::vector<EarlyTrigger> TriggerCode::triggers_before_copies(std::size_t since) const {
  std::vector<EarlyTrigger> found;
  for (const Copy& copy : copies_) {
    if (copy.since < since) continue;
    for (const auto& [name, trigger] : tables_.at(key_of(copy.table))) {
      const std::set<std::string> words = names_with_strings(trigger.definition);
      if (is_split_helper(name) || !words.contains("before")) continue;
      for (const std::string& word : words) {
        if (functions_.contains(word)) found.push_back({copy.table, name, word, copy.installer, copy.added});
      }
    }
  }
  return found;
}

std::string TriggerCode::definition_of(const std::string& routine) const {
  const auto found = functions_.find(routine);
  return found != functions_.end() ? found->second : "";
}

Forwarding TriggerCode::forwarding(const ObjectName& source, std::span<const std::string> targets,
                                   std::size_t since) const {
  Forwarding found;
  const auto table = tables_.find(key_of(source));
  if (table == tables_.end()) return found;
  bool inserts = false;
  bool updates = false;
  for (const auto& [name, trigger] : table->second) {
    found.is_possible = found.is_possible || trigger.since >= since;
    const std::set<std::string> words = names_with_strings(trigger.definition);
    for (const std::string& word : words) {
      const auto function = functions_.find(word);
      if (function == functions_.end() || !has_any_name(function->second, targets, kStringDepth)) continue;
      found.functions.push_back(function->second);
      found.is_possible = true;
      inserts = inserts || words.contains("insert");
      updates = updates || trigger.fires_on_update;
    }
  }
  if (!inserts || !updates) found.functions.clear();
  return found;
}

}  // namespace syzygy::migration
