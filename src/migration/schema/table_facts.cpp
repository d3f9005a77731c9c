#include "migration/schema/table_facts.h"

#include <algorithm>
#include <initializer_list>
#include <utility>
#include <vector>

#include "base/join.h"
#include "migration/sql/text/keywords.h"

namespace syzygy::migration {
namespace {

std::string word_if(bool holds, std::string word) { return holds ? std::move(word) : std::string(); }

// The same for "users" and "public.users".
std::string canonical_name(const ObjectName& object) {
  return (object.schema.empty() ? "public" : object.schema) + "." + object.name;
}

// Those of a DO block too.
std::set<std::string> words_of_statement(Dialect dialect, const std::string& statement, const Analysis& analysis) {
  std::vector<std::string> texts = analysis.is_block ? string_values(dialect, statement) : std::vector<std::string>{};
  texts.push_back(statement);
  std::set<std::string> words;
  for (const std::string& text : texts) {
    for (std::string& name : names_in(dialect, text)) words.insert(std::move(name));
  }
  return words;
}

// Whether its steps may update the rows, or add a column of their own.
bool may_fill_rows(const Action& action) {
  return action.is<op::AddColumn, op::RenameColumn, op::AlterColumnType, op::ChangeRows>();
}

class TableFacts {
 public:
  explicit TableFacts(const Schema& schema) : schema_(schema) {}

  // `words` are those of the action's statement.
  void add_action(const Action& action, const std::set<std::string>& words) {
    if (const auto* members = action.is<op::Drop, op::Rename>() ? schema_.parts_of(action.object) : nullptr)
      add(action.object, {"has", sql_names(*members)});
    const KnownIndex* index = action.object.kind == ObjectKind::kIndex ? schema_.index(action.object) : nullptr;
    if (index != nullptr) add_named(index->table, index->name.name);
    if (const KnownTable* other = schema_.find_table(action.other)) add_table(*other);
    const KnownTable* table = schema_.find_table(index != nullptr ? index->table : action.table());
    if (table == nullptr) return;
    add_table(*table);
    add_named(table->name, action.part);
    for (const KnownTable* part : with_partitions(*table)) {
      for (const std::string& word : words) {
        if (const KnownColumn* column = part->column(word)) add_column(*part, *column, action);
      }
      add_users(*part, action.part);
    }
    // Split chooses the name of an unnamed index or constraint, which another one on these columns may have taken.
    if (action.is<op::AddConstraint>() || (action.is<op::CreateIndex>() && action.object.name.empty())) {
      for (const std::string& column : columns_of(action)) add_dependents(table->name, column);
    }
    if (may_fill_rows(action)) add_effects_of_updates(*table);
    if (action.is<op::RenameColumn>()) {
      const std::string ahead =
          schema_.triggers().function_ahead_of_rename(table->name, action.part, new_name_of(action));
      if (!ahead.empty()) add(table->name, {"new name in", ahead});
    }
  }

  // A trigger can keep a computed value current only if its functions always give the same result.
  void add_functions(const Analysis& analysis) {
    for (const ObjectName& name : analysis.names) {
      if (name.kind == ObjectKind::kFunction && schema_.is_stable(name)) add(name, {"is stable"});
    }
  }

  std::set<std::string> lines() && { return std::move(lines_); }

 private:
  void add(const ObjectName& subject, std::initializer_list<std::string> words) {
    std::string line = canonical_name(subject);
    for (const std::string& word : words) {
      if (!word.empty()) append_item(line, " ", word);
    }
    lines_.insert(std::move(line));
  }

  [[nodiscard]] std::vector<const KnownTable*> with_partitions(const KnownTable& table) const {
    std::vector<const KnownTable*> parts{&table};
    for (std::size_t i = 0; i < parts.size(); ++i) {
      for (const KnownTable* partition : schema_.partitions_of(parts[i]->name)) {
        if (std::ranges::count(parts, partition) == 0) parts.push_back(partition);
      }
    }
    return parts;
  }

  void add_table(const KnownTable& table) {
    add(table.name, {"exists", word_if(table.partitioned, "partitioned by " + sql_names(table.placed_by))});
    for (const KnownTable* partition : schema_.partitions_of(table.name))
      add(table.name, {"partition", canonical_name(partition->name)});
    for (const ObjectName& child : table.children) {
      if (schema_.exists(child)) add(table.name, {"child", canonical_name(child)});
    }
  }

  // An index is built in the same way whatever the definition of its columns.
  void add_column(const KnownTable& table, const KnownColumn& column, const Action& action) {
    add(table.name, {"column", column.name});
    if (action.is<op::CreateIndex>()) return;
    const std::string collation = column.collation.value_or("");
    add(table.name, {"column", column.name, column.type, word_if(!collation.empty(), "collate " + collation),
                     word_if(schema_.is_constrained_domain(column.type), "domain"),
                     word_if(column.not_null, "not null"), word_if(column.has_default, "default"),
                     word_if(column.generated, "generated"), word_if(column.owns_sequence, "sequence")});
  }

  void add_dependent(const Dependent& one) {
    const KnownConstraint* constraint = schema_.constraint(one.table, one.name);
    const std::string target = canonical_name(one.other) + " (" + sql_names(one.referenced) + ")";
    add(one.table, {one.is_constraint ? "constraint" : "index", one.name, word_if(one.is_unique(), "unique"),
                    "on " + sql_names(one.columns), word_if(!one.other.name.empty(), "references " + target),
                    one.body.value_or(""), word_if(one.deferrable, "deferrable"),
                    word_if(constraint != nullptr && !constraint->valid, "not valid")});
  }

  void add_named(const ObjectName& table, const std::string& name) {
    if (const auto dependent = name.empty() ? std::nullopt : schema_.dependent(table, name)) add_dependent(*dependent);
  }

  void add_dependents(const ObjectName& table, const std::string& column) {
    if (column.empty()) return;
    for (const Dependent& one : schema_.dependents_of(table, column)) add_dependent(one);
  }

  void add_users(const KnownTable& table, const std::string& column) {
    add_dependents(table.name, column);
    if (const auto* constraints = look_up(table.on_column, column)) {  // which include EXCLUDE
      for (const std::string& name : *constraints) add(table.name, {"column", column, "used by constraint", name});
    }
    for (const ColumnUser& user : schema_.attachments().users_of(table.name, column))
      add(table.name, {"column", column, "used by", user.description()});
  }

  void add_effects_of_updates(const KnownTable& table) {
    for (const KnownTable* part : with_partitions(table)) {
      for (const KnownTrigger* trigger : schema_.triggers().of(part->name)) {
        if (const auto& columns = trigger->definition.fires_on_update)
          add(part->name,
              {"trigger", trigger->name, sql_names(*columns), word_if(trigger->fires_in_replica(), "always")});
      }
    }
    if (const KnownConstraint* key = schema_.primary_key_of(table.name))
      add(table.name, {"primary key", sql_names(key->columns)});
    if (table.row_security && table.forces_row_security) add(table.name, {"forces row security"});
    if (!schema_.attachments().publication_of(table.name).empty()) add(table.name, {"published"});
  }

  const Schema& schema_;
  std::set<std::string> lines_;
};

}  // namespace

std::set<std::string> table_facts(Dialect dialect, std::span<const Statement> statements,
                                  std::span<const Analysis> analyses, const Schema& before) {
  TableFacts facts(before);
  for (std::size_t i = 0; i < statements.size(); ++i) {
    const std::set<std::string> words = words_of_statement(dialect, statements[i].text, analyses[i]);
    for (const Action& action : analyses[i].actions) facts.add_action(action, words);
    facts.add_functions(analyses[i]);
  }
  return std::move(facts).lines();
}

}  // namespace syzygy::migration
