#include "rows/queries.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdlib>
#include <set>
#include <string_view>

#include "db/quote.h"

namespace syzygy::rows {
namespace {

// A FROM item that has the columns among `names` as the pending statements will have left them.
Counting from_item(const Subject& subject, const std::set<std::string>& names) {
  const Table& table = subject.table;
  if (!table.changed_by.empty()) return std::unexpected(table.changed_by + " may change the rows first");
  std::vector<std::string> values;
  bool as_stored = true;
  // The table's name may stand for the whole row.
  const bool needs_all = names.contains(subject.name) && !table.columns.contains(subject.name);
  for (const auto& [name, column] : table.columns) {
    if (!needs_all && !names.contains(name)) continue;
    if (!column.changed_by.empty()) return std::unexpected(column.changed_by + " writes column " + name + " first");
    const std::string quoted = db::quoted_identifier(name);
    values.push_back(column.value == quoted ? quoted : column.value + " AS " + quoted);
    as_stored = as_stored && column.value == quoted;
  }
  std::string stored = (subject.only && !table.partitioned ? "ONLY " : "") + table.stored;
  if (as_stored && subject.name == table.stored_name) return stored;
  const std::string rows = as_stored ? stored : fmt::format("(SELECT {} FROM {})", fmt::join(values, ", "), stored);
  return rows + " AS " + db::quoted_identifier(subject.name);
}

std::vector<std::string> qualified(std::string_view alias, std::vector<std::string> columns) {
  for (std::string& column : columns) column = fmt::format("{}.{}", alias, db::quoted_identifier(column));
  return columns;
}

// "numeric(9,2)": numeric, 9 and 2.
struct TypeName {
  explicit TypeName(const std::string& type) : base(type.substr(0, type.find('('))) {
    if (type.ends_with(']')) base = type;  // an array is nothing of the below
    if (base.size() == type.size()) return;
    size = std::atoi(&type[base.size() + 1]);
    if (const std::size_t comma = type.find(','); comma != std::string::npos) scale = std::atoi(&type[comma + 1]);
  }

  [[nodiscard]] int integer_bits() const { return base == "int2" ? 16 : base == "int4" ? 32 : base == "int8" ? 64 : 0; }
  [[nodiscard]] bool is_exact_number() const { return integer_bits() > 0 || base == "numeric"; }
  [[nodiscard]] bool is_text() const { return base == "text" || base == "varchar"; }

  std::string base;
  int size = 0;  // 0: unlimited
  int scale = 0;
};

}  // namespace

Counting count_where(const Subject& subject, const std::string& condition) {
  const Counting from = from_item(subject, migration::references_in(condition).names);
  return from ? fmt::format("SELECT count(*) FROM {} WHERE {}", *from, condition) : from;
}

Counting count_nulls(const Subject& subject, const std::string& value) {
  // IS NULL is also true for a composite value whose fields are all NULL.
  return count_where(subject, value + " IS NOT DISTINCT FROM NULL");
}

Counting count_failures(const Subject& subject, const std::string& check) {
  // The planner would take NOT (a OR b) apart, and might evaluate b for a row on which only a keeps it from failing.
  return count_where(subject, "(" + check + ") IS FALSE");
}

// The keys stay out of WHERE, where they could be evaluated, and fail, for rows that a partial index leaves out.
Counting count_duplicates(const Subject& subject, const Unique& unique) {
  const auto is_column = [&](const std::string& name) { return subject.table.columns.contains(name); };
  std::vector<std::string> keys;
  std::set<std::string> names = migration::references_in(unique.where).names;
  for (const std::string& key : unique.keys) {
    std::set<std::string> of_key = migration::references_in(key).names;
    // GROUP BY takes a constant for a position.
    keys.push_back(std::ranges::any_of(of_key, is_column) ? key : "coalesce(" + key + ")");
    names.merge(of_key);
  }
  const Counting from = from_item({subject.table, subject.name, true}, names);
  if (!from) return from;
  // count() skips NULL.
  const std::vector<std::string> counted = unique.nulls_distinct ? keys : std::vector<std::string>{"*"};
  return fmt::format(
      "SELECT coalesce(sum(count), 0) FROM (SELECT count(*) FROM {}{}{} GROUP BY {} HAVING count({}) > 1) AS "
      "duplicates",
      *from, unique.where.empty() ? "" : " WHERE ", unique.where, fmt::join(keys, ", "),
      fmt::join(counted, ") > 1 AND count("));
}

Counting count_orphans(const Table& child, const Table& parent, const ForeignKey& key) {
  const Counting from = from_item({child, "child", true}, {key.columns.begin(), key.columns.end()});
  if (!from) return from;
  const std::vector<std::string> ours = qualified("child", key.columns);
  // MATCH FULL also rejects a key that is partly NULL, which equals no other.
  std::string query = fmt::format("SELECT count(*) FROM {} WHERE num_nonnulls({}) {}", *from, fmt::join(ours, ", "),
                                  key.match_full ? "> 0" : fmt::format("= {}", ours.size()));
  if (parent.stored.empty() && parent.changed_by.empty()) return query;  // it is new and empty

  const std::vector<std::string>& referenced = key.parent_columns;
  const Counting to = from_item({parent, "parent", true}, {referenced.begin(), referenced.end()});
  if (!to) return to;
  if (referenced.size() != ours.size()) return std::unexpected("the referenced columns are not known");
  std::vector<std::string> equalities = qualified("parent", referenced);
  for (std::size_t i = 0; i < ours.size(); ++i) equalities[i] += " = " + ours[i];
  return fmt::format("{} AND NOT EXISTS (SELECT FROM {} WHERE {})", query, *to, fmt::join(equalities, " AND "));
}

bool is_widening(const std::string& from, const std::string& to) {
  const TypeName before(from);
  const TypeName after(to);
  if (from == to || (after.is_text() && after.size == 0)) return true;
  if (after.integer_bits() > 0) return before.integer_bits() > 0 && before.integer_bits() <= after.integer_bits();
  if (after.base == "numeric" && after.size == 0) return before.is_exact_number();
  return before.base == after.base && (after.is_text() || after.base == "numeric") && before.size > 0 &&
         before.scale <= after.scale && before.size - before.scale <= after.size - after.scale;
}

bool keeps_values(const std::string& from, const std::string& to) {
  const TypeName before(from);
  const TypeName after(to);
  if (from == to || (before.is_text() && after.is_text())) return true;
  return before.is_exact_number() && after.is_exact_number() &&
         (is_widening(from, to) || (before.integer_bits() > 0 && after.scale >= 0));
}

std::optional<std::string> does_not_fit(const std::string& column, const std::string& from, const std::string& to,
                                        const migration::NewType& change, bool only_casts) {
  const TypeName after(to);
  const std::string value = change.conversion.empty() ? column : "(" + change.conversion + ")";
  // A cast truncates a string. An assignment only removes blanks.
  if ((after.base == "varchar" || after.base == "bpchar") && after.size > 0) {
    return fmt::format("length(rtrim({}::text, ' ')) > {}", value, after.size);
  }
  if (to.starts_with("varchar(") || to.starts_with("bpchar(") || to.starts_with("bit") || to.starts_with("varbit")) {
    return std::nullopt;
  }
  if (only_casts && TypeName(from).is_exact_number() && after.integer_bits() > 0) {
    const unsigned long long limit = 1ULL << (after.integer_bits() - 1);
    return fmt::format("round({}::numeric) NOT BETWEEN -{} AND {}", column, limit, limit - 1);
  }
  if (only_casts && (from == "float4" || from == "float8") && after.integer_bits() > 0) {
    return fmt::format("round({0}) < -{1} OR round({0}) >= {1}", column, 1ULL << (after.integer_bits() - 1));
  }
  if (only_casts && TypeName(from).is_exact_number() && after.base == "numeric" && after.size > 0) {
    return fmt::format("abs(round(nullif({}::numeric, 'NaN'), {})) >= 1e{}", column, after.scale,
                       after.size - after.scale);
  }
  return fmt::format("num_nulls({0}::{1}) > num_nulls({0})", value, change.type);
}

}  // namespace syzygy::rows
