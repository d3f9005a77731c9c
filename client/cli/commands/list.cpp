// syzygy list: shows which migrations of the directory are applied and which are pending.
#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>

#include "base/escaping.h"
#include "client/cli/commands/commands.h"
#include "client/cli/each_tenant.h"
#include "client/cli/output/result.h"
#include "workflow/pending/listing.h"

namespace syzygy::cli {
namespace {

using workflow::ListedMigration;

void show_migrations(const Settings& settings, const std::vector<ListedMigration>& listed) {
  constexpr std::size_t kNameWidthMax = 60;
  const auto label = [](const ListedMigration& one) {
    return sanitize_line(one.id + (one.name.empty() ? "" : " " + one.name));
  };
  std::size_t width = 0;
  for (const ListedMigration& one : listed) width = std::max(width, std::min(label(one).size(), kNameWidthMax));
  boost::json::array rows;
  std::string text;
  std::string unusual;
  std::size_t applied = 0;
  std::size_t pending = 0;
  for (const ListedMigration& one : listed) {
    boost::json::object row{{"id", sanitize_line(one.id)},
                            {"name", sanitize_line(one.name)},
                            {"file", sanitize_line(one.file)},
                            {"state", one.state},
                            {"stage", nullptr},
                            {"applied_at_ms", nullptr}};
    const std::string stage(one.stage ? to_string(*one.stage) : "-");
    if (one.stage) row["stage"] = stage;
    const std::string start = fmt::format("{:<10}  {:<{}}  ", one.state, label(one), width);
    text += start;
    if (one.state != "applied") unusual += start + stage + "\n";
    if (one.applied_at) {
      row["applied_at_ms"] = one.applied_at->ms;
      const auto seconds = static_cast<std::time_t>(one.applied_at->ms / 1'000);
      text += fmt::format("{:<11}  {:%Y-%m-%d %H:%M:%S} UTC\n", stage, fmt::gmtime(seconds));
      ++applied;
    } else {
      if (one.recorded_ahead) row["recorded_ahead"] = true;
      text += stage + (one.recorded_ahead ? "  recorded ahead\n" : "\n");
      if (one.state != "skipped") ++pending;
    }
    rows.push_back(std::move(row));
  }
  print_result(settings, {{"migrations", rows}, {"applied", applied}, {"pending", pending}},
               fmt::format("{}{} applied, {} pending", settings.is_brief ? unusual : text, applied, pending));
}

}  // namespace

Exit run_command(const Context& context, const ListArgs&) {
  SYZYGY_TRY(require_project(context));
  return for_each_tenant(context, {}, [](const Context& tenant) -> Exit {
    const auto listed = SYZYGY_TRY(from_plan(list_migrations(tenant)));
    show_migrations(tenant.settings, listed);
    return kExitOk;
  });
}

}  // namespace syzygy::cli
