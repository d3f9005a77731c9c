#include "migration/sql/editing/update_text.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "migration/sql/text/tokens.h"

namespace syzygy::migration {
namespace {

class UpdateTextReader {
 public:
  explicit UpdateTextReader(std::string_view statement) : text_(statement), tokens_(Dialect::kPostgres, statement) {}

  std::optional<UpdateText> read() && {
    const std::size_t set = read_head();
    const Range all{set + 1, tokens_.size()};
    if (set == 0 || find(all, "RETURNING") != all.end) return std::nullopt;
    const std::size_t where = find(all, "WHERE");
    const std::size_t from = find({all.begin, where}, "FROM");
    const std::vector<Range> assignments = divide({all.begin, from}, ",");
    for (const Range one : assignments) {
      if (one.end < one.begin + 3 || !tokens_.is_name(one.begin) || tokens_[one.begin + 1].text != "=")
        return std::nullopt;
      assigned_.push_back(tokens_.name(one.begin));
    }
    update_.head = written({0, set + 1});
    update_.tail = written({from, all.end});
    update_.joined = written({from + 1, where});
    update_.is_simple = !tokens_[1].is("ONLY") && from == where && !uses_alias_as_value(all);
    for (const Range one : assignments) {
      const Range value{one.begin + 2, one.end};
      update_.assignments.push_back({tokens_.name(one.begin), written(one), expression(value), reads_assigned(value),
                                     wrapper_of(value, tokens_.name(one.begin)), written(value)});
    }
    if (where + 1 < all.end) read_condition(without_parentheses({where + 1, all.end}));
    return std::move(update_);
  }

 private:
  // Of tokens.
  struct Range {
    std::size_t begin = 0;
    std::size_t end = 0;
  };

  // Returns the position of SET; 0 if it is no UPDATE.
  std::size_t read_head() {
    std::size_t i = tokens_[1].is("ONLY") ? 2 : 1;
    if (!tokens_[0].is("UPDATE") || !tokens_.is_name(i)) return 0;
    table_ = tokens_.qualified_name(i).name;
    ++i;
    if (tokens_[i].is("AS")) ++i;
    if (!tokens_[i].is("SET") && tokens_.is_name(i)) alias_ = tokens_.name(i++);
    return tokens_[i].is("SET") ? i : 0;
  }

  // The first such word or symbol outside parentheses and CASE; the end of the range if there is none. The FROM of IS
  // DISTINCT FROM and the AND of BETWEEN do not count.
  [[nodiscard]] std::size_t find(Range range, std::string_view word) const {
    int depth = 0;
    bool in_between = false;
    for (std::size_t i = range.begin; i < range.end; ++i) {
      depth += tokens_.nesting(i) + static_cast<int>(tokens_.is_any(i, {"CASE"})) -
               static_cast<int>(tokens_.is_any(i, {"END"}));
      if (depth != 0 || tokens_[i - 1].is("DISTINCT")) continue;
      if (tokens_.is_any(i, {"AND"}) && std::exchange(in_between, false)) continue;
      in_between = in_between || tokens_.is_any(i, {"BETWEEN"});
      if (tokens_.is_any(i, {word}) || (tokens_[i].kind == LexemeKind::kSymbol && tokens_[i].text == word)) return i;
    }
    return range.end;
  }

  [[nodiscard]] std::vector<Range> divide(Range range, std::string_view separator) const {
    std::vector<Range> parts;
    for (std::size_t begin = range.begin; begin <= range.end; begin = parts.back().end + 1)
      parts.push_back({begin, find({begin, range.end}, separator)});
    return parts;
  }

  // Whether the range is one pair of parentheses and what they enclose.
  [[nodiscard]] bool is_enclosed(Range range) const {
    int depth = 0;
    for (std::size_t i = range.begin; i < range.end; ++i) {
      depth += tokens_.nesting(i);
      if (depth == 0) return i > range.begin && i + 1 == range.end;
    }
    return false;
  }

  [[nodiscard]] Range without_parentheses(Range range) const {
    const bool is_query = tokens_.is_any(range.begin + 1, {"SELECT", "TABLE", "VALUES", "WITH"});
    return is_enclosed(range) && !is_query ? Range{range.begin + 1, range.end - 1} : range;
  }

  [[nodiscard]] std::string written(Range range) const {
    if (range.begin >= range.end) return {};
    const std::size_t offset = tokens_[range.begin].offset;
    return std::string(text_.substr(offset, tokens_[range.end - 1].end() - offset));
  }

  [[nodiscard]] bool is_alias(std::size_t i) const {
    return !alias_.empty() && tokens_.is_name(i) && tokens_[i - 1].text != "." && tokens_.name(i) == alias_;
  }

  [[nodiscard]] bool uses_alias_as_value(Range range) const {
    for (std::size_t i = range.begin; i < range.end; ++i) {
      if (is_alias(i) && tokens_[i + 1].text != ".") return true;
    }
    return false;
  }

  // Whether the token is the column in table.column or alias.column.
  [[nodiscard]] bool is_qualified_column(std::size_t i) const {
    if (!tokens_.is_name(i) || tokens_[i - 1].text != "." || !tokens_.is_name(i - 2)) return false;
    const bool is_type_or_function =
        tokens_[i - 3].text == ":" || tokens_[i - 3].is("AS") || tokens_[i + 1].text == "(";
    return !is_type_or_function && tokens_[i + 1].text != "." &&
           tokens_.name(i - 2) == (alias_.empty() ? table_ : alias_);
  }

  [[nodiscard]] std::string expression(Range range) const {
    std::string sql = written(range);
    for (std::size_t i = range.end; i-- > range.begin + 2;) {
      if (!is_qualified_column(i)) continue;
      const bool has_schema = i >= range.begin + 4 && tokens_[i - 3].text == ".";
      const std::size_t begin = tokens_[i - (has_schema ? 4 : 2)].offset;
      sql.replace(begin - tokens_[range.begin].offset, tokens_[i].end() - begin, sql_name(tokens_.name(i)));
    }
    return sql;
  }

  // Within a subquery, an unqualified name may be another table's. It counts all the same.
  [[nodiscard]] bool is_assigned_column(std::size_t i) const {
    if (!tokens_.is_name(i) || std::ranges::count(assigned_, tokens_.name(i)) == 0) return false;
    const bool is_type = tokens_[i - 1].text == ":" && tokens_[i - 2].text == ":";
    if (is_type || tokens_[i + 1].text == "(" || tokens_[i + 1].text == ".") return false;
    return tokens_[i - 1].text != "." || !tokens_.is_name(i - 2) || is_qualified_column(i);
  }

  [[nodiscard]] bool reads_assigned(Range range) const {
    for (std::size_t i = range.begin; i < range.end; ++i) {
      if (is_assigned_column(i)) return true;
    }
    return false;
  }

  // Empty unless the range is just an assigned column.
  [[nodiscard]] std::string assigned_column_in(Range range) const {
    const bool is_name =
        range.end == range.begin + 1 || (range.end == range.begin + 3 && tokens_[range.begin + 1].text == ".");
    return is_name && is_assigned_column(range.end - 1) ? tokens_.name(range.end - 1) : "";
  }

  [[nodiscard]] std::string wrapper_of(Range value, const std::string& column) const {
    if (!tokens_.is_name(value.begin) || tokens_[value.begin + 1].text != "(") return {};
    if (!is_enclosed({value.begin + 1, value.end})) return {};
    const Range arguments{value.begin + 2, value.end - 1};
    const std::size_t comma = find(arguments, ",");
    const bool wraps =
        assigned_column_in({arguments.begin, comma}) == column && !reads_assigned({comma, arguments.end});
    return wraps ? tokens_.name(value.begin) : "";
  }

  void read_condition(Range where) {
    for (const Range part : find(where, "OR") == where.end ? divide(where, "AND") : std::vector{where}) {
      const Range test = without_parentheses(part);
      const bool is_null =
          test.end > test.begin + 2 && tokens_[test.end - 2].is("IS") && tokens_[test.end - 1].is("NULL");
      if (std::string column = is_null ? assigned_column_in({test.begin, test.end - 2}) : ""; !column.empty()) {
        update_.null_columns.push_back(std::move(column));
        continue;
      }
      update_.condition += (update_.condition.empty() ? "" : " AND ") + expression(part);
      update_.condition_reads_assigned = update_.condition_reads_assigned || reads_assigned(part);
    }
  }

  std::string_view text_;
  TokenList tokens_;
  std::string table_;
  std::string alias_;
  std::vector<std::string> assigned_;
  UpdateText update_;
};

}  // namespace

bool UpdateText::is_separable() const {
  return !condition_reads_assigned && std::ranges::none_of(assignments, &Assignment::reads_assigned) &&
         (null_columns.empty() || assignments.size() == 1);
}

std::string UpdateText::with_only(std::span<const Assignment> kept) const {
  std::string sql = head;
  for (const Assignment& one : kept) sql += (&one == kept.data() ? " " : ", ") + one.written;
  return tail.empty() ? sql : sql + " " + tail;
}

std::optional<UpdateText> read_update_text(std::string_view statement) { return UpdateTextReader(statement).read(); }

}  // namespace syzygy::migration
