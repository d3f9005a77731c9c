#include "client/cli/run/inspected_target.h"

#include <utility>

#include "client/cli/run/accepted.h"
#include "client/cli/run/migrations.h"
#include "history/captured_table.h"

namespace syzygy::cli {

Result<InspectedTarget> open_for_inspection(const Context& context, const ProjectFiles& files) {
  db::TargetOptions options = target_options(context);
  options.schemas = files.project.schemas;
  options.reads_only = true;
  const auto open = [&]() -> Result<InspectedTarget> {
    auto target = applier::open_target(context.settings.database, options);
    if (!target) return std::unexpected(target.error());
    return InspectedTarget{options, std::move(*target)};
  };
  auto captured = history::captured_table_of(files.directory);
  auto opened = captured ? open() : std::unexpected(captured.error());
  if (!opened || !*captured) return opened;
  // The role may be unable to read the tool's table, which matters only until that is adopted.
  const auto snapshot = opened->target->snapshot();
  if (!snapshot) return std::unexpected(snapshot.error());
  if (!snapshot->applied.empty()) return opened;
  options.captured_table = std::move(*captured);
  return open();
}

Result<std::vector<migration::AppliedStep>> applied_in(const InspectedTarget& database,
                                                       const history::Snapshot& snapshot,
                                                       schema::Directory& directory) {
  migration::match_history(directory, history::applied_steps(snapshot));
  auto refusal = applier::refuses_unadopted(snapshot, history::known_steps(directory), database.options.command_flags);
  if (refusal) return std::unexpected(std::move(*refusal));
  return applied_steps_for(directory, snapshot, *database.target);
}

}  // namespace syzygy::cli
