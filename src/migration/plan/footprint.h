// footprint.h - what a migration or statement needs and changes, and therefore which others it cannot be reordered
// with.
//
// Used both by plans that defer a migration and by `split`. Two footprints conflict if one changes what the other needs
// or changes: a relation, a column, keys, rows, a type or a routine. One with unknown effects (opaque code, unparsed
// SQL, or extensions, roles and schemas, which provide names invisibly) conflicts with all others. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "migration/schema/keyed_rows.h"
#include "migration/schema/schema.h"
#include "migration/sql/analysis.h"
#include "migration/sql/dialect.h"
#include "migration/sql/text/statements.h"

namespace syzygy::migration {

struct Footprint {
  struct Mark {
    std::string what;    // the name, and which aspect of it
    std::string schema;  // empty: may be any
    ObjectName shown;
    std::shared_ptr<const KeyedRows> rows = {};  // the only ones that it concerns; null: any
  };
  std::string opaque;         // why its effects are unknown; empty if they are known
  bool only_provides = true;  // a new schema, role or extension: needs nothing earlier
  std::vector<Mark> needs;
  std::vector<Mark> changes;
};

// What a migration does besides one of its statements, which the schema before it does not show.
struct Surroundings {
  explicit Surroundings(const std::vector<Analysis>& migration);

  bool runs_queries = false;       // which may call a routine that it defines
  bool may_tie_rows = false;       // by a trigger, a rule, or code
  std::set<std::string> reshaped;  // the names of the tables whose keys or columns it may change
};

// `before` is the schema before the migration.
Footprint footprint_of(Dialect dialect, const std::vector<Statement>& statements, const std::vector<Analysis>& analyses,
                       const Schema& before);

// The same for a part of the migration `whole`. It tells rows apart, and knows that defining a routine calls nothing.
Footprint piece_footprint_of(Dialect dialect, const Statement& statement, const Analysis& analysis,
                             const Schema& before, const Surroundings& whole);

// What file_footprint_of() tells apart. Each finds fewer conflicts than the one before, and none that is new.
enum class FootprintDetail : std::uint8_t {
  kTables,   // in the plan hash of 0.8.0, for a first deployment; does not mix with the others
  kKeys,     // a table's keys, and the columns that queries read
  kColumns,  // also the columns that an UPDATE sets. REQUIRES: no migration so far hides_triggers().
  kRows,     // also rows with constant keys. REQUIRES: the same, and no statement stands for others.
};

// Like footprint_of(), but what split wrote touches only its table and the columns that it names: its guards only read
// the catalog, its dynamic SQL copies a column's attributes, and its triggers keep a copy current whatever else runs.
// That holds between migrations, but not between the parts of one split.
Footprint file_footprint_of(Dialect dialect, const std::vector<Statement>& statements,
                            const std::vector<Analysis>& analyses, const Schema& before,
                            FootprintDetail detail = FootprintDetail::kColumns);

// Whether they may give a table a rule, or a trigger that a Schema does not record because code creates it.
bool hides_triggers(const std::vector<Statement>& statements, const std::vector<Analysis>& analyses);

// Only the names that these statements take from an object or give to one.
Footprint renames_in(const std::vector<Analysis>& analyses);

// A set of numbered footprints that can be searched for conflicts.
class Footprints {
 public:
  void add(std::size_t number, const Footprint& footprint);

  struct Tie {
    std::size_t number = 0;
    std::string why;  // "both use table users"
  };
  // The earliest added footprint that conflicts with this one.
  [[nodiscard]] std::optional<Tie> find(const Footprint& footprint) const;

 private:
  struct Entry {
    std::size_t order = 0;
    std::size_t number = 0;
    ObjectName shown;
    std::shared_ptr<const KeyedRows> rows = {};
  };
  // mark -> schema -> the footprints with that mark, up to the first that concerns any row. The schema "*" holds those
  // in any schema.
  using Marked = std::map<std::string, std::map<std::string, std::vector<Entry>>>;
  void add(Marked& to, const Footprint::Mark& mark, std::size_t number) const;
  static void look(const Marked& among, const Footprint::Mark& mark, std::optional<Entry>& best);

  std::size_t count_ = 0;
  std::optional<Entry> first_;                           // of all
  std::optional<std::pair<Entry, std::string>> opaque_;  // the first opaque one, and why
  Marked needs_;
  Marked changes_;
};

// Why `earlier` cannot run after `later`, such as "both use table users"; empty if it can.
std::string why_in_order(const Footprint& earlier, const Footprint& later);

}  // namespace syzygy::migration
