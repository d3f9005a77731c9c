// footprint.h - what a migration, or a statement, needs and what it changes: so which others must keep their order.
//
// The one rule of what may change places, for a plan that leaves a migration out and for a split that moves a
// statement. Two of them keep their order if one changes what the other needs or changes: a relation, one of its
// columns, its keys, its rows, a type, a routine. If what one of them does cannot be told (opaque code, what is not
// understood, what provides names that nobody can see: extensions, roles, schemas), it keeps its place among all. Pure.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "migration/schema/schema.h"
#include "migration/sql/dialect.h"
#include "migration/sql/meaning.h"
#include "migration/sql/statements.h"

namespace syzygy {

struct Footprint {
  struct Mark {
    std::string what;    // the name, and which aspect of it
    std::string schema;  // empty: may be any
    ObjectName shown;
  };
  std::string opaque;         // why it cannot be told what it touches; empty: it can
  bool only_provides = true;  // that is a new schema, role or extension: later ones may need it, and it needs none
  std::vector<Mark> needs;
  std::vector<Mark> changes;
};

// `before`: the schema as the migration finds it.
Footprint footprint_of(Dialect dialect, const std::vector<Statement>& statements, const std::vector<Meaning>& meanings,
                       const Schema& before);

// Footprints that were added, each known by a number, and which of them belongs together with another one.
class Footprints {
 public:
  void add(std::size_t number, const Footprint& footprint);

  struct Tie {
    std::size_t number = 0;
    std::string why;  // "both name table users"
  };
  // The first that was added of those that must keep their order with it.
  [[nodiscard]] std::optional<Tie> find(const Footprint& footprint) const;

 private:
  struct Entry {
    std::size_t order = 0;
    std::size_t number = 0;
    ObjectName shown;
  };
  // What is marked -> schema -> the first that marks it; under "*" the first of whatever schema.
  using Marked = std::map<std::string, std::map<std::string, Entry>>;
  void add(Marked& to, const Footprint::Mark& mark, std::size_t number) const;
  static void look(const Marked& among, const Footprint::Mark& mark, std::optional<Entry>& best);

  std::size_t count_ = 0;
  std::optional<Entry> first_;                           // of all
  std::optional<std::pair<Entry, std::string>> opaque_;  // the first of those, and why
  Marked needs_;
  Marked changes_;
};

// Empty: `earlier` may run after `later`. Else why not: "both name table users".
std::string why_in_order(const Footprint& earlier, const Footprint& later);

}  // namespace syzygy
