#include "migration/rules/common/secrets.h"

#include <algorithm>
#include <ranges>

#include "migration/source/steps.h"

namespace syzygy::migration {
namespace {

bool may_be_same_table(const ObjectName& one, const ObjectName& other) {
  return one.name == other.name && (one.schema.empty() || other.schema.empty() || one.schema == other.schema);
}

bool stores_digest_of(const RowWrite& write, const ObjectName& table, const std::string& column) {
  const auto is_table = [&](const ObjectName& read) { return may_be_same_table(read, table); };
  if (write.kind == RowWrite::Kind::kDelete || std::ranges::none_of(write.value.relations, is_table)) return false;
  if (column.empty()) return !write.value.digested.empty() && !is_table(write.table);
  return write.value.digested.contains(column) && !(is_table(write.table) && write.column == column);
}

std::optional<std::string> digest_holder_in(Dialect dialect, std::span<const Statement> statements,
                                            const ObjectName& table, const std::string& column) {
  for (const Statement& statement : statements | std::views::reverse) {
    if (!may_digest(statement.text)) continue;
    for (const RowWrite& write : row_writes_of(dialect, statement.text).writes) {
      if (!stores_digest_of(write, table, column)) continue;
      const std::string holder = describe(ObjectName{ObjectKind::kTable, write.table.schema, write.table.name});
      return write.column.empty() ? holder : "column " + sql_name(write.column) + " of " + holder;
    }
  }
  return std::nullopt;
}

// Most files fail the first test, which copies nothing.
bool may_store_digest(const std::string& text, const std::string& name) {
  const auto same_letter = [](char one, char other) { return (one | 0x20) == (other | 0x20); };
  return !std::ranges::search(text, name, same_letter).empty() && may_digest(text);
}

}  // namespace

std::optional<std::string> holder_of_digest(const Subject& subject, const ObjectName& table,
                                            const std::string& column) {
  const std::string& name = column.empty() ? table.name : column;
  if (may_store_digest(subject.script.text, name)) {
    if (auto holder = digest_holder_in(subject.dialect, subject.statements.first(subject.index + 1), table, column))
      return holder;
  }
  for (const Migration& earlier : subject.preceding | std::views::reverse) {
    const Script& script = original_of(earlier).up;
    if (earlier.step > 1 || !may_store_digest(script.text, name)) continue;
    const auto statements = statements_of(subject.dialect, script);
    if (!statements) continue;
    if (auto holder = digest_holder_in(subject.dialect, *statements, table, column)) return holder;
  }
  return std::nullopt;
}

}  // namespace syzygy::migration
