#include "notify/notification.h"

#include <fmt/chrono.h>
#include <fmt/format.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <array>
#include <boost/json.hpp>
#include <utility>

#include "api/cause.h"
#include "base/hex.h"
#include "base/name.h"

namespace syzygy::notify {
namespace {

using round::State;

Kind kind_of(const api::Alert& alert) {
  switch (alert.kind) {
    case api::Alert::Kind::kWaiting:
      return Kind::kWaits;
    case api::Alert::Kind::kGateClosed:
      return Kind::kGate;
    case api::Alert::Kind::kOverdue:
      return Kind::kOverdue;
    case api::Alert::Kind::kRejected:
      return Kind::kRejected;
    case api::Alert::Kind::kIncompatible:
      return Kind::kIncompatible;
    case api::Alert::Kind::kFailed:
      return Kind::kFailed;
    case api::Alert::Kind::kStoreLost:
      return Kind::kStore;
    case api::Alert::Kind::kNoApplier:
    case api::Alert::Kind::kConflict:
    case api::Alert::Kind::kVotesExpired:
      break;
  }
  return Kind::kStuck;
}

Notification make_notification(const std::string& target, Kind kind, const std::string& occurrence,
                               const api::Cause& cause) {
  Notification notification;
  notification.id = fmt::format("{}/{}", to_string(kind), occurrence);
  notification.kind = kind;
  notification.target = target;
  notification.text = cause.text;
  if (!cause.next.empty()) notification.command = cause.next.front().command;
  return notification;
}

// A run started and never reported its outcome, whether or not a successor has been elected.
bool lost_its_applier(const round::Round& r) {
  if (!r.last_run || round::is_final(r.state) || r.state == State::kIndeterminate) return false;
  return r.state == State::kRecovering || (r.grant && r.grant->token != r.last_run->token);
}

// The cause describes the current state, and a notification carries only its first command. Add what that leaves out.
std::string text_of(Kind kind, const round::Round& r, const api::Cause& cause) {
  if (kind == Kind::kLost) {
    return fmt::format("The applier {} stopped without reporting an outcome. {}", r.last_run->party.value, cause.text);
  }
  if (kind == Kind::kIndeterminate) {
    return cause.text + " Resolve it with --as succeeded if the migration completed, and with --as failed otherwise.";
  }
  return cause.text;
}

std::string utc(Instant at) {
  return fmt::format("{:%Y-%m-%dT%H:%M:%SZ}", fmt::gmtime(static_cast<std::time_t>(at.ms / 1'000)));
}

// Escapes Slack's control characters.
std::string for_slack(std::string_view text) {
  std::string out;
  for (const char c : text) {
    if (c == '&') {
      out += "&amp;";
    } else if (c == '<') {
      out += "&lt;";
    } else if (c == '>') {
      out += "&gt;";
    } else {
      out += c;
    }
  }
  return out;
}

std::string_view headline(Kind kind) {
  switch (kind) {
    case Kind::kWaits:
      return "is waiting";
    case Kind::kLost:
      return "lost its applier";
    case Kind::kFailed:
      return "failed";
    case Kind::kIndeterminate:
      return "is indeterminate (outcome unknown)";
    case Kind::kApplied:
      return "succeeded";
    case Kind::kGate:
      return "is held by the release gate";
    case Kind::kStuck:
      return "is stuck";
    case Kind::kOverdue:
      return "has an overdue migration";
    case Kind::kRejected:
      return "has rejected sidecar reports";
    case Kind::kBackfill:
      return "has a stalled backfill";
    case Kind::kIncompatible:
      return "runs an incompatible release";
    case Kind::kStore:
      return "may have lost its settings";
    case Kind::kTest:
      break;
  }
  return "test";
}

}  // namespace

std::vector<Notification> notifications_of(const round::Record& record, std::span<const api::Alert> alerts) {
  std::vector<Notification> all;
  for (const api::Alert& alert : alerts) {
    if (alert.kind == api::Alert::Kind::kFailed) continue;  // its round announces it, below
    Notification notification =
        make_notification(record.target.value, kind_of(alert), alert.occurrence, api::explain(record, alert));
    notification.round = alert.round.value;
    notification.at = alert.from;
    notification.is_alert = true;
    all.push_back(std::move(notification));
  }
  for (const round::Round& r : record.rounds) {
    const auto add = [&](Kind kind, Instant at, const std::string& which = {}) {
      const api::Cause cause = api::cause_of(record, r);
      Notification notification =
          make_notification(record.target.value, kind, r.id.value + (which.empty() ? "" : "/" + which), cause);
      notification.round = r.id.value;
      notification.text = text_of(kind, r, cause);
      notification.at = at;
      all.push_back(std::move(notification));
    };
    if (lost_its_applier(r)) add(Kind::kLost, record.now, std::to_string(r.last_run->token.value));
    if (r.state == State::kFailed) add(Kind::kFailed, r.ended_at);
    if (r.state == State::kSucceeded) add(Kind::kApplied, r.ended_at);
    if (r.state == State::kIndeterminate) {
      add(Kind::kIndeterminate, r.outcome ? r.outcome->at : record.now,
          r.outcome ? std::to_string(r.outcome->token.value) : "");
    }
  }
  return all;
}

Notification notification_of(const std::string& target, const api::BackfillAlert& alert) {
  Notification notification = make_notification(target, Kind::kBackfill, alert.occurrence, alert.cause);
  notification.at = alert.from;
  notification.is_alert = true;
  return notification;
}

Notification test_notification(Instant now) {
  Notification notification;
  notification.id = fmt::format("test/{}", now.ms);
  notification.target = "syzygyd";
  notification.text = "This is a test notification from syzygyd.";
  notification.at = now;
  return notification;
}

std::string body_of(const Notification& notification, Format format) {
  if (format == Format::kSlack) {
    std::string text = fmt::format("*{}* {}: {}", for_slack(escape_controls(notification.target)),
                                   headline(notification.kind), for_slack(escape_controls(notification.text)));
    if (!notification.command.empty()) text += "\n```" + for_slack(notification.command) + "```";
    return boost::json::serialize(boost::json::object{{"text", text}});
  }
  return boost::json::serialize(boost::json::object{{"id", notification.id},
                                                    {"kind", to_string(notification.kind)},
                                                    {"target", notification.target},
                                                    {"round", notification.round},
                                                    {"text", notification.text},
                                                    {"command", notification.command},
                                                    {"at", utc(notification.at)}});
}

std::string signature_of(std::string_view body, const std::string& secret) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest{};
  unsigned size = 0;
  HMAC(EVP_sha256(), secret.data(), static_cast<int>(secret.size()),
       reinterpret_cast<const unsigned char*>(body.data()), body.size(), digest.data(), &size);
  return "sha256=" + in_hex({reinterpret_cast<const char*>(digest.data()), size});
}

}  // namespace syzygy::notify
