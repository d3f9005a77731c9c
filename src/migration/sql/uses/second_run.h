// second_run.h - whether PostgreSQL's UPDATE or DELETE would find further rows if it ran again at once.
//
// It accepts only the shapes that are known to find none, so false means "not proved". Pure; accepts any bytes.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>

namespace syzygy::migration {

struct CascadingReference {
  std::string column;
  std::string referenced;              // the column of the parent
  std::set<std::string> cleared = {};  // by ON DELETE SET NULL, in any key of the table
};

// The statement's own table loses the rows that match. Each entry of `cascades` is a table that loses rows with it, and
// its reference to the own table; that reference is empty unless it is the only one.
//
// A condition is safe if fewer rows can only make it match less, as with EXISTS, IN, USING and row_number() > 1, or if
// it keeps one row of each group, as with id NOT IN (SELECT min(id) ... GROUP BY ...).
bool deletes_nothing_more(std::string_view statement, const std::map<std::string, CascadingReference>& cascades);

// Whether an UPDATE reads one of these columns in another row of its table than the one that it changes.
bool reads_in_other_rows(std::string_view statement, const std::set<std::string>& columns);

}  // namespace syzygy::migration
