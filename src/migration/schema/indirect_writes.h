// indirect_writes.h - what an UPDATE or a DELETE may write through triggers. Pure.
//
// It follows the table's own triggers, the routines which they call, and the triggers which foreign key actions and the
// writes of other triggers fire. Their code is read as tokens, so each result is a guess.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "migration/schema/key_actions.h"
#include "migration/sql/uses/references.h"
#include "migration/sql/uses/write_targets.h"

namespace syzygy::migration {

struct RowChangeFacts {
  const ObjectName& table;
  bool deletes;
  const std::set<std::string>& assigned;
  const SqlReferences& references;  // of the statement
  const std::vector<KeyAction>& key_actions;
};

struct IndirectWrite {
  std::string trigger;
  WriteTarget target;      // an assignment to NEW has no table if it is direct
  bool is_direct = false;  // it is in the function of a trigger that fires for the statement's own rows
};

// Has every direct write. Of the others, it leaves out what the statement cannot notice: a write to a parent row that
// is being deleted, and an update of columns that it does not use in a table that it reads only by name. A direct
// update of other rows also counts among the others.
std::vector<IndirectWrite> indirect_writes(const RowChangeFacts& change, const Schema& schema,
                                           const KnownTriggers& triggers);

// The enabled triggers that a statement on the table can fire, whatever their events: its own, and the row triggers of
// the tables that share its rows. Split's helpers are left out.
std::vector<const KnownTrigger*> triggers_in_effect(const Schema& schema, const KnownTriggers& triggers,
                                                    const ObjectName& table);

// Any update of a row may change these too.
std::set<std::string> generated_columns(const Schema& schema, const ObjectName& table);

// The names of its partitions and of the tables that it is a partition of, at any depth.
std::set<std::string> tables_sharing_rows(const Schema& schema, const ObjectName& table);

}  // namespace syzygy::migration
