// steps_binding.h - binds a steps file to the tables that it was written for, and finds the files that no longer fit.
//
// Steps are never compared with what `split` would write today, because a newer version may write others. A file is
// stale only if the earlier migrations have changed, and with them the facts of schema/table_facts.h. Neither depends
// on a later migration, and the first test needs no replay. Pure.
//
// Each `directory` has its migrations as written (source/steps.h). A function replays it at most once.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "migration/source/steps_file.h"

namespace syzygy::migration {

using MigrationFilter = std::function<bool(const Migration&)>;

// StepsBinding::tables of the `chosen` migrations, by their paths.
std::map<std::string, std::string> digests_of_tables(Dialect dialect, std::span<const Migration> directory,
                                                     const MigrationFilter& chosen);

// StepsBinding::earlier. REQUIRES: `migration` is an element of `directory`.
std::string digest_of_earlier(std::span<const Migration> directory, const Migration& migration);

// Whether the migration has a steps file that can be read, was written for its text, and was not edited.
bool has_current_steps(const Migration& migration);

// The paths of the `chosen` migrations whose current steps were written for other tables. A file without a binding is
// stale only if it replaces a column, and does not name one of that column's indexes or constraints.
std::set<std::string> with_stale_steps(Dialect dialect, std::span<const Migration> directory,
                                       const MigrationFilter& chosen);

// The paths of the `chosen` migrations that both directories have, and that find other tables in one than in the other.
std::set<std::string> with_other_tables(Dialect dialect, std::span<const Migration> before,
                                        std::span<const Migration> now, const MigrationFilter& chosen);

// Whether a column that the migration renames or converts is part of a unique key that its steps do not name. Split
// has a question about such a key. REQUIRES: as digest_of_earlier(), and the migration has steps.
bool has_unforeseen_key(Dialect dialect, std::span<const Migration> directory, const Migration& migration);

}  // namespace syzygy::migration
