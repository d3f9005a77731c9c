// move.h - a value that moves from old columns of a row to new ones, and the triggers that copy it in both directions.
//
// A write that changes one side updates the other, and never alters the side that was written. A write that changes
// neither changes nothing, and one that changes both inconsistently is rejected. Pure.
#pragma once

#include <string>
#include <vector>

#include "migration/rewrite/sql/bridge.h"
#include "migration/rewrite/sql/conversion.h"

namespace syzygy::migration {

// Names are as the database stores them. Expressions are SQL over the row's columns.
struct Move {
  struct NewColumn {
    std::string name;
    std::string type;     // as SQL; for a domain, its base type
    std::string forward;  // its value
    Conversion conversion;
    std::string initial;        // its default while both releases run; empty if it has none
    std::string final_default;  // a constant that becomes its default after the deployment
    bool not_null = false;
    bool required = false;  // it becomes NOT NULL after the deployment
    // A setting that its default sets; see Bridge::marked_default(). If it is empty, NULL shows an omission.
    std::string signal;
  };
  struct OldColumn {
    std::string name;
    std::string type;  // as op::ColumnType spells it; empty if it is not known
    std::string reverse;
    bool is_enum = false;
    bool not_null = false;  // before the migration
    bool has_default = false;
    bool is_edited = false;  // its reverse reads it, as one does that sets a key of a document
  };

  std::vector<NewColumn> to;
  std::vector<OldColumn> from;
  std::vector<std::string> shared;  // the other inputs of the new columns, which stay and are never assigned
  bool source_stays = false;        // the columns in `from` are not dropped, so new code may write them too
  bool follows_shared = true;       // a change of one of `shared` alone computes the new columns again
};

// Completes a bridge that has its names, its helper column and its last trigger.
Bridge two_way_bridge(Bridge bridge, const Move& move, const std::string& table_name);

// PL/pgSQL that fails if the server cannot plan a reverse. Otherwise new code's first write would find that out.
std::string plan_reverses_sql(const Move& move, const std::string& table);

// An UPDATE that makes the bridge's triggers compute the old columns of every row from the new ones.
std::string copy_back_sql(const Bridge& bridge);

}  // namespace syzygy::migration
