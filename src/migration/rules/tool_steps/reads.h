// reads.h - where a tool step reads the tables that running code writes. Pure.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <vector>

#include "migration/schema/schema.h"
#include "migration/source/source.h"
#include "migration/sql/analysis.h"

namespace syzygy::migration {

struct ProgramRead {
  ObjectName table;
  std::optional<std::size_t> statement;  // nullopt: only the tool marker names the table
};

// In the order of the file; none unless it is a tool step. An UPDATE, a DELETE and a copy read too. Leaves out the
// tables that the step creates.
std::vector<ProgramRead> reads_of_program(const Script& script, std::span<const Statement> statements,
                                          std::span<const Analysis> analyses);

// Whether running code may write the rows. A new view can show those of an old table.
bool has_live_rows(const ObjectName& relation, const Schema& schema);

}  // namespace syzygy::migration
