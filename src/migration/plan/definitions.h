// definitions.h - what the schema attaches to a name: the code of views, routines and types, and the triggers, foreign
// keys and generated columns of tables. Pure; accepts any bytes.
//
// It reads the tokens of CREATE and ALTER statements, whether they come from the catalog or from a pending migration.
// Schemas are ignored and nothing is ever removed, so it errs towards knowing too much.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "migration/sql/dialect.h"

namespace syzygy::migration {

struct RowChanges {
  bool inserts = false;
  bool updates = false;
  bool deletes = false;
};

struct NamedCode {
  enum class Kind : std::uint8_t { kView, kRoutine, kType };
  Kind kind = Kind::kView;
  std::string code;
  bool readable = true;  // false: in a language other than SQL and PL/pgSQL
};

struct TablePart {
  enum class Kind : std::uint8_t {
    kColumn,           // `code` has its type and default
    kGeneratedColumn,  // or one that a migration renames, which is then computed from its other name
    kConstraint,       // or a unique index
    kTrigger,
    kRule,
  };
  Kind kind = Kind::kColumn;
  std::string name;
  std::string code = {};
  RowChanges fires_on = {};   // of a trigger
  std::string function = {};  // of a PostgreSQL trigger
};

struct ForeignKeyLink {
  enum class Effect : std::uint8_t { kNone, kDeletes, kSets };
  std::string child;
  std::string parent;
  std::set<std::string> columns = {};     // of the child
  std::set<std::string> referenced = {};  // empty: the primary key
  Effect on_delete = Effect::kNone;
  Effect on_update = Effect::kNone;
};

class Definitions {
 public:
  explicit Definitions(Dialect dialect) : dialect_(dialect) {}

  // Also finds the definitions in a DO block. Ignores other statements.
  void add(std::string_view statement);

  [[nodiscard]] Dialect dialect() const { return dialect_; }
  // The results are valid until the next add().
  [[nodiscard]] std::span<const NamedCode> code_of(const std::string& name) const { return find(code_, name); }
  [[nodiscard]] std::span<const TablePart> parts_of(const std::string& table) const { return find(parts_, table); }
  // Those in which the table is the child or the parent.
  [[nodiscard]] std::span<const ForeignKeyLink> keys_of(const std::string& table) const { return find(keys_, table); }
  // The names that may stand for the same rows or the same object: its parents and partitions, and its other name if
  // a migration renames it.
  [[nodiscard]] std::span<const std::string> relatives_of(const std::string& name) const {
    return find(relatives_, name);
  }

 private:
  class Reader;
  template <class T>
  using ByName = std::map<std::string, std::vector<T>, std::less<>>;

  template <class T>
  static std::span<const T> find(const ByName<T>& all, const std::string& name) {
    const auto found = all.find(name);
    return found == all.end() ? std::span<const T>() : std::span<const T>(found->second);
  }

  Dialect dialect_;
  ByName<NamedCode> code_;
  ByName<TablePart> parts_;
  ByName<ForeignKeyLink> keys_;
  ByName<std::string> relatives_;
};

// The contents of the strings in `sql`, each followed by a semicolon. The body of a block or routine is among them.
std::string strings_in(Dialect dialect, std::string_view sql);

}  // namespace syzygy::migration
