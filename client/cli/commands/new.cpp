// syzygy new: creates the files of the next migration, in the directory's format.
#include <boost/json.hpp>
#include <chrono>
#include <filesystem>

#include "base/escaping.h"
#include "base/join.h"
#include "client/cli/commands/commands.h"
#include "client/cli/output/result.h"
#include "migration/rewrite/write/staged_write.h"
#include "migration/source/formats.h"
#include "migration/source/new_migration.h"
#include "workflow/project.h"

namespace syzygy::cli {

Exit run_command(const Context& context, const NewArgs& args) {
  const Settings& s = context.settings;
  SYZYGY_TRY(require_directory(context));
  const Instant now{std::chrono::duration_cast<Duration>(std::chrono::system_clock::now().time_since_epoch()).count()};
  const std::filesystem::path directory = s.dir;
  const auto created =
      SYZYGY_TRY(or_exit(kExitPlan, migration::new_migration(directory, source_options(s), args.name, now)));
  std::error_code error;
  std::filesystem::create_directories(directory, error);
  if (error) {
    return exit_with(kExitUsage,
                     "cannot create " + s.dir + ": " + error.message() + "; check --dir and its permissions");
  }
  std::vector<migration::StagedFile> files;
  boost::json::array added;
  boost::json::array updated;
  std::string text;
  for (const migration::LaidFile& file : created.files) {
    files.push_back({file.name, file.bytes, file.replaces});
    const std::string path = sanitize_line((directory / file.name).string());
    (file.replaces ? updated : added).emplace_back(path);
    append_item(text, "\n", (file.replaces ? "updated " : "created ") + path);
  }
  SYZYGY_TRY(or_exit(kExitUsage, migration::write_staged(directory, files)));
  if (created.format == migration::kAtlas.name)
    context.reporter.info("after you edit the file, run: atlas migrate hash");
  print_result(s, {{"id", created.id.value}, {"format", created.format}, {"created", added}, {"updated", updated}},
               text);
  return kExitOk;
}

}  // namespace syzygy::cli
