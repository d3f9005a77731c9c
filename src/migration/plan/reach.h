// reach.h - everything that running a statement reads or changes, including what it does through views, routines,
// triggers, generated columns, foreign keys and partitions. Pure.
//
// Names are unqualified, and columns are not tied to their tables, so the result errs towards too much.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>

#include "migration/sql/graph/graph.h"

namespace syzygy::migration {

struct Reach {
  std::set<std::string> relations;  // read or changed
  std::set<std::string> routines;
  std::set<std::string> columns;  // read or set; every other word of its code is among them
  bool all_columns = false;       // it reads a whole row
  // The other objects on which it relies: types, sequences, triggers, unique indexes, and any word in a string.
  std::set<std::string> objects;

  std::map<std::string, graph::RowChanges> changed;  // by table
  std::set<std::string> assigned;                    // the columns that it sets by UPDATE
  bool uses_defaults = false;
  bool runs_ddl = false;  // in a routine

  std::string unknown;  // what makes this incomplete: "dynamic SQL"; empty: nothing
};

Reach reach_of(std::string_view statement, const DependencyGraph& definitions);

// Whether the two have a name in common.
bool intersects(const std::set<std::string>& one, const std::set<std::string>& other);

}  // namespace syzygy::migration
