// references.h - the foreign keys that restored values must satisfy, and the copies that may hold their parents.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "dropped/destination.h"
#include "migration/sql/object_name.h"

namespace syzygy::dropped {

struct Reference {
  std::vector<std::string> columns;
  migration::ObjectName parent;
  std::vector<std::string> parent_columns;
  std::string on_delete;     // CASCADE, SET NULL or SET DEFAULT; empty if it only rejects
  bool is_enforced = false;  // the destination has it now

  // A condition: one of `rows`, a FROM item with the parent's columns, has these values. All are SQL.
  [[nodiscard]] std::string found_in(const std::string& rows, const std::vector<std::string>& values) const;
};

// nullopt unless the constraint is a foreign key.
std::optional<Reference> reference_of(const KeptDefinition& constraint);

// The foreign keys of the destination, which is nullptr if it does not exist yet. With `as_original`, also those that
// were dropped with the values, as far as their parent has its rows. Those that this role cannot check are left out.
Result<std::vector<Reference>> references_of(CopySession& session, const std::vector<Copy>& copies, const Copy& copy,
                                             const LiveTable* table, bool as_original);

// The copy of the parent's rows, if they were lost with `copy` or later, and have not been restored.
const Copy* unrestored_parent(const std::vector<Copy>& copies, const Copy& copy, const Reference& reference);
// RESTORE_NEEDS_PARENT, with the command that restores it.
std::unexpected<Error> needs_parent(const CopySession& session, const std::vector<Copy>& copies, const Copy& parent);

}  // namespace syzygy::dropped
