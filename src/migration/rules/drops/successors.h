// successors.h - how to keep the values of a dropped column in a column that the release adds to its table.
//
// The SQL that it offers yields the added column's type, collation, default and nullability. Refers to its arguments;
// not thread-safe.
#pragma once

#include <map>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include "migration/rules/drops/trace.h"
#include "migration/schema/schema.h"
#include "migration/source/orm.h"
#include "migration/sql/editing/clause_text.h"

namespace syzygy::migration::drop_rule {

// An ADD COLUMN as its author wrote it. Steps may add the column with another default, or without its constraints.
struct DeclaredColumn {
  op::AddColumn definition;
  NewColumn text = {};  // empty if it is part of a block, or of an SQLite migration
};

class Successors {
 public:
  // `schema` is that after the release. `catalogue` may be null.
  Successors(Dialect dialect, const Trace& trace, const Schema& schema, const Schema* catalogue)
      : dialect_(dialect), trace_(trace), schema_(schema), catalogue_(catalogue) {}

  // Both return the words of a fix. The successor has the dropped column's name, or another.
  [[nodiscard]] std::string way_to_retype(const Removal& drop, const Holder& successor, Orm orm) const;
  [[nodiscard]] std::string way_to_rename(const Removal& drop, std::span<const Holder* const> successors) const;

  // Nullopt if it is not known.
  [[nodiscard]] std::optional<std::string> type_of(const Removal& drop) const;

 private:
  using Declarations = std::map<std::pair<std::string, std::string>, DeclaredColumn>;  // by table and column

  [[nodiscard]] const KnownColumn* column_of(const Removal& drop) const;
  [[nodiscard]] DeclaredColumn declaration_of(const Holder& added) const;
  [[nodiscard]] std::string alter_table(const Removal& drop) const;
  [[nodiscard]] std::string bare_rename(const Removal& drop, const Holder& successor) const;
  [[nodiscard]] std::optional<std::string> exact_rename(const Removal& drop, const Holder& successor) const;

  Dialect dialect_;
  const Trace& trace_;
  const Schema& schema_;
  const Schema* catalogue_;
  mutable std::map<const Script*, Declarations> declarations_;  // on first use
};

}  // namespace syzygy::migration::drop_rule
