#include "workflow/repair/doctor.h"

#include <fmt/format.h>

#include <algorithm>
#include <ctime>

#include "base/join.h"
#include "base/name.h"
#include "base/shell.h"
#include "client/cpp/next_move.h"
#include "client/cpp/probe.h"
#include "workflow/check/inspected_target.h"
#include "workflow/daemon/calls.h"
#include "workflow/daemon/convert.h"
#include "workflow/pending/migrations.h"
#include "workflow/repair/dropped.h"
#include "workflow/run/dropped_data.h"
#include "workflow/run/tool_history.h"
#include "workflow/tenants/visit.h"
#include "workflow/text/messages.h"
#include "workflow/text/next_command.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::workflow {
namespace {

constexpr Duration kProbeMax{3'000};
constexpr Duration kClockSkewMax{30'000};
constexpr std::size_t kTargetsInspectedMax = 200;  // without --target; only the cause of any further target is checked

// Whether the target only waits for a hold to end, or for the remaining regions to vote.
bool waits_routinely(const v1::Target& target) {
  const v1::Round* round = find_round(target, RoundId{target.cause().round_id()});
  if (target.cause().attention() != v1::ATTENTION_WAITS || target.has_resync()) return false;
  if (round == nullptr) return !target.has_paused() || is_paused_by_store_loss(target);  // no region has voted yet
  if (round->state() != v1::ROUND_STATE_GATHERING || !round->diverged().empty()) return false;
  if (round->gate().shut()) return round->gate().on_hold();
  return std::ranges::all_of(round->members(), [](const v1::Member& member) {
    return member.standing() != v1::Member::STANDING_COUNTED || member.has_vote_until();
  });
}

// Whether the cause only repeats what check_instances() reports.
bool is_about_instances(const v1::Target& target) {
  const v1::Cause& cause = target.cause();
  return cause.attention() == v1::ATTENTION_NEEDS_SOMEBODY && cause.round_id().empty() && !target.frozen() &&
         std::ranges::any_of(target.running(), &v1::Running::has_incompatible);
}

class Doctor {
 public:
  explicit Doctor(const Context& context) : context_(context), config_(context.config) {}

  Diagnosis run() && {
    check_settings();
    const bool answers = !config_.local && check_daemon();
    if (answers && config_.target.empty()) check_targets();
    if (answers && !config_.target.empty()) check_target();
    if (!config_.database.empty()) check_database();
    if (!config_.database.empty()) check_copies();
    if (!config_.dir.empty()) check_directory();
    if (!config_.database.empty() && !config_.tenants.empty()) check_tenants();
    return {std::move(findings_), std::move(skipped_)};
  }

 private:
  void good(std::string name, std::string cause) { findings_.push_back({std::move(name), true, std::move(cause), {}}); }
  void bad(std::string name, std::string cause, std::string next) {
    findings_.push_back({std::move(name), false, std::move(cause), std::move(next)});
  }

  // A check that did not run. It does not affect the exit code.
  void skipped(std::string name, std::string cause, std::string next) {
    skipped_.insert(name);
    findings_.push_back({std::move(name), true, std::move(cause), std::move(next)});
  }

  // This command again, with `arguments` in place of the flags that they set.
  [[nodiscard]] std::string doctor_with(const std::vector<std::string>& arguments) const {
    Config rest = config_;
    for (const std::string& argument : arguments) {
      if (argument == "--server-name") rest.server_name.clear();
      if (argument != "--ca-file") continue;
      rest.ca_file.clear();
      rest.tls = false;
    }
    return migration::suggest(migration::suggested::kDoctor, command_flags(rest), arguments);
  }

  void check_settings() {
    if (config_.database.empty())
      skipped("database", "skipped, because --database is not set",
              "syzygy doctor --database postgresql://user@host/db");
    if (config_.dir.empty())
      skipped("migrations", "skipped, because --dir is not set", "syzygy doctor --dir migrations");
  }

  // Reports what blocks a target, using the daemon's explanation and commands. Returns false if nothing does.
  bool check_cause(const std::string& name, const v1::Cause& cause) {
    const bool waits = cause.attention() == v1::ATTENTION_NEEDS_SOMEBODY || cause.attention() == v1::ATTENTION_WAITS ||
                       cause.has_lock();
    if (!waits) return false;
    v1::Cause plain = cause;
    plain.clear_next();
    const auto complete = command_completer(config_);
    std::string next;
    for (const v1::NextCommand& command : cause.next()) {
      append_item(next, "\n  or: ", complete(command) + "   # " + escape_controls(command.does()));
    }
    if (next.empty()) next = "syzygy status --target " + for_shell(name) + daemon_flags(config_);
    bad("target " + name, cause_text(plain, complete), next);
    return true;
  }

  // Reports running releases that are incompatible with the schema, and regions whose reports are being rejected.
  void check_instances(const v1::Target& target) {
    const std::string inspect = "syzygy presence --target " + for_shell(target.name()) + daemon_flags(config_);
    for (const v1::Running& running : target.running()) {
      if (!running.has_incompatible()) continue;
      bad(escape_controls("release " + running.release() + " in " + running.party()),
          escape_controls(running.incompatible().text() + "; it is running against target " + target.name()),
          inspect + "   # then replace those instances with a compatible release");
    }
    for (const v1::Region& region : target.regions()) {
      const auto matches = [&](const v1::Excuse& exempt) { return exempt.party() == region.party(); };
      if (!region.rejected() || std::ranges::any_of(target.exempt(), matches)) continue;
      bad("sidecars in " + escape_controls(region.party()),
          "the daemon is rejecting their reports for target " + escape_controls(target.name()) +
              ", so the release gate stays closed",
          inspect + "   # then check the sidecars' token and the daemon's log");
    }
  }

  void recommend_deployed(const v1::Target& target) {
    std::vector<std::string> regions;
    for (const v1::Region& region : target.regions()) {
      if (region.never_deployed()) regions.push_back(escape_controls(region.party()));
    }
    if (regions.empty()) return;
    skipped("votes of " + escape_controls(target.name()),
            "no pipeline passes --deployed in " + joined(regions) + ", so a canary can be taken for a deployment there",
            "syzygy migrate --post-deploy --deployed   # in the pipeline, after each deployment; never on a schedule");
  }

  [[nodiscard]] Result<v1::GetTargetResponse> read_target(const std::string& name) const {
    return get_target(*client_, name, context_.within(kProbeMax));
  }

  // Reports every target that needs attention.
  void check_targets() {
    v1::ListTargetsRequest request;
    request.set_page_size(1'000);
    const std::size_t findings_before = findings_.size();
    std::size_t seen = 0;
    for (;;) {
      const auto page = client_->list_targets(request, context_.within(std::max(kProbeMax, config_.connect_timeout)));
      if (!page)
        return bad("targets", page.error().message,
                   migration::suggest(migration::suggested::kStatus, {.daemon = daemon_flags(config_)}));
      for (const auto& target : page->targets()) {
        if (!target.archived()) check_listed(target, ++seen <= kTargetsInspectedMax);
      }
      if (page->next_page_token().empty()) break;
      request.set_page_token(page->next_page_token());
    }
    if (findings_.size() == findings_before) good("targets", fmt::format("{} known, none needs attention", seen));
    if (seen > kTargetsInspectedMax) {
      skipped("instances", fmt::format("checked only for the first {} targets", kTargetsInspectedMax),
              doctor_with({"--target", "NAME"}));
    }
  }

  void check_listed(const v1::TargetSummary& summary, bool inspect) {
    if (inspect || summary.cause().attention() == v1::ATTENTION_WAITS) {
      if (const auto answer = read_target(summary.name())) {
        const v1::Target& target = answer->target();
        if (!waits_routinely(target) && !is_about_instances(target)) check_cause(summary.name(), target.cause());
        recommend_deployed(target);
        return check_instances(target);
      }
    }
    check_cause(summary.name(), summary.cause());
  }

  void check_clock(const v1::ListTargetsResponse& answer) {
    const auto theirs = std::chrono::system_clock::time_point(std::chrono::seconds(answer.now().seconds()));
    const auto ours = std::chrono::system_clock::now();
    const auto skew = std::chrono::duration_cast<Duration>(theirs > ours ? theirs - ours : ours - theirs);
    if (skew <= kClockSkewMax) return good("clock", "agrees with the daemon's");
    bad("clock",
        fmt::format("the daemon's clock and this machine's differ by {} s; leases are unaffected, but timestamps in "
                    "the history may be misleading",
                    skew.count() / 1'000),
        "timedatectl   # on this host, the daemon's host and the store's host");
  }

  void check_records(const v1::ListTargetsResponse& answer) {
    if (answer.frozen_targets() > 0) {
      bad("records",
          fmt::format("frozen targets on this daemon: {}. A record is damaged, violates an invariant or was written by "
                      "a newer syzygyd",
                      answer.frozen_targets()),
          "journalctl -u syzygyd | grep frozen   # on the daemon's host");
    }
    if (answer.store_format() >= answer.newest_format()) return;  // lower only with a daemon of 0.8.0
    skipped("store format",
            fmt::format("{} instead of {}, so that older daemons can read the store; some features are unavailable",
                        answer.store_format(), answer.newest_format()),
            "syzygyd store upgrade --store URL   # once every syzygyd of that store is upgraded");
  }

  [[nodiscard]] std::string readyz(const Endpoint& endpoint) const {
    if (endpoint.port != kGrpcPortDefault)
      return "journalctl -u syzygyd   # on the daemon's host; or request /readyz on its HTTP port";
    const std::string& host = endpoint.host;
    return config_.tls ? "curl --insecure https://" + host + ":7410/readyz" : "curl http://" + host + ":7410/readyz";
  }

  bool check_daemon() {
    auto options = client_options(config_);
    if (!options) {
      bad("daemon", options.error().message, "syzygy doctor --daemon 127.0.0.1:7411");
      return false;
    }
    options->connect_timeout = kProbeMax;
    bool any = false;
    for (const Endpoint& endpoint : options->endpoints) any = check_endpoint(endpoint, *options) || any;
    if (!any) return false;
    auto client = Client::open(*options);
    if (!client) {
      bad("daemon", client.error().message, "syzygy doctor --help   # see --token-file and --ca-file");
      return false;
    }
    client_ = *client;
    v1::ListTargetsRequest one;
    one.set_page_size(1);
    const auto answer = client_->list_targets(one, context_.within(kProbeMax));
    if (answer) {
      check_clock(*answer);
      check_records(*answer);
      if (!answer->not_ready().empty()) bad("store", answer->not_ready(), readyz(options->endpoints.front()));
      return true;
    }
    if (answer.error().code == ErrorCode::kUnauthenticated || answer.error().code == ErrorCode::kPermissionDenied) {
      bad("token", "the daemon rejected this client: " + answer.error().message,
          "syzygy doctor --token-file /path/to/token");
    } else {
      const bool store = answer.error().reason.starts_with("STORE_");  // these reasons come from the daemon
      bad("daemon",
          (store ? "the daemon is up, but its store is unavailable: "
                 : "the daemon accepts connections, but does not respond: ") +
              answer.error().message,
          readyz(options->endpoints.front()));
    }
    return false;
  }

  bool check_endpoint(const Endpoint& endpoint, const ClientOptions& options) {
    Probe seen = probe(endpoint, options, kProbeMax);
    if (const std::string at = endpoint.text() + ": "; seen.said.starts_with(at)) seen.said.erase(0, at.size());
    const std::string name = "daemon " + endpoint.text();
    switch (seen.answer) {
      case Answer::kHttp2:
        check_certificate(name, seen);
        return true;
      case Answer::kHttp1:
        bad(name, seen.said,
            "syzygy doctor --daemon " + Endpoint{endpoint.host, kGrpcPortDefault}.text() +
                "   # gRPC is 7411, HTTP is 7410");
        break;
      case Answer::kRefused:
        bad(name, seen.said, "systemctl status syzygyd   # on that host; or start it: syzygyd");
        break;
      case Answer::kWantsTls:
        bad(name, seen.said, doctor_with({"--tls", "--ca-file", "CA-FILE"}));
        break;
      case Answer::kNoTls:
        bad(name, seen.said, "syzygy doctor --daemon " + endpoint.text() + "   # without --tls and --ca-file");
        break;
      case Answer::kUntrusted:
        bad(name, seen.said,
            doctor_with({"--ca-file", "CA-FILE"}) + "   # of the authority that signed the daemon's certificate");
        break;
      case Answer::kExpired:
        bad(name, seen.said, doctor_with({}) + "   # after renewing the certificate");
        break;
      case Answer::kWrongName:
        bad(name, seen.said, doctor_with({"--server-name", "NAME"}) + "   # a name in the daemon's certificate");
        break;
      default:
        bad(name, seen.said, "ping " + endpoint.host);
        break;
    }
    return false;
  }

  void check_certificate(const std::string& name, const Probe& seen) {
    constexpr std::int64_t kDay = 86'400;
    const std::int64_t left = seen.certificate_ends - std::time(nullptr);
    if (seen.certificate_ends == 0 || left > 14 * kDay) return good(name, seen.said);
    google::protobuf::Timestamp ends;
    ends.set_seconds(seen.certificate_ends);
    bad(name, fmt::format("its certificate expires on {}, in {} days; renew it", time_text(ends), left / kDay),
        "openssl x509 -enddate -noout -in tls.crt   # on the daemon's host, which reloads a renewed file "
        "automatically");
  }

  void check_target() {
    const auto answer = read_target(config_.target);
    if (!answer) {
      if (answer.error().code == ErrorCode::kNotFound) {
        target_unknown_ = true;
        good("target " + config_.target, "not known to the daemon yet; no party has joined");
      } else {
        bad("target " + config_.target, answer.error().message,
            migration::suggest(migration::suggested::kStatus, {.daemon = daemon_flags(config_)}));
      }
      return;
    }
    target_ = answer->target();
    if (target_->frozen())
      bad("target " + config_.target,
          "frozen: its record is damaged, violates an invariant or was written by a newer syzygyd",
          "journalctl -u syzygyd   # names the replay file; please report it");
    if (!target_->frozen() && !is_about_instances(*target_) &&
        (waits_routinely(*target_) || !check_cause(config_.target, target_->cause()))) {
      v1::Cause plain = target_->cause();
      plain.clear_next();
      good("target " + config_.target, cause_text(plain, command_completer(config_)));
    }
    recommend_deployed(*target_);
    check_instances(*target_);
  }

  // REQUIRES: the daemon has no binding for the target, or is resynchronising it.
  void check_lost_store(applier::Target& database) {
    const auto snapshot = database.snapshot();
    if (!snapshot || snapshot->target != config_.target) return;
    // An adopted history is written before the first run, without a daemon.
    const bool has_run = snapshot->claim.token != Token{} || !snapshot->recent.empty();
    if (!has_run) return;
    bad("daemon state",
        fmt::format("target {} has run in this database (fencing token {}), but the daemon {}: its store was lost or "
                    "restored, or this is a different daemon",
                    config_.target, snapshot->claim.token.value,
                    target_ && target_->has_resync() ? "is resynchronising it" : "has no record of that"),
        "journalctl -u syzygyd   # check its --store; then run any region's pipeline, and restore pins and gate "
        "settings");
  }

  void check_database() {
    for (db::Finding& finding : applier::diagnose_target(config_.database, target_options(context_)))
      findings_.push_back(std::move(finding));
    if (!target_ && !target_unknown_) return;
    auto opened = applier::open_target(config_.database, target_options(context_));
    if (!opened) return;
    const bool is_bound = target_ && target_->has_binding();
    if (!is_bound || target_->has_resync()) check_lost_store(**opened);
    if (!is_bound) return;
    const auto identity = (*opened)->identity();
    if (!identity) return;
    const v1::Binding own = binding_of(*identity, config_.application);
    const v1::Binding& bound = target_->binding();
    if (!own.minted_id().empty() && !same_database(own, bound)) {
      bad("binding",
          "the target " + config_.target + " is bound to the database " + bound.database() + " (system " +
              bound.system_id() + "), and this is " + own.database() + " (system " + own.system_id() + ")",
          rebind_command(config_, "the database was replaced") + "   # or use another --target");
    } else {
      good("binding", "the target is bound to this database");
    }
  }

  void check_copies() {
    CopyFindings found = diagnose_copies(context_);
    std::ranges::move(found.findings, std::back_inserter(findings_));
    for (const db::Finding& caution : found.cautions) skipped(caution.name, caution.cause, caution.next);
  }

  void check_pending_copies(Migrations& migrations) {
    for (const applier::CopyWarning& warning : foresee_copies(config_, migrations)) {
      if (warning.is_certain) bad("pending copy", warning.text, warning.advice);
      if (!warning.is_certain) skipped("size of a pending copy", warning.text, warning.advice);
    }
  }

  void check_pending_privileges() {
    const auto report = privilege_report(context_);
    if (!report) return;  // the other findings say why
    for (const schema::MissingPrivilege& one : report->missing)
      bad("rights for " + escape_controls(one.file), escape_controls(one.text), escape_controls(one.grant));
  }

  void check_directory() {
    const auto directory = migration::read_directory(config_.dir, source_options(config_));
    if (!directory) return bad("migrations", directory.error().message, "ls -l " + for_shell(config_.dir));
    good("migrations", fmt::format("{} migration{}, the last is {}", directory->size(),
                                   directory->size() == 1 ? "" : "s", directory->back().id.value));
    if (config_.database.empty()) return;
    auto opened = Migrations::open(context_);
    if (!opened) return;  // already reported
    const auto current = opened->read_plan();
    if (!current && current.error().reason == "TARGET_NAME_DIFFERS") return;  // likewise
    ToolFindings of_tool = diagnose_tool_history(config_, *opened, current);
    std::ranges::move(of_tool.findings, std::back_inserter(findings_));
    for (const db::Finding& caution : of_tool.cautions) skipped(caution.name, caution.cause, caution.next);
    if (!current && current.error().reason == "HISTORY_NOT_ADOPTED") {
      return bad("plan", current.error().message,
                 migration::suggest(migration::suggested::kHistoryAdopt, command_flags(config_)));
    }
    const bool disagrees =
        !current && (current.error().reason == "STEP_CHANGED" || current.error().reason == "STEP_AMENDED" ||
                     current.error().reason == "OUT_OF_ORDER");
    if (!current && !disagrees)
      return bad("plan", current.error().message, "syzygy plan --dir " + for_shell(config_.dir));
    if (!current) {
      return bad("history", "the directory disagrees with the history in the database: " + current.error().message,
                 migration::suggest(migration::suggested::kHistory, command_flags(config_)));
    }
    check_pending_copies(*opened);
    check_pending_privileges();
    const std::string more = join_text(current->plan.not_in_directory, ", ", &StepId::value);
    if (!more.empty()) {
      return bad("history", "applied, but not in this directory: " + more + " (is this an older image?)",
                 migration::suggest(migration::suggested::kHistory, command_flags(config_)));
    }
    good("history", fmt::format("agrees with the directory; {} pending", current->plan.steps.size()));
  }

  // Adds what is wrong or doubtful in this tenant, unless the lead or another tenant has the same finding.
  void check_tenant(const Context& tenant, std::set<std::string>& causes) {
    Doctor doctor(tenant);
    doctor.check_database();
    doctor.check_copies();
    if (!config_.dir.empty()) doctor.check_directory();
    for (const db::Finding& finding : doctor.findings_) {
      const std::string name = "tenant " + tenant.config.tenant + ": " + finding.name;
      const bool is_new = causes.insert(finding.name + "\n" + finding.cause).second;
      if (is_new && !finding.ok) bad(name, finding.cause, finding.next);
      if (is_new && finding.ok && doctor.skipped_.contains(finding.name)) skipped(name, finding.cause, finding.next);
    }
  }

  void check_tenants() {
    std::set<std::string> causes;
    for (const db::Finding& finding : findings_) causes.insert(finding.name + "\n" + finding.cause);
    std::size_t count = 0;
    const auto done = read_each_tenant(context_, [&](const Context& tenant) -> Result<void> {
      if (!tenant.config.lead) return {};
      check_tenant(tenant, causes);
      ++count;
      return {};
    });
    if (!done) return bad("tenants", done.error().message, "");
    good("tenants", "checked " + quantity(count, "tenant"));
  }

  const Context& context_;
  const Config& config_;
  std::vector<db::Finding> findings_;
  std::set<std::string> skipped_;
  std::shared_ptr<Client> client_;
  std::optional<v1::Target> target_;
  bool target_unknown_ = false;  // the daemon answered, and does not know --target
};

}  // namespace

Diagnosis diagnose(const Context& context) { return Doctor(context).run(); }

}  // namespace syzygy::workflow
