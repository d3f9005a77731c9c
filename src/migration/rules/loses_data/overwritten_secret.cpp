#include "migration/rules/common/messages.h"
#include "migration/rules/common/secrets.h"
#include "migration/rules/rules.h"
#include "migration/source/markers.h"

namespace syzygy::migration {
namespace {

// What the write does to a secret; empty if nothing.
std::string effect_on_secret(const RowWrite& write, const Action& action, const Subject& subject) {
  const std::string column = "column " + sql_name(write.column) + " of " + describe(action.object);
  if (digests_own_column(write)) return "hashes or encrypts " + column;
  // Any other new value, such as lower(email), shows that the column is no secret.
  if (!write.value.columns.empty()) return "";
  const auto holder = holder_of_digest(subject, action.object, write.column);
  return holder ? "clears " + column + ", whose values are hashed or encrypted in " + *holder : "";
}

void check_overwritten_secret(const Action& action, const Subject& subject, Report& report) {
  const bool empties = action.is<op::Delete>() && action.get<op::Delete>().whole_table;
  if (!action.is<op::Update>() && !empties) return;
  const bool is_kept = (is_backfill(subject) || !subject.script.no_transaction) && !subject.script.captured.tool_reason;
  if (!is_kept || fills_own_columns(action, subject)) return;
  const auto add = [&](const std::string& effect) {
    if (effect.empty() || forbids_copies(subject.script)) return;
    report.add({.message = effect + ", but migrate keeps a copy of the unprotected values", .about = action.object});
  };
  if (empties) {
    const auto holder = holder_of_digest(subject, action.object, "");
    return add(holder ? "empties " + describe(action.object) + ", whose values are hashed or encrypted in " + *holder
                      : "");
  }
  for (const RowWrite& write : row_writes_of(subject.dialect, subject.statement().text).writes) {
    if (write.kind == RowWrite::Kind::kUpdate && write.table.name == action.object.name && !write.column.empty())
      add(effect_on_secret(write, action, subject));
  }
}

}  // namespace

const Rule kOverwrittenSecret{
    .id = "overwritten-secret",
    .title = "The copy of changed rows keeps values that were hashed or encrypted",
    .group = HazardGroup::kLosesData,
    .severity = Severity::kError,
    .consequence = Consequence::kLosesData,
    .ruling = kSecretRuling,
    .about_meaning = true,
    .also_ignored_as = {&kDroppedSecret},
    .triggers =
        "An UPDATE replaces a column's values by their digest or encryption, or it clears a column, or a DELETE "
        "empties "
        "a table, whose digest this or an earlier migration has stored elsewhere. A function counts by a word of its "
        "name, such as md5, sha256, digest, hmac, crypt, encrypt or hash. The rule is off where changed rows are not "
        "kept.",
    .why =
        "migrate keeps the rows that a step overwrites, for seven days by default, and every dump of that time has "
        "them. Tokens or passwords in the copy still work. Without the copy, a rollback cannot bring the values back. "
        "If the question is not answered, migrate keeps the copy, and prints the command that removes it.",
    .safe = R"sql(-- To erase the old values:
-- syzygy:no-copy
UPDATE orders SET note = encode(sha256(note::bytea), 'hex') WHERE length(note) <> 64;)sql",
    .fires = {{.sql = "UPDATE orders SET note = encode(sha256(coalesce(note, '')::bytea), 'hex') WHERE id < 10",
               .seen = "SELECT count(*) > 0 FROM orders WHERE length(note) = 64"},
              {.sql = "UPDATE orders SET note = 'erased' WHERE id < 10",
               .before = "ALTER TABLE orders ADD COLUMN note_hash text; UPDATE orders SET note_hash = md5(note)",
               .seen = "SELECT count(*) > 0 FROM orders WHERE note = 'erased'"}},
    .silent = {{.sql = "-- syzygy:no-copy\nUPDATE orders SET note = md5(note) WHERE id < 10"},
               {.sql = "UPDATE orders SET total = total + 1, note = md5(id::text) WHERE id < 10"},
               {.sql = "UPDATE orders SET note = lower(note) WHERE md5(note) < '8'"},
               {.sql = "UPDATE orders SET note = lower(note) WHERE id < 10",
                .before = "ALTER TABLE orders ADD COLUMN note_hash text; UPDATE orders SET note_hash = md5(note)"}},
    .check = check_overwritten_secret,
};

}  // namespace syzygy::migration
