// secrets.h - finds values that a migration stores as a digest or encrypted, for the rules about their copies. Pure.
#pragma once

#include <optional>
#include <string>

#include "migration/rules/rule.h"
#include "migration/sql/uses/row_writes.h"

namespace syzygy::migration {

// The answers of both rules.
inline constexpr Ruling kSecretRuling{
    .question =
        "Should the unprotected values of {object} stay in a copy for a rollback, although every dump then has them?",
    .instead =
        "add the line -- syzygy:no-copy to the migration; no dropped or changed data of that migration can then be "
        "restored",
    .only_check_stops = true,
    .if_no = "to erase the values",
    .if_yes = "to keep the values for a rollback, leave the values in the copy until its expiry"};

// Whether the write replaces a column's values by their own digest.
inline bool digests_own_column(const RowWrite& write) { return write.value.digested.contains(write.column); }

// What a finding of dropped-secret is `about`: the column, qualified by its table. It is empty for a whole table.
inline ObjectName secret_column(const std::string& table, const std::string& column) {
  return {ObjectKind::kOther, table, column};
}

// Where this migration, up to the current statement, or an earlier one has stored a digest of the table's column:
// "column token_hash of table clients". Without a column, it looks for a digest in another table.
std::optional<std::string> holder_of_digest(const Subject& subject, const ObjectName& table, const std::string& column);

}  // namespace syzygy::migration
