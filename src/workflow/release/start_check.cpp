#include "workflow/release/start_check.h"

#include <algorithm>
#include <random>
#include <utility>

#include "base/backoff.h"
#include "base/name.h"
#include "db/pacing.h"
#include "workflow/exit_codes.h"
#include "workflow/pending/migrations.h"
#include "workflow/release/compatibility.h"
#include "workflow/release/recent_ids.h"
#include "workflow/text/messages.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::workflow {
namespace {

constexpr Duration kStartPollMin{200};
constexpr Duration kStartPollMax{5'000};  // thousands of instances may wait at once
constexpr Duration kStartCallMax{5'000};
constexpr Duration kStartCallMin{200};  // even past --start-within
constexpr Duration kStartRecordMax{2'000};
constexpr Duration kStartConfirmedWithin{1'000};

std::string missing_steps_text(const std::vector<std::string>& steps) {
  if (steps.size() == 1) return "migration " + escape_controls(steps.front()) + " is not applied";
  return "migration " + escape_controls(steps.front()) + " and " + std::to_string(steps.size() - 1) +
         " more are not applied";
}

}  // namespace

StartCheck::StartCheck(const Context& context, const StartOptions& args, Client& client,
                       std::optional<std::vector<migration::Migration>> directory)
    : context_(context),
      config_(context.config),
      args_(args),
      client_(client),
      reads_database_(directory && !config_.database.empty()) {
  if (directory) reader_.emplace(context, std::move(*directory));
}

Attempt<void> StartCheck::await_migrations() {
  using enum Verdict::Kind;
  const BootTime until = plus(BootClock::now(), config_.timeout);
  Backoff backoff(kStartPollMin, kStartPollMax);
  std::mt19937_64 random{std::random_device{}()};
  for (bool advised = reads_database_;;) {
    const Verdict seen = check();
    if (const int signal = context_.stop.signal()) return exit_on(signal);
    // An outage does not apply the migrations that were missing before it.
    if (last_.kind != kPending || (seen.kind != kUnanswered && seen.kind != kUnmigrated)) last_ = seen;
    const BootTime now = BootClock::now();
    const bool retries = last_.kind == kUnanswered && now < plus(unanswered_since(), args_.start_within);
    if (!retries && last_.kind != kPending && last_.kind != kUnmigrated) {
      context_.reporter.set_status("");
      return last_.kind == kContested ? Attempt<void>{} : conclude(last_);
    }
    if (!retries && now >= until) {
      context_.reporter.set_status("");
      return exit_with(
          kExitNoQuorum,
          "not starting the command: timed out after " + duration_text(config_.timeout) + " (--timeout); " +
              last_.text + ". Run syzygy migrate --pre-deploy for release " + escape_controls(config_.release) +
              ", or check why it failed: " + migration::suggest(migration::suggested::kStatus, command_flags(config_)));
    }
    context_.reporter.set_status("waiting to start: " + last_.text);
    context_.reporter.tick();
    if (last_.kind == kUnmigrated && !std::exchange(advised, true)) context_.reporter.info(kReaderAdvice);
    disconnect();
    const Duration left = (retries ? plus(unanswered_since(), args_.start_within) : until) - now;
    const Duration pause = backoff.pause(std::uniform_real_distribution<double>(0, 1)(random));
    static_cast<void>(db::pause(std::min(pause, left), context_.quit));
  }
}

Attempt<void> StartCheck::confirm(bool daemon_answers) {
  if (!daemon_answers) return conclude(last_);  // asking again would exceed --start-within
  unanswered_since_.reset();
  reads_database_ = reads_database_ && !database_failed_;
  return conclude(check());
}

Duration StartCheck::patience() const { return confirmed_ ? kStartConfirmedWithin : args_.start_within; }

StartCheck::Verdict StartCheck::check() {
  confirmed_ = false;
  if (!reads_database_) return by_daemon();
  const auto state = read_database();
  if (!state) disconnect();
  const int code = state ? kExitOk : plan_exit_code(state.error());
  if (code == kExitDatabase && !database_failed_) {
    context_.reporter.warn("could not read the database; relying on the daemon: " + state.error().message);
  }
  database_failed_ = code == kExitDatabase;
  if (database_failed_) return by_daemon();
  return state ? by_database(*state) : Verdict{Verdict::Kind::kInvalid, state.error().message, code};
}

Result<ReleaseState> StartCheck::read_database() {
  if (database_ == nullptr)
    database_ = SYZYGY_TRY(applier::open_target(config_.database, target_options(context_, Reach::kToRead)));
  return reader_->read_database(*database_);
}

StartCheck::Verdict StartCheck::by_database(const ReleaseState& state) {
  if (!state.pending.empty()) return {Verdict::Kind::kPending, missing_steps_text(state.pending)};
  if (!state.manifest || !state.compared) return {Verdict::Kind::kUnknown, "there are too many migrations to compare"};
  const v1::Compatibility own = compatibility_as_recorded(*state.manifest, *state.compared, config_.release);
  confirmed_ = own.kind() == v1::Compatibility::KIND_COMPATIBLE && !state.plan_error && !args_.start_within_given;
  if (!confirmed_) disconnect();  // the calls below may then wait long for the daemon
  record(*state.manifest);
  Verdict verdict = verdict_of(compatibility_to_start(context_, &client_, *state.manifest, *state.compared,
                                                      config_.release, daemon_bound(kStartCallMax).until));
  if (!state.plan_error || verdict.kind != Verdict::Kind::kCompatible) return verdict;
  return {Verdict::Kind::kInvalid, state.plan_error->message, plan_exit_code(*state.plan_error)};
}

StartCheck::Verdict StartCheck::by_daemon() {
  if (!reader_) return ask_daemon(nullptr);
  const auto seen = get_target(client_, config_.target, daemon_bound(kStartCallMax));
  if (!seen) return unanswered(seen.error());
  const auto target = with_complete_ids(seen->target(), reader_->directory(), client_, context_.within(kStartCallMax));
  if (!target) return unanswered(target.error());
  unanswered_since_.reset();
  const auto state = reader_->compare_with(*target);
  if (!state) return {Verdict::Kind::kInvalid, state.error().message, plan_exit_code(state.error())};
  if (!state->history_known)
    return {Verdict::Kind::kUnmigrated, "the daemon does not know which migrations are applied"};
  if (!state->pending.empty()) return {Verdict::Kind::kPending, missing_steps_text(state->pending)};
  if (!state->manifest) return {Verdict::Kind::kUnknown, "there are too many migrations to compare"};
  record(*state->manifest);
  return ask_daemon(&*state->manifest);
}

StartCheck::Verdict StartCheck::ask_daemon(const v1::Manifest* manifest) {
  v1::CheckReleaseRequest request;
  request.set_target(config_.target);
  request.set_release(config_.release);
  request.set_may_lack_indexes(true);
  if (manifest != nullptr) *request.mutable_manifest() = *manifest;
  const auto answer = client_.check_release(request, daemon_bound(kStartCallMax));
  if (!answer) return unanswered(answer.error());
  unanswered_since_.reset();
  return verdict_of(answer->compatibility());
}

// Tells the daemon which migrations the release has. Without that, its instances close the gate for all of them.
void StartCheck::record(const v1::Manifest& manifest) {
  if (recorded_) return;
  v1::CheckReleaseRequest request;
  request.set_target(config_.target);
  request.set_release(config_.release);
  *request.mutable_manifest() = manifest;
  request.set_record(true);
  recorded_ = client_.check_release(request, daemon_bound(kStartRecordMax)).has_value();
  if (recorded_) unanswered_since_.reset();
}

Bound StartCheck::daemon_bound(Duration most) {
  const BootTime now = BootClock::now();
  if (!unanswered_since_) unanswered_since_ = now;
  const BootTime deadline = std::max(plus(*unanswered_since_, patience()), plus(now, kStartCallMin));
  return {std::min(deadline, plus(now, most)), &context_.stop};
}

StartCheck::Verdict StartCheck::unanswered(const Error& error) {
  if (may_heal(error)) return {Verdict::Kind::kUnanswered, "the daemon is not responding"};
  unanswered_since_.reset();
  if (error.reason != "TARGET_UNKNOWN") return {Verdict::Kind::kUnknown, error_text(config_, error)};
  return {reader_ ? Verdict::Kind::kUnmigrated : Verdict::Kind::kUnknown,
          "no syzygy migrate has run for target " + escape_controls(config_.target)};
}

StartCheck::Verdict StartCheck::verdict_of(const v1::Compatibility& answer) const {
  switch (answer.kind()) {
    case v1::Compatibility::KIND_COMPATIBLE:
      return {Verdict::Kind::kCompatible, may_be_slow(answer) ? escape_controls(answer.text()) : ""};
    case v1::Compatibility::KIND_NEEDS_PENDING:
      return {Verdict::Kind::kPending, escape_controls(answer.text())};
    case v1::Compatibility::KIND_CHECKSUM_DIFFERS:
    case v1::Compatibility::KIND_LACKS_APPLIED:
      return {answer.unfinished() ? Verdict::Kind::kContested : Verdict::Kind::kIncompatible,
              compatibility_text(config_, answer)};
    default:
      return {Verdict::Kind::kUnknown, escape_controls(answer.text()) + (reader_ ? "" : ", and --dir is not set")};
  }
}

Attempt<void> StartCheck::conclude(const Verdict& verdict) {
  const auto tolerate = [&](const std::string& warning) {
    if (std::exchange(warned_, warning) != warning) context_.reporter.warn(warning);
    return Attempt<void>{};
  };
  switch (verdict.kind) {
    case Verdict::Kind::kCompatible:
      return verdict.text.empty() ? Attempt<void>{} : tolerate(verdict.text);
    case Verdict::Kind::kPending:
      return exit_with(kExitPlan, "not starting the command: " + verdict.text);
    case Verdict::Kind::kContested:
    case Verdict::Kind::kIncompatible:
    case Verdict::Kind::kInvalid:
      overridden_ = args_.allow_incompatible;
      if (overridden_) return tolerate("starting despite this (--allow-incompatible): " + verdict.text);
      return exit_with(verdict.code != 0 ? verdict.code : kExitPlan,
                       "not starting the command: " + verdict.text +
                           "\nTo start it anyway, pass --allow-incompatible, or set SYZYGY_ALLOW_INCOMPATIBLE=true.");
    case Verdict::Kind::kUnmigrated:
    case Verdict::Kind::kUnknown:
    case Verdict::Kind::kUnanswered:
      break;
  }
  return tolerate("starting without a check of the schema: " + verdict.text);
}

}  // namespace syzygy::workflow
