// graph.h - the dependency graph of a schema: what its views, routines, types, columns, triggers and keys refer to.
//
// Pure. A catalog and pending migrations add to the same graph. plan/reach.h follows it from a statement to everything
// that the statement uses, and workload/removal_uses.h from a dropped object to everything that uses it. Schemas are
// ignored and nothing is ever removed, so it errs towards knowing too much.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "migration/sql/dialect.h"

namespace syzygy::migration {
namespace graph {

struct RowChanges {
  bool inserts = false;
  bool updates = false;
  bool deletes = false;
};

struct ColumnUse {
  std::string relation;  // empty: any of the relations that are used
  std::string column;    // empty: all columns, as with *, a whole row, or INSERT without a column list

  friend auto operator<=>(const ColumnUse&, const ColumnUse&) = default;
};

struct Uses {
  using Names = std::set<std::string>;

  Names relations = {};  // and types that cannot be told from relations, whose namespace they share
  Names types = {};
  Names routines = {};
  Names schemas = {};
  std::set<ColumnUse> columns = {};
  bool writes = false;  // it may fire triggers
};

// An object, or a part of one. It refers to whatever its `bound`, `text` and `body` name.
struct Definition {
  enum class Kind : std::uint8_t {
    kView,
    kRoutine,
    kType,  // or an attribute of one
    kDomainCheck,
    kColumn,
    kDefault,          // only a catalog lists it apart from its column
    kGeneratedColumn,  // or one that a migration renames, which is then computed from its other name
    kConstraint,       // or a unique index
    kTrigger,
    kRule,
  };
  Kind kind = Kind::kView;
  std::string name = {};  // of a part
  std::string text = {};  // as a statement wrote it, or the arguments of a trigger in a catalog
  std::string body = {};  // of a routine; resolved at each call
  Uses bound = {};        // what the database resolved when it was created, which follows a rename

  bool whole_row = false;          // `bound` includes a whole row
  bool drops_with_inputs = false;  // a generated column, even without CASCADE (PostgreSQL 14)
  bool temporary = false;          // it belongs to another session
  std::string language = {};       // of a routine; empty: its body is not known
  bool from_extension = false;     // or a routine that comes with a type
  bool returns_trigger = false;
  RowChanges fires_on = {};   // of a trigger
  std::string function = {};  // of a PostgreSQL trigger
  bool secondary = false;     // a trigger that is disabled, or is the copy on a partition
};

struct ForeignKey {
  enum class Effect : std::uint8_t { kNone, kDeletes, kSets };
  std::string child;
  std::string parent;
  std::set<std::string> columns = {};     // of the child
  std::set<std::string> referenced = {};  // empty: the primary key
  Effect on_delete = Effect::kNone;
  Effect on_update = Effect::kNone;
};

// An empty value if the map lacks the name.
template <class T>
const T& lookup(const std::map<std::string, T>& map, const std::string& name) {
  static const T kNothing{};
  const auto found = map.find(name);
  return found == map.end() ? kNothing : found->second;
}

}  // namespace graph

struct DependencyGraph {
  explicit DependencyGraph(Dialect of) : dialect(of) {}

  // Adds what a CREATE, ALTER or DO statement defines, and ignores other statements. Accepts any bytes.
  void read(std::string_view statement);
  void add(const std::string& object, graph::Definition definition);
  void add(const graph::ForeignKey& key);
  void relate(const std::string& one, const std::string& other);

  Dialect dialect;
  // Only the functions above change these.
  std::map<std::string, std::vector<graph::Definition>> definitions;  // of each object and of its parts
  std::map<std::string, graph::Uses> body_words;                      // of all overloads, except those from extensions
  std::map<std::string, std::vector<graph::ForeignKey>> keys;         // by child and by parent
  // The names that may stand for the same rows or object: parents, partitions, and both names of a rename.
  std::map<std::string, std::vector<std::string>> relatives;
  // Only a catalog has these.
  std::map<std::string, std::set<std::string>> columns;   // of each relation, except partitions
  std::map<std::string, std::set<std::string>> children;  // the tables that inherit from each
  std::map<std::string, graph::Uses> schemas;             // the objects in each
  std::map<std::string, graph::Uses> extensions;          // likewise
};

}  // namespace syzygy::migration
