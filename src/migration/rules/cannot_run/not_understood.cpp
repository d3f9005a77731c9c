#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_not_understood(const Action& action, const Subject&, Report& report) {
  const auto* const unknown = action.as<op::Unknown>();
  if (unknown == nullptr) return;
  using Reason = op::Unknown::Reason;
  // Baselines hash this wording.
  report.add({.message = (unknown->reason == Reason::kNotParsed ? "the statement " : "") + describe_detail(action),
              .safe = unknown->since == 0 ? ""
                                          : "-- set the stage and suppress this finding\n-- syzygy:stage "
                                            "pre_deploy\n-- syzygy:ignore not-understood because PostgreSQL " +
                                                std::to_string(unknown->since) + " reads it",
              .assumed = unknown->reason != Reason::kSyntaxError && unknown->reason != Reason::kMysqlSyntax});
}

}  // namespace

const Rule kNotUnderstood{
    .id = "not-understood",
    .aliases = {"syntax-error"},
    .title = "A statement that is not understood",
    .group = HazardGroup::kCannotWork,
    .severity = Severity::kError,
    .consequence = Consequence::kCannotRun,
    .tables = Tables::kAny,
    .sqlite = true,
    .triggers =
        "A statement that is not valid for PostgreSQL (or SQLite), is nested too deeply, or is too large to analyse. "
        "The parser uses PostgreSQL 18's grammar.",
    .why = "The statement cannot be checked. If it uses newer syntax, it may still run.",
    .safe =
        "Fix it. If it is newer syntax, set the stage and suppress the finding: -- syzygy:stage pre_deploy, and -- "
        "syzygy:ignore not-understood because PostgreSQL 19 reads it. `syzygy migrate` sends it to the server "
        "unchanged.",
    .fires = {{.sql = "ALTER TABEL orders ADD COLUMN a int"},
              {.sql = "ALTER TABLE events MERGE PARTITIONS (events_2025, events_2026) INTO events_kept"}},
    .silent = {{.sql = "ALTER TABLE orders ADD COLUMN a int"},
               {.sql = "CREATE VIEW books AS SELECT JSON_OBJECT('id' VALUE id ABSENT ON NULL) AS book FROM orders"}},
    .check = check_not_understood,
};

}  // namespace syzygy::migration
