// The one-line summaries of targets and barriers (service.h).
#include "api/cause.h"
#include "api/service.h"
#include "round/view.h"

namespace syzygy::api {
namespace {

constexpr std::size_t kNamesShown = 8;

std::string count_and_names(const std::vector<PartyName>& here, std::size_t of) {
  std::string text = std::to_string(here.size()) + " of " + std::to_string(of) + " here";
  for (std::size_t i = 0; i < here.size() && i < kNamesShown; ++i) text += (i == 0 ? ": " : ", ") + here[i].value;
  if (here.size() > kNamesShown) text += " and " + std::to_string(here.size() - kNamesShown) + " more";
  return text;
}

}  // namespace

std::string summary(const round::Record& record, const round::Round& r) {
  const Cause cause = cause_of(record, r);
  if (r.state != round::State::kGathering) return cause.text;
  return count_and_names(cause.here, r.effective.parties) + ". " + cause.text;
}

std::string summary(const round::Record& record) {
  const Cause cause = cause_of(record);
  const round::Round* r = foremost(record);
  if (r == nullptr || cause.round != r->id || r->state != round::State::kGathering) return cause.text;
  return count_and_names(cause.here, r->effective.parties) + ". " + cause.text;
}

std::string summary(const barrier::Record& record) {
  const std::vector<PartyName> here = barrier::parties(record);
  switch (record.state) {
    case barrier::State::kWaiting:
      return count_and_names(here, record.quorum);
    case barrier::State::kOpen: {
      const std::string text = count_and_names(here, record.quorum);
      return "reached" + (here.empty() ? "" : text.substr(text.find(": ")));
    }
    case barrier::State::kSevered:
      return "aborted: " + record.reason;
  }
  return {};
}

}  // namespace syzygy::api
