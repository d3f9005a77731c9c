// recorded_reads.h - the queries that `syzygy capture` keeps in the file of a tool step. Pure.
//
//   /* read */ SELECT id, title FROM stories;
//
// On empty tables a loop sends only its outer query. That shows where the loop is, but not what it uses, so a read
// serves only the rules. Stored format: the label is an ordinary comment, not a marker.
#pragma once

#include <optional>
#include <string_view>

#include "migration/source/source.h"
#include "migration/sql/object_name.h"

namespace syzygy::migration {

// Files store both texts.
inline constexpr std::string_view kReadLabel = "/* read */";
inline constexpr std::string_view kReadsTable = "it reads table ";  // as the reason of a tool marker

bool is_recorded_read(const Statement& statement);

// The table that the tool marker names, if the file has no reads, as in the stored format of 0.5.0 and before.
std::optional<ObjectName> unrecorded_read_of(const Script& script);

// Whether it is a tool step with a read of either kind.
bool loads_rows(const Script& script);

}  // namespace syzygy::migration
