#include "schema/drift.h"

#include <algorithm>
#include <filesystem>
#include <set>
#include <utility>

#include "address/address.h"
#include "address/sqlite.h"
#include "db/driver.h"
#include "db/pacing.h"
#include "db/quote.h"
#include "schema/catalog.h"

namespace syzygy::schema {
namespace {

constexpr int kInspectAttemptsMax = 4;
constexpr Duration kInspectPause{250};

constexpr const char* kSessionFacts = R"sql(
select pg_catalog.current_setting('TimeZone'), pg_catalog.current_setting('search_path'), pg_catalog.current_schema(),
  (select pg_catalog.pg_get_userbyid(relowner) from pg_catalog.pg_class
   join pg_catalog.pg_namespace n on n.oid = relnamespace
   where nspname in ('syzygy', 'syzygy_target') and relname = 'history' order by nspname desc limit 1),
  current_user)sql";

bool same_history(const history::Snapshot& a, const history::Snapshot& b) {
  const auto same_row = [](const history::AppliedRow& x, const history::AppliedRow& y) {
    return x.step.id == y.step.id && x.at == y.at;
  };
  return std::ranges::equal(a.applied, b.applied, same_row) && a.begun == b.begun;
}

db::Sql<void> read_schema(db::Driver& database, migration::Dialect dialect, Duration lock_timeout,
                          Inspection& inspection) {
  const ReadRows read = rows_from(database);
  const bool is_sqlite = dialect == migration::Dialect::kSqlite;
  inspection.description = SYZYGY_TRY(is_sqlite ? read_sqlite_catalog(read)
                                                : read_postgres_catalog(read, lock_timeout, inspection.only_schema));
  if (is_sqlite) return {};
  const auto settings = SYZYGY_TRY(read({kSessionFacts}));
  inspection.time_zone = settings.front()[0];
  inspection.search_path = settings.front()[1];
  inspection.working_schema = migrated_schema(inspection.snapshot).value_or(settings.front()[2]);
  inspection.migrating_role = settings.front()[3];
  inspection.path_names_schema =
      inspection.working_schema == settings.front()[2] && inspection.working_schema != settings.front()[4];
  return {};
}

Result<Inspection> inspect_once(applier::Target& target, db::Driver& database, migration::Dialect dialect,
                                Duration lock_timeout, const std::string& only_schema) {
  auto before = SYZYGY_TRY(target.snapshot());
  Inspection inspection{std::move(before), {}};
  inspection.only_schema = only_schema;
  const auto read = read_schema(database, dialect, lock_timeout, inspection);
  const auto after = SYZYGY_TRY(target.snapshot());
  // First, because an object that is dropped while it is being printed causes an error.
  if (!same_history(inspection.snapshot, after)) {
    return failure(ErrorCode::kUnavailable, "DATABASE_BUSY",
                   target.describe() + " is being migrated. Rerun this command when that has finished");
  }
  if (!read) return std::unexpected(db::to_error(read.error(), database, "read the schema"));
  return inspection;
}

// With IF NOT EXISTS, it does no harm if the schema exists. AUTHORIZATION CURRENT_USER leaves it without a name.
bool creates_working_schema(const migration::PlannedStep& step, const Inspection& inspection) {
  const auto creates_it = [&](const migration::Action& action) {
    if (action.object.kind != migration::ObjectKind::kSchema || !creates_new(action) || action.if_exists) return false;
    return inspection.working_schema == (action.object.name.empty() ? inspection.migrating_role : action.object.name);
  };
  return std::ranges::any_of(step.analyses.distinct(),
                             [&](const auto& one) { return std::ranges::any_of(one.actions, creates_it); });
}

// Makes the scratch server resolve names, times and CURRENT_USER as the database does.
void imitate(const Inspection& inspection, const Steps& steps, scratch::ScratchOptions& options) {
  options.version = {inspection.description.major, "the database"};
  options.user = inspection.migrating_role;  // default privileges depend on it
  options.settings.emplace_back("TimeZone", inspection.time_zone);
  const std::string& schema = inspection.working_schema;
  if (schema.empty()) return;
  // A function with SET search_path FROM CURRENT stores the path as it is spelled.
  const std::string prefix = db::quoted_identifier(schema) + (inspection.search_path.empty() ? "" : ", ");
  options.settings.emplace_back("search_path", (inspection.path_names_schema ? "" : prefix) + inspection.search_path);
  const auto creates_it = [&](const migration::PlannedStep& step) { return creates_working_schema(step, inspection); };
  if (schema != "public" && std::ranges::none_of(steps, creates_it)) options.schemas.all.push_back(schema);
}

// What an unfinished step changes in any of its statements.
class Unsettled {
 public:
  // `current` is the replay's schema.
  Result<void> add(Replay& replay, const migration::PlannedStep& step, Description current) {
    const auto done = replay.apply(step, [&]() -> Result<void> {
      auto next = SYZYGY_TRY(replay.describe());
      for (const Difference& change : compare(current, next)) {
        subjects_.emplace(change.object, change.part);
        if (!change.part && !(change.expected && change.actual)) whole_objects_.insert(change.object);
      }
      current = std::move(next);
      return {};
    });
    // It has probably failed at the same statement in the database.
    return !done && done.error().reason == "MIGRATION_FAILED" ? Result<void>{} : done;
  }

  [[nodiscard]] bool contains(const Difference& difference) const {
    return whole_objects_.contains(difference.object) || subjects_.contains({difference.object, difference.part});
  }

 private:
  std::set<std::pair<Key, std::optional<Key>>> subjects_;
  std::set<Key> whole_objects_;  // created or dropped
};

// A backfill changes only rows, and may take weeks.
Result<Steps> unfinished_steps(const history::Snapshot& snapshot, const Directory& directory,
                               const migration::PlanRequest& request) {
  Steps steps;
  for (const history::BegunStep& begun : snapshot.begun) {
    const auto is_it = [&](const history::BackfillRecord& backfill) { return same_id(backfill.step.id, begun.id); };
    const migration::Migration* file = migration::find_migration(directory, begun.id);
    if (file == nullptr || std::ranges::any_of(snapshot.backfills, is_it)) continue;
    auto step = SYZYGY_TRY(single_step(*file, begun.direction, request));
    steps.push_back(std::move(step));
  }
  return steps;
}

}  // namespace

std::optional<std::string> migrated_schema(const history::Snapshot& snapshot) {
  const std::optional<history::OtherSchema>& other = snapshot.other_schema;
  if (!other || other->recorded.empty()) return std::nullopt;
  return other->recorded;
}

Result<Inspection> inspect(applier::Target& target, const std::string& url, const db::TargetOptions& options,
                           const std::string& only_schema) {
  const bool is_sqlite = address::kind_of(url) == address::Kind::kSqlite;
  const auto dialect = is_sqlite ? migration::Dialect::kSqlite : migration::Dialect::kPostgres;
  const auto database = SYZYGY_TRY(is_sqlite ? db::sqlite_driver(url, options) : db::postgres_driver(url, options));
  // The driver takes a missing file for an empty database, which has no drift.
  if (std::error_code error; is_sqlite && !std::filesystem::exists(address::read_sqlite(url)->path, error)) {
    return failure(ErrorCode::kNotFound, "DATABASE_MISSING",
                   target.describe() + " does not exist. Check the path in --database");
  }
  SYZYGY_TRY(database->connect());
  for (int attempt = 1;; ++attempt) {
    auto inspection = inspect_once(target, *database, dialect, options.lock_timeout, only_schema);
    if (inspection || inspection.error().reason != "DATABASE_BUSY" || attempt == kInspectAttemptsMax) return inspection;
    if (!db::pause(kInspectPause, options.quit)) return scratch::stopped();
  }
}

Result<Drift> find_drift(Inspection inspection, const Directory& directory,
                         const std::vector<migration::AppliedStep>& applied, const migration::PlanRequest& request,
                         ReplayOptions options) {
  const auto steps = SYZYGY_TRY(steps_of_history(directory, applied, request));
  const auto unfinished = SYZYGY_TRY(unfinished_steps(inspection.snapshot, directory, request));
  imitate(inspection, steps, options.scratch);
  options.only_schema = inspection.only_schema;
  const auto replay = SYZYGY_TRY(Replay::open(std::move(options)));
  SYZYGY_TRY(replay->apply_all(steps));
  auto expected = SYZYGY_TRY(replay->describe());

  for (const history::ForeignHistory& tool : inspection.snapshot.foreign) {
    remove_tool_table(expected, tool.table);
    remove_tool_table(inspection.description, tool.table);
  }
  Drift drift{compare(expected, inspection.description), {}};
  Unsettled unsettled;
  for (const migration::PlannedStep& step : unfinished) {
    SYZYGY_TRY(unsettled.add(*replay, step, expected));
    drift.unfinished.push_back(step.step.id);
  }
  std::erase_if(drift.differences, [&](const Difference& difference) { return unsettled.contains(difference); });
  return drift;
}

}  // namespace syzygy::schema
