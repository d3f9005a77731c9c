#include "capture/rails.h"

#include <algorithm>
#include <array>
#include <filesystem>

#include "capture/sources.h"
#include "migration/source/formats.h"
#include "migration/source/text.h"
#include "migration/sql/postgres/json.h"

namespace syzygy::capture {
namespace {

// By Rails's naming convention, in which a module may add a prefix. False if that is not certain.
bool is_model_of_other_table(const SourceFile& file, const std::string& table, const ListedColumns& listed) {
  const bool is_base_model = file.text.contains("< ApplicationRecord") || file.text.contains("< ActiveRecord::Base");
  if (!is_base_model || file.text.contains("table_name") || file.text.contains("abstract_class")) return false;
  const std::string model = std::filesystem::path(file.name).stem().string();
  const std::array plurals{model + "s", model + "es", model.substr(0, model.size() - 1) + "ies"};
  return std::ranges::any_of(plurals,
                             [&](const std::string& own) { return listed.contains(own) && !table.ends_with(own); });
}

}  // namespace

bool is_rails(const Tool& tool) {
  std::error_code ignored;
  return !tool.run.empty() && tool.history.id_column == "version" &&
         std::filesystem::exists(tool.root / "bin/rails", ignored);
}

bool has_initializer(const Tool& tool) {
  std::error_code ignored;
  return std::filesystem::exists(tool.root / kInitializerFile, ignored);
}

std::optional<std::string> read_column_list(const Tool& tool) {
  auto text = migration::read_bytes(tool.root / kColumnListFile);
  if (!text) return std::nullopt;
  std::erase(*text, '\r');
  return *text;
}

std::optional<ListedColumns> parse_column_list(std::string_view text) {
  constexpr std::size_t kDepthMax = 4;
  ListedColumns listed;
  for (const migration::Line& line : migration::lines_of(text)) {
    if (line.text.empty()) continue;
    const std::string json(line.text);
    const auto entry = migration::JsonTree::read(json, kDepthMax);
    if (!entry) return std::nullopt;
    const migration::JsonValue* table = entry->root().find("table");
    const migration::JsonValue* column = entry->root().find("column");
    if (table == nullptr || column == nullptr || !table->is_string() || !column->is_string()) return std::nullopt;
    listed[std::string(table->text())].emplace(column->text());
  }
  return listed;
}

bool is_ignored_by_model(const Tool& tool, const std::string& table, const std::string& column) {
  const ListedColumns listed = read_column_list(tool).and_then(parse_column_list).value_or(ListedColumns{});
  const auto ignores = [&](const std::string& statement) {
    return (has_identifier(statement, "ignored_columns") || statement.starts_with("ignore_column")) &&
           has_identifier(statement, column);
  };
  for (const char* directory : {"app/models", "config/initializers", "lib", "packs", "engines", "components"}) {
    for (const SourceFile& file : read_source_files({.sources = directory, .root = tool.root})) {
      if (!file.text.contains(column) || is_model_of_other_table(file, table, listed)) continue;
      if (std::ranges::any_of(ruby_statements(file.text), ignores)) return true;
    }
  }
  return false;
}

}  // namespace syzygy::capture
