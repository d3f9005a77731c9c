// indirect_writes.h - what an UPDATE or a DELETE may write through code beyond its own table's trigger functions. Pure.
//
// That code is the routines which those functions call, and the triggers which foreign key actions fire. It is read as
// tokens, so each result is a guess.
#pragma once

#include <string>
#include <vector>

#include "migration/schema/key_actions.h"
#include "migration/sql/uses/references.h"
#include "migration/sql/uses/write_targets.h"

namespace syzygy::migration {

struct RowChangeFacts {
  const ObjectName& table;
  bool deletes;
  const SqlReferences& references;  // of the statement
  const std::vector<KeyAction>& key_actions;
};

struct IndirectWrite {
  std::string trigger;
  WriteTarget target;
};

// Leaves out what the statement cannot notice: a write to the very row that it deletes, and an update of columns that
// it does not use in a table that it names.
std::vector<IndirectWrite> indirect_writes(const RowChangeFacts& change, const KnownTriggers& triggers);

}  // namespace syzygy::migration
