#include "api/cause_text.h"

#include <algorithm>
#include <utility>

#include "base/name.h"
#include "base/shell.h"
#include "round/last_outcome.h"

namespace syzygy::api {

std::string count_of(std::size_t n, const char* one, const char* many) {
  return std::to_string(n) + " " + (n == 1 ? one : many);
}

std::string with_stop(std::string text) {
  while (text.ends_with(' ')) text.pop_back();
  if (!text.empty() && text.back() != '.' && text.back() != '?' && text.back() != '!') text += '.';
  return text;
}

std::string step_called(const round::Record& record, const round::Round& r, const StepId& id) {
  const auto step = std::ranges::find(r.plan.steps, id, &Step::id);
  const std::string name = step == r.plan.steps.end() ? "" : round::name_of(record, *step);
  return name.empty() ? id.value : name;
}

NextCommand suggest(std::vector<std::string> arguments, std::string does) {
  std::string command = "syzygy";
  for (const std::string& argument : arguments) {
    command += " " + (argument == kReasonPlaceholder ? "\"" + argument + "\"" : for_shell(legible(argument)));
  }
  return {std::move(command), std::move(does), std::move(arguments)};
}

NextCommand suggest_excuse(const round::Record& record, const PartyName& party) {
  std::vector<std::string> arguments{"target", "excuse", record.target.value, party.value,
                                     "--for",  "2h",     "--reason",          kReasonPlaceholder};
  if (!round::known_parties(record).contains(party)) arguments.emplace_back("--new-name");
  return suggest(std::move(arguments), "Continue without " + party.value);
}

NextCommand suggest_inspection(const round::Record& record, std::string does) {
  return suggest({"presence", "--target", record.target.value}, std::move(does));
}

}  // namespace syzygy::api
