// notification.h - derives notifications from a target's state. Pure: the same input yields the same notifications with
// the same IDs, on every daemon.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "api/activity_cause.h"
#include "api/alerts.h"
#include "base/time.h"
#include "notify/receiver.h"
#include "round/round.h"

namespace syzygy::notify {

struct Notification {
  std::string id;  // "failed/ROUND": the same at every daemon
  Kind kind = Kind::kTest;
  std::string target;
  std::string round;      // empty: it is about the target
  std::string text;       // based on the cause (api/cause.h)
  std::string command;    // the suggested command; may be empty
  Instant at;             // when it happened; for an alert, when to send it, which may be in the future
  bool is_alert = false;  // a condition that lasts, so it is sent however long ago it began
};

// The outcomes of the record's rounds, and `alerts`, which must be the record's.
std::vector<Notification> notifications_of(const round::Record& record, std::span<const api::Alert> alerts);

Notification notification_of(const std::string& target, const api::BackfillAlert& alert);

Notification test_notification(Instant now);

// The request body and its signature.
std::string body_of(const Notification& notification, Format format);
std::string signature_of(std::string_view body, const std::string& secret);  // "sha256=HEX"

}  // namespace syzygy::notify
