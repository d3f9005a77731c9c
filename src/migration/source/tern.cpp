// tern's directories: 004_name.sql, with the down migration below `---- create above / drop below ----`. A section with
// `---- tern: disable-tx ----` runs outside a transaction.
#include <algorithm>

#include "base/name.h"
#include "base/sha256.h"
#include "migration/source/formats.h"
#include "migration/source/tern_template.h"

namespace syzygy::migration {
namespace {

constexpr std::string_view kCut = "---- create above / drop below ----";
constexpr std::string_view kOutside = "---- tern: disable-tx ----";

bool recognises_tern(const Listing& listing) {
  return listing.others.contains("tern.conf") || std::ranges::any_of(listing.files, [](const SourceFile& file) {
           return file.text.contains(kCut) || file.text.contains(kOutside);
         });
}

bool runs_outside(std::string_view text) {
  return std::ranges::any_of(lines_of(text), [](const Line& line) { return line.text == kOutside; });
}

// [data] of tern.conf, each `name = value`; a value may come from the environment.
void read_tern_conf(std::string_view text, TernData& data) {
  bool in_data = false;
  for (const Line& line : lines_of(text)) {
    std::string_view words = line.text;
    if (words.ends_with('\r')) words.remove_suffix(1);
    words = trimmed(words);
    if (words.starts_with('[')) in_data = words == "[data]";
    const auto equals = words.find('=');
    if (!in_data || words.starts_with('#') || words.starts_with(';') || equals == std::string_view::npos) continue;
    std::string_view value = trimmed(words.substr(equals + 1));
    if (value.size() > 1 && value.front() == '"' && value.back() == '"') value = value.substr(1, value.size() - 2);
    // A missing value is reported by the template that needs it.
    if (auto filled = fill_tern(value, {{}, {}, data.environment})) {
      data.values[std::string(trimmed(words.substr(0, equals)))] = std::move(*filled);
    }
  }
}

TernData data_of(const Listing& listing, const SourceOptions& options) {
  TernData data{{}, listing.others, options.environment};
  for (const SourceFile& conf : listing.settings) read_tern_conf(conf.text, data);
  for (const auto& [name, value] : options.placeholders) data.values[name] = value;
  return data;
}

Sections cut_tern(const SourceFile& file) {
  Sections sections;
  sections.tool = "tern";
  sections.down_directive = kCut;
  const std::string_view text = file.text;
  sections.up_end = std::min(text.find(kCut), text.size());
  if (sections.up_end < text.size()) {
    const auto line_end = text.find('\n', sections.up_end);
    sections.down_start = line_end == std::string_view::npos ? text.size() : line_end + 1;
    sections.down_line = 2 + static_cast<std::size_t>(std::ranges::count(text.substr(0, sections.up_end), '\n'));
    sections.down_no_transaction = runs_outside(text.substr(*sections.down_start));
  }
  sections.up_no_transaction = runs_outside(text.substr(0, sections.up_end));
  return sections;
}

// Expands templates as tern does, including in strings and comments. The checksum covers the text before and after.
Result<Migration> read_one(const SourceFile& file, Dialect dialect, const NumberedName& named, const TernData& data) {
  const auto filled = fill_tern(file.text, data);
  if (!filled) {
    const auto line =
        1 + std::count(file.text.begin(), file.text.begin() + static_cast<std::ptrdiff_t>(filled.error().offset), '\n');
    return bad_line("MIGRATIONS_FORMAT", file, static_cast<std::size_t>(line),
                    "\"" + escape_controls(filled.error().what) + "\" is a template that " + filled.error().why);
  }
  if (*filled == file.text) return read_sections(file, dialect, named, cut_tern(file));
  SourceFile as_filled = file;
  as_filled.text = *filled;
  auto migration = SYZYGY_TRY(read_sections(as_filled, dialect, named, cut_tern(as_filled)));
  const std::string written = sha256_hex(file.text);
  migration.up.content = content_of_filled(written, migration.up.content);
  if (migration.down) migration.down->content = content_of_filled(written, migration.down->content);
  return migration;
}

Result<std::vector<Migration>> read_tern(const Listing& listing, const SourceOptions& options) {
  std::vector<Migration> migrations;
  const TernData data = data_of(listing, options);
  for (const SourceFile& file : listing.files) {
    const std::string_view stem = std::string_view(file.name).substr(0, file.name.size() - 4);
    const auto digits = std::min(stem.find_first_not_of("0123456789"), stem.size());
    if (digits == 0 || digits + 1 >= stem.size() || stem[digits] != '_') {
      note_skipped(options, file.path, "tern reads only names such as 004_name.sql");
      continue;
    }
    const NumberedName named{std::string(stem.substr(0, digits)), std::string(stem.substr(digits + 1))};
    migrations.push_back(read_or_only_known(file, named, [&] { return read_one(file, options.dialect, named, data); }));
  }
  return migrations;
}

}  // namespace

const Format kTern{.name = "tern", .recognises = recognises_tern, .read = read_tern};

}  // namespace syzygy::migration
