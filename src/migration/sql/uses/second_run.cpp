#include "migration/sql/uses/second_run.h"

#include <algorithm>
#include <functional>
#include <utility>
#include <vector>

#include "migration/sql/postgres/postgres_parser.h"
#include "migration/sql/postgres/tree.h"

namespace syzygy::migration {
namespace second_run {
namespace {

using postgres::child;
using postgres::list;
using postgres::view;

using NodeTest = std::function<bool(const JsonValue&)>;

// Whether a node of that type, at any depth, passes the test.
bool has_node(const JsonValue& tree, std::string_view type, const NodeTest& test) {
  bool found = false;
  tree.walk([&](std::string_view key, const JsonValue& node) {
    found = found || (key == type && test(node));
    return !found;
  });
  return found;
}

bool has_only_keys(const JsonValue& node, std::initializer_list<std::string_view> keys) {
  return std::ranges::all_of(node, [&](const JsonValue& member) { return std::ranges::count(keys, member.key()) > 0; });
}

const JsonValue& without_casts(const JsonValue& expression) {
  const JsonValue* inner = &expression;
  while (inner->contains("TypeCast")) inner = &child(child(*inner, "TypeCast"), "arg");
  return *inner;
}

struct ColumnName {
  std::string qualifier;
  std::string name;  // empty: it is a *, or no column at all
};

ColumnName name_in(const JsonValue& column_ref) {
  const std::vector<std::string> fields = postgres::strings(list(column_ref, "fields"));
  return {fields.size() > 1 ? fields[fields.size() - 2] : "", fields.empty() ? "" : fields.back()};
}

std::string column_in(const JsonValue& expression) {
  return name_in(child(without_casts(expression), "ColumnRef")).name;
}

std::string last_name(const JsonValue& node, std::string_view key) {
  const JsonValue& names = list(node, key);
  return names.empty() ? "" : postgres::string_of(names.back());
}

std::string_view alias_of(const JsonValue& range_var) {
  return range_var.contains("alias") ? view(child(range_var, "alias"), "aliasname") : view(range_var, "relname");
}

const JsonValue& query_of(const JsonValue& node, std::string_view key) { return child(child(node, key), "SelectStmt"); }

// The subquery below NOT; empty for any other condition.
const JsonValue& negated_link(const JsonValue& condition) {
  const JsonValue& negation = child(condition, "BoolExpr");
  const bool negates = view(negation, "boolop") == "NOT_EXPR";
  return child(negates ? list(negation, "args").front() : negation, "SubLink");
}

// Whether the test holds for each part between the ANDs of a condition, which may be absent.
bool holds_for_each_part(const JsonValue& condition, const NodeTest& test) {
  const JsonValue& combined = child(condition, "BoolExpr");
  if (view(combined, "boolop") != "AND_EXPR") return condition.empty() || test(condition);
  return std::ranges::all_of(list(combined, "args"),
                             [&](const JsonValue& part) { return holds_for_each_part(part, test); });
}

// "Shrinking" describes a query that returns no new rows, and a condition that matches none, once rows are deleted.
class DeleteJudge {
 public:
  DeleteJudge(const JsonValue& deletion, const std::map<std::string, CascadingReference>& cascades)
      : deletion_(deletion), table_(view(child(deletion, "relation"), "relname")), cascades_(cascades) {}

  bool is_settled() && {
    note_cleared_columns(child(deletion_, "withClause"));
    note_cleared_columns(list(deletion_, "usingClause"));
    for (const JsonValue& item : list(child(deletion_, "withClause"), "ctes")) {
      const JsonValue& with = child(item, "CommonTableExpr");
      if (!reads_deleted_rows(with)) continue;
      if (with.contains("aliascolnames") || postgres::flag(child(deletion_, "withClause"), "recursive")) return false;
      const bool shrinks = is_shrinking_query(query_of(with, "ctequery"));
      with_queries_[postgres::text(with, "ctename")] = shrinks;
    }
    // A table within one part of the condition is not visible in another, which may use a column of the same name.
    const auto is_safe = [this, cleared_everywhere = cleared_](const JsonValue& part) {
      cleared_ = cleared_everywhere;
      note_cleared_columns(part);
      return keeps_one_of_each_group(part) || is_shrinking_condition(part);
    };
    return are_shrinking_sources(list(deletion_, "usingClause")) &&
           holds_for_each_part(child(deletion_, "whereClause"), is_safe);
  }

 private:
  [[nodiscard]] bool reads_deleted_rows(const JsonValue& tree) const {
    return has_node(tree, "RangeVar", [&](const JsonValue& range) {
      const std::string name = postgres::text(range, "relname");
      return name == table_ || cascades_.contains(name) || with_queries_.contains(name);
    });
  }

  void note_cleared_columns(const JsonValue& tree) {
    tree.walk([&](std::string_view key, const JsonValue& node) {
      const auto table = key == "RangeVar" ? cascades_.find(postgres::text(node, "relname")) : cascades_.end();
      if (table != cascades_.end()) cleared_.insert(table->second.cleared.begin(), table->second.cleared.end());
      return true;
    });
  }

  [[nodiscard]] bool uses_cleared_column(const JsonValue& tree) const {
    const auto is_cleared = [&](const std::string& column) { return cleared_.contains(column); };
    const auto joins_by_one = [&](const JsonValue& join) {
      return postgres::flag(join, "isNatural")
                 ? !cleared_.empty()
                 : std::ranges::any_of(postgres::strings(list(join, "usingClause")), is_cleared);
    };
    return has_node(tree, "ColumnRef", [&](const JsonValue& column) { return is_cleared(name_in(column).name); }) ||
           has_node(tree, "JoinExpr", joins_by_one);
  }

  [[nodiscard]] bool is_unaffected_or_cleared(const JsonValue& expression) const {
    return is_unaffected(expression) || cleared_.contains(column_in(expression));
  }

  // A comparison or IS NOT NULL, which stops matching when a column is cleared.
  [[nodiscard]] bool rejects_null(const JsonValue& condition) const {
    if (const JsonValue& test = child(condition, "NullTest"); !test.empty())
      return view(test, "nulltesttype") == "IS_NOT_NULL" && is_unaffected_or_cleared(child(test, "arg"));
    const JsonValue& comparison = child(condition, "A_Expr");
    const std::string_view kind = view(comparison, "kind");
    return !comparison.empty() && !kind.ends_with("DISTINCT") && kind != "AEXPR_NULLIF" &&
           is_unaffected_or_cleared(child(comparison, "lexpr")) && is_unaffected_or_cleared(child(comparison, "rexpr"));
  }

  [[nodiscard]] bool uses_rank(const JsonValue& tree) const {
    return has_node(tree, "ColumnRef", [&](const JsonValue& column) { return ranks_.contains(name_in(column).name); });
  }

  [[nodiscard]] bool is_unaffected(const JsonValue& tree) const {
    return !reads_deleted_rows(tree) && !uses_rank(tree) && !uses_cleared_column(tree);
  }

  bool are_shrinking_sources(const JsonValue& sources) {
    return std::ranges::all_of(sources, [&](const JsonValue& source) { return is_shrinking_source(source); });
  }

  bool is_shrinking_source(const JsonValue& source) {
    if (is_unaffected(source)) return true;
    const JsonValue& node = source.front();
    if (child(node, "alias").contains("colnames")) return false;  // a rank could get another name
    if (node.key() == "RangeSubselect") return is_shrinking_query(query_of(node, "subquery"));
    if (node.key() == "RangeVar") {
      const auto with = with_queries_.find(postgres::text(node, "relname"));
      return with == with_queries_.end() || with->second;
    }
    // An outer join yields a new row when the last match is gone.
    const std::string_view kind = view(node, "jointype");
    const bool is_inner =
        kind == "JOIN_INNER" || (kind == "JOIN_LEFT" && is_unaffected(child(node, "rarg")) &&
                                 !reads_deleted_rows(child(node, "quals")) && !uses_cleared_column(source));
    return is_inner && is_shrinking_source(child(node, "larg")) && is_shrinking_source(child(node, "rarg")) &&
           is_shrinking_condition(child(node, "quals"));
  }

  bool is_shrinking_query(const JsonValue& query) {
    const JsonValue& distinct = list(query, "distinctClause");
    const bool is_plain = has_only_keys(query, {"targetList", "fromClause", "whereClause", "distinctClause",
                                                "sortClause", "limitOption", "op"}) &&
                          (distinct.empty() || distinct.front().empty());  // not DISTINCT ON
    return is_plain && are_shrinking_sources(list(query, "fromClause")) &&
           is_shrinking_condition(child(query, "whereClause")) &&
           std::ranges::all_of(list(query, "targetList"),
                               [&](const JsonValue& item) { return read_result(child(item, "ResTarget")); });
  }

  // False for a result column that may depend on other rows, unless it is a rank, which deletions can only lower.
  bool read_result(const JsonValue& target) {
    const JsonValue& value = child(target, "val");
    const std::string function = last_name(child(value, "FuncCall"), "funcname");
    if (!(target.contains("name") ? is_unaffected(value) : is_unaffected_or_cleared(value))) return false;
    if (function != "row_number" && function != "rank" && function != "dense_rank")
      return !has_node(value, "FuncCall", [](const JsonValue&) { return true; });  // any function may be an aggregate
    ranks_.insert(postgres::text(target, "name"));
    return target.contains("name");
  }

  bool is_shrinking_condition(const JsonValue& condition) {
    if (is_unaffected(condition) || rejects_null(condition) || is_beyond_rank(child(condition, "A_Expr")) ||
        finds_orphans(negated_link(condition)))
      return true;
    if (const JsonValue& combined = child(condition, "BoolExpr"); !combined.empty()) {
      return view(combined, "boolop") != "NOT_EXPR" &&
             std::ranges::all_of(list(combined, "args"),
                                 [&](const JsonValue& part) { return is_shrinking_condition(part); });
    }
    const JsonValue& link = child(condition, "SubLink");
    const JsonValue& query = query_of(link, "subselect");
    const std::string_view kind = view(link, "subLinkType");
    const auto is_window = [](const JsonValue& call) { return call.contains("over"); };
    return (kind == "EXISTS_SUBLINK" || kind == "ANY_SUBLINK") && is_unaffected_or_cleared(child(link, "testexpr")) &&
           !has_node(list(query, "targetList"), "FuncCall", is_window) && is_shrinking_query(query);
  }

  // rank > 1, rank >= 2 or rank <> 1
  [[nodiscard]] bool is_beyond_rank(const JsonValue& comparison) const {
    const std::string sign = last_name(comparison, "name");
    const JsonValue& limit = child(child(comparison, "rexpr"), "A_Const");
    const bool is_not_first = sign == "<>" && postgres::number(child(limit, "ival"), "ival") == 1;
    return ranks_.contains(column_in(child(comparison, "lexpr"))) && !limit.empty() &&
           (sign == ">" || sign == ">=" || is_not_first);
  }

  // Another table of the statement may have a column of the same name, such as id.
  [[nodiscard]] bool is_column_of(const JsonValue& expression, std::string_view table, std::string_view column) const {
    const ColumnName found = name_in(child(without_casts(expression), "ColumnRef"));
    const auto is_its_source = [&](const JsonValue& range) {
      return view(range, "relname") == table && alias_of(range) == found.qualifier;
    };
    return found.name == column && (found.qualifier.empty() || is_its_source(child(deletion_, "relation")) ||
                                    has_node(deletion_, "RangeVar", is_its_source));
  }

  // NOT EXISTS or NOT IN, on the children of the row itself. A cascade removes only the children of deleted rows.
  [[nodiscard]] bool finds_orphans(const JsonValue& link) const {
    const JsonValue& query = query_of(link, "subselect");
    const JsonValue& sources = list(query, "fromClause");
    if (sources.size() != 1) return false;
    const auto reference = cascades_.find(postgres::text(child(sources.front(), "RangeVar"), "relname"));
    if (reference == cascades_.end() || reference->second.column.empty()) return false;
    const JsonValue& results = list(query, "targetList");
    const auto any_call = [](const JsonValue&) { return true; };
    if (query.contains("limitCount") || has_node(results, "FuncCall", any_call)) return false;
    const auto is_key = [&](const JsonValue& of_child, const JsonValue& of_parent) {
      return is_column_of(of_child, reference->first, reference->second.column) &&
             is_column_of(of_parent, table_, reference->second.referenced);
    };
    const auto is_other_test = [&](const JsonValue& part) {
      const JsonValue& comparison = child(part, "A_Expr");
      const JsonValue& left = child(comparison, "lexpr");
      const JsonValue& right = child(comparison, "rexpr");
      const bool is_equality = last_name(comparison, "name") == "=" && view(comparison, "kind") == "AEXPR_OP";
      return !is_equality || (!is_key(left, right) && !is_key(right, left));
    };
    // The children of a surviving row keep their key, even if it has ON DELETE SET NULL.
    const auto is_stable = [&](const JsonValue& part) {
      return !is_other_test(part) || is_unaffected(part) ||
             is_column_of(child(child(part, "NullTest"), "arg"), reference->first, reference->second.column);
    };
    if (!holds_for_each_part(child(query, "whereClause"), is_stable)) return false;
    if (view(link, "subLinkType") != "ANY_SUBLINK")
      return !holds_for_each_part(child(query, "whereClause"), is_other_test);
    return results.size() == 1 && !link.contains("operName") &&
           is_key(child(child(results.front(), "ResTarget"), "val"), child(link, "testexpr"));
  }

  // id NOT IN (SELECT min(id) ...), or id <> (SELECT min(id) ...). The chosen rows survive, and are chosen again.
  [[nodiscard]] bool keeps_one_of_each_group(const JsonValue& condition) const {
    const JsonValue& excluded = negated_link(condition);
    if (view(excluded, "subLinkType") == "ANY_SUBLINK" && !excluded.contains("operName"))
      return chooses_rows(query_of(excluded, "subselect"), column_in(child(excluded, "testexpr")), "<>");
    const JsonValue& comparison = child(condition, "A_Expr");
    return chooses_rows(query_of(child(child(comparison, "rexpr"), "SubLink"), "subselect"),
                        column_in(child(comparison, "lexpr")), last_name(comparison, "name"));
  }

  // `sign` compares the column of a row that is deleted with the result of the query.
  [[nodiscard]] bool chooses_rows(const JsonValue& query, const std::string& column, std::string_view sign) const {
    const JsonValue& sources = list(query, "fromClause");
    const JsonValue& results = list(query, "targetList");
    if (column.empty() || sources.size() != 1 || results.size() != 1) return false;
    const JsonValue& source = child(sources.front(), "RangeVar");
    const bool is_grouping = has_only_keys(query, {"targetList", "fromClause", "whereClause", "groupClause",
                                                   "distinctClause", "sortClause", "limitOption", "op"});
    const auto keeps_groups = [&](const JsonValue& part) { return is_same_in_group(part, alias_of(source)); };
    if (!is_grouping || view(source, "relname") != table_ ||
        !holds_for_each_part(child(query, "whereClause"), keeps_groups))
      return false;
    const JsonValue& result = without_casts(child(child(results.front(), "ResTarget"), "val"));
    const JsonValue& call = child(result, "FuncCall");
    if (call.empty()) return sign == "<>" && query.contains("distinctClause") && column_in(result) == column;
    const std::string function = last_name(call, "funcname");
    const bool spares_it =
        (function == "min" && (sign == "<>" || sign == ">")) || (function == "max" && (sign == "<>" || sign == "<"));
    const JsonValue& arguments = list(call, "args");
    return spares_it && !call.contains("over") && !call.contains("agg_filter") && arguments.size() == 1 &&
           column_in(arguments.front()) == column;
  }

  // The condition does not use the outer row, or only as in inner.c = outer.c.
  [[nodiscard]] bool is_same_in_group(const JsonValue& condition, std::string_view inner) const {
    const JsonValue& comparison = child(condition, "A_Expr");
    const std::string left = column_in(child(comparison, "lexpr"));
    const bool is_equality = last_name(comparison, "name") == "=" && view(comparison, "kind") != "AEXPR_DISTINCT";
    if (is_equality && !left.empty() && left == column_in(child(comparison, "rexpr"))) return true;
    const auto is_outer = [&](const JsonValue& column) {
      const std::string qualifier = name_in(column).qualifier;
      return !qualifier.empty() && qualifier != inner;
    };
    return is_unaffected(condition) && !has_node(condition, "ColumnRef", is_outer);
  }

  const JsonValue& deletion_;
  std::string table_;
  const std::map<std::string, CascadingReference>& cascades_;
  std::map<std::string, bool> with_queries_;  // those that read deleted rows, and whether each is shrinking
  std::set<std::string> ranks_;               // the result columns that number rows
  std::set<std::string> cleared_;  // ON DELETE SET NULL keeps a child, which may then match, as in WHERE owner IS NULL
};

bool reads_in_other_rows(const JsonValue& update, const std::set<std::string>& columns) {
  const JsonValue& target = child(update, "relation");
  const auto is_own_table = [&](const JsonValue& range) { return view(range, "relname") == view(target, "relname"); };
  if (!has_node(update, "RangeVar", is_own_table)) return false;
  const std::string_view own_row = alias_of(target);
  const auto hides_own_row = [&](const JsonValue& range) { return alias_of(range) == own_row; };
  const auto is_listed = [&](const JsonValue& column) { return columns.contains(name_in(column).name); };
  const auto is_of_other_row = [&](const JsonValue& column) {
    return is_listed(column) && name_in(column).qualifier != own_row;
  };
  const auto query_reads = [&](const JsonValue& query) {
    if (!has_node(query, "RangeVar", is_own_table)) return false;
    return has_node(query, "ColumnRef",
                    has_node(query, "RangeVar", hides_own_row) ? NodeTest(is_listed) : is_of_other_row);
  };
  // Outside a subquery, a name without a qualifier is the row's own, or else the server rejects it as ambiguous.
  const auto is_of_joined_row = [&](const JsonValue& column) {
    return is_of_other_row(column) && !name_in(column).qualifier.empty();
  };
  const auto joins_by_them = [&](const JsonValue& join) {
    const auto is_changed = [&](const std::string& name) { return columns.contains(name); };
    return postgres::flag(join, "isNatural") ||
           std::ranges::any_of(postgres::strings(list(join, "usingClause")), is_changed);
  };
  return has_node(update, "SelectStmt", query_reads) || has_node(update, "ColumnRef", is_of_joined_row) ||
         has_node(update, "JoinExpr", joins_by_them);
}

}  // namespace
}  // namespace second_run

bool deletes_nothing_more(std::string_view statement, const std::map<std::string, CascadingReference>& cascades) {
  const auto tree = parse_postgres(statement);
  if (!tree || !tree->root().contains("DeleteStmt")) return false;
  return second_run::DeleteJudge(postgres::child(tree->root(), "DeleteStmt"), cascades).is_settled();
}

bool reads_in_other_rows(std::string_view statement, const std::set<std::string>& columns) {
  const auto tree = parse_postgres(statement);
  if (!tree || !tree->root().contains("UpdateStmt")) return true;
  return second_run::reads_in_other_rows(postgres::child(tree->root(), "UpdateStmt"), columns);
}

}  // namespace syzygy::migration
