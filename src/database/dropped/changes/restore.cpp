#include "dropped/changes/restore.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <initializer_list>
#include <map>
#include <tuple>
#include <utility>

#include "base/join.h"
#include "base/kill_point.h"
#include "base/name.h"
#include "db/pacing.h"
#include "db/postgres/keeping.h"
#include "db/postgres/message.h"
#include "db/quote.h"
#include "dropped/changes/blocks.h"
#include "dropped/changes/surroundings.h"
#include "dropped/copies.h"
#include "dropped/destination.h"

namespace syzygy::dropped {
namespace {

// Foreign and unique keys need one pass. What is still skipped after this many is left to the next restore.
constexpr int kPassesMax = 10;
// A batch holds its row locks while it waits for another lock, or for the disk. If a crash loses the batch, it also
// loses its note in the journal.
constexpr const char* kChangeBatchSettings =
    "select set_config('lock_timeout', '5ms', true), set_config('synchronous_commit', 'off', true)";

constexpr std::string_view kWritesQuery = R"sql(select /* syzygy */ job, relation, target, row_count, attname
from {work}_jobs jobs join {work}_forms using (form)
  left join {work}_columns col on col.form = jobs.form and is_written and not is_deleted
where row_count > 0)sql";

constexpr std::string_view kOutcomesQuery = R"sql(select /* syzygy */ table_name, outcome, detail, total
from (select job, outcome, detail, count(*) as total from {work}_outcomes where not is_earlier group by 1, 2, 3) counted
  join {work}_jobs using (job) join {work}_forms using (form))sql";

constexpr const char* kDestinationQuery = R"sql(select /* syzygy */ name, to_regclass(name) is not null
from (select quote_ident(coalesce((current_setting('syzygy.schemas')::text[])[1], 'public')) || '.' || quote_ident($1)) chosen (name))sql";

// By the position of the log, from 1.
constexpr std::string_view kMissingQuery = R"sql(select /* syzygy */ id >> 48, count(*) from {work}_outcomes
where outcome not in {returned} and (job % 2 = 1 or outcome in {obstacles}) group by 1)sql";

constexpr std::string_view kNewerQuery =
    "select /* syzygy */ log, count(distinct id) from {work}_overlaps group by log order by length(log) desc, log desc";

constexpr std::string_view kOverwrittenQuery =
    "select /* syzygy */ coalesce(sum(overwritten), 0) from {work}_outcomes where outcome in {due}";

constexpr std::string_view kLeftOutQuery = R"sql(select /* syzygy */ object, count(*)
from {work}_lost join {work}_forms using (relation) join {work}_nets using (form) join {work}_outcomes using (job, id)
where number::text = any (dropped) and not is_unkept and after is null and before ->> number::text is not null
  and outcome in {due} and not is_earlier
group by 1)sql";

// The last place in the queue before each stage.
constexpr std::string_view kStagesQuery =
    "select /* syzygy */ min(place) - 1 from {work}_queue where stage is not null group by stage order by 1";

constexpr std::string_view kSilencedQuery = R"sql(select /* syzygy */ distinct tgname || ' on ' || table_name
from {work}_triggers join {work}_forms using (relation) where is_silenced)sql";

// The updated or the deleted rows of one table, as statements.sql groups them.
struct RestoreJob {
  LiveTable table;                   // only its OID and SQL
  std::vector<std::string> columns;  // none if it inserts
  std::uint64_t rows = 0;
};

class ChangeRestore {
 public:
  ChangeRestore(CopySession& session, const std::vector<Copy>& copies, std::vector<Copy> logs,
                const RestoreOptions& options)
      : session_(session),
        copies_(copies),
        logs_(std::move(logs)),
        was_interrupted_(std::ranges::any_of(logs_, [](const Copy& log) { return log.restore.has_value(); })),
        surroundings_(surroundings_of(copies, logs_)),
        options_(options),
        work_(staging_table(logs_.front())) {}

  Result<ChangesRestored> restore(const std::function<void(double)>& on_batch) {
    SYZYGY_TRY(mark("begin the restore", RestoreMark{"", "", true, db::random_hex(16), 0}));
    if (const auto done = run_passes(on_batch); !done) {
      // The mark would keep every copy from expiring.
      const bool is_refused =
          done.error().reason == "RESTORE_FIRES_TRIGGERS" || done.error().code == ErrorCode::kPermissionDenied;
      if (is_refused)
        static_cast<void>(mark("end the restore", std::nullopt, false, [&] { return keep_overwritten(); }));
      return std::unexpected(done.error());
    }
    if (result_.is_refused) {
      SYZYGY_TRY(mark("end the restore", std::nullopt));
      return result_;
    }
    SYZYGY_TRY(
        mark("end the restore", std::nullopt, result_.resumes || result_.returned() > 0, [&] { return conclude(); }));
    return result_;
  }

  Result<ChangesRestored> forecast() {
    Tally tally;
    const auto compare = [&]() -> db::Sql<void> {
      SYZYGY_TRY(read_entries("forecast"));
      SYZYGY_TRY(plan({kOrderSql, kForecastSql}));
      tally = SYZYGY_TRY(read_tally());
      result_.found = SYZYGY_TRY(read_findings(session_, work_));
      return {};
    };
    SYZYGY_TRY(inspect("compare the copy with the tables", compare));
    SYZYGY_TRY(jobs_without_triggers());
    add_outcomes(tally.outcomes);
    result_.is_refused = result_.rows_with(kSourceMissing) > 0 && !continues_overwriting();
    if (result_.is_refused) {
      std::erase_if(result_.counts, [](const OutcomeCount& count) { return count.outcome.is_back; });
    } else {
      add_values(tally);
    }
    return result_;
  }

  Result<ChangesRestored> export_table() {
    const auto found = SYZYGY_TRY(session_.read("find a table", kDestinationQuery, {options_.as}));
    destination_ = found.front()[0];
    if (found.front()[1] == "t")
      return refusal("RESTORE_EXISTS", escape_controls(destination_) + " already exists; pass another name to --as");
    const auto create = [&]() -> db::Sql<void> {
      SYZYGY_TRY(read_entries("export"));
      SYZYGY_TRY(plan({}));
      if (!options_.dry_run) SYZYGY_TRY(run_block(kExportSql));
      const auto rows = SYZYGY_TRY(read("select (select count(*) from {work}_nets) + count(*) from {work}_insertions"));
      result_.exported = count_in(rows.front().front());
      return {};
    };
    SYZYGY_TRY(inspect("create the table", create));
    return result_;
  }

 private:
  using Work = std::function<db::Sql<void>()>;

  // Of a pass or a forecast. It is added to the result once its transaction can no longer be repeated.
  struct Tally {
    db::Rows outcomes;
    db::Rows left_out;
    std::uint64_t overwritten = 0;
  };

  db::Sql<void> run_block(std::string_view block) {
    return session_.execute(db::as_do_block(expand_block(block, work_, logs_)));
  }

  db::Sql<db::Rows> read(std::string_view query) { return session_.db().query(expand_block(query, work_)); }

  db::Sql<boost::json::object> result_of_block(std::string_view block) {
    SYZYGY_TRY(run_block(block));
    const auto rows = SYZYGY_TRY(session_.db().query(db::kBlockResultQuery));
    return boost::json::parse(rows.front().front()).as_object();
  }

  // Leaves no working table, and does not disturb those of a running restore.
  Result<void> inspect(std::string_view doing, const Work& work) {
    work_ += "x" + db::random_hex(8);
    return session_.write(doing, [&]() -> db::Sql<void> {
      SYZYGY_TRY(work());
      return run_block(kCleanSql);
    });
  }

  // Fails once another restore has put its own mark on a log.
  Result<void> while_holding_logs(std::string_view doing, const Work& work) {
    return session_.write(doing, [&]() -> db::Sql<void> {
      for (const Copy& log : logs_) SYZYGY_TRY(hold_copy(session_, log));
      return work();
    });
  }

  // `last_use` may still read the working tables.
  Result<void> mark(std::string_view doing, const std::optional<RestoreMark>& next, bool is_complete = false,
                    const Work& last_use = {}) {
    const auto write_marks = [&]() -> db::Sql<void> {
      if (last_use) SYZYGY_TRY(last_use());
      for (const Copy& log : logs_) {
        SYZYGY_TRY(drop_staging(session_, log));
        SYZYGY_TRY(write_mark(session_, log, next, is_complete));
      }
      return {};
    };
    SYZYGY_TRY(while_holding_logs(doing, write_marks));
    for (Copy& log : logs_) log.restore = next;
    SYZYGY_KILL_POINT("restore.marked");
    return {};
  }

  // An interrupted run has overwritten values, and so has not restarted the retention. Their sources must still return,
  // so this run is not refused.
  [[nodiscard]] bool continues_overwriting() const { return was_interrupted_ && has_overwritten_earlier_; }

  // In the transaction that removes the marks, which have kept the logs from expiring until then.
  db::Sql<void> keep_overwritten() {
    if (result_.overwritten == 0 && !has_uncounted_batches_ && !continues_overwriting()) return {};
    result_.kept_until.reset();
    for (const Copy& log : logs_) {
      const Instant expiry = SYZYGY_TRY(restart_retention(session_, log));
      result_.kept_until = std::min(expiry, result_.kept_until.value_or(expiry));
    }
    return {};
  }

  db::Sql<void> check_sources() {
    SYZYGY_TRY(db::set_request(session_.db(), request("restore")));
    return run_block(kHoldsSql);
  }

  db::Sql<void> conclude() {
    SYZYGY_TRY(check_sources());
    result_.found = SYZYGY_TRY(read_findings(session_, work_));
    std::vector<std::uint64_t> missing(logs_.size());
    const auto counted = SYZYGY_TRY(read(kMissingQuery));
    for (const db::Row& row : counted) missing.at(count_in(row[0]) - 1) = count_in(row[1]);
    for (std::size_t i = 0; i < logs_.size(); ++i) SYZYGY_TRY(write_missing_rows(session_, logs_[i], missing[i]));
    return keep_overwritten();
  }

  [[nodiscard]] boost::json::array journals() const {
    boost::json::array names;
    for (const Copy& log : logs_) names.emplace_back(staging_table(log));
    return names;
  }

  [[nodiscard]] std::string request(const char* mode) const {
    boost::json::array names;
    for (const Copy& log : logs_) names.emplace_back(log.sql());
    boost::json::object fields = surroundings_;
    fields.insert({{"mode", mode},
                   {"logs", names},
                   {"journals", journals()},
                   {"has_original_oids", std::ranges::all_of(logs_, &Copy::has_original_oids)},
                   {"partial", options_.is_partial},
                   {"overwrites", options_.overwrites},
                   {"has_moves", has_moves_},
                   {"allows_triggers", options_.allows_triggers},
                   {"pass", pass_},
                   {"schema", session_.options().schema},
                   {"destination", destination_}});
    return boost::json::serialize(fields);
  }

  db::Sql<void> read_entries(const char* mode) {
    SYZYGY_TRY(db::set_request(session_.db(), request(mode)));
    SYZYGY_TRY(run_block(kCleanSql));
    const auto found = SYZYGY_TRY(result_of_block(kEntriesSql));
    relies_on_triggers_ = found.at("relies_on_triggers").as_bool();
    if (pass_ > 0) return {};
    result_.resumes = found.at("resumes").as_bool();
    has_overwritten_earlier_ = found.at("has_overwritten").as_bool();
    has_moves_ = found.at("has_moves").as_bool();
    return {};
  }

  // REQUIRES: read_entries() in the same transaction.
  db::Sql<void> plan(std::initializer_list<std::string_view> further_blocks) {
    for (const std::string_view block : {kFoldSql, kStatementsSql}) SYZYGY_TRY(run_block(block));
    for (const std::string_view block : further_blocks) SYZYGY_TRY(run_block(block));
    if (pass_ == 0) {
      const auto newer = SYZYGY_TRY(read(kNewerQuery));
      result_.newer.clear();
      for (const db::Row& row : newer) result_.newer.push_back({row[0], count_in(row[1])});
    }
    const auto writes = SYZYGY_TRY(read(kWritesQuery));
    jobs_.clear();
    for (const db::Row& row : writes) {
      RestoreJob& job = jobs_[row[0]];
      job.table.oid = row[1];
      job.table.sql = row[2];
      job.rows = count_in(row[3]);
      if (row[4].empty()) continue;
      job.columns.push_back(row[4]);
      result_.has_updates = true;
    }
    return {};
  }

  // As an SQL array. Once a restore has left values to the triggers, the remaining rows must fire them too.
  Result<std::string> jobs_without_triggers() {
    if (options_.allows_triggers) return "{}";
    std::string numbers;
    std::set<std::string> listed;
    FiredTriggers all{.can_be_skipped = !relies_on_triggers_};
    for (const auto& [number, job] : jobs_) {
      const FiredTriggers fired = SYZYGY_TRY(read_fired_triggers(session_, job.table, job.columns));
      if (fired.names.empty()) continue;
      append_item(numbers, ",", number);
      listed.insert(fired.names + " on " + job.table.sql);
      all.can_be_skipped = all.can_be_skipped && fired.can_be_skipped;
      all.role = fired.role;
    }
    if (listed.empty()) return "{}";
    const bool may_skip = SYZYGY_TRY(may_skip_triggers(session_, all));
    if (may_skip) return "{" + numbers + "}";
    return refusal("RESTORE_FIRES_TRIGGERS",
                   escape_controls("restoring would fire these triggers or rules for every row: " +
                                   join_text(listed, "; ") + grant_to_skip(all)));
  }

  // Whether a backfill or loop may have changed more rows since the plan. The logs are not held, because its batch
  // locks them after its cursor.
  Result<bool> stop_unfinished_steps() {
    if (jobs_.empty() || std::ranges::all_of(logs_, &Copy::is_finished)) return false;
    boost::json::object stopped;
    const auto stop = [&]() -> db::Sql<void> {
      SYZYGY_TRY(db::set_request(session_.db(), request("restore")));
      stopped = SYZYGY_TRY(result_of_block(kStopSql));
      return {};
    };
    SYZYGY_TRY(session_.write("stop the unfinished migration", stop));
    result_.stopped_backfill = boost::json::value_to<std::string>(stopped.at("backfill"));
    result_.has_stopped_loop = stopped.at("loop").as_bool();
    return stopped.at("has_stopped").as_bool();
  }

  [[nodiscard]] bool needs_forecast() const {
    return has_moves_ && !has_forecast_ && !options_.overwrites && !continues_overwriting();
  }

  // Sets result_.is_refused if the restore would erase moved values.
  Result<void> forecast_moves() {
    std::vector<Copy> logs = logs_;
    for (Copy& log : logs) log.restore.reset();
    ChangesRestored expected = SYZYGY_TRY(ChangeRestore(session_, copies_, std::move(logs), options_).forecast());
    if (expected.is_refused) result_ = std::move(expected);
    has_forecast_ = true;
    return {};
  }

  // Returns jobs_without_triggers(). A refusal comes before anything is stopped.
  Result<std::string> prepare_pass() {
    const auto plan_pass = [&]() -> db::Sql<void> {
      SYZYGY_TRY(read_entries("restore"));
      return needs_forecast() ? run_block(kCleanSql) : plan({kOrderSql, kGuardsSql, kQueueSql});
    };
    for (;;) {
      SYZYGY_TRY(while_holding_logs("read the copy", plan_pass));
      if (needs_forecast()) {
        SYZYGY_TRY(forecast_moves());
        if (result_.is_refused) return "{}";
        continue;
      }
      std::string silent_jobs = SYZYGY_TRY(jobs_without_triggers());
      const bool is_outdated = SYZYGY_TRY(stop_unfinished_steps());
      if (!is_outdated) return silent_jobs;
    }
  }

  Result<void> run_passes(const std::function<void(double)>& on_batch) {
    for (; pass_ < kPassesMax; ++pass_) {
      const std::string silent_jobs = SYZYGY_TRY(prepare_pass());
      if (result_.is_refused) break;
      SYZYGY_KILL_POINT("restore.planned");
      has_uncounted_batches_ = true;
      SYZYGY_TRY(run_queue(silent_jobs, on_batch));
      Tally tally;
      const auto count_rows = [&]() -> db::Sql<void> {
        tally = SYZYGY_TRY(read_tally());
        const auto silenced = SYZYGY_TRY(read(kSilencedQuery));
        for (const db::Row& row : silenced) result_.silenced.insert(row[0]);
        return {};
      };
      SYZYGY_TRY(while_holding_logs("count the restored rows", count_rows));
      const std::uint64_t returned_before = result_.returned();
      add_outcomes(tally.outcomes);
      add_values(tally);
      has_uncounted_batches_ = false;
      if (result_.skipped() == 0 || result_.returned() == returned_before) break;
    }
    return {};
  }

  // The sources of moves return first, and are checked before a moved value is overwritten.
  Result<void> run_queue(const std::string& silent_jobs, const std::function<void(double)>& on_batch) {
    std::uint64_t total = 0;
    for (const auto& [number, job] : jobs_) total += job.rows;
    const auto show = [&](std::uint64_t done) { on_batch(static_cast<double>(done) / static_cast<double>(total)); };
    db::Rows stages;
    if (has_moves_) stages = SYZYGY_TRY(session_.read("read the order of the rows", expand_block(kStagesQuery, work_)));
    for (const db::Row& stage : stages) {
      SYZYGY_TRY(run_batches(silent_jobs, count_in(stage.front()), show));
      SYZYGY_TRY(while_holding_logs("check the sources of moved values", [&] { return check_sources(); }));
      SYZYGY_KILL_POINT("restore.checked");
    }
    return run_batches(silent_jobs, total, show);
  }

  // A batch is sent together with its COMMIT, so that no row stays locked for a round trip.
  Result<void> run_batches(const std::string& silent_jobs, std::uint64_t last_place,
                           const std::function<void(std::uint64_t done)>& on_batch) {
    const std::string call =
        fmt::format("select /* syzygy */ {}_batch({}, {}, {}, {})", work_, db::quoted_literal(silent_jobs),
                    db::quoted_literal(boost::json::serialize(journals())), options_.is_partial, last_place);
    for (std::uint64_t done = 0; done < last_place;) {
      const auto restore_batch = [&]() -> db::Sql<void> {
        const auto position = SYZYGY_TRY(session_.db().query("select max(passed) from " + work_ + "_position"));
        done = count_in(position.front().front());
        if (done >= last_place) return {};
        SYZYGY_TRY(session_.execute(kChangeBatchSettings));
        SYZYGY_TRY(session_.use_application_path());
        return session_.execute(call);
      };
      SYZYGY_TRY(while_holding_logs("restore a batch of rows", restore_batch));
      SYZYGY_KILL_POINT("restore.advanced");
      on_batch(done);
    }
    return {};
  }

  db::Sql<Tally> read_tally() {
    Tally tally;
    tally.outcomes = SYZYGY_TRY(read(kOutcomesQuery));
    tally.left_out = SYZYGY_TRY(read(kLeftOutQuery));
    const auto overwritten = SYZYGY_TRY(read(kOverwrittenQuery));
    tally.overwritten = count_in(overwritten.front().front());
    return tally;
  }

  void add_values(const Tally& tally) {
    result_.overwritten += tally.overwritten;
    for (const db::Row& row : tally.left_out) result_.left_out[row[0]] += count_in(row[1]);
  }

  // A pass judges the rows again that the previous one has skipped.
  void add_outcomes(const db::Rows& rows) {
    std::vector<OutcomeCount>& counts = result_.counts;
    std::erase_if(counts, [](const OutcomeCount& count) { return !count.outcome.is_back; });
    for (const RowOutcome& outcome : kRowOutcomes) {
      for (const db::Row& row : rows) {
        if (row[1] != outcome.name) continue;
        auto same = std::ranges::find_if(counts, [&](const OutcomeCount& count) {
          return count.table == row[0] && count.outcome.name == outcome.name && count.cause == row[2];
        });
        if (same == counts.end()) same = counts.insert(same, OutcomeCount{row[0], outcome, row[2], 0});
        same->rows += count_in(row[3]);
      }
    }
    std::ranges::sort(counts, {}, [](const OutcomeCount& count) {
      return std::tuple(count.table, std::ranges::find(kRowOutcomes, count.outcome.name, &RowOutcome::name),
                        count.cause);
    });
  }

  CopySession& session_;
  const std::vector<Copy>& copies_;
  std::vector<Copy> logs_;  // with the marks that the database has
  const bool was_interrupted_;
  boost::json::object surroundings_;
  const RestoreOptions& options_;
  std::string work_;
  std::string destination_;
  int pass_ = 0;
  bool relies_on_triggers_ = false;
  bool has_overwritten_earlier_ = true;  // until the journals say otherwise
  bool has_uncounted_batches_ = false;
  bool has_moves_ = false;  // that could make this run refuse
  bool has_forecast_ = false;
  std::map<std::string, RestoreJob> jobs_;  // of the current pass, by number
  ChangesRestored result_;
};

std::uint64_t rows_among(const std::vector<OutcomeCount>& counts, bool is_back) {
  std::uint64_t rows = 0;
  for (const OutcomeCount& count : counts) rows += count.outcome.is_back == is_back ? count.rows : 0;
  return rows;
}

}  // namespace

std::uint64_t ChangesRestored::returned() const { return rows_among(counts, true); }

std::uint64_t ChangesRestored::skipped() const { return rows_among(counts, false); }

std::uint64_t ChangesRestored::rows_with(const RowOutcome& outcome) const {
  std::uint64_t rows = 0;
  for (const OutcomeCount& count : counts) rows += count.outcome.name == outcome.name ? count.rows : 0;
  return rows;
}

Result<ChangesRestored> restore_changes(CopySession& session, const std::vector<Copy>& copies, std::vector<Copy> logs,
                                        const RestoreOptions& options,
                                        const std::function<void(double done)>& on_batch) {
  if (std::ranges::all_of(logs, [](const Copy& log) { return log.state == Copy::State::kLost; }))
    return refuse_lost(logs.front(), join_text(logs.front().objects(), ", "));
  SYZYGY_TRY(require_plain_name(options.as));
  if (options.as.empty() && !std::ranges::all_of(logs, &Copy::has_original_oids)) {
    return refusal("RESTORE_NEEDS_TABLE",
                   "the rows cannot be put back, because the copy has been through a dump, which renumbers tables and "
                   "columns. To get the old values as a table, add: --as changed_rows");
  }
  if (options.as.empty()) {
    for (const Copy& log : logs) SYZYGY_TRY(require_journal(session, log));
  }
  ChangeRestore run(session, copies, std::move(logs), options);
  if (!options.as.empty()) return run.export_table();
  return options.dry_run ? run.forecast() : run.restore(on_batch);
}

}  // namespace syzygy::dropped
