#include "api/audit_entries.h"

#include <concepts>
#include <variant>

#include "base/join.h"
#include "round/gate.h"

namespace syzygy::api {
namespace {

// Requests that an operator sends on behalf of a process have sequence numbers from here on (workflow/run/driver.h).
constexpr std::uint64_t kOperatorSequenceMin = std::uint64_t{1} << 40;

template <class C>
constexpr bool kByOperator = requires(const C& command) {
  command.actor;
  command.reason;
};

template <class C, class... Of>
concept OneOf = (std::same_as<C, Of> || ...);

struct CallOf {
  access::Call operator()(const round::SeverRound&) const { return access::Call::kSever; }
  access::Call operator()(const round::ResolveBegin&) const { return access::Call::kResolve; }
  access::Call operator()(const round::ResolveFinish&) const { return access::Call::kResolve; }
  access::Call operator()(const round::SetTarget&) const { return access::Call::kSetTarget; }
  access::Call operator()(const round::Leave& leave) const {
    return leave.request.sequence >= kOperatorSequenceMin ? access::Call::kTakeOut : access::Call::kTakePart;
  }
  access::Call operator()(const round::SetGate&) const { return access::Call::kSetGate; }
  access::Call operator()(const round::Attend&) const { return access::Call::kReportInstance; }
  access::Call operator()(const round::RegisterRelease&) const { return access::Call::kReportInstance; }
  template <
      OneOf<round::Join, round::Renew, round::Confirm, round::Progressed, round::Report, round::Vote, round::BeginStep>
          C>
  access::Call operator()(const C& /*command*/) const {
    return access::Call::kTakePart;
  }
  // The engine's own commands, and any new command until it is classified.
  template <class C>
  access::Call operator()(const C& /*command*/) const {
    return access::Call::kOther;
  }
};

std::string_view name_of(access::Call call) {
  switch (call) {
    case access::Call::kSever:
      return "sever";
    case access::Call::kResolve:
      return "resolve";
    case access::Call::kSetTarget:
      return "set-target";
    case access::Call::kSetGate:
      return "gate";
    case access::Call::kTakeOut:
      return "leave";
    default:
      return {};
  }
}

std::string roster_of(const round::Quorum& quorum) {
  if (quorum.roster.empty()) return std::to_string(quorum.parties);
  return join_text(quorum.roster, ",", &PartyName::value);
}

struct DetailOf {
  std::string operator()(const round::SeverRound& c) const {
    return c.round.value.empty() ? "" : "round " + c.round.value;
  }
  std::string operator()(const round::ResolveBegin& c) const { return "starts resolving round " + c.round.value; }
  std::string operator()(const round::ResolveFinish& c) const {
    const bool in_target = c.found.has_value();
    return "round " + c.round.value + " as " + std::string(round::to_string(in_target ? c.found->state : c.verdict)) +
           (in_target ? ", as recorded in the database" : "");
  }
  std::string operator()(const round::SetTarget& c) const {
    std::string text;
    if (c.change_pin) text = c.pin ? "pins " + roster_of(*c.pin) : "removes the pin";
    if (c.excuse) {
      append_item(text, ", ",
                  std::string(c.excuse_for.count() > 0 ? "excuses " : "ends the excuse of ") + c.excuse->value);
    }
    if (c.rebind) append_item(text, ", ", ("rebinds it to database " + c.rebind->database));
    if (c.archive) append_item(text, ", ", *c.archive ? "archives it" : "unarchives it");
    return text;
  }
  std::string operator()(const round::Leave& c) const { return "process " + c.request.incarnation.value; }
  std::string operator()(const round::SetGate& c) const {
    std::string text;
    const auto add = [&](const std::string& what) { append_item(text, ", ", what); };
    if (c.mode) add("mode " + std::string(round::to_string(*c.mode)));
    if (c.open) add("overrides the gate for the waiting migrations and the running instances");
    if (c.close) add("closes the override");
    if (c.pause) add(*c.pause ? "pauses post-deploy migrations" : "resumes post-deploy migrations");
    if (c.expire_after) {
      add(c.expire_after->count() > 0
              ? "expires silent instances after " + std::to_string(c.expire_after->count() / 1'000) + " s"
              : "turns off the expiry of silent instances");
    }
    if (c.compatible_scope == round::CompatibleScope::kAppliedSteps) {
      add("declares " + c.compatible + " compatible with the applied migrations");
    } else if (!c.compatible.empty()) {
      add(c.compatible_scope == round::CompatibleScope::kNone       ? "ends the compatibility of " + c.compatible
          : c.compatible_scope == round::CompatibleScope::kAllSteps ? "declares " + c.compatible + " always compatible"
                                                                    : "declares " + c.compatible + " compatible");
    }
    if (!c.confirm_gone.empty()) add("confirms that " + c.confirm_gone + " is gone");
    if (c.confirm_unreported) add("confirms that old code without a sidecar has stopped");
    if (!c.confirm_backfill.empty()) add("confirms the rows of backfill " + c.confirm_backfill.value);
    if (!c.forget.value.empty()) add("forgets the reports of " + c.forget.value);
    if (!c.exempt.value.empty()) {
      add((c.exempt_for.count() > 0 ? "exempts " : "ends the exemption of ") + c.exempt.value);
    }
    return text;
  }
  template <class C>
  std::string operator()(const C& /*command*/) const {
    return {};
  }
};

access::AuditEntry begun_by(const Caller& caller, const std::string& target) {
  access::AuditEntry entry;
  entry.identity = caller.identity ? caller.identity->name : "";
  entry.address = caller.plain_address();
  entry.target = target;
  return entry;
}

}  // namespace

access::Call call_of(const round::Command& command) { return std::visit(CallOf{}, command); }

void sign(const Caller& caller, round::Command& command) {
  if (!caller.identity) return;
  std::visit(
      [&]<class C>(C& c) {
        if constexpr (kByOperator<C>) c.actor = caller.identity->name + (c.actor.empty() ? "" : " (" + c.actor + ")");
      },
      command);
}

std::optional<access::AuditEntry> audit_entry_of(const Caller& caller, const std::string& target,
                                                 const round::Command& command) {
  const std::string_view what = name_of(call_of(command));
  if (what.empty()) return std::nullopt;
  access::AuditEntry entry = begun_by(caller, target);
  entry.what = what;
  entry.detail = clean_text(std::visit(DetailOf{}, command), kTextBytesMax);
  std::visit(
      [&]<class C>(const C& c) {
        if constexpr (kByOperator<C>) entry.actor = clean_text(c.actor, kLabelBytesMax);
        if constexpr (requires { c.reason; }) entry.reason = clean_text(c.reason, kTextBytesMax);
      },
      command);
  return entry;
}

access::AuditEntry answer_to(const access::AuditEntry& asked, const Result<engine::TargetAnswer>& answer) {
  access::AuditEntry entry;
  entry.answers = asked.answers;
  entry.target = asked.target;
  const Error* refused = !answer ? &answer.error() : answer->reply.error ? &*answer->reply.error : nullptr;
  entry.what = refused == nullptr ? "done" : "refused";
  if (refused != nullptr) entry.reason = clean_text(refused->message, kTextBytesMax);
  if (answer && answer->state) entry.revision = answer->state->record.revision.value;
  return entry;
}

std::optional<access::AuditEntry> vote_of(const Caller& caller, const std::string& target,
                                          const round::Command& command) {
  const auto* join = std::get_if<round::Join>(&command);
  const auto* vote = std::get_if<round::Vote>(&command);
  if (vote == nullptr && (join == nullptr || join->vote_for.count() == 0)) return std::nullopt;
  access::AuditEntry entry = begun_by(caller, target);
  entry.what = "vote";
  if (join != nullptr) {
    entry.actor = join->host;
    entry.detail = join->party.value + " votes" + (join->release.empty() ? "" : " for release " + join->release.value);
  } else {
    entry.actor = vote->host;
    entry.detail = vote->party.value + (vote->withdraw ? " withdraws its vote" : " approves plan " + vote->plan.value);
    entry.reason = vote->reason;
  }
  return entry;
}

std::optional<access::AuditEntry> broken_glass(const Caller& caller, const std::string& target,
                                               const round::Join& join) {
  if (!join.snapshot || !join.snapshot->last_outcome) return std::nullopt;
  const round::TargetOutcome& outcome = *join.snapshot->last_outcome;
  if (!outcome.round.value.starts_with("break-glass-")) return std::nullopt;
  access::AuditEntry entry = begun_by(caller, target);
  entry.what = "break-glass";
  entry.detail = outcome.round.value;
  entry.reason = clean_text("a run without the daemon " + std::string(round::to_string(outcome.state)) +
                                " under token " + std::to_string(outcome.token.value) + " (reported by " +
                                join.party.value + "); for the actor and reason, run syzygy history --database URL",
                            kTextBytesMax);
  return entry;
}

}  // namespace syzygy::api
