#include "client/cli/each_tenant.h"

#include <algorithm>
#include <boost/json.hpp>
#include <cstdio>
#include <map>
#include <sstream>
#include <utility>

#include "base/join.h"

namespace syzygy::cli {
namespace {

std::string tenant_paragraph(const std::vector<std::string>& names, const std::string& text) {
  std::string paragraph = workflow::tenant_names_text(names) + ":";
  std::istringstream lines(text);
  const char* separator = text.contains('\n') ? "\n  " : " ";
  for (std::string line; std::getline(lines, line);) paragraph += separator + line;
  return paragraph;
}

}  // namespace

TenantResults::TenantResults(const Context& lead, const workflow::TenantList& list, const TenantRules& rules,
                             const TenantCommand& command)
    : lead_(lead) {
  visits_ = visit_tenants(lead, list, rules.order, [&](const workflow::Context& tenant) -> Attempt<void> {
    Answer answer{visited_name(tenant.config)};
    Settings settings = lead.settings;
    static_cast<workflow::Config&>(settings) = tenant.config;
    settings.collected = &answer.result;
    settings.is_brief = lead.config.tenant.empty();
    const Exit exit = command({tenant.with(settings), settings});
    if (exit) {
      answer.exit_code = *exit;
    } else {
      const std::string& reason = exit.error().error.reason;
      if (!rules.done.contains(reason) && !rules.absent.contains(reason)) return std::unexpected(exit.error());
      if (rules.absent.contains(reason)) absences_.push_back(exit.error());
      answer.is_idle = true;
      answer.result.text = "nothing to do";
    }
    answers_.push_back(std::move(answer));
    return {};
  });
}

std::string TenantResults::text() const {
  std::vector<std::string> texts;
  std::map<std::string, std::vector<std::string>> names_by_text;
  for (const Answer& answer : answers_) {
    std::vector<std::string>& names = names_by_text[answer.result.text];
    if (names.empty()) texts.push_back(answer.result.text);
    names.push_back(answer.name);
  }
  return join_text(texts, "\n", [&](const std::string& text) { return tenant_paragraph(names_by_text[text], text); });
}

boost::json::object TenantResults::json() const {
  boost::json::array tenants;
  for (const Answer& answer : answers_) {
    boost::json::object entry{{"tenant", answer.name},
                              {"outcome", answer.is_idle ? "nothing_to_do" : "done"},
                              {"exit_code", answer.exit_code}};
    if (!answer.is_idle) entry["result"] = answer.result.json;
    tenants.push_back(std::move(entry));
  }
  for (const auto& [name, failed] : visits_.failures) {
    tenants.push_back(boost::json::object{{"tenant", name},
                                          {"outcome", "failed"},
                                          {"exit_code", failed.exit_code},
                                          {"error", error_json(failed.exit_code, failed.error)}});
  }
  for (const std::string& name : visits_.not_tried)
    tenants.push_back(boost::json::object{{"tenant", name}, {"outcome", "not_tried"}});
  boost::json::object document;
  document["tenants"] = std::move(tenants);
  return document;
}

Exit TenantResults::print() const {
  const Settings& settings = lead_.settings;
  const Attempt<void> verdict = visits_.verdict();
  if (verdict && absences_.size() == answers_.size()) return std::unexpected(absences_.front());
  if (!settings.tenant.empty()) {
    SYZYGY_TRY(verdict);
    print_result(settings, answers_.front().result.json, answers_.front().result.text);
    return answers_.front().exit_code;
  }
  boost::json::object document = json();
  if (!verdict) document["error"] = error_json(verdict.error().exit_code, verdict.error().error);
  if (!answers_.empty() || settings.output == "json") print_result(settings, document, text());
  if (verdict) return std::ranges::max_element(answers_, {}, &Answer::exit_code)->exit_code;
  std::fflush(stdout);  // so that a log ends with the failures
  lead_.reporter.info(verdict.error().error.message);
  return verdict.error().exit_code;
}

Exit for_each_tenant(const Context& context, const TenantRules& rules, const TenantCommand& command) {
  if (context.config.tenants.empty()) return command(context);
  const auto list = SYZYGY_TRY(from_plan(rules.list(context)));
  return TenantResults(context, list, rules, command).print();
}

}  // namespace syzygy::cli
