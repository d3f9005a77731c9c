#include "applier/changes/change_keeper.h"

#include <algorithm>
#include <set>
#include <utility>

#include "applier/confinement.h"
#include "applier/copy_messages.h"
#include "applier/progress.h"
#include "applier/statements.h"
#include "base/join.h"
#include "base/name.h"
#include "db/copy_schema.h"
#include "db/keeping.h"

namespace syzygy::applier {
namespace {

constexpr int kRerunsMax = 2;  // of one transaction; after that, a table without a trigger is a gap
constexpr std::uint64_t kLikelyEntryBytesMax = 4096;  // longer entries reach the limit without an estimate

std::vector<db::ChangeGap> gaps_outside_transaction(const db::ChangeForecast& forecast, bool runs_code) {
  const std::string reason = "the step runs outside a transaction";
  std::vector<db::ChangeGap> gaps;
  gaps.reserve(forecast.tables.size());
  for (const db::ChangedTable& table : forecast.tables) gaps.push_back({name_in_gaps(table), reason});
  if (gaps.empty() && (runs_code || forecast.runs_code)) gaps.push_back({"", reason});
  return gaps;
}

// A sentence that follows another; empty if the error has no such remedy.
std::string advice_on_schema(db::Connection& db, const db::SqlError& error) {
  if (error.kind != db::SqlError::Kind::kPermissionDenied) return "";
  const auto remedy = db::read_schema_remedy(db);
  return remedy ? ". To keep such rows, have an administrator run: " + escape_controls(*remedy) + ";" : "";
}

class GapNamingOperation final : public Operation {
 public:
  GapNamingOperation(StepRunner& runner, ChangeKeeper::Route route, std::unique_ptr<Operation> operation)
      : changes_(runner, route), operation_(std::move(operation)) {}

  ApplyResult apply() override {
    if (auto ended = changes_.start()) return std::move(*ended);
    return operation_->apply();
  }

 private:
  ChangeKeeper changes_;
  std::unique_ptr<Operation> operation_;
};

}  // namespace

ChangeKeeper::ChangeKeeper(StepRunner& runner, Route route)
    : runner_(runner), route_(route), patience_left_(runner.session().options().lock_patience) {
  watch_.refuses_gaps = options_.mode == db::KeepChanged::kRequire;
  watch_.is_batch = route == Route::kBatches;
}

EarlyResult ChangeKeeper::start(const std::string& settings) {
  if (options_.mode == db::KeepChanged::kOff || db_.keeping() == nullptr) return std::nullopt;
  // A new session would not hold the lock of a break-glass run.
  if (auto connected = runner_.session().in_break_glass() ? Result<void>{} : db_.connect(); !connected)
    return Lost{connected.error()};
  if (route_ == Route::kTool)
    return accept_gaps({db::ChangeGap{"", "the migration tool runs it on its own connection"}});
  drops_idle_triggers_ = route_ == Route::kTransaction && locks_table_with_idle_trigger();

  StepWrites writes = writes_of(step_, options_.fresh);
  if (!writes.runs_queries && writes.code.empty()) return std::nullopt;
  settings_ = settings;
  if (!settings.empty()) writes.settings = {settings};
  auto foreseen = forecast(writes);
  if (!foreseen) {
    if (auto ended = interrupted_by(foreseen.error())) return ended;
    foreseen = db::ChangeForecast{.tables = {}, .runs_code = true};  // the first attempt finds the tables
  }
  if (!foreseen->runs_code && (writes.fills || !writes.runs_queries)) return std::nullopt;
  if (route_ == Route::kNoTransaction) return accept_gaps(gaps_outside_transaction(*foreseen, writes.runs_code));
  is_watching_ = true;
  return arm(foreseen->tables);
}

db::Sql<db::ChangeForecast> ChangeKeeper::forecast(const StepWrites& writes) {
  SYZYGY_TRY(db_.begin_read());
  SYZYGY_TRY(runner_.confinement().require_own_schema());
  for (const std::string& setting : writes.settings) SYZYGY_TRY(db_.write({setting}));
  return log_.forecast(writes.listed, writes.code);
}

bool ChangeKeeper::locks_table_with_idle_trigger() {
  if (!db_.keeping()->had_copies()) return false;
  std::set<std::string> locked;
  const db::LockRequest locks = lock_request(step_, 0, step_.statements.size());
  for (const db::LockRequest::Wanted& wanted : locks.wanted) {
    if (wanted.lock.mode == migration::LockMode::kAccessExclusive) locked.insert(wanted.lock.table.name);
  }
  const auto is_locked = [&](const db::KeepingTrigger& trigger) { return locked.contains(trigger.table.name.name); };
  return !locked.empty() && std::ranges::any_of(triggers_.idle(), is_locked);
}

db::Sql<void> ChangeKeeper::open() {
  const bool resumes = route_ != Route::kTransaction || !watch_.log.empty();
  std::string name;
  const auto open_log = [&]() -> db::Sql<void> {
    name = SYZYGY_TRY(log_.open(step_.step, options_, resumes, armed_));
    std::vector<std::string_view> texts;
    for (const migration::Statement& statement : step_.statements) texts.emplace_back(statement.text);
    if (!settings_.empty()) SYZYGY_TRY(db_.write({settings_}));  // a worker may have another search path
    return log_.note_reads(name, texts);
  };
  SYZYGY_TRY(triggers_.transact(open_log));
  db_.keeping()->note_copy();
  if (name != watch_.log) finish(false);  // that log has been purged, or a restore has read it
  watch_.log = std::move(name);
  return {};
}

// The tables of earlier attempts are armed again, because another process may have closed the log.
EarlyResult ChangeKeeper::arm(const std::vector<db::ChangedTable>& tables) {
  for (const db::ChangedTable& table : tables) {
    if (std::ranges::count(armed_, table.oid, &db::ChangedTable::oid) == 0) armed_.push_back(table);
  }
  if (armed_.empty()) return std::nullopt;
  if (const auto opened = open(); !opened) return continue_without_log(opened.error());
  const bool waits_for_ever = runner_.session().options().lock_patience.count() == 0;
  const db::Deadline deadline(patience_left_);
  for (const db::ChangedTable& table : armed_) {
    if (watch_.excused.contains(table.oid)) continue;
    const Duration patience = waits_for_ever ? Duration{0} : share_of(deadline);
    const auto added = triggers_.add(watch_.log, table, options_.fresh, patience);
    patience_left_ = deadline.left();
    if (added) continue;
    if (auto ended = interrupted_by(added.error())) return ended;
    watch_.excused[table.oid] = added.error();  // a gap only if its rows do change
  }
  return std::nullopt;
}

EarlyResult ChangeKeeper::accept_gaps(const std::vector<db::ChangeGap>& gaps) {
  if (gaps.empty()) return std::nullopt;
  if (watch_.refuses_gaps) return refusal({gaps});
  for (const db::ChangeGap& gap : gaps)
    report(context_.progress, Progress::Kind::kWarning, "cannot keep " + gap_text(gap));
  const auto recorded = triggers_.transact([&]() -> db::Sql<void> {
    const std::string log = SYZYGY_TRY(log_.open(step_.step, options_, true, {}));
    SYZYGY_TRY(log_.record_gaps(log, gaps));
    SYZYGY_TRY(log_.close(log, false));
    return {};
  });
  return recorded ? std::nullopt : interrupted_by(recorded.error());
}

EarlyResult ChangeKeeper::continue_without_log(const db::SqlError& error) {
  if (auto ended = interrupted_by(error)) return ended;
  const std::string reason = error.kind == db::SqlError::Kind::kPermissionDenied
                                 ? "this role may not create tables in the schema " + std::string(db::kDroppedSchema)
                                 : error.message;
  db::ChangeGap gap{join_text(armed_, ", ", name_in_gaps), reason};
  if (error.kind == db::SqlError::Kind::kLockTimeout) {
    // Nothing is lost if the operator wants no copy of any of these tables.
    const std::vector<std::string>& discarded = runner_.session().options().keep.discard;
    db::RefusedGaps refused;
    for (const db::ChangedTable& table : armed_) {
      const std::string name = name_in_gaps(table);
      if (std::ranges::count(discarded, name) == 0)
        refused.gaps.push_back({name, "their copy stayed locked", db::ChangeGap::Cause::kLock});
    }
    if (!refused.gaps.empty()) return refusal(refused);
  } else if (watch_.refuses_gaps) {
    return refusal({{std::move(gap)}});
  }
  report(context_.progress, Progress::Kind::kWarning, "cannot keep " + gap_text(gap) + advice_on_schema(db_, error));
  is_watching_ = false;
  return std::nullopt;
}

EarlyResult ChangeKeeper::interrupted_by(const db::SqlError& error) {
  if (error.kind != db::SqlError::Kind::kLost && error.kind != db::SqlError::Kind::kCancelled) return std::nullopt;
  return runner_.result_of({error, std::nullopt, ""}, watch_.is_batch ? Leftover::kResumes : Leftover::kNothing);
}

db::Sql<void> ChangeKeeper::begin() {
  watch_.may_rerun = reruns_ < kRerunsMax;
  return is_watching_ ? log_.watch(db::ChangeWatch::Phase::kBegin, watch_) : db::Sql<void>{};
}

bool ChangeKeeper::needs_checkpoint(std::size_t index) const {
  return is_watching_ && !watch_.log.empty() &&
         std::ranges::any_of(step_.analyses[index].actions, &migration::Action::is<migration::op::ToggleTriggers>);
}

db::Sql<void> ChangeKeeper::end() {
  if (is_watching_ && watch_.is_batch) SYZYGY_TRY(db_.write({"set constraints all immediate"}));
  if (is_watching_) {
    SYZYGY_TRY(runner_.confinement().require_own_schema());
    SYZYGY_TRY(log_.watch(db::ChangeWatch::Phase::kEnd, watch_));
  }
  return drops_idle_triggers_ ? log_.drop_idle_triggers() : db::Sql<void>{};
}

db::Sql<void> ChangeKeeper::end_sample(double scale) {
  watch_.sample = db::ChangeWatch::Sample{scale, options_.bytes_max};
  auto ended = end();
  watch_.sample.reset();
  return ended;
}

bool ChangeKeeper::may_exceed_limit(std::uint64_t rows) const {
  return is_watching_ && !watch_.log.empty() && rows > options_.bytes_max / kLikelyEntryBytesMax;
}

EarlyResult ChangeKeeper::recover(ApplyResult result) {
  const auto* const failed = std::get_if<StepFailed>(&result);
  if (failed == nullptr || !is_watching_ || !failed->statement.empty()) return result;
  if (failed->sql_state == db::ChangeLog::kGapRefused) return refusal(db::ChangeLog::gaps_in(failed->unkept));
  const bool lacks_triggers = failed->sql_state == db::ChangeLog::kUnarmed ||
                              std::ranges::count(db::ChangeLog::kClosed, std::string_view(failed->sql_state)) > 0;
  if (!lacks_triggers || reruns_ >= kRerunsMax) return result;
  ++reruns_;
  const std::vector<db::ChangedTable> tables = db::ChangeLog::tables_in(failed->unkept);
  if (!tables.empty()) {
    report(context_.progress, Progress::Kind::kNotice,
           std::string(watch_.is_batch ? "rolled back a batch" : "rolled back") + ", because it changes rows of " +
               escape_controls(join_text(tables, ", ", name_in_gaps)) + " that were not being kept; running it again");
  }
  return arm(tables);
}

// After a lost connection, the end of this run or the next one closes the log.
void ChangeKeeper::finish(bool is_complete) {
  if (watch_.log.empty() || !db_.connected()) return;
  triggers_.close(std::exchange(watch_.log, ""), is_complete, RemovalDeadlines(runner_.session().options()));
}

StepFailed ChangeKeeper::refusal(const db::RefusedGaps& refused) const {
  const std::string advice = advice_on_gaps(refused, options_.bytes_max);
  StepFailed failure;
  failure.file = step_.file;
  failure.cause = "cannot keep " + join_text(refused.gaps, "; ", gap_text);
  failure.nothing_left = !watch_.is_batch;
  failure.message =
      step_.file + ": " + failure.cause + "\nStep " + step_.step.id.value +
      (watch_.is_batch ? " stopped before that batch, and the next run resumes there. " : " was not applied. ") +
      advice;
  // Another gap's reason may be the server's message, which the daemon would not redact here.
  const bool has_own_words = !refused.gaps.empty() && refused.gaps.front().cause != db::ChangeGap::Cause::kOther;
  failure.coded = CodedMessage{"COPY_FAILED",
                               {{"object", "the changed rows"},
                                {"cause", has_own_words ? refused.gaps.front().reason : "keep_changed allows no gap"}}};
  failure.coded.arguments["hint"] = advice;
  return failure;
}

std::unique_ptr<Operation> naming_gaps(StepRunner& runner, ChangeKeeper::Route route,
                                       std::unique_ptr<Operation> operation) {
  return std::make_unique<GapNamingOperation>(runner, route, std::move(operation));
}

}  // namespace syzygy::applier
