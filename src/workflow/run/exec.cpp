#include "workflow/run/exec.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>

#include "base/kill_point.h"
#include "workflow/daemon/coded_messages.h"
#include "workflow/daemon/convert.h"
#include "workflow/pending/migrations.h"
#include "workflow/run/cancellation.h"
#include "workflow/run/child.h"
#include "workflow/run/instance_relay.h"
#include "workflow/run/rehearsal.h"
#include "workflow/run/run_end.h"
#include "workflow/run/step_gate.h"
#include "workflow/text/progress.h"

namespace syzygy::workflow {
namespace {

constexpr Duration kTurn{50};            // polling interval for the child and the stop conditions
constexpr Duration kGrace{3'000};        // from SIGTERM to SIGKILL; less than the lock delay
constexpr Duration kSessionsMax{5'000};  // how long to wait for a stopped child's database sessions to end

class ExecRunner : public Runner {
 public:
  ExecRunner(const Context& context, const ExecOptions& args, Client& client, std::unique_ptr<applier::Target> target)
      : context_(context), args_(args), target_(std::move(target)), relay_(context, client, target_.get()) {}

  void attach(Session& session) { session_ = &session; }
  InstanceRelay& relay() override { return relay_; }

  Result<Pending> read_pending(ReadCause) override {
    const Config& config = context_.config;
    const PlanStage stage = plan_request(config).stage;
    Pending pending;
    pending.plan = to_proto(opaque_plan(TargetName{config.target}, stage, args_.plan_hash, args_.on_applier_lost));
    pending.checked = args_.checked;
    if (target_ == nullptr) return pending;
    auto snapshot = SYZYGY_TRY(target_->snapshot());
    auto identity = SYZYGY_TRY(target_->identity(snapshot));
    if (auto refusal = applier::refuses_other_name(target_->describe(), target_options(context_), identity.target)) {
      return std::unexpected(*refusal);
    }
    pending.binding = binding_of(identity, config.application);
    pending.snapshot = snapshot_of(snapshot, {}, std::nullopt);
    return pending;
  }

  std::optional<Error> joined() override { return target_ == nullptr ? std::nullopt : bind(*target_); }
  [[nodiscard]] std::optional<Error> disqualification() const override { return disqualification_; }

  Claimed claim(const happening::Elected& elected) override {
    Claimed claimed;
    claimed.finding.emplace().set_kind(v1::Finding::KIND_UNKNOWN);
    if (target_ == nullptr) return claimed;
    applier::ClaimRequest request;
    request.token = elected.token;
    request.incarnation = session_->incarnation();
    request.round = RoundId{elected.round.id()};
    request.fenced = false;
    request.wait_max = time_left(*session_);
    const Cancellation stop(*session_, Duration{0}, stops_unfenced_run);
    std::string last_printed;
    const auto say = [&](const applier::Progress& p) {
      if (p.kind != applier::Progress::Kind::kWarning) session_->progress(to_proto(args_.plan_hash, 0, p));
      if (p.text != last_printed) report_progress(context_.reporter, "", p);
      last_printed = p.text;
    };
    auto result = target_->claim(request, say, stop.token());
    if (const Error* error = std::get_if<Error>(&result)) {
      if (error->reason == "TARGET_NAME_DIFFERS") disqualification_ = *error;
      claimed = declined_claim(*error);
    } else if (const auto* refused = std::get_if<applier::ClaimRefused>(&result)) {
      claimed.claim = v1::ConfirmRequest::CLAIM_REFUSED;
      claimed.row_token = refused->row.token;
    } else if (const auto* complete = std::get_if<applier::Claimed>(&result)) {
      if (complete->snapshot.outcome) {
        claimed.finding = finding_of(applier::OutcomeInTarget{complete->snapshot.outcome->outcome}, request.round,
                                     complete->snapshot);
      } else if (elected.round.recovery() && !complete->previous.ended) {
        const auto left = target_->sessions_of(info_of(complete->previous.round, complete->previous.token));
        claimed.finding->set_sessions_gone(left && left->can_see && left->pids.empty());
      } else {
        claimed.finding->set_sessions_gone(complete->previous.ended);
      }
    } else {
      claimed = declined_claim("blocked while claiming the fence", CodedMessage{"CLAIM_BLOCKED"});
    }
    return claimed;
  }

  RunEnd run(const v1::Round& round, Token token, std::size_t) override {
    const history::RunInfo info = info_of(RoundId{round.id()}, token);
    std::vector<std::pair<std::string, std::string>> environment{{"SYZYGY_ROUND", round.id()},
                                                                 {"SYZYGY_TOKEN", std::to_string(token.value)}};
    if (target_ != nullptr) {
      const char* pgoptions = std::getenv("PGOPTIONS");
      auto more = target_->exec_environment(info, pgoptions == nullptr ? "" : pgoptions);
      if (!more) {
        return failed("the command was not started: " + more.error().message,
                      CodedMessage{"COMMAND_NOT_STARTED", {{"reason", more.error().reason}}}, kExitFailed);
      }
      environment.insert(environment.end(), more->begin(), more->end());
    }
    if (args_.lock_timeout.count() > 0) add_lock_timeout(environment);
    Child child;
    SYZYGY_KILL_POINT("applier.before_step");
    if (round.plan().stage() != v1::STAGE_PRE_DEPLOY) {
      if (auto end = held_at_gate(info)) return *std::move(end);
    }
    // This process may have been paused since it was elected. Never start the command under a lost token.
    if (const Session::MustStop why = session_->must_stop(); why != Session::MustStop::kNo) {
      return not_started(token, why);
    }
    const std::string& command = args_.child.front();
    if (const int code = child.start(args_.child, environment); code != 0) return not_executed(command, code);
    context_.reporter.info(fmt::format("running {} (pid {})", command, child.pid()));
    applier::Progress started;
    started.text = "running " + command;
    started.coded = CodedMessage{"COMMAND_RUNNING", {{"command", command}}};
    session_->progress(to_proto(args_.plan_hash, 0, started));
    const BootTime until = args_.apply_timeout.count() > 0 ? BootClock::now() + args_.apply_timeout : BootTime::max();
    while (!child.ended_within(kTurn)) {
      context_.reporter.tick();
      const Session::MustStop why = session_->must_stop();
      if (why != Session::MustStop::kNo) return stopped(child, info, why);
      if (BootClock::now() >= until) return stopped(child, info, Session::MustStop::kRequested);
    }
    SYZYGY_KILL_POINT("applier.after_step");
    if (target_ != nullptr) static_cast<void>(target_->mark_ended(token, session_->incarnation()));
    if (child.code() != 0) {
      return failed(fmt::format("{} exited with code {}", command, child.code()),
                    CodedMessage{"COMMAND_FAILED", {{"command", command}, {"exit_code", std::to_string(child.code())}}},
                    child.code(), "; see its output, fix the error and rerun this command");
    }
    RunReported done = report_of(v1::ReportRequest::RESULT_SUCCEEDED, command + " succeeded",
                                 CodedMessage{"COMMAND_SUCCEEDED", {{"command", command}}});
    done.result.steps_done = 1;
    return done;
  }

 private:
  history::RunInfo info_of(const RoundId& round, Token token) const {
    history::RunInfo info;
    info.round = round;
    info.token = token;
    info.incarnation = session_->incarnation();
    info.who = context_.config.party + " (" + actor_of(context_.config) + ")";
    return info;
  }

  // How the run ends if the release gate does not let the command start.
  std::optional<RunEnd> held_at_gate(const history::RunInfo& info) {
    GateAnswer answer = ask_gate(context_, *session_, relay_, info.round, {});
    if (std::holds_alternative<StepAllowed>(answer)) return std::nullopt;
    if (std::holds_alternative<StepInterrupted>(answer)) return not_started(info.token, session_->must_stop());
    if (target_ != nullptr) static_cast<void>(target_->mark_ended(info.token, info.incarnation));
    return std::get<RunEnd>(std::move(answer));
  }

  RunLeft not_started(Token token, Session::MustStop why) {
    return left_cleanly(token, reason_of(why) + " before the command was started; nothing was run");
  }

  static RunEnd failed(std::string message, const CodedMessage& coded, int code, const std::string& hint = {}) {
    RunReported report = failure_report(std::move(message), coded, code, hint);
    report.result.exit_code = code;
    return report;
  }

  static RunEnd not_executed(const std::string& command, int code) {
    const std::string hint = ". Check its path and permissions";
    if (code == 127) {
      return failed("the command " + command + " was not found; nothing was run",
                    CodedMessage{"COMMAND_NOT_FOUND", {{"command", command}}}, code, hint);
    }
    return failed("the command " + command + " cannot be executed; nothing was run",
                  CodedMessage{"COMMAND_NOT_EXECUTABLE", {{"command", command}}}, code, hint);
  }

  static std::string reason_of(Session::MustStop why) {
    return why == Session::MustStop::kSevered     ? "aborted"
           : why == Session::MustStop::kRequested ? "stopped"
                                                  : "the lease was lost";
  }

  // REQUIRES: the command and its database sessions are no longer running.
  RunLeft left_cleanly(Token token, std::string reason) {
    if (target_ != nullptr) static_cast<void>(target_->mark_ended(token, session_->incarnation()));
    RunLeft clean;
    clean.signal = context_.stop.signal();
    clean.reason = std::move(reason);
    clean.finding.emplace().set_kind(v1::Finding::KIND_UNKNOWN);
    clean.finding->set_sessions_gone(true);
    return clean;
  }

  // A stopped child's database session may keep running. The run counts as ended only when none of its sessions remain.
  RunEnd stopped(Child& child, const history::RunInfo& info, Session::MustStop why) {
    const std::string reason = reason_of(why);
    context_.reporter.info(reason + ": stopping " + args_.child.front());
    child.stop(kGrace);
    if (target_ != nullptr) {
      const auto left = target_->end_sessions_of(info, kSessionsMax);
      if (left && left->can_see && left->pids.empty()) {
        return left_cleanly(info.token, reason + "; the command was stopped, and its database sessions have ended");
      }
    }
    RunReported report;
    report.result.result = v1::ReportRequest::RESULT_INDETERMINATE;
    report.result.message = reason +
                            ": the command was stopped, but the end of its database sessions cannot be verified" +
                            (target_ == nullptr ? " without --database" : "");
    report.result.coded_message = to_proto(
        CodedMessage{"SESSIONS_UNVERIFIED", {{"cause", reason}, {"option", target_ == nullptr ? "--database" : ""}}});
    report.exit_code = context_.stop.signal() > 0 ? kExitSignalBase + context_.stop.signal() : kExitIndeterminate;
    return report;
  }

  void add_lock_timeout(std::vector<std::pair<std::string, std::string>>& environment) const {
    const std::string option = fmt::format("-c lock_timeout={}", args_.lock_timeout.count());
    const auto set = std::ranges::find(environment, "PGOPTIONS", &std::pair<std::string, std::string>::first);
    if (set != environment.end()) {
      set->second += " " + option;
    } else if (target_ == nullptr) {
      const char* inherited = std::getenv("PGOPTIONS");
      environment.emplace_back("PGOPTIONS", inherited == nullptr ? option : inherited + (" " + option));
    } else {
      context_.reporter.warn("--lock-timeout has no effect on " + target_->describe() +
                             ": it needs a direct connection to PostgreSQL, without a pooler");
    }
  }

  const Context& context_;
  const ExecOptions& args_;
  std::unique_ptr<applier::Target> target_;
  InstanceRelay relay_;
  Session* session_ = nullptr;
  std::optional<Error> disqualification_;
};

// Explains why the target's DDL guard does not satisfy --mode, or returns an empty string if it does.
std::string guard_problem(const ExecOptions& args, applier::Target& target) {
  const auto fencing = target.fencing();
  if (!fencing) return fencing.error().message;
  const auto guard = target.ddl_guard();
  if (!guard) return guard.error().message;
  const std::string install = "; as a superuser, run: syzygy guard install --mode " + args.mode + " --database URL";
  if (guard->mode == db::DdlGuard::Mode::kNone)
    return target.describe() + " has no DDL guard, which --mode " + args.mode + " requires" + install;
  if (!guard->enabled) return "the DDL guard in " + target.describe() + " is disabled" + install;
  if (args.mode == "require" && guard->mode != db::DdlGuard::Mode::kRequire)
    return "the DDL guard in " + target.describe() + " allows DDL without a token" + install;
  if (!fencing->outside_transaction)
    return "a connection pooler is in front of " + target.describe() +
           ": it refuses or drops the session settings that carry the token, so --mode " + args.mode +
           " cannot work. Connect both --database and the command directly to the server";
  return "";
}

}  // namespace

Attempt<std::unique_ptr<applier::Target>> open_exec_target(const Context& context, const ExecOptions& args) {
  const bool needs_guard = args.mode != "settings";
  if (context.config.database.empty()) {
    if (!needs_guard) return nullptr;
    return exit_with(kExitUsage, "--mode " + args.mode + " needs --database to check for the DDL guard");
  }
  auto target = applier::open_target(context.config.database, target_options(context, Reach::kWithRetries));
  if (target) SYZYGY_TRY(refuse_rehearsal_copy(**target));
  const auto prepared = target ? (*target)->prepare() : std::unexpected(target.error());
  if (!prepared) return exit_with(kExitDatabase, prepared.error().message);
  if (std::string lacks = needs_guard ? guard_problem(args, **target) : ""; !lacks.empty())
    return exit_with(kExitDatabase, std::move(lacks));
  return std::move(*target);
}

Ended run_exec(const Context& context, const ExecOptions& args, const std::shared_ptr<Client>& client,
               std::unique_ptr<applier::Target> target) {
  ExecRunner runner(context, args, *client, std::move(target));
  runner.relay().begin();
  SessionOptions options = session_options(context.config);
  options.again = args.again;
  options.read_pending = [&](ReadCause cause) { return runner.read_pending(cause); };
  Session session(client, std::move(options), &context.stop);
  runner.attach(session);
  return drive(session, runner, context);
}

}  // namespace syzygy::workflow
