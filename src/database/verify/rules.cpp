#include "verify/rules.h"

#include <array>

namespace syzygy::verify {

const migration::Rule kBrokenQuery{
    .id = "broken-query",
    .title = "A query of the workload fails before the deployment",
    .group = migration::HazardGroup::kBreaksOldCode,
    .severity = migration::Severity::kError,
    .consequence = migration::Consequence::kFailsRelease,
    .triggers = "A query that works on the current schema is refused after a pre-deploy migration.",
    .why = "The running release sends this query, and keeps doing so until the deployment has finished.",
    .safe = "Change the query in an earlier release, or move the statement to a post-deploy migration.",
};
const migration::Rule kMustBeGone{
    .id = "must-be-gone",
    .title = "A query of the workload fails after the deployment",
    .group = migration::HazardGroup::kBreaksOldCode,
    .severity = migration::Severity::kNote,
    .consequence = migration::Consequence::kAdvice,
    .triggers = "A query that works on the current schema is refused after a post-deploy migration.",
    .why = "The release gate waits for old instances, but not for other clients such as scheduled jobs and reports.",
    .safe =
        "Check that neither the new release nor another client sends it, and apply the migration with --unused-for.",
};
const migration::Rule kResultType{
    .id = "result-type",
    .title = "The result of a query changes its type",
    .group = migration::HazardGroup::kBreaksOldCode,
    .severity = migration::Severity::kWarning,
    .consequence = migration::Consequence::kAdvice,
    .triggers = "A query returns other columns or types after a migration.",
    .why =
        "A client that has prepared the query gets \"cached plan must not change result type\" until it prepares "
        "again.",
    .safe =
        "Name the columns in the query, or keep the client from preparing it: default_query_exec_mode=exec in pgx, "
        "prepare_threshold=None in psycopg. JDBC recovers with autosave=conservative.",
};
const migration::Rule kLostIndex{
    .id = "lost-index",
    .title = "A query loses its index",
    .group = migration::HazardGroup::kBreaksOldCode,
    .severity = migration::Severity::kWarning,
    .consequence = migration::Consequence::kAdvice,
    .triggers = "A query searched a table with an index that a migration removes, and no other index can replace it.",
    .why = "The query becomes as slow as the table is large.",
    .safe = "Keep the index until the query is gone, or create its replacement first.",
};
const migration::Rule kSkippedStatement{
    .id = "skipped-statement",
    .title = "A pending statement was not verified",
    .group = migration::HazardGroup::kBreaksOldCode,
    .severity = migration::Severity::kWarning,
    .consequence = migration::Consequence::kAdvice,
    .triggers = "A pending statement that may change the schema cannot run safely on the scratch server.",
    .why = "The workload is checked without its changes, so a query that it breaks is not reported.",
    .safe = "Move its schema changes to statements of their own. If it has none, accept it with --write-baseline.",
};

std::span<const migration::Rule* const> verification_rules() {
  static constexpr std::array kRules{&kBrokenQuery, &kMustBeGone, &kResultType, &kLostIndex, &kSkippedStatement};
  return kRules;
}

}  // namespace syzygy::verify
