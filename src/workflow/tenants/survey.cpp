#include "workflow/tenants/survey.h"

#include <cstdlib>
#include <sstream>

namespace syzygy::workflow {
namespace {

// Each step is three lines: its stage or kind, its ID and its checksum. Only the first of the applications that have
// the same steps returns them.
constexpr const char* kSurveyedSteps = R"(
with steps as (
  select application, stage as kind, step, content from {schema}history
  where direction = 'up' and reverted_by is null
  union all
  select application, 'queued', step, right(incarnation, 64) from {schema}begun
  where incarnation like E'\nbackfill queued %'
  union all
  select application, 'ahead', step, '' from {schema}audit where what in ('record-ahead', 'record-removed')
  group by application, step having max(seq) = max(seq) filter (where what = 'record-ahead')),
histories as (
  select application, string_agg(concat_ws(E'\n', kind, step, content, ''), '' order by step collate "C", kind) as steps
  from steps group by application),
tables as (
  select distinct on (application) application, step, detail from {schema}audit where what = 'tables'
  order by application, seq desc)
select application, row_number() over alike = 1, case when row_number() over alike = 1 then h.steps end, f.token,
  f.round <> '' and not exists (select from {schema}outcome o where o.application = f.application and o.round = f.round),
)";
constexpr const char* kSurveyedApplications = R"(
from {schema}fence f left join histories h using (application) left join tables t using (application)
window alike as (partition by h.steps collate "C" order by application)
order by h.steps collate "C", application)";

std::shared_ptr<const SurveyedSteps> surveyed_steps_in(const std::string& text) {
  auto steps = std::make_shared<SurveyedSteps>();
  std::istringstream lines(text);
  for (std::string kind, id, content;
       std::getline(lines, kind) && std::getline(lines, id) && std::getline(lines, content);) {
    if (kind == "queued") steps->queued.push_back(StepId{id});
    if (kind == "ahead") {
      steps->recorded_ahead.push_back(StepId{id});
    } else {
      const bool is_post_deploy = kind == to_string(Stage::kPostDeploy);
      steps->applied.push_back({StepId{id}, content, is_post_deploy ? Stage::kPostDeploy : Stage::kUnknown});
    }
  }
  return steps;
}

}  // namespace

db::Sql<std::map<std::string, Surveyed>> survey_applications(db::Driver& db, bool durable) {
  std::map<std::string, Surveyed> applications;
  const auto found = SYZYGY_TRY(db.find_own_tables(true));
  if (!found.readable)
    return std::unexpected(db::SqlError{db::SqlError::Kind::kPermissionDenied, found.message, "", 0});
  if (!found.schema) return applications;
  SYZYGY_TRY(db.begin_read());
  SYZYGY_TRY(db.write({"set local jit = off"}));  // compiling would take longer than the query
  const db::Rows rows = SYZYGY_TRY(
      db.query(db.ddl(kSurveyedSteps) + (found.has_target ? "f.target" : "''") + ", t.detail is not null and not " +
               db.visibility()->has_table_of("t.step", "t.detail") + db.ddl(kSurveyedApplications)));
  SYZYGY_TRY(db.end_read(durable));
  std::shared_ptr<const SurveyedSteps> steps;
  for (const db::Row& row : rows) {
    if (row[1] == "t") steps = surveyed_steps_in(row[2]);
    applications[row[0]] = {.steps = steps,
                            .target = row[5],
                            .token = Token{std::strtoull(row[3].c_str(), nullptr, 10)},
                            .has_open_claim = row[4] == "t",
                            .may_be_restored = row[6] == "t"};
  }
  return applications;
}

}  // namespace syzygy::workflow
