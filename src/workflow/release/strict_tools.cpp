#include "workflow/release/strict_tools.h"

#include <algorithm>
#include <array>
#include <filesystem>

#include "capture/source_binding.h"
#include "migration/source/orm_facts.h"
#include "workflow/project.h"

namespace syzygy::workflow {
namespace {

// By their defaults. Flyway, goose and node-pg-migrate accept a newer history.
constexpr std::array kStrictFormats{&migration::kGolangMigrate, &migration::kSqlx, &migration::kTern,
                                    &migration::kSqlMigrate, &migration::kRefinery};

}  // namespace

bool is_captured_from_strict_tool(const migration::SourceFile& file) {
  return std::ranges::any_of(capture::records_in(file), [](const migration::ToolRecord& record) {
    return !facts_of(orm_of(record)).accepts_newer_history;
  });
}

std::string strict_format(const Config& config, const migration::Listing& listing) {
  if (config.migrates_at_startup == false) return {};
  const auto format = migration::choose_format(listing, config.format);
  return format && std::ranges::count(kStrictFormats, *format) > 0 ? std::string((*format)->name) : "";
}

std::string start_caveat(const Config& config) {
  if (config.migrates_at_startup == false) return {};
  const std::filesystem::path directory =
      config.dir.empty() ? config.tool.root / "migrations" : std::filesystem::path(config.dir);
  const auto listing = migration::list_directory(directory, source_options(config)).value_or(migration::Listing{});
  const bool is_captured = std::ranges::any_of(listing.files, is_captured_from_strict_tool);
  const std::string tool = is_captured ? "its migration tool" : strict_format(config, listing);
  if (tool.empty()) return {};
  return "If the application runs " + tool +
         " at start-up, it may refuse to start once a later release has recorded its migrations. Remove that call, and "
         "then write migrates_at_startup = false in syzygy.toml.";
}

}  // namespace syzygy::workflow
