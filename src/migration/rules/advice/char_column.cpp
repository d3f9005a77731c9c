#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_char_column(const Action& action, const Subject&, Report& report) {
  const auto* const column = action.as<op::AddColumn>();
  if (column != nullptr && (column->type.starts_with("bpchar") || column->type.starts_with("char")))
    report.add(part_of(action) + " is char(n), which pads with blanks");
}

}  // namespace

const Rule kCharColumn{
    .id = "char-column",
    .aliases = {"ban-char-field"},
    .title = "char(n)",
    .group = HazardGroup::kQuality,
    .severity = Severity::kWarning,
    .consequence = Consequence::kAdvice,
    .about_meaning = true,
    .tables = Tables::kAny,
    .triggers = "A column of type char(n).",
    .why = "Values are padded with spaces, which some operations count and others ignore, and it saves no storage.",
    .safe = "text, with a CHECK on its length if needed",
    .fires = {{.sql = "CREATE TABLE parcels (code char(3))"}},
    .silent = {{.sql = "CREATE TABLE parcels (code varchar(3))"}},
    .check = check_char_column,
    .parts = true,
};

}  // namespace syzygy::migration
