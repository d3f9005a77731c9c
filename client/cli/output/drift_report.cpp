#include "client/cli/output/drift_report.h"

#include <fmt/format.h>

#include <boost/json.hpp>
#include <sstream>

#include "base/escaping.h"
#include "client/cli/output/result.h"

namespace syzygy::cli {
namespace {

std::string labelled_definition(std::string label, const std::optional<std::string>& definition) {
  std::string text;
  std::istringstream lines(sanitize_text(definition.value_or("")));
  for (std::string line; std::getline(lines, line); label.clear()) text += fmt::format("  {:<10}{}\n", label, line);
  return text;
}

std::string drift_text(const workflow::DriftReport& report, const std::string& subject) {
  std::string text;
  for (const schema::Difference& one : report.drift.differences) {
    text += fmt::format("{} {}\n", schema::change_of(one), sanitize_line(schema::subject_of(one))) +
            labelled_definition("expected:", one.expected) + labelled_definition("actual:", one.actual);
  }
  for (const StepId& step : report.drift.unfinished) {
    text += "note: migration " + sanitize_line(step.value) +
            " has begun and not finished; what it changes was not compared\n";
  }
  for (const std::string& index : report.invalid_indexes) {
    text += "note: index " + sanitize_line(index) + " is invalid, so it counts as absent\n";
  }
  const std::size_t count = report.drift.differences.size();
  const std::string history = fmt::format("its {} applied migration{}", report.applied, report.applied == 1 ? "" : "s");
  text += count == 0 ? fmt::format("no drift: {} matches {}", subject, history)
                     : fmt::format("{} difference{} between {} and {}", count, count == 1 ? "" : "s", subject, history);
  return report.ignored == 0 ? text : fmt::format("{} ({} ignored)", text, report.ignored);
}

boost::json::object difference_json(const schema::Difference& difference) {
  const auto key_json = [](const schema::Key& key) {
    return boost::json::object{{"kind", key.kind}, {"name", sanitize_line(key.name)}};
  };
  boost::json::object json{{"change", schema::change_of(difference)},
                           {"subject", sanitize_line(schema::subject_of(difference))},
                           {"object", key_json(difference.object)}};
  if (difference.part) json["part"] = key_json(*difference.part);
  if (difference.expected) json["expected"] = sanitize_text(*difference.expected);
  if (difference.actual) json["actual"] = sanitize_text(*difference.actual);
  return json;
}

boost::json::object drift_json(const workflow::DriftReport& report) {
  boost::json::array differences;
  boost::json::array unfinished;
  boost::json::array invalid;
  for (const schema::Difference& one : report.drift.differences) differences.push_back(difference_json(one));
  for (const StepId& step : report.drift.unfinished) unfinished.emplace_back(sanitize_line(step.value));
  for (const std::string& index : report.invalid_indexes) invalid.emplace_back(sanitize_line(index));
  return {{"database", report.database}, {"applied", report.applied}, {"differences", differences},
          {"ignored", report.ignored},   {"unfinished", unfinished},  {"invalid_indexes", invalid}};
}

}  // namespace

void print_drift(const Settings& settings, const workflow::DriftReport& report) {
  print_result(settings, drift_json(report), drift_text(report, settings.is_brief ? "the schema" : report.database));
}

}  // namespace syzygy::cli
