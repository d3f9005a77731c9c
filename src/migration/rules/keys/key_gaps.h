// key_gaps.h - compares the keys that new code meets between the stages with the final ones, for which it was written.
//
// The two sets differ by what the post-deploy stage removes and adds. Each function below is one way in which new code
// can notice such a difference with a statement that works on the final schema. Every rule about a postponed key asks
// here, and so does `split` before it moves a key. A CHECK counts as a key. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "migration/rules/common/later_drops.h"
#include "migration/schema/schema.h"

namespace syzygy::migration {

// What a column holds in a row whose INSERT omits it.
struct OmittedValue {
  enum class Kind : std::uint8_t {
    kNull,
    kShared,    // several rows may get the same value: a constant, now(), or the result of an unknown function
    kDistinct,  // each row gets another one, as far as is known
    kComputed,  // a trigger assigns it
  };

  Kind kind = Kind::kNull;
  std::string constant = {};  // as in op::Default
  bool is_new = false;        // the release sets this default, so no code has relied on it yet
};

OmittedValue omitted_value_of(const op::Default& value);

// A key that an action removes, with what must be known of it once the schema has changed.
struct LeavingKey {
  ObjectName table;
  KnownConstraint constraint;  // also stands for a unique index
  KnownIndex index = {};       // of a unique key or an EXCLUDE constraint
  bool is_index = false;       // it is no constraint
  bool is_named = false;       // by the action; otherwise it goes with a column or a table
  bool is_of_release = false;
  std::map<std::string, OmittedValue, std::less<>> values = {};  // of every column that it uses

  // Only of a foreign key:
  std::vector<ObjectName> parents = {};  // the referenced table, then those whose deletes cascade to it
  bool has_natural_parent_key = false;   // the referenced values are no mere identifiers, so code may change them
  bool has_required_column = false;
  std::size_t replaced_since = 0;  // a key that is added in this migration or later counts as its replacement

  [[nodiscard]] bool is_foreign() const { return constraint.kind == ConstraintKind::kForeignKey; }
  [[nodiscard]] const ObjectName& parent() const { return parents.front(); }
};

// `release_since` is the first migration of the release, as `before` numbers them. Linear in the size of the schema
// for an action with CASCADE.
std::vector<LeavingKey> keys_leaving_with(const Action& action, const Schema& before, std::size_t release_since);

// --- The key goes, and its columns remain. `after` may be any schema that follows the action.

bool rejects_new_duplicates(const LeavingKey& key, const Schema& after);
bool rejects_new_values(const LeavingKey& key, const Schema& after);
bool rejects_new_orphans(const LeavingKey& key, const Schema& after);
// Its ON DELETE action ends. A replacement that only rejects is no gap, because new code's delete fails in the end.
bool acts_differently(const LeavingKey& key, const Schema& after);

// --- New code deletes or changes a parent.

// The first of the key's columns that the release drops from a table that remains; nullopt if there is none.
std::optional<std::string> dropped_column_of(const LeavingKey& key, const LaterDrops& later);

enum class RowChange : std::uint8_t { kNone, kDeletes, kClears, kFollowsUpdate };
// What the key does to rows or columns that the final schema leaves alone.
RowChange change_to_kept_rows(const LeavingKey& key, const LaterDrops& later);

// The key has no ON DELETE action, and its table is dropped, so new code does not delete the referring rows first.
bool blocks_deletes_for_table(const LeavingKey& key, const LaterDrops& later);
bool has_remaining_parent(const LeavingKey& key, const Schema& after);

enum class BlockedChange : std::uint8_t { kNone, kDelete, kKeyUpdate };
// What the key rejects because new code no longer knows one of its columns.
BlockedChange change_blocked_for_column(const LeavingKey& key, const LaterDrops& later);

// --- New code inserts rows without a dropped column.

// For a unique key, an EXCLUDE constraint or a foreign key.
bool rejects_omitted_value(const LeavingKey& key, const LaterDrops& later);
// For a CHECK, which also compares new code's values with the outdated ones in that column.
bool rejects_rows_without(const LeavingKey& key, const std::string& column, const Schema& after);

// --- The key has yet to come. `before` is the schema before the action that adds it.

// ON CONFLICT finds no key on these columns and expressions.
bool is_missing_for_upserts(const Action& action, const Schema& before);
// No key has had this ON DELETE or ON UPDATE action. The keys that migrations from `dropped_since` on drop still count.
bool is_missing_for_action(const Action& action, const Schema& before, std::size_t dropped_since);

}  // namespace syzygy::migration
