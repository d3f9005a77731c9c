// news.h - derives notifications from a target's state. Pure: a record always yields the same notifications with the
// same IDs, on every daemon.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/time.h"
#include "notify/receiver.h"
#include "round/round.h"

namespace syzygy::notify {

struct News {
  std::string id;  // "failed/ROUND": the same at every daemon
  Kind kind = Kind::kTest;
  std::string target;
  std::string round;
  std::string text;     // based on the cause (api/cause.h)
  std::string command;  // the suggested command; may be empty
  Instant at;           // when the condition began; for a wait, when to send it
};

// A wait is dated `waits_longer_than` after it began, which may be in the future.
std::vector<News> news_of(const round::Record& record, Duration waits_longer_than);

News test_news(Instant now);

// The request body and its signature.
std::string body_of(const News& news, Format format);
std::string signature_of(std::string_view body, const std::string& secret);  // "sha256=HEX"

}  // namespace syzygy::notify
