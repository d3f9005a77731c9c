// step_writes.h - what the text of a step says about the rows that it may overwrite or delete. Pure.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "db/change_log.h"
#include "migration/plan/plan.h"

namespace syzygy::applier {

// Follows the columns that a sequence of statements certainly adds.
class AddedColumns {
 public:
  void read(const migration::Statement& statement, const migration::Analysis& analysis);
  // Those that the step assigns.
  [[nodiscard]] std::vector<db::FreshColumn> updated_by(const migration::PlannedStep& step) const;
  [[nodiscard]] bool has(const migration::ObjectName& table, const std::string& column) const;

 private:
  // By the table's name, and then by its schema as it was written.
  std::map<std::string, std::map<std::string, std::set<std::string>>> columns_;
};

struct StepWrites {
  std::set<db::TableWrite> listed;
  std::vector<std::string> code;      // statements in which the server may find more
  std::vector<std::string> settings;  // statements that decide what the names mean
  bool runs_code = false;             // of the author's, which the analysis cannot see into
  bool fills = false;                 // it updates columns that it adds, and has no other query
  bool runs_queries = false;          // otherwise it only has DDL and the fills of `split`
};

StepWrites writes_of(const migration::PlannedStep& step, const std::vector<db::FreshColumn>& fresh);

}  // namespace syzygy::applier
