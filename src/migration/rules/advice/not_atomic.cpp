#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

bool is_own_control(const Subject& subject, std::size_t index) {
  return !subject.statements[index].implied && subject.analyses[index].actions.front().is<op::Begin, op::Commit>();
}

void check_not_atomic(const Action& action, const Subject& subject, Report& report) {
  if (!action.is<op::Begin, op::Commit>() || !subject.as_written || !is_own_control(subject, subject.index)) return;
  if (!subject.statements.front().implied && !subject.statements.back().implied) return;
  // Only the first is reported. New enum values are harmless on their own, and must be committed before they are used.
  bool only_enum_values = subject.index > 1 && action.is<op::Commit>();
  for (std::size_t i = subject.index; i-- > 0;) {
    if (subject.statements[i].implied) break;
    if (is_own_control(subject, i)) return;
    only_enum_values = only_enum_values && subject.analyses[i].actions.front().is<op::AddEnumValue>();
  }
  if (only_enum_values) return;
  report.add(
      "the file's BEGIN and COMMIT statements do not pair up, so the migration is not atomic: a failure can leave it "
      "partly applied");
}

}  // namespace

const Rule kNotAtomic{
    .id = "not-atomic",
    .title = "A COMMIT without BEGIN makes the migration non-atomic",
    .group = HazardGroup::kCannotWork,
    .severity = Severity::kWarning,
    .consequence = Consequence::kAdvice,
    .tables = Tables::kAny,
    .sqlite = true,
    .triggers =
        "A COMMIT without its BEGIN, or a BEGIN without its COMMIT. A COMMIT that follows only ALTER TYPE ... ADD "
        "VALUE is allowed.",
    .why =
        "The file runs as in other tools, with a BEGIN before it and a COMMIT after it, so its own COMMIT ends that "
        "transaction early. After a failure, the "
        "committed statements stay, and the next run continues with the transaction that failed.",
    .safe =
        "Leave a released file as it is. In a new one, remove BEGIN and COMMIT, and give each statement that cannot "
        "run in a transaction its own migration.",
    .fires = {{.sql = R"sql(ALTER TABLE orders ADD COLUMN a int;
COMMIT;
ALTER TABLE orders ADD COLUMN b int)sql",
               .seen = "SELECT pg_current_xact_id_if_assigned() IS NULL"}},
    .silent = {{.sql = R"sql(BEGIN;
ALTER TABLE orders ADD COLUMN a int;
COMMIT)sql"},
               {.sql = R"sql(ALTER TYPE mood ADD VALUE 'fine';
COMMIT;
ALTER TABLE orders ALTER feeling SET DEFAULT 'fine')sql"}},
    .check = check_not_atomic,
};

}  // namespace syzygy::migration
