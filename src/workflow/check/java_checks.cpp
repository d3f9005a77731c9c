#include "workflow/check/java_checks.h"

#include <algorithm>
#include <map>

#include "migration/source/formats.h"
#include "migration/source/java/java_migrations.h"
#include "migration/source/text.h"
#include "workflow/check/git.h"
#include "workflow/project.h"

namespace syzygy::workflow {
namespace {

constexpr std::string_view kJavaAcceptance = "// syzygy:ignore java-migration because ";

bool is_left_to_flyway(const migration::JavaMigration& java) {
  const std::string source = migration::read_bytes(java.path).value_or("");
  return std::ranges::any_of(migration::lines_of(source), [](const migration::Line& line) {
    return migration::trimmed(line.text).starts_with(kJavaAcceptance);
  });
}

migration::Diagnostic java_question(const migration::JavaMigration& java) {
  const std::string run = "flyway migrate" + (java.version.empty() ? "" : " -target=" + java.version);
  return {.file = java.path.string(),
          .problem = "this migration is written in " + migration::jvm_language_of(java.path) +
                     ", so Syzygy can neither check nor run it",
          .fixes = {migration::edit_fix("if SQL can make the change, replace this class with an SQL migration, which "
                                        "Syzygy then checks and runs"),
                    migration::edit_fix("if the change needs code, finish all earlier migrations on each database, and "
                                        "run \"" +
                                            run +
                                            "\" there with the application's classes before any later "
                                            "migration ships. To confirm that plan, add this line to the class's file",
                                        std::string(kJavaAcceptance) + std::string(migration::kReasonPlaceholder))}};
}

}  // namespace

Result<std::vector<CheckProblem>> check_java_migrations(const Config& config, const std::string& base) {
  std::vector<CheckProblem> problems;
  std::map<std::string, BranchFiles> by_folder;
  for (const auto& java : migration::find_java_migrations(config.dir, dialect_of(config), config.left_out)) {
    const auto [folder, is_new] = by_folder.try_emplace((java.path.parent_path() / ".").string());
    if (is_new) folder->second = SYZYGY_TRY(branch_files(folder->first, base));
    const BranchFiles& files = folder->second;
    const std::string name = java.path.filename().string();
    const bool is_pending = files.added.contains(name) || (java.version.empty() && files.changed.contains(name));
    if (is_pending && !is_left_to_flyway(java)) problems.push_back({"JAVA_MIGRATION", java_question(java)});
  }
  return problems;
}

}  // namespace syzygy::workflow
