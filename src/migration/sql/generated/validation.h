// validation.h - the generated block that adds a CHECK or a foreign key, and validates it without blocking writes.
//
// A constraint that is NOT VALID already rejects the writes that violate it, so the block drops the constraint again if
// validation fails. It can then be rerun. Other tools run the block as written; `migrate` recognises it and runs each
// statement behind the fence. Users store these forms in their repositories: add a new form, never change one. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace syzygy::migration {

struct Validation {
  std::string table;  // as SQL spells it, with ONLY where that applies
  std::string name;   // as SQL spells it
  std::string check;  // what follows keyword(): "(total > 0) NO INHERIT", "(plan) REFERENCES plans"
  std::string hint;   // what the operator should do if rows violate it
  bool is_foreign_key = false;
  // It first drops a constraint of that name, which must therefore be a name of ours. That clears what an interrupted
  // run has left, but takes ACCESS EXCLUSIVE even if there is nothing to drop. False only for a foreign key.
  bool replaces = true;

  [[nodiscard]] std::string_view keyword() const { return is_foreign_key ? "FOREIGN KEY" : "CHECK"; }
  [[nodiscard]] std::string add() const;
  [[nodiscard]] std::string validate() const;
  [[nodiscard]] std::string drop() const;

  friend bool operator==(const Validation&, const Validation&) = default;
};

// A DO block that must run outside a transaction.
std::string validation_sql(const Validation& validation);

// Nullopt if the statement is anything else.
std::optional<Validation> read_validation(std::string_view statement);

}  // namespace syzygy::migration
