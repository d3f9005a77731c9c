// table_facts.h - what a migration depends on in the tables that it changes, as text that can be compared. Pure.
//
// The facts are narrow: another column of the same table, or its indexes, are not among them.
#pragma once

#include <set>
#include <span>
#include <string>

#include "migration/schema/schema.h"
#include "migration/sql/text/statements.h"

namespace syzygy::migration {

// One line for each fact. `before` is the schema before the migration, and `analyses` are those of its statements, with
// qualified names. Steps files store a digest of the lines, so a new wording makes open branches split again.
std::set<std::string> table_facts(Dialect dialect, std::span<const Statement> statements,
                                  std::span<const Analysis> analyses, const Schema& before);

}  // namespace syzygy::migration
