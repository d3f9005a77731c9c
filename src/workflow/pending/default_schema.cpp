#include "workflow/pending/default_schema.h"

#include <map>
#include <utility>

#include "base/name.h"

namespace syzygy::workflow {
namespace {

constexpr const char* kSchemaPlaceholder = "flyway:defaultSchema";

std::map<std::string, std::string> checksums_by_file(const std::vector<migration::Migration>& directory) {
  std::map<std::string, std::string> checksums;
  for (const migration::Migration& migration : directory) {
    checksums[migration.up.path] = migration.up.content;
    if (migration.down) checksums[migration.down->path] = migration.down->content;
  }
  return checksums;
}

}  // namespace

Result<DefaultSchemaCheck> DefaultSchemaCheck::read(applier::Target& target, const Config& config,
                                                    migration::SourceOptions source,
                                                    const std::vector<migration::Migration>& directory) {
  DefaultSchemaCheck result;
  const auto [value, is_guess] = source.placeholders.try_emplace(kSchemaPlaceholder, "public");
  if (source.dialect != migration::Dialect::kPostgres || (!is_guess && value->second != "$user")) return result;
  auto actual = SYZYGY_TRY(target.default_schema());
  if (actual.empty() || actual == value->second) return result;

  result.actual_ = actual;
  result.assumed_ = std::exchange(value->second, std::move(actual));
  source.notes = nullptr;
  const auto corrected = SYZYGY_TRY(migration::read_directory(config.dir, source));
  auto checksums = checksums_by_file(corrected);
  for (const auto& [file, checksum] : checksums_by_file(directory)) {
    if (checksums[file] != checksum) result.files_.insert(file);
  }
  return result;
}

Result<void> DefaultSchemaCheck::check(const migration::MigrationPlan& plan) const {
  for (const migration::PlannedStep& step : plan.steps) {
    if (!files_.contains(step.file)) continue;
    return failure(ErrorCode::kFailedPrecondition, "DEFAULT_SCHEMA_DIFFERS",
                   step.file + ": ${flyway:defaultSchema} would stand for " + escape_controls(assumed_) +
                       ", but this connection's default schema is " + escape_controls(actual_) +
                       ". Nothing was applied. Set flyway.defaultSchema in flyway.conf, or rerun this command with "
                       "--placeholder " +
                       migration::shell_argument(std::string(kSchemaPlaceholder) + "=" + actual_),
                   {{"id", step.step.id.value}, {"file", step.file}});
  }
  return {};
}

}  // namespace syzygy::workflow
