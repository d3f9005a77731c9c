#include "migration/rules/common/messages.h"
#include "migration/rules/common/replaced.h"
#include "migration/rules/rules.h"
#include "migration/source/orm_facts.h"

namespace syzygy::migration {
namespace {

// Whether the new name is TABLE_COLUMN_seq, for a column that fills itself.
bool names_sequence_after_column(const Action& rename, const Schema& schema) {
  constexpr std::string_view kSuffix = "_seq";
  std::string name = new_name_of(rename);
  if (rename.object.kind != ObjectKind::kSequence || !name.ends_with(kSuffix)) return false;
  name.resize(name.size() - kSuffix.size());
  for (std::size_t cut = name.find('_'); cut != std::string::npos; cut = name.find('_', cut + 1)) {
    const KnownColumn* column =
        schema.column({ObjectKind::kTable, rename.object.schema, name.substr(0, cut)}, name.substr(cut + 1));
    if (column != nullptr && (column->owns_sequence || column->has_default)) return true;
  }
  return false;
}

void check_rename_routine_or_type(const Action& action, const Subject& subject, Report& report) {
  if (!action.is<op::Rename>() || action.is<op::RenameEnumValue, op::RenameConstraint>()) return;
  const ObjectKind kind = action.object.kind;
  if (kind != ObjectKind::kFunction && kind != ObjectKind::kType && kind != ObjectKind::kDomain &&
      kind != ObjectKind::kSequence)
    return;
  if (action.part.empty() && is_recreated_later(action.object, subject)) return;
  if (facts_of(subject.orm).renames_sequences && names_sequence_after_column(action, subject.schema)) return;
  report.add("renames " + part_of(action, "attribute") + " to " + new_name_of(action) +
             ", which old code does not know");
}

}  // namespace

const Rule kRenameRoutineOrType{
    .id = "rename-routine-or-type",
    .title = "A function, type or sequence is renamed",
    .group = HazardGroup::kBreaksOldCode,
    .severity = Severity::kError,
    .consequence = Consequence::kFailsRelease,
    .ruling = {.instead = kKeepBothNames, .changes_model = true},
    .triggers =
        "ALTER FUNCTION, TYPE, DOMAIN or SEQUENCE ... RENAME TO, or RENAME ATTRIBUTE, unless the same transaction "
        "creates another object with the old name.",
    .why = "Old code calls it, or casts to it, by its old name.",
    .safe = R"sql(-- pre_deploy: both names
CREATE FUNCTION count_of_orders() RETURNS bigint LANGUAGE sql AS 'SELECT order_count()';
-- post_deploy, in a later release
DROP FUNCTION order_count();)sql",
    .fires = {{.sql = "ALTER FUNCTION order_count() RENAME TO count_of_orders", .breaks = "SELECT order_count()"}},
    .silent = {{.sql = "ALTER DOMAIN positive RENAME CONSTRAINT positive_check TO is_positive"},
               {.sql = R"sql(ALTER FUNCTION order_count() RENAME TO old_count;
CREATE FUNCTION order_count() RETURNS bigint LANGUAGE sql AS 'SELECT 2::bigint')sql"}},
    .check = check_rename_routine_or_type,
};

}  // namespace syzygy::migration
