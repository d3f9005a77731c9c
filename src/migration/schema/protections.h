// protections.h - what the database enforces on a table, and the rule that steps must not interrupt it.
//
// What the database enforces both before and after a migration, it enforces after every step. So a removal commits with
// or after its successors, and a trigger's removal exactly with them. A successor is what the same migration adds to
// the same table, in the same family, with a column in common. `split` places its steps by this rule, `check` applies
// it to stored steps, and `check --scratch` to the catalog. Pure; PostgreSQL only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "migration/sql/action.h"

namespace syzygy::migration {

struct Protection {
  enum class Family : std::uint8_t {
    kKey,        // a unique index or constraint, a primary key, or EXCLUDE
    kReference,  // a foreign key
    kCondition,  // CHECK or NOT NULL
    kDefault,    // a default or an identity
    kTrigger,
    kPolicy,
    kUnknown,  // a constraint that no migration has created; any new one may succeed it
  };

  struct Events {
    bool insert = false;
    bool update = false;
    bool remove = false;
  };

  Family family = Family::kUnknown;
  ObjectName table = {};
  std::string name = {};                  // empty for NOT NULL and defaults
  std::vector<std::string> columns = {};  // with those in the expressions of a key
  ConstraintKind kind = ConstraintKind::kNone;
  Events events = {};                        // of a trigger
  ObjectName other = {};                     // the table that a foreign key refers to, or a trigger's function
  std::vector<std::string> referenced = {};  // by a foreign key; empty: the primary key
  std::string condition = {};                // of a CHECK that every row satisfies, as implies() reads it
  bool accepts_null = false;  // a CHECK of one column that passes for NULL, and so does no work of a NOT NULL

  [[nodiscard]] bool uses(const std::string& column) const;
  [[nodiscard]] bool is_not_null() const { return family == Family::kCondition && kind == ConstraintKind::kNone; }
  [[nodiscard]] std::string description() const;  // "constraint covered of table purses"
};

// When a protection exists, in a sequence of statements or steps. It has the names that it had at the end of that
// sequence, so that those from before and after a rename can be compared.
struct Lifetime {
  Protection protection;
  std::optional<std::size_t> added = {};    // nullopt: it existed before
  std::optional<std::size_t> removed = {};  // nullopt: it remains

  [[nodiscard]] bool exists_after(std::size_t position) const {
    return (!added || *added <= position) && (!removed || *removed > position);
  }
};

// A protection that existed before and is removed, and those that are added in its place and remain.
struct Succession {
  Lifetime old;
  std::vector<Lifetime> successors;  // not empty
};

std::vector<Succession> successions_in(std::span<const Lifetime> lifetimes);

// Whether every row that satisfies `premise` satisfies `wanted`. False means "not proved".
bool implies(const Protection& premise, const Protection& wanted);

// A breach of the rule. It begins when step `from` commits, and ends when step `until` does.
struct Gap {
  Protection old;
  Protection successor;
  std::size_t from = 0;
  std::size_t until = 0;
  bool is_doubled = false;  // both triggers fire; otherwise neither protection exists

  // "constraint covered of table purses is missing from step 1 until step 2 adds constraint in_range"
  [[nodiscard]] std::string description() const;
};

// At most one for each removed protection. The positions are the numbers of steps.
std::vector<Gap> gaps_in(std::span<const Lifetime> lifetimes);

}  // namespace syzygy::migration
