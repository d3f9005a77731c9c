#include "migration/rules/partitioned.h"

#include <algorithm>
#include "migration/rules/messages.h"
#include "migration/sql/lexer.h"

namespace syzygy::migration {

const KnownTable* partitioned_table(const Action& action, const Subject& subject) {
  const KnownTable* table = subject.schema.table(table_of(action, subject.schema));
  return table != nullptr && table->partitioned ? table : nullptr;
}

bool partitions_have(const Action& index_or_foreign_key, const Subject& subject) {
  const Action& made = index_or_foreign_key;
  const auto is_it = [&](const auto& entry) {
    const KnownConstraint& one = entry.second;
    return one.valid && one.columns == made.columns && same_object(one.other, made.other) &&
           one.cascade == made.cascade && one.deferrable == made.deferrable;
  };
  const auto partitions = subject.schema.partitions_of(table_of(made, subject.schema));
  return !partitions.empty() && std::ranges::all_of(partitions, [&](const KnownTable* partition) {
    return made.kind == ActionKind::kCreate ? subject.schema.has_index_like(*partition, made)
                                            : std::ranges::any_of(partition->constraints, is_it);
  });
}

bool on_only(const Subject& subject) {
  Lexer lexer(subject.dialect, subject.statement().text);
  auto token = lexer.next_visible();
  while (token && (token->is("ALTER") || token->is("TABLE") || token->is("IF") || token->is("EXISTS"))) {
    token = lexer.next_visible();
  }
  return token && token->is("ONLY");
}

std::string key_by_partitions(const Action& action, std::string_view key) {
  const std::string columns = " (" + sql_names(action.columns) + ")";
  const std::string name = sql_name(action.part.empty() ? servers_name(action) : action.part);
  return "ALTER TABLE ONLY " + sql_name(action.object) + " ADD CONSTRAINT " + name + " " + std::string(key) + columns +
         ";\n-- then for each partition\n-- syzygy:no-transaction\nCREATE UNIQUE INDEX CONCURRENTLY ... ON ..." +
         columns + ";\n-- and in a separate migration\nALTER TABLE ... ADD CONSTRAINT ... " + std::string(key) +
         " USING INDEX ...;\nALTER INDEX " + name + " ATTACH PARTITION ...;";
}

}  // namespace syzygy::migration
