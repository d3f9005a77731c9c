// plan_facts.h - reads what verification needs from the output of EXPLAIN (FORMAT JSON). Pure; accepts any bytes.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace syzygy::verify {

struct TableScan {
  std::string table;
  std::set<std::string> indexes;  // those that it searches with a condition; empty if it reads every row
};

struct TableInsert {
  std::string schema;
  std::string table;
  std::vector<std::size_t> null_columns;  // the attribute numbers that get a constant NULL
};

struct PlanFacts {
  std::set<std::string> tables;                           // read or written, also through views
  std::map<std::string, TableScan> scans;                 // by alias, which is unique in a plan
  std::vector<TableInsert> inserts;                       // only with EXPLAIN's option VERBOSE
  std::set<std::pair<std::string, std::string>> changes;  // table and operation: Insert, Update, Delete or Merge
};

std::optional<PlanFacts> read_plan_facts(std::string_view json);

}  // namespace syzygy::verify
