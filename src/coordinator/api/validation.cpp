#include "api/validation.h"

#include <algorithm>
#include <utility>

#include "base/hex.h"
#include "base/name.h"

namespace syzygy::api {
namespace {

constexpr std::size_t kBlockerBytesMax = 500;  // longer descriptions of a session are cut

using Checked = Result<void>;

std::string shown(Duration d) {
  return d.count() % 1'000 == 0 ? std::to_string(d.count() / 1'000) + " s" : std::to_string(d.count()) + " ms";
}

std::unexpected<Error> refuse(std::string reason, const std::string& field, std::string message) {
  return failure(ErrorCode::kInvalidArgument, std::move(reason), std::move(message), {{"field", field}});
}

Checked name(const std::string& field, std::string_view word, std::string_view value) {
  auto checked = check_name(word, value);
  if (!checked) checked.error().metadata["field"] = field;
  return checked;
}

Checked optional_name(const std::string& field, std::string_view word, std::string_view value) {
  return value.empty() ? Checked{} : name(field, word, value);
}

Checked request(const round::RequestId& id) {
  SYZYGY_TRY(name("request.incarnation", "incarnation", id.incarnation.value));
  if (id.sequence == 0) {
    return refuse(
        "FIELD_INVALID", "request.sequence",
        "request.sequence is 0; number a process's requests from 1 upwards, and keep the number when retrying");
  }
  return {};
}

Checked duration(const std::string& field, Duration value, Duration least, Duration most) {
  if (value >= least && value <= most) return {};
  return refuse("DURATION_INVALID", field,
                field + " is " + shown(value) + "; it must be from " + shown(least) + " to " + shown(most));
}

// 0 means the default.
Checked lease(Duration value, Duration usual, Duration most) {
  if (value.count() == 0) return {};
  return duration("lease", value, std::min(kLeaseMin, usual), most);
}

Checked quorum(const std::string& field, const round::Quorum& value, std::size_t most) {
  const auto no = [&](std::string why) { return refuse("QUORUM_INVALID", field, std::move(why)); };
  for (const PartyName& party : value.roster) SYZYGY_TRY(name(field + ".roster", "party", party.value));
  if (!value.roster.empty() && value.parties != value.roster.size()) {
    return no(field + " names " + std::to_string(value.roster.size()) + " parties but asks for " +
              std::to_string(value.parties) + "; give either a roster or a number");
  }
  if (value.parties == 0 || value.parties > most) {
    return no("invalid quorum " + std::to_string(value.parties) + ": the number of parties must be from 1 to " +
              std::to_string(most));
  }
  return {};
}

Checked steps_done(const std::string& field, std::uint64_t value) {
  if (value <= kPlanStepsMax) return {};
  return refuse("FIELD_INVALID", field,
                field + " is " + std::to_string(value) + "; a plan has at most " + std::to_string(kPlanStepsMax) +
                    " steps, so send a value within the plan");
}

Checked outcome(const std::string& field, const std::optional<round::TargetOutcome>& value) {
  if (!value) return {};
  SYZYGY_TRY(name(field + ".round_id", "round", value->round.value));
  if (value->state != round::State::kSucceeded && value->state != round::State::kFailed) {
    return refuse("FIELD_INVALID", field + ".state", field + ".state must be SUCCEEDED or FAILED");
  }
  return {};
}

Checked plan(const TargetName& target, Plan& value) {
  if (value.target.empty()) value.target = target;
  if (value.target != target) {
    return refuse("PLAN_INVALID", "plan.target",
                  "the plan is for target " + ascii_excerpt(value.target.value) + ", but the request is for " +
                      ascii_excerpt(target.value) + "; compute the plan for the target that you join");
  }
  auto checked = check_plan(value);
  if (!checked) checked.error().metadata.try_emplace("field", "plan");
  return checked;
}

// These values are compared exactly, so invalid ones are refused instead of cleaned.
Checked binding(const std::string& field, round::Binding& value) {
  if (value.application.empty()) value.application = "default";
  SYZYGY_TRY(optional_name(field + ".minted_id", "database id", value.minted_id));
  SYZYGY_TRY(optional_name(field + ".system_id", "database system id", value.system_id));
  SYZYGY_TRY(name(field + ".application", "application", value.application));
  // A database name can be anything that its server allows, including an SQLite path.
  if (value.database.size() > kTextBytesMax || !is_utf8(value.database)) {
    return refuse("FIELD_INVALID", field + ".database",
                  field + ".database must be at most " + std::to_string(kTextBytesMax) + " bytes of UTF-8");
  }
  return {};
}

Checked listed_steps(const std::string& field, const std::vector<round::ListedStep>& steps) {
  for (const round::ListedStep& step : steps) {
    SYZYGY_TRY(name(field, "step", step.id.value));
    const bool hexadecimal = step.checksum.find_first_not_of("0123456789abcdef") == std::string::npos;
    if (!step.checksum.empty() && (!hexadecimal || step.checksum.size() < round::kChecksumDigits)) {
      return refuse("FIELD_INVALID", field,
                    "the checksum of step " + ascii_excerpt(step.id.value) + " in " + field +
                        " must be empty, or at least " + std::to_string(round::kChecksumDigits) +
                        " lowercase hexadecimal digits");
    }
  }
  return {};
}

Checked manifest(const round::Manifest& value) {
  SYZYGY_TRY(optional_name("manifest.floor", "step", value.floor.value));
  return listed_steps("manifest.steps", value.steps);
}

Checked snapshot(round::Snapshot& value) {
  if (value.applied) SYZYGY_TRY(listed_steps("snapshot.applied.steps", *value.applied));
  if (value.recent.size() > kSnapshotStepsMax) {
    return refuse("FIELD_INVALID", "snapshot.recent",
                  "snapshot.recent has " + std::to_string(value.recent.size()) + " steps; send the newest " +
                      std::to_string(kSnapshotStepsMax));
  }
  for (const Step& step : value.recent) {
    SYZYGY_TRY(name("snapshot.recent", "step", step.id.value));
    if (step.content.size() > kLabelBytesMax || !is_utf8(step.content)) {
      return refuse("FIELD_INVALID", "snapshot.recent",
                    "the content of step " + ascii_excerpt(step.id.value) +
                        " in snapshot.recent is not a checksum; send the step's checksum, not its SQL");
    }
  }
  if (value.standing.size() > round::kKnownStepsMax) {
    value.standing.erase(value.standing.begin(), value.standing.end() - round::kKnownStepsMax);
    value.standing_all = false;
  }
  for (const StepId& step : value.standing) SYZYGY_TRY(name("snapshot.standing", "step", step.value));
  value.last_step = clean_text(value.last_step, kLabelBytesMax);
  return outcome("snapshot.last_outcome", value.last_outcome);
}

Checked memory(const TargetName& target, std::optional<round::Memory>& value) {
  if (!value) return {};
  SYZYGY_TRY(optional_name("memory.epoch", "epoch", value->epoch));
  if (!value->round) return {};
  round::RememberedRound& was = *value->round;
  SYZYGY_TRY(name("memory.round.id", "round", was.id.value));
  if (auto ok = plan(target, was.plan); !ok) {
    ok.error().metadata["field"] = "memory.round.plan";
    return ok;
  }
  for (const PartyName& party : was.quorum.roster) SYZYGY_TRY(name("memory.round.quorum.roster", "party", party.value));
  SYZYGY_TRY(optional_name("memory.round.applier", "incarnation", was.applier.value));
  return optional_name("memory.round.applier_party", "party", was.applier_party.value);
}

Checked finding(round::Finding& value) {
  SYZYGY_TRY(steps_done("finding.from_step", value.from_step));
  SYZYGY_TRY(optional_name("finding.step_id", "step", value.step.value));
  SYZYGY_TRY(steps_done("finding.committed", value.committed.size()));
  for (const StepId& step : value.committed) SYZYGY_TRY(name("finding.committed", "step", step.value));
  return outcome("finding.outcome", value.outcome);
}

Checked reason_given(std::string& reason, std::string_view what) {
  reason = clean_text(reason, kTextBytesMax);
  if (reason.find_first_not_of(' ') != std::string::npos) return {};
  return refuse("FIELD_MISSING", "reason",
                "a reason is required to " + std::string(what) + "; pass --reason (reason over HTTP)");
}

void actor_given(std::string& actor) {
  actor = clean_text(actor, kLabelBytesMax);
  if (actor.empty()) actor = "unknown";
}

Checked token_given(Token token) {
  if (token.value != 0) return {};
  return refuse("FIELD_MISSING", "token", "token is missing; send the fencing token that the daemon granted");
}

// ---- one function for each command ----

struct Checker {
  const TargetName& target;
  const round::Settings& settings;

  Checked operator()(round::Join& c) const {
    SYZYGY_TRY(request(c.request));
    SYZYGY_TRY(name("party", "party", c.party.value));
    if (c.plan) SYZYGY_TRY(plan(target, *c.plan));
    if (c.quorum) SYZYGY_TRY(quorum("quorum", *c.quorum, settings.parties_max));
    SYZYGY_TRY(duration("timeout", c.timeout, Duration{0}, kTimeoutMax));
    SYZYGY_TRY(lease(c.lease, settings.lease, settings.lease_max));
    if (c.binding) SYZYGY_TRY(binding("binding", *c.binding));
    if (c.snapshot) SYZYGY_TRY(snapshot(*c.snapshot));
    if (c.manifest) SYZYGY_TRY(manifest(*c.manifest));
    c.host = clean_text(c.host, kLabelBytesMax);
    c.client_version = clean_text(c.client_version, kLabelBytesMax);
    SYZYGY_TRY(memory(target, c.memory));
    SYZYGY_TRY(duration("vote_for", c.vote_for, Duration{0}, kVoteMax));
    SYZYGY_TRY(duration("hold", c.hold, Duration{0}, kVoteMax));
    return optional_name("release", "release", c.release.value);
  }
  Checked operator()(round::Vote& c) const {
    SYZYGY_TRY(request(c.request));
    SYZYGY_TRY(name("party", "party", c.party.value));
    constexpr std::size_t kDigitsMin = 8;
    const bool hash = c.plan.value.size() >= kDigitsMin && c.plan.value.size() <= 64 &&
                      c.plan.value.find_first_not_of("0123456789abcdef") == std::string::npos;
    if (!c.withdraw && !hash) {
      return refuse("FIELD_INVALID", "plan_hash",
                    "plan_hash must be a plan's hash, or at least its first " + std::to_string(kDigitsMin) +
                        " digits; syzygy status shows it");
    }
    SYZYGY_TRY(duration("vote_for", c.vote_for, Duration{0}, kVoteMax));
    c.reason = clean_text(c.reason, kLabelBytesMax);
    c.host = clean_text(c.host, kLabelBytesMax);
    return {};
  }
  Checked operator()(round::Attend& c) const {
    SYZYGY_TRY(instance("instance", c.instance));
    if (!c.replaces.empty()) SYZYGY_TRY(instance("replaces", c.replaces));
    SYZYGY_TRY(name("party", "party", c.party.value));
    SYZYGY_TRY(name("release", "release", c.release.value));
    c.host = clean_text(c.host, kLabelBytesMax);
    c.heard.clear();
    return {};
  }
  Checked operator()(round::SetGate& c) const {
    SYZYGY_TRY(request(c.request));
    const bool names_one = !c.confirm_gone.empty() || !c.forget.empty() || !c.exempt.empty() || !c.compatible.empty() ||
                           !c.confirm_backfill.empty();
    if (!c.mode && !c.open && !c.close && !c.pause && !c.expire_after && !c.confirm_unreported && !names_one) {
      return refuse("FIELD_MISSING", "mode",
                    "nothing to set: give one of mode, open, close, pause, resume, expire_after, compatible, "
                    "confirm_gone, confirm_unreported, forget and exempt");
    }
    SYZYGY_TRY(optional_name("compatible", "release", c.compatible));
    SYZYGY_TRY(optional_name("confirm_backfill", "step", c.confirm_backfill.value));
    if (c.compatible == "*") {
      return refuse("FIELD_INVALID", "compatible",
                    "the pattern * would match every release; give a name, or a prefix such as 'report-*'");
    }
    if (c.expire_after) SYZYGY_TRY(duration("expire_after", *c.expire_after, Duration{0}, kExcuseMax));
    SYZYGY_TRY(optional_name("confirm_gone", "instance", c.confirm_gone));
    SYZYGY_TRY(optional_name("forget", "party", c.forget.value));
    SYZYGY_TRY(optional_name("exempt", "party", c.exempt.value));
    SYZYGY_TRY(duration("exempt_for", c.exempt_for, Duration{0}, kExcuseMax));
    actor_given(c.actor);
    return reason_given(c.reason, "change the release gate");
  }
  Checked operator()(round::RegisterRelease& c) const {
    SYZYGY_TRY(name("release", "release", c.release.value));
    return manifest(c.manifest);
  }
  static Checked instance(const std::string& field, const std::string& id) {
    if (id.size() > kInstanceBytesMax) {
      return refuse("NAME_INVALID", field,
                    field + " has " + std::to_string(id.size()) + " bytes; the limit for an instance ID is " +
                        std::to_string(kInstanceBytesMax) + ", so use a shorter ID");
    }
    return name(field, "instance", id);
  }
  Checked operator()(round::Renew& c) const {
    SYZYGY_TRY(name("incarnation", "incarnation", c.incarnation.value));
    return memory(target, c.memory);
  }
  Checked operator()(round::Confirm& c) const {
    SYZYGY_TRY(request(c.request));
    SYZYGY_TRY(name("round_id", "round", c.round.value));
    SYZYGY_TRY(token_given(c.token));
    c.reason = clean_text(c.reason, kTextBytesMax);
    if (c.description) c.description = clean_text(*c.description, kTextBytesMax);
    return finding(c.finding);
  }
  Checked operator()(round::BeginStep& c) const {
    SYZYGY_TRY(request(c.request));
    SYZYGY_TRY(name("round_id", "round", c.round.value));
    if (c.after_backfills.size() > round::kBackfillsMax) {
      return refuse("FIELD_INVALID", "after_backfills",
                    "after_backfills has more than " + std::to_string(round::kBackfillsMax) + " IDs; send the newest");
    }
    for (const StepId& id : c.after_backfills) SYZYGY_TRY(name("after_backfills", "step", id.value));
    return token_given(c.token);
  }
  Checked operator()(round::Progressed& c) const {
    SYZYGY_TRY(name("round_id", "round", c.round.value));
    SYZYGY_TRY(name("incarnation", "incarnation", c.incarnation.value));
    SYZYGY_TRY(steps_done("progress.step_index", c.step_index));
    SYZYGY_TRY(optional_name("progress.step_id", "step", c.step.value));
    c.note = clean_text(c.note, kTextBytesMax);
    if (c.description) c.description = clean_text(*c.description, kTextBytesMax);
    if (c.activity) c.activity->blocker = clean_text(c.activity->blocker, kBlockerBytesMax);
    return {};
  }
  Checked operator()(round::Report& c) const {
    SYZYGY_TRY(request(c.request));
    SYZYGY_TRY(name("round_id", "round", c.round.value));
    SYZYGY_TRY(token_given(c.token));
    SYZYGY_TRY(optional_name("failed_step", "step", c.failed_step.value));
    SYZYGY_TRY(steps_done("steps_done", c.steps_done));
    c.message = clean_lines(c.message, kTextBytesMax);
    if (c.description) c.description = clean_lines(*c.description, kTextBytesMax);
    return memory(target, c.memory);
  }
  Checked operator()(round::Leave& c) const {
    SYZYGY_TRY(request(c.request));
    SYZYGY_TRY(optional_name("party", "party", c.party.value));
    c.reason = clean_text(c.reason, kTextBytesMax);
    return c.finding ? finding(*c.finding) : Checked{};
  }
  Checked operator()(round::SeverRound& c) const {
    SYZYGY_TRY(request(c.request));
    SYZYGY_TRY(optional_name("round_id", "round", c.round.value));
    actor_given(c.actor);
    return reason_given(c.reason, "abort a round");
  }
  Checked operator()(round::ResolveBegin& c) const {
    SYZYGY_TRY(request(c.request));
    SYZYGY_TRY(name("round_id", "round", c.round.value));
    actor_given(c.actor);
    return reason_given(c.reason, "resolve a round");
  }
  Checked operator()(round::ResolveFinish& c) const {
    SYZYGY_TRY(request(c.request));
    SYZYGY_TRY(name("round_id", "round", c.round.value));
    SYZYGY_TRY(token_given(c.token));
    if (c.verdict != round::State::kSucceeded && c.verdict != round::State::kFailed) {
      return refuse("FIELD_INVALID", "verdict", "verdict must be SUCCEEDED or FAILED");
    }
    SYZYGY_TRY(outcome("found", c.found));
    actor_given(c.actor);
    return reason_given(c.reason, "resolve a round");
  }
  Checked operator()(round::SetTarget& c) const {
    SYZYGY_TRY(request(c.request));
    if (!c.change_pin && !c.excuse && !c.rebind && !c.archive) {
      return refuse("FIELD_MISSING", "pin",
                    "nothing to set: give a pin, an excuse, a database to rebind to, or archive");
    }
    if (c.pin) SYZYGY_TRY(quorum("pin.quorum", *c.pin, settings.parties_max));
    if (c.excuse) SYZYGY_TRY(name("excuse.party", "party", c.excuse->value));
    SYZYGY_TRY(duration("excuse_for", c.excuse_for, Duration{0}, kExcuseMax));
    if (c.rebind) SYZYGY_TRY(binding("rebind", *c.rebind));
    actor_given(c.actor);
    const bool audited = c.rebind || (c.excuse && c.excuse_for.count() > 0);
    if (audited) return reason_given(c.reason, c.rebind ? "rebind a target" : "excuse a party");
    c.reason = clean_text(c.reason, kTextBytesMax);
    return {};
  }
  Checked operator()(round::Tick&) const { return not_a_request(); }
  Checked operator()(round::Grace&) const { return not_a_request(); }
  Checked operator()(round::RejectedReport&) const { return not_a_request(); }
  Checked operator()(round::Remind&) const { return not_a_request(); }

  static Checked not_a_request() {
    return refuse(
        "FIELD_INVALID", "command",
        "this command is internal to the daemon and cannot be requested; report this as a bug, with the request");
  }
};

Checked barrier_quorum(std::uint32_t value, const barrier::Settings& settings) {
  return quorum("quorum", round::Quorum{value, {}}, settings.parties_max);
}

}  // namespace

namespace {

std::string clean(std::string_view text, std::size_t bytes_max, bool keeps_lines) {
  std::string out;
  const auto escape = [&](char byte) { out += "\\x" + in_hex({&byte, 1}); };
  std::size_t may_end_at = 0;  // whole characters up to here leave room for the dots
  for (std::size_t i = 0; i < text.size() && out.size() <= bytes_max;) {
    const auto byte = static_cast<unsigned char>(text[i]);
    std::size_t size = byte < 0x80 ? 1 : byte >= 0xF0 ? 4 : byte >= 0xE0 ? 3 : 2;
    const std::string_view point = text.substr(i, size);
    if (byte >= 0x20 && byte < 0x7F) {
      out.push_back(text[i]);
    } else if (byte == '\n' || byte == '\t') {
      out.push_back(keeps_lines && byte == '\n' ? '\n' : ' ');
    } else if (byte == '\r') {
      // Dropped: it is part of a line break, or invisible.
    } else if (point.size() < size || !is_utf8(point)) {
      size = 1;
      escape(text[i]);
    } else if (!check_name("text", "x" + std::string(point) + "x")) {  // C0, DEL, C1, U+2028, U+2029
      for (const char c : point) escape(c);
    } else {
      out += point;
    }
    i += size;
    if (out.size() + 3 <= bytes_max) may_end_at = out.size();
  }
  if (out.size() > bytes_max) {
    out.resize(may_end_at);
    out += "...";
  }
  return out;
}

}  // namespace

std::string clean_text(std::string_view text, std::size_t bytes_max) { return clean(text, bytes_max, false); }
std::string clean_lines(std::string_view text, std::size_t bytes_max) { return clean(text, bytes_max, true); }

Result<void> check_target(std::string_view target) { return name("target", "target", target); }

Result<void> check_release_name(const ReleaseName& release) { return name("release", "release", release.value); }

Result<void> check_applied(bool has_manifest, const std::vector<round::ListedStep>& applied) {
  if (!has_manifest)
    return refuse("FIELD_MISSING", "manifest", "manifest is required with applied; set both or neither");
  return listed_steps("applied.steps", applied);
}

Result<void> check_manifest(const round::Manifest& value) { return manifest(value); }

Result<void> check(const TargetName& target, round::Command& command, const round::Settings& settings) {
  SYZYGY_TRY(check_target(target.value));
  return std::visit(Checker{target, settings}, command);
}

Result<void> check(std::string_view barrier_name, barrier::Command& command, Duration wait,
                   const barrier::Settings& settings) {
  SYZYGY_TRY(name("namespace", "barrier", barrier_name));
  if (wait.count() < 0) return duration("wait", wait, Duration{0}, kWaitMax);
  if (auto* enter = std::get_if<barrier::Enter>(&command)) {
    SYZYGY_TRY(barrier_quorum(enter->quorum, settings));
    SYZYGY_TRY(name("party", "party", enter->party.value));
    SYZYGY_TRY(name("incarnation", "incarnation", enter->incarnation.value));
    SYZYGY_TRY(lease(enter->lease, settings.lease, settings.lease_max));
    if (enter->lease.count() == 0 && wait.count() > 0) {
      // The engine answers a wait after two thirds of the lease at the latest.
      enter->lease = std::min(settings.lease_max, std::max(settings.lease, std::min(wait, kWaitMax) * 3 / 2));
    }
    return {};
  }
  if (auto* await = std::get_if<barrier::Await>(&command)) {
    if (await->generation.value == 0) {
      return refuse("FIELD_MISSING", "generation",
                    "generation is missing; send the one that was returned on entering the barrier");
    }
    return name("incarnation", "incarnation", await->incarnation.value);
  }
  if (const auto* leave = std::get_if<barrier::Leave>(&command)) {
    return name("incarnation", "incarnation", leave->incarnation.value);
  }
  if (auto* sever = std::get_if<barrier::Sever>(&command)) {
    SYZYGY_TRY(barrier_quorum(sever->quorum, settings));
    SYZYGY_TRY(name("party", "party", sever->party.value));
    SYZYGY_TRY(name("incarnation", "incarnation", sever->incarnation.value));
    sever->reason = clean_text(sever->reason, kTextBytesMax);
    if (sever->reason.empty()) sever->reason = "aborted by " + sever->party.value;
    return {};
  }
  return Checker::not_a_request();
}

}  // namespace syzygy::api
