// schema.h - the database as the migrations so far make it, in the order of the directory; or as its catalogue has it.
//
// The one knowledge of the schema: stages, plan, rules and split ask it, and so they cannot contradict each other.
// Knowing nothing of a table is normal (another tool created it): then the pointers are null, and whoever asks assumes
// the worst. Names mean what search_path.h says they mean. No question and no change takes longer the more is known.
// A value; belongs to one thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/plan.h"
#include "migration/schema/known_table.h"
#include "migration/schema/names.h"
#include "migration/sql/meaning.h"

namespace syzygy {

// Who uses something, as far as the migration at hand tells.
enum class Use : std::uint8_t {
  kInUse,
  kPerhapsNew,  // IF NOT EXISTS, OR REPLACE, of what no earlier migration made: it may have been there all the same
  kNew,         // this migration created it
  kTemporary,   // nobody but this session ever sees it
};

class Schema {
 public:
  // Begins a migration: what it creates is new until one of another plan or stage begins. `plan` tells the migrations
  // that are applied together from those that are not; `stage` is nullopt where it is ambiguous.
  void begin_migration(std::size_t plan = 0, std::optional<Stage> stage = std::nullopt);
  void apply(const Meaning& meaning);
  // One after the other, in_order(); and then what the statement as a whole says.
  void apply(const Action& action);
  void note_readers(const Meaning& meaning);

  // What the catalogue says; replaces nothing that apply() learned.
  void add(KnownTable table);
  void add(KnownIndex index);
  void add_domain(const ObjectName& domain, std::string type, bool constrained);
  // What may be there though no migration made it: by default nothing is.
  void assume_anything() {
    others_ = Others::kAnything;
    revoked_.clear();
  }
  [[nodiscard]] bool assumes_anything() const { return others_ == Others::kAnything; }
  void assume_all_tables_known() { others_ = Others::kNoTables; }

  // Nullptr where it is not known how it was created; column() and constraint() know what was done to it since.
  [[nodiscard]] const KnownTable* table(const ObjectName& name) const;
  // Like table(), but also returns a table that is only partly known.
  [[nodiscard]] const KnownTable* find_table(const ObjectName& name) const;
  [[nodiscard]] const KnownColumn* column(const ObjectName& table, std::string_view column) const;
  [[nodiscard]] const KnownConstraint* constraint(const ObjectName& table, std::string_view name) const;
  [[nodiscard]] const KnownIndex* index(const ObjectName& name) const;
  // The one of that name that went with its table or column.
  [[nodiscard]] const KnownIndex* former_index(const ObjectName& name) const;
  // Those that migrations have put below the table; this takes as long as they are many.
  [[nodiscard]] std::vector<const KnownTable*> partitions_of(const ObjectName& table) const;
  [[nodiscard]] const KnownTable* default_partition_of(const ObjectName& table) const;
  // The table has an index on the same columns as the one that is created, for the same rows and as unique.
  [[nodiscard]] bool has_index_like(const KnownTable& table, const Action& created) const;
  // An index, a key or a uniqueness is known to stand on the column, or on an expression that names it.
  [[nodiscard]] bool is_indexed(const ObjectName& table, std::string_view column) const;
  // An index on it that is built anew when its type changes, though nothing else is.
  [[nodiscard]] bool is_computed_with(const ObjectName& table, std::string_view column) const;
  // Constants for these columns find no more than one row each.
  [[nodiscard]] bool finds_one(const ObjectName& table, const std::vector<std::string>& by) const;
  // A valid CHECK that names the column; nullptr: none is known.
  [[nodiscard]] const KnownConstraint* check_on(const ObjectName& table, std::string_view column) const;
  // The type as its values are stored: of a domain the one that it is made of.
  [[nodiscard]] std::string stored_as(std::string_view type) const;
  // A domain that checks its values; nothing known of a type means that it is none.
  [[nodiscard]] bool is_constrained_domain(std::string_view type) const;
  // A valid CHECK (column IS NOT NULL).
  [[nodiscard]] bool is_proved_not_null(const ObjectName& table, std::string_view column) const;
  // Whether an INSERT may omit the column; nullopt if that is not known.
  [[nodiscard]] std::optional<bool> is_omittable(const ObjectName& table, std::string_view column) const;
  // The catalogue says that the table is too small for a scan or a rewrite of it to matter.
  [[nodiscard]] bool is_small(const ObjectName& table) const;
  // What the body of a routine does, or the default of a domain; nullptr: no migration said it.
  [[nodiscard]] const std::vector<Action>* body_of(const ObjectName& routine) const;
  // The one routine of that name says STABLE or IMMUTABLE.
  [[nodiscard]] bool is_stable(const ObjectName& routine) const;
  // A REVOKE on a routine takes nothing that an earlier one has not taken.
  [[nodiscard]] bool is_revoked(const Action& revoke) const;
  // The columns of a view, the values of an enum; nullptr: not known.
  [[nodiscard]] const std::vector<std::string>* parts_of(const ObjectName& object) const;

  // Since it was created, a migration has granted rights to it by name; has given it a unique index.
  [[nodiscard]] bool is_granted(const ObjectName& relation) const;
  [[nodiscard]] bool is_keyed(const ObjectName& relation) const;
  // What a view reads; nullptr: no migration said it.
  [[nodiscard]] const std::vector<ObjectName>* read_by(const ObjectName& view) const;

  // A migration so far made it, and none took it away.
  [[nodiscard]] bool exists(const ObjectName& object) const;
  [[nodiscard]] ObjectKind kind_of(const ObjectName& object) const;  // of a relation that exists; else as it says
  // A DROP ... IF EXISTS of it may hit something.
  [[nodiscard]] bool may_exist(const ObjectName& object) const;
  [[nodiscard]] bool may_exist(const Action& dropped) const;  // a policy: on that table
  // A relation that a migration has created without IF NOT EXISTS: it has no past that the directory does not tell.
  [[nodiscard]] bool is_own(const ObjectName& relation) const;

  // Nobody uses it yet: this migration created it, or one before it in the same plan and stage; or it is temporary.
  [[nodiscard]] bool is_new(const ObjectName& object) const;
  // The same of this migration alone. A routine with what it takes, where `action` says that.
  [[nodiscard]] Use use_of(const ObjectName& object) const;
  [[nodiscard]] Use use_of(const Action& action) const;
  [[nodiscard]] bool is_this_migration(std::size_t since) const { return since == migration_; }
  // This migration has renamed something to that name; has replaced what is in use.
  [[nodiscard]] bool is_renamed(const ObjectName& object) const;
  [[nodiscard]] bool is_replaced(const ObjectName& object) const;
  // This migration has added the column.
  [[nodiscard]] Use use_of_column(const ObjectName& table, std::string_view column) const;
  // And old code, which does not name it, leaves it NULL.
  [[nodiscard]] bool starts_null(const ObjectName& table, std::string_view column) const;
  // What old code lived with until now, among the table's constraints: they stand on one of the columns of this one, or
  // this migration has dropped them. Where there are many, some of them; the one of its own name always.
  [[nodiscard]] std::vector<const KnownConstraint*> lived_with(const Action& constraint) const;

  static constexpr std::int64_t kSmallBytes = 8 << 20;

 private:
  enum class Others : std::uint8_t { kNothing, kNoTables, kAnything };
  struct Known {
    ObjectKind kind = ObjectKind::kNone;
    std::size_t migration = 0;  // that created it
    std::size_t plan = 0;
    std::optional<Stage> stage = {};
    bool temporary = false;
    bool perhaps = false;
    bool gone = false;
    bool stable = false;
    bool granted = false;
    bool keyed = false;
    std::size_t renamed_in = 0;
    std::size_t replaced_in = 0;
    std::vector<Action> body = {};
    std::vector<std::string> parts = {};
    std::string type = {};  // what a domain is made of
    std::vector<ObjectName> reads = {};
  };

  // What tells things of one name apart, where the statement says it: what a routine takes, whose trigger it is.
  static std::string detail_of(const Action& action);
  [[nodiscard]] const Known* find(const std::string& key) const;
  [[nodiscard]] Use use_of(const std::string& key) const;
  KnownTable& touch(const ObjectName& name);  // known from now on, if only in part
  void create(const Action& action);
  void create_table(const Action& action);
  void create_index(const Action& action);
  void enter(KnownIndex index);
  // Those that name the column are known no more, until they are entered again.
  std::vector<KnownIndex> take_indexes(KnownTable& table, const std::string& column);
  std::vector<KnownIndex> take_indexes(KnownTable& table);
  void lose(std::vector<KnownIndex> indexes);
  void drop(const ObjectName& object);
  void rename(const Action& action);
  void rename_part(const Action& action);
  void alter(const Action& action);
  void alter_table(const Action& action);
  void alter_domain(const Action& action);
  void note_rights(const Action& action);
  void note_trigger(const Action& action);
  void attach(const ObjectName& partition, const ObjectName& parent, bool as_default);
  bool detach(KnownTable& partition);  // true: it was the default one
  void retype(const ObjectName& was, const ObjectName& is);
  void note_type(const std::string& key, const KnownColumn& column);

  std::unordered_map<std::string, Known> objects_;      // by key_of(); a routine also with what it takes
  std::unordered_map<std::string, KnownTable> tables_;  // and domains, for their constraints
  std::unordered_map<std::string, KnownIndex> indexes_;
  std::unordered_map<std::string, KnownIndex> former_indexes_;
  // Columns of types that are not PostgreSQL's own: by the type's name -> table's key and column.
  std::unordered_map<std::string, std::vector<std::pair<std::string, std::string>>> typed_;
  std::set<std::string, std::less<>> domains_;  // those with constraints
  // By routine: what it takes, and a role that may not call it.
  std::map<std::string, std::set<std::pair<std::string, std::string>>> revoked_;
  bool unnamed_indexes_ = false;  // there may be some whose names the server has chosen, and we have not guessed
  Others others_ = Others::kNothing;
  std::size_t migration_ = 1;
  std::size_t plan_ = 0;
  std::optional<Stage> stage_;
};

// It takes something away from whoever uses the object, or changes it under them.
bool takes_away(const Action& action);

// An ADD COLUMN whose column is NULL wherever nobody names it.
bool starts_null(const Action& added);
// Does what code writes that does not know the new columns keep this constraint (or unique index)? `is_null` says of a
// column whether it is such a one.
bool holds_for_old_code(const Action& constraint, const std::function<bool(const std::string&)>& is_null);

}  // namespace syzygy
