// syzygy doctor: prints the cause of each problem, and a suggested command.
#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>

#include "base/join.h"
#include "client/cli/commands/commands.h"
#include "client/cli/output/result.h"
#include "workflow/repair/doctor.h"

namespace syzygy::cli {
namespace {

std::string indented(std::string lines) {
  for (std::size_t at = 0; (at = lines.find('\n', at)) != std::string::npos; at += 5) lines.insert(at + 1, "    ");
  return lines;
}

}  // namespace

Exit run_command(const Context& context, const DoctorArgs&) {
  const workflow::Diagnosis diagnosis = diagnose(context);
  boost::json::array all;
  std::string text;
  for (const db::Finding& one : diagnosis.findings) {
    const bool skipped = diagnosis.skipped.contains(one.name);
    all.push_back(boost::json::object{
        {"name", one.name}, {"ok", one.ok}, {"looked", !skipped}, {"cause", one.cause}, {"next", one.next}});
    append_item(text, "\n",
                fmt::format("{}  {}: {}",
                            skipped  ? "--  "
                            : one.ok ? "ok  "
                                     : "FAIL",
                            one.name, one.cause));
    if ((!one.ok || skipped) && !one.next.empty()) text += "\n      next: " + indented(one.next);
  }
  print_result(context.settings, {{"findings", all}}, text);
  return std::ranges::all_of(diagnosis.findings, &db::Finding::ok) ? kExitOk : kExitFindings;
}

}  // namespace syzygy::cli
