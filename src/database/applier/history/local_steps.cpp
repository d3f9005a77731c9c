#include "applier/history/local_steps.h"

#include "db/backfilling.h"
#include "db/quote.h"

namespace syzygy::applier {
namespace {

constexpr const char* kLocalStepLayout = R"(create table if not exists {schema}local_step (
  application text not null, step text not null, content text not null, name text not null,
  statements bigint not null, primary key (application, step, content)))";

db::Sql<bool> has_local_steps(db::Driver& db) {
  const std::string name = db.table("local_step");
  return db.has_table(db.backfilling().dialect() == migration::Dialect::kSqlite ? db::quoted_identifier(name) : name);
}

}  // namespace

Result<void> LocalSteps::note_local_steps(const std::vector<migration::PlannedStep>& steps) {
  const auto noted = session_.with_retries<bool>("record the names of the migrations", [&]() -> db::Sql<bool> {
    const auto exists = SYZYGY_TRY(has_local_steps(db_));
    auto done = db_.begin_write();
    if (done && !exists) done = db_.write({db_.ddl(kLocalStepLayout)});
    for (const migration::PlannedStep& step : steps) {
      if (!done || step.step.direction != Direction::kUp) continue;
      done = db_.write({"insert into " + db_.table("local_step") +
                            " values ($1, $2, $3, $4, $5) on conflict (application, step, content) "
                            "do update set name = excluded.name",
                        {options_.application, step.step.id.value, step.step.content, step.name,
                         std::to_string(step.statements.size())}});
    }
    if (done) done = db_.commit_unflushed({});
    if (!done) return std::unexpected(done.error());
    return true;
  });
  if (!noted) return std::unexpected(noted.error());
  return {};
}

Result<std::optional<migration::AppliedFile>> LocalSteps::local_step(const migration::AppliedStep& step) {
  using Found = std::optional<migration::AppliedFile>;
  return session_.with_retries<Found>("read the name of a migration", [&]() -> db::Sql<Found> {
    const auto exists = SYZYGY_TRY(has_local_steps(db_));
    if (!exists) return std::nullopt;
    const auto rows = SYZYGY_TRY(db_.query("select name, statements from " + db_.table("local_step") +
                                               " where application = $1 and step = $2 and content = $3",
                                           {options_.application, step.id.value, step.content}));
    return rows.empty() ? Found() : migration::AppliedFile{rows.front()[0], rows.front()[1] != "0"};
  });
}

}  // namespace syzygy::applier
