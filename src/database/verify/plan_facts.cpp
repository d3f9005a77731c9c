#include "verify/plan_facts.h"

#include <algorithm>

#include "migration/sql/postgres/json.h"
#include "migration/sql/postgres/tree.h"

namespace syzygy::verify {
namespace {

constexpr std::size_t kPlanDepthMax = 1'000;  // of the JSON; also limits the recursion below

// A bitmap scan has its indexes in the nodes below it.
void add_searched_indexes(const migration::JsonValue& node, std::set<std::string>& indexes) {
  if (node.contains("Index Cond")) indexes.insert(migration::postgres::text(node, "Index Name"));
  for (const migration::JsonValue& input : migration::postgres::list(node, "Plans")) {
    if (!migration::postgres::view(input, "Parent Relationship").ends_with("Plan"))
      add_searched_indexes(input, indexes);
  }
}

// The input of an INSERT has one expression per attribute, after defaults have been filled in and views resolved.
std::vector<std::size_t> null_columns_of(const migration::JsonValue& insert) {
  std::vector<std::size_t> columns;
  for (const migration::JsonValue& input : migration::postgres::list(insert, "Plans")) {
    if (migration::postgres::view(input, "Parent Relationship") != "Outer") continue;
    std::size_t number = 0;
    for (const migration::JsonValue& output : migration::postgres::list(input, "Output")) {
      ++number;
      std::string_view expression = output.text();
      expression.remove_prefix(
          std::min(expression.find_first_not_of('('), expression.size()));  // of a cast to a domain
      if (expression.starts_with("NULL::")) columns.push_back(number);
    }
  }
  return columns;
}

void read_plan_node(const migration::JsonValue& node, PlanFacts& facts) {
  if (const std::string table = migration::postgres::text(node, "Relation Name"); !table.empty()) {
    facts.tables.insert(table);
    if (migration::postgres::view(node, "Node Type") != "ModifyTable") {
      TableScan& scan = facts.scans[migration::postgres::text(node, "Alias")];
      scan.table = table;
      add_searched_indexes(node, scan.indexes);
    } else {
      const std::string operation = migration::postgres::text(node, "Operation");
      facts.changes.emplace(table, operation);
      if (operation == "Insert")
        facts.inserts.push_back({migration::postgres::text(node, "Schema"), table, null_columns_of(node)});
    }
  }
  for (const migration::JsonValue& input : migration::postgres::list(node, "Plans")) read_plan_node(input, facts);
}

}  // namespace

std::optional<PlanFacts> read_plan_facts(std::string_view json) {
  const auto tree = migration::JsonTree::read(json, kPlanDepthMax);
  if (!tree || !tree->root().is_array()) return std::nullopt;
  PlanFacts facts;
  for (const migration::JsonValue& query : tree->root())
    read_plan_node(migration::postgres::child(query, "Plan"), facts);  // rules add some
  return facts;
}

}  // namespace syzygy::verify
