#include "api/service.h"

#include <sys/random.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdlib>
#include <utility>

#include "api/audit_entries.h"
#include "api/redaction.h"
#include "base/hex.h"
#include "base/name.h"
#include "base/reasons.h"

namespace syzygy::api {
namespace {

// `name` is a target's or a barrier's; empty if the call has none.
Result<void> authorise(const Caller& caller, access::Call call, std::string_view name = {}) {
  if (caller.authorised) return caller.identity ? access::allow(*caller.identity, call, name) : Result<void>{};
  return failure(ErrorCode::kUnauthenticated, "UNAUTHENTICATED",
                 "the bearer token is missing, invalid or revoked; pass a valid one with --token-file "
                 "(SYZYGY_TOKEN_FILE) or in the header Authorization: Bearer TOKEN");
}

Result<void> check_prefix(const std::string& prefix) {
  if (prefix.size() <= kNameBytesMax) return {};
  return failure(ErrorCode::kInvalidArgument, "NAME_INVALID",
                 "the prefix is " + std::to_string(prefix.size()) + " bytes long; the limit is " +
                     std::to_string(kNameBytesMax) + ", so use a shorter prefix",
                 {{"field", "prefix"}});
}

std::size_t page(std::size_t limit) { return limit == 0 ? kPageSize : std::min(limit, kPageSizeMax); }

// A random UUID (version 4).
RoundId fresh_round() {
  std::array<unsigned char, 16> bytes{};
  // Does not fail for so few bytes on Linux. Without randomness two rounds could share an ID, so abort.
  if (::getentropy(bytes.data(), bytes.size()) != 0) std::abort();
  bytes[6] = static_cast<unsigned char>((bytes[6] & 0x0F) | 0x40);
  bytes[8] = static_cast<unsigned char>((bytes[8] & 0x3F) | 0x80);
  std::string text = in_hex(std::string(bytes.begin(), bytes.end()));
  for (const std::size_t at : {8UZ, 13UZ, 18UZ, 23UZ}) text.insert(at, 1, '-');
  return RoundId{std::move(text)};
}

// Every field that can carry text from a database. Beside a description, it still identifies a repeated request.
void redact(round::Command& command) {
  if (auto* report = std::get_if<round::Report>(&command)) report->message = redact_error(report->message);
  if (auto* confirm = std::get_if<round::Confirm>(&command)) confirm->reason = redact_error(confirm->reason);
  if (auto* progress = std::get_if<round::Progressed>(&command)) progress->note = redact_note(progress->note);
}

// Whether repeating the report cannot help, unlike after an outage of the store.
bool is_rejection(const Error& error) {
  return error.code == ErrorCode::kUnauthenticated || error.code == ErrorCode::kPermissionDenied ||
         error.code == ErrorCode::kInvalidArgument || error.reason == reasons::kPresencesLimit;
}

// Each connection has another port, which would make one caller look like many.
std::string without_port(const std::string& address) {
  const std::size_t colon = address.rfind(':');
  const bool has_port =
      colon != std::string::npos && colon > 0 &&
      (address.find(':') == colon || address[colon - 1] == ']' || address.substr(0, colon).ends_with("%5D"));
  return has_port ? address.substr(0, colon) : address;
}

bool sees(const Caller& caller, std::string_view name) { return !caller.identity || caller.identity->sees(name); }

std::unexpected<Error> keeps_no_activity() {
  return failure(ErrorCode::kUnimplemented, "ACTIVITY_MISSING",
                 "this daemon keeps no reports of backfills and holds; send the request to a syzygyd that does");
}

}  // namespace

std::string Caller::plain_address() const {
  return clean_text(address.starts_with("ipv4:") || address.starts_with("ipv6:") ? address.substr(5) : address,
                    kLabelBytesMax);
}

void Service::submit(const Caller& caller, const std::string& target, round::Command command,
                     Done<engine::TargetAnswer> done) {
  const TargetName name{target};
  redact(command);
  auto ok = authorise(caller, call_of(command), target);
  std::optional<access::AuditEntry> entry = audit_entry_of(caller, target, command);  // with the actor as given
  if (ok) sign(caller, command);
  if (ok) ok = check(name, command, engine_.options().rounds);
  if (const auto* attend = std::get_if<round::Attend>(&command); attend != nullptr && !attend->ended) {
    done = [this, caller, target, party = attend->party.value,
            done = std::move(done)](Result<engine::TargetAnswer> answer) {
      const Error* error = !answer ? &answer.error() : answer->reply.error ? &*answer->reply.error : nullptr;
      if (error != nullptr && is_rejection(*error)) note_rejected_report(caller, target, party);
      done(std::move(answer));
    };
  }
  if (!ok) return done(std::unexpected(std::move(ok.error())));
  if (const std::optional<access::AuditEntry> vote =
          auditor_ != nullptr ? vote_of(caller, target, command) : std::nullopt) {
    // Written afterwards and only if it changed something, because scheduled runs repeat their vote all day.
    done = [this, vote = *vote, done = std::move(done)](Result<engine::TargetAnswer> answer) {
      if (!answer || !answer->reply.vote_changed) return done(std::move(answer));
      auditor_->record(vote, [done, answer = std::move(answer)](const auto&) { done(answer); });
    };
  }
  if (auto* join = std::get_if<round::Join>(&command)) {
    join->fresh_round = fresh_round();
    if (auto audit_entry = broken_glass(caller, target, *join); audit_entry && auditor_ != nullptr) {
      auditor_->record(*std::move(audit_entry), {});
    }
  }
  if (!entry || auditor_ == nullptr) return engine_.submit(name, std::move(command), std::move(done));
  auditor_->record(*entry, [this, name, entry = *entry, command = std::move(command),
                            done = std::move(done)](Result<std::uint64_t> asked) mutable {
    if (!asked) return done(std::unexpected(std::move(asked.error())));
    entry.answers = *asked;
    engine_.submit(name, std::move(command),
                   [this, entry = std::move(entry), done = std::move(done)](Result<engine::TargetAnswer> answer) {
                     access::AuditEntry end = answer_to(entry, answer);
                     auditor_->record(std::move(end),
                                      [done, answer = std::move(answer)](const auto&) { done(answer); });
                   });
  });
}

void Service::note_rejected_report(const Caller& caller, const std::string& target, const std::string& party) {
  if (!check_target(target) || !check_name("party", party)) return;
  if (!rejections_.admit(target + '\n' + party, std::chrono::steady_clock::now())) return;
  engine_.submit(TargetName{target}, round::RejectedReport{PartyName{party}, without_port(caller.plain_address())},
                 [](const auto&) {});
}

void Service::check_release(const Caller& caller, ReleaseQuery query, Done<round::Compatibility> done) {
  auto ok = authorise(caller, access::Call::kRead, query.target);
  if (ok && query.manifest) ok = check_manifest(*query.manifest);
  if (ok && (!query.manifest || !query.release.empty())) ok = check_release_name(query.release);
  if (ok && query.applied) ok = check_applied(query.manifest.has_value(), *query.applied);
  if (!ok) return done(std::unexpected(std::move(ok.error())));
  if (!query.may_lack_indexes) {
    done = [done = std::move(done)](Result<round::Compatibility> found) {
      using Kind = round::Compatibility::Kind;
      if (found && found->kind == Kind::kCompatible && !found->step.empty()) found->kind = Kind::kLacksApplied;
      done(std::move(found));
    };
  }
  if (query.record && !query.applied && query.manifest && !query.release.empty() &&
      authorise(caller, access::Call::kReportInstance, query.target)) {
    return submit(caller, query.target, round::RegisterRelease{query.release, *std::move(query.manifest)},
                  [release = query.release, done = std::move(done)](Result<engine::TargetAnswer> answer) {
                    if (!answer) return done(std::unexpected(std::move(answer.error())));
                    if (answer->reply.error) return done(std::unexpected(*answer->reply.error));
                    done(round::compatibility(answer->state->record, release));
                  });
  }
  const std::string target = query.target;
  get(caller, target, "", Revision{}, Duration{0},
      [query = std::move(query), done = std::move(done)](Result<engine::TargetStatePtr> state) {
        if (!state) return done(std::unexpected(std::move(state.error())));
        const round::Record& record = (*state)->record;
        if (query.applied) return done(round::compatibility(record, *query.manifest, *query.applied, query.release));
        done(query.manifest ? round::compatibility(record, *query.manifest, query.release)
                            : round::compatibility(record, query.release));
      });
}

Result<Auditor::Page> Service::audit_entries(const Caller& caller, std::uint64_t after, std::size_t limit) {
  // The hash chain can be verified only as a whole, so the caller needs access to every target.
  SYZYGY_TRY(authorise(caller, access::Call::kReadAudit, "*"));
  if (auditor_ == nullptr)
    return failure(ErrorCode::kNotFound, "AUDIT_MISSING",
                   "this daemon has no audit log; send the request to a syzygyd that keeps one");
  return auditor_->read(after, page(limit));
}

void Service::report_activity(const Caller& caller, const std::string& target, activity::Report report,
                              Done<void> done) {
  auto ok = authorise(caller, access::Call::kTakePart, target);
  if (ok) ok = check_target(target);
  if (ok) ok = check_activity(report);
  if (!ok) return done(std::move(ok));
  if (keeper_ == nullptr) return done(keeps_no_activity());
  keeper_->report(target, std::move(report), std::move(done));
}

Result<ActivityPage> Service::list_activity(const Caller& caller, const std::string& target, const std::string& after,
                                            std::size_t limit) {
  auto ok = authorise(caller, access::Call::kRead, target);
  if (ok && !target.empty()) ok = check_target(target);
  if (!ok) return std::unexpected(std::move(ok.error()));
  if (keeper_ == nullptr) return keeps_no_activity();
  return keeper_->list(after, page(limit),
                       [&](const std::string& name) { return target.empty() ? sees(caller, name) : name == target; });
}

engine::WaitId Service::get(const Caller& caller, const std::string& target, const std::string& epoch, Revision after,
                            Duration wait, Done<engine::TargetStatePtr> done) {
  auto ok = authorise(caller, access::Call::kRead, target);
  if (ok) ok = check_target(target);
  if (ok && wait.count() < 0) {
    ok = failure(ErrorCode::kInvalidArgument, "DURATION_INVALID",
                 "wait must not be negative; use 0 for an immediate response", {{"field", "wait"}});
  }
  if (!ok) {
    done(std::unexpected(std::move(ok.error())));
    return 0;
  }
  if (wait.count() == 0) {
    engine_.get(TargetName{target}, std::move(done));
    return 0;
  }
  return engine_.get_after(TargetName{target}, epoch, after, std::min(wait, kWaitMax), std::move(done));
}

engine::SubscriptionPtr Service::with_heartbeats(engine::SubscriptionPtr watch, Heartbeats::Sink sink) {
  return sink ? heartbeats_.attach(std::move(watch), std::move(sink), engine_.health()) : std::move(watch);
}

Result<engine::SubscriptionPtr> Service::watch(const Caller& caller, const std::string& target,
                                               const std::string& epoch, Revision after, engine::Engine::OnUpdate sink,
                                               Heartbeats::Sink on_heartbeat) {
  SYZYGY_TRY(authorise(caller, access::Call::kRead, target));
  SYZYGY_TRY(check_target(target));
  auto watch = SYZYGY_TRY(engine_.watch(TargetName{target}, epoch, after, std::move(sink)));
  return with_heartbeats(std::move(watch), std::move(on_heartbeat));
}

Result<engine::SubscriptionPtr> Service::watch_all(const Caller& caller, const std::string& prefix,
                                                   engine::Engine::OnUpdate sink, Heartbeats::Sink on_heartbeat) {
  SYZYGY_TRY(authorise(caller, access::Call::kRead));
  SYZYGY_TRY(check_prefix(prefix));
  auto if_visible = [caller, sink = std::move(sink)](const engine::Update& update) {
    if (sees(caller, update.state->record.target.value)) sink(update);
  };
  auto watch = SYZYGY_TRY(engine_.watch_all(prefix, std::move(if_visible)));
  return with_heartbeats(std::move(watch), std::move(on_heartbeat));
}

Result<TargetPage> Service::list(const Caller& caller, const std::string& prefix, const std::string& after,
                                 std::size_t limit) {
  SYZYGY_TRY(authorise(caller, access::Call::kRead));
  SYZYGY_TRY(check_prefix(prefix));
  if (!after.empty()) {
    if (auto ok = check_target(after); !ok) {
      ok.error().metadata["field"] = "page_token";
      return std::unexpected(std::move(ok.error()));
    }
  }
  return targets_.page(prefix, after, page(limit), [&](const std::string& name) { return sees(caller, name); });
}

Result<std::vector<round::Event>> Service::events(const Caller& caller, const std::string& target, Revision after,
                                                  std::size_t limit) {
  SYZYGY_TRY(authorise(caller, access::Call::kRead, target));
  SYZYGY_TRY(check_target(target));
  auto events = engine_.events(TargetName{target}, after, page(limit));
  if (!events || !events->empty()) return events;
  const auto known = engine_.scan_targets(target, "", 1);  // the exact name sorts first among those with this prefix
  if (!known) return std::unexpected(known.error());
  if (known->empty() || known->front().name != target) {
    return std::unexpected(engine::target_unknown(TargetName{target}));
  }
  return events;
}

Result<engine::Engine::Barriers> Service::barriers(const Caller& caller, const std::string& prefix,
                                                   const std::string& after, std::size_t limit) {
  SYZYGY_TRY(authorise(caller, access::Call::kRead));
  SYZYGY_TRY(check_prefix(prefix));
  if (auto ok = after.empty() ? Result<void>{} : check_target(after); !ok) {
    ok.error().metadata["field"] = "page_token";
    return std::unexpected(std::move(ok.error()));
  }
  auto found = engine_.barriers(prefix, after, page(limit));
  if (found) std::erase_if(found->live, [&](const barrier::Record& one) { return !sees(caller, one.name); });
  return found;
}

engine::WaitId Service::barrier(const Caller& caller, const std::string& name, barrier::Command command, Duration wait,
                                Done<engine::BarrierAnswer> done) {
  // Severing a barrier is how a party reports its failure, so it needs no operator role.
  auto ok = authorise(caller, access::Call::kTakePart, name);
  if (ok) ok = check(name, command, wait, engine_.options().barriers);
  if (!ok) {
    done(std::unexpected(std::move(ok.error())));
    return 0;
  }
  return engine_.submit(name, std::move(command), std::min(wait, kWaitMax), std::move(done));
}

}  // namespace syzygy::api
