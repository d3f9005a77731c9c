#include <algorithm>

#include "migration/rules/common/messages.h"
#include "migration/rules/common/secrets.h"
#include "migration/rules/rules.h"
#include "migration/source/markers.h"

namespace syzygy::migration {
namespace {

bool converts_to_digest(const Action& action, const Subject& subject) {
  const std::string& text = subject.statement().text;
  if (!action.is<op::AlterColumnType>() || !may_digest(text)) return false;
  return std::ranges::any_of(row_writes_of(subject.dialect, text).writes, [&](const RowWrite& write) {
    return write.kind == RowWrite::Kind::kConvert && write.column == action.part && digests_own_column(write);
  });
}

void check_dropped_secret(const Action& action, const Subject& subject, Report& report) {
  const bool is_converted = converts_to_digest(action, subject);
  const bool is_column = action.is<op::DropColumn>();
  const bool is_table = drops(action, ObjectKind::kTable) || action.is<op::Truncate>();
  if (!(is_converted || is_column || is_table) || forbids_copies(subject.script)) return;
  std::string message = "hashes or encrypts " + part_of(action);
  if (!is_converted) {
    const auto holder = holder_of_digest(subject, action.object, is_column ? action.part : "");
    if (!holder) return;
    message = (action.is<op::Truncate>() ? "empties " : "drops ") + part_of(action) +
              ", whose values are hashed or encrypted in " + *holder;
  }
  report.add({.message = message + ", but migrate keeps a copy of the unprotected values",
              .about = secret_column(action.object.name, is_table ? "" : action.part)});
}

}  // namespace

const Rule kDroppedSecret{
    .id = "dropped-secret",
    .title = "The copy of a dropped column keeps values that were hashed or encrypted",
    .group = HazardGroup::kLosesData,
    .severity = Severity::kError,
    .consequence = Consequence::kLosesData,
    .ruling = kSecretRuling,
    .about_meaning = true,
    .also_ignored_as = {&kOverwrittenSecret},
    .triggers =
        "A column is dropped, or a table is dropped or emptied, after this or an earlier migration has stored a digest "
        "or an encryption of its values elsewhere; or ALTER COLUMN ... TYPE converts a column that way. The functions "
        "are those of overwritten-secret. The rule is off where keep_dropped is 0.",
    .why =
        "migrate keeps a copy of what a step drops, for seven days by default, and every dump of that time has it. "
        "Tokens or passwords in the copy still work. Without the copy, a rollback cannot bring the values back. If the "
        "question is not answered, migrate keeps the copy, and prints the command that removes it.",
    .safe = R"sql(-- To erase the values:
-- syzygy:no-copy
ALTER TABLE orders DROP COLUMN note;)sql",
    .fires = {{.sql = "ALTER TABLE orders DROP COLUMN note",
               .before = "ALTER TABLE orders ADD COLUMN note_hash text; UPDATE orders SET note_hash = md5(note)",
               .breaks = "SELECT note FROM orders"},
              {.sql = "ALTER TABLE orders ALTER COLUMN note TYPE bytea USING sha256(note::bytea)",
               .seen = "SELECT pg_typeof(note) = 'bytea'::regtype FROM orders LIMIT 1"}},
    .silent = {{.sql = "-- syzygy:no-copy\nALTER TABLE orders DROP COLUMN note",
                .before = "ALTER TABLE orders ADD COLUMN note_hash text; UPDATE orders SET note_hash = md5(note)"},
               {.sql = "ALTER TABLE orders DROP COLUMN note", .before = "UPDATE orders SET note = md5(note)"},
               {.sql = "ALTER TABLE orders DROP COLUMN note",
                .before = "ALTER TABLE orders ADD COLUMN code text; UPDATE orders SET code = md5(id::text) || note"}},
    .check = check_dropped_secret,
};

}  // namespace syzygy::migration
