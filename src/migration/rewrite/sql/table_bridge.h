// table_bridge.h - the triggers that keep columns equal to their copies in another table, while both releases run.
//
// The child has a row for each parent that has had a value. No trigger deletes one, because it may hold more. Pure.
#pragma once

#include <string>

#include "migration/rules/common/table_move.h"
#include "migration/sql/generated/child_fill.h"

namespace syzygy::migration {

// SQL without the last semicolon.
struct TableBridge {
  std::string guard;  // for guarded_block()
  std::string install;
  std::string touch;  // the backfill's SET clause and condition
  std::string unfilled;
  std::string verify;
  std::string remove;
};

// As SQL spells them.
struct TableBridgeNames {
  std::string parent;
  std::string child;
  std::string forward;  // the functions
  std::string back;
  std::string trigger;
  std::string back_trigger;
};

TableBridge table_bridge(const TableMove& move, const TableBridgeNames& names);

}  // namespace syzygy::migration
