#include "migration/sql/editing/batched_statement.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "base/name.h"
#include "migration/sql/text/tokens.h"
#include "migration/sql/uses/write_targets.h"

namespace syzygy::migration {
namespace {

using NotBatched = std::unexpected<std::string>;

constexpr const char* kNoUpdateOrDelete = "it is not an UPDATE or DELETE of one table. Remove the marker";

// Reads from the verb to the table's alias.
std::expected<void, std::string> read_batched_target(const TokenList& tokens, std::string_view text,
                                                     BatchedStatement& batched) {
  if (tokens[0].is("WITH")) {
    return NotBatched("its WITH clause would run again for each batch. Write it as a subquery in FROM or USING");
  }
  batched.deletes = tokens[0].is("DELETE") && tokens[1].is("FROM");
  if (!batched.deletes && !tokens[0].is("UPDATE")) return NotBatched(kNoUpdateOrDelete);
  std::size_t i = batched.deletes ? 2 : 1;
  if (tokens[i].is("OR")) {
    return NotBatched("with a conflict clause, the result depends on the order of the rows. Remove the OR clause");
  }
  batched.only = tokens[i].is("ONLY") && tokens.is_name(i + 1) && !tokens[i + 1].is("SET");
  if (batched.only) ++i;
  if (!tokens.is_name(i)) return NotBatched(kNoUpdateOrDelete);
  const std::size_t begin = tokens[i].offset;
  batched.table = tokens.qualified_name(i);
  batched.table_sql = text.substr(begin, tokens[i].end() - begin);
  batched.qualifier = tokens[i++].text;
  if (tokens[i].text == "*") ++i;
  if (tokens[i].is("AS")) ++i;
  if (tokens.is_name(i) && !tokens.is_any(i, {"SET", "USING", "WHERE", "RETURNING", "ORDER", "LIMIT"})) {
    batched.qualifier = tokens[i].text;
  }
  return {};
}

// Splits the statement at its own WHERE.
std::expected<void, std::string> read_batched_clauses(const TokenList& tokens, std::string_view text,
                                                      BatchedStatement& batched) {
  std::size_t where = tokens.size();
  int depth = 0;
  for (std::size_t i = 0; i < tokens.size() && depth >= 0; ++i) {
    const LexemeKind kind = tokens[i].kind;
    if (kind == LexemeKind::kSemicolon || kind == LexemeKind::kUnterminated) return NotBatched(kNoUpdateOrDelete);
    depth += static_cast<int>(kind == LexemeKind::kOpen) - static_cast<int>(kind == LexemeKind::kClose);
    if (depth != 0) continue;
    if (tokens.is_any(i, {"RETURNING"})) return NotBatched("nothing reads the rows that it returns. Remove RETURNING");
    if (tokens.is_any(i, {"ORDER", "LIMIT"})) {
      return NotBatched("its ORDER BY or LIMIT would apply to each batch. Remove it; Syzygy chooses the batches");
    }
    if (tokens.is_any(i, {"INDEXED"})) return NotBatched("batches use the key's index. Remove the INDEXED clause");
    if (!tokens.is_any(i, {"WHERE"})) continue;
    if (tokens[i + 1].is("CURRENT") && tokens[i + 2].is("OF")) return NotBatched(kNoUpdateOrDelete);
    where = std::min(where, i);
  }
  if (depth != 0 || where + 1 == tokens.size()) return NotBatched("it is incomplete. Correct its syntax");
  const std::size_t end = tokens[tokens.size() - 1].end();
  batched.head = text.substr(0, where < tokens.size() ? tokens[where].offset : end);
  if (where < tokens.size()) batched.condition = text.substr(tokens[where].end(), end - tokens[where].end());
  return {};
}

std::string as_row(const std::vector<std::string>& values) {
  return values.size() == 1 ? values.front() : "(" + join_key(values) + ")";
}

}  // namespace

std::string BatchedStatement::within(std::string_view range) const {
  return head + " WHERE " + std::string(range) + (condition.empty() ? "" : " AND (" + condition + ")");
}

std::string uses_clock_text(Dialect dialect, std::string_view clock) {
  return fmt::format(
      "uses {}, which would differ from batch to batch. Write a constant instead{}", clock,
      dialect == Dialect::kPostgres ? ", or clock_timestamp() for the time at which each row is reached" : "");
}

std::string unrepeatable_text(std::string_view what) {
  return fmt::format("has {}, so each batch could get another result from it. Make it deterministic", what);
}

std::expected<BatchedStatement, std::string> read_batched(Dialect dialect, std::string_view statement) {
  const TokenList tokens(dialect, statement);
  BatchedStatement batched;
  auto read = read_batched_target(tokens, statement, batched);
  if (read) read = read_batched_clauses(tokens, statement, batched);
  if (!read) return NotBatched(read.error());
  batched.assigned = columns_assigned(dialect, statement, batched.table.name);
  batched.references = references_of(dialect, statement);
  const SqlReferences& references = batched.references;
  if (std::ranges::find(references.read, batched.table) != references.read.end()) {
    return NotBatched("it also reads " + escape_controls(batched.table.name) +
                      " in a subquery or join, so each batch would see the changes of the earlier ones. Copy what it "
                      "reads to another table in an earlier migration");
  }
  if (!references.clock.empty()) return NotBatched("it " + uses_clock_text(dialect, references.clock));
  if (!references.unrepeatable.empty()) return NotBatched("a subquery " + unrepeatable_text(references.unrepeatable));
  return batched;
}

std::string join_key(const KeyValues& values) { return fmt::format("{}", fmt::join(values, ", ")); }

KeyValues split_key(Dialect dialect, std::string_view joined) {
  const TokenList tokens(dialect, joined);
  KeyValues values;
  std::size_t first = 0;
  int depth = 0;
  for (std::size_t i = 0; i < tokens.size(); ++i) {
    depth += tokens.nesting(i);
    if (i < first || (i + 1 < tokens.size() && (depth != 0 || tokens[i + 1].text != ","))) continue;
    values.emplace_back(joined.substr(tokens[first].offset, tokens[i].end() - tokens[first].offset));
    first = i + 2;
  }
  return values;
}

std::string compare_key(const std::vector<std::string>& columns, std::string_view comparison, const KeyValues& values) {
  return fmt::format("{} {} {}", as_row(columns), comparison, as_row(values));
}

// PostgreSQL ends an index scan, and estimates its size, by the first column of a row comparison only. Without the
// equalities, each batch of a key (tenant, id) would read to the end of its tenant.
std::string key_range(const std::vector<std::string>& columns, const KeyValues& after, const KeyValues& last) {
  std::vector<std::string> conditions;
  std::size_t same = 0;
  for (; same + 1 < std::min(columns.size(), after.size()) && after[same] == last[same]; ++same) {
    conditions.push_back(columns[same] + " = " + last[same]);
  }
  const auto rest = [same](const std::vector<std::string>& all) {
    return std::vector<std::string>(all.begin() + static_cast<std::ptrdiff_t>(same), all.end());
  };
  const auto bound = [&](const KeyValues& values, std::string_view comparison, std::string_view of_first_column) {
    if (values.empty()) return;
    conditions.push_back(compare_key(rest(columns), comparison, rest(values)));
    if (same + 1 < columns.size()) conditions.push_back(compare_key({columns[same]}, of_first_column, {values[same]}));
  };
  bound(after, ">", ">=");
  bound(last, "<=", "<=");
  return fmt::format("{}", fmt::join(conditions, " AND "));
}

}  // namespace syzygy::migration
