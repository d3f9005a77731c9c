// node-pg-migrate's SQL: 1391877300255_name.sql with `-- Up Migration` and `-- Down Migration`.
#include <algorithm>
#include <chrono>
#include <cstdint>

#include "base/text.h"
#include "migration/source/formats.h"
#include "migration/source/order.h"
#include "migration/source/other_tools.h"

namespace syzygy::migration {
namespace {

// "up" or "down", matched as the tool does: in any case, after dashes and spaces, with any suffix.
std::string_view direction(std::string_view line) {
  line = trimmed(line);
  if (!line.starts_with("--")) return {};
  const std::string text = to_lower(line.substr(std::min(line.find_first_not_of("- \t"), line.size())));
  for (const std::string_view word : {"up", "down"}) {
    if (!text.starts_with(word)) continue;
    const std::string_view rest = std::string_view(text).substr(word.size());
    if (trimmed(rest).size() < rest.size() && trimmed(rest).starts_with("migration")) return word;
  }
  return {};
}

bool recognises_node_pg_migrate(const Listing& listing) {
  return std::ranges::any_of(listing.files, [](const SourceFile& file) {
    return std::ranges::any_of(lines_of(file.text), [](const Line& line) { return !direction(line.text).empty(); });
  });
}

Result<Sections> cut_node_pg_migrate(const SourceFile& file) {
  Sections sections;
  sections.tool = "node-pg-migrate";
  sections.down_directive = "-- Down Migration";
  sections.up_end = file.text.size();
  std::size_t up_line = 0;
  const std::size_t first = first_statement_at(file.text);
  std::size_t stray = 0;  // the first line of a statement above -- Up Migration, which the tool skips
  for (const Line& line : lines_of(file.text)) {
    const std::string_view found = direction(line.text);
    if (found.empty() && up_line == 0 && stray == 0 && line.after() > first) stray = line.number;
    if (found == "up" && up_line == 0) {
      if (sections.down_start) {
        return bad_line("MIGRATIONS_BAD_MARKER", file, line.number,
                        "the down migration precedes -- Up Migration; put it below");
      }
      up_line = line.number;
    }
    if (found != "down" || sections.down_start) continue;
    if (up_line == 0 && stray != 0) {
      return bad_line("MIGRATIONS_BAD_MARKER", file, line.number,
                      "without an -- Up Migration above it node-pg-migrate runs the whole file as the up migration, "
                      "including the down section; write -- Up Migration in the first line");
    }
    sections.up_end = line.offset;
    sections.down_start = std::min(line.after(), file.text.size());
    sections.down_line = line.number + 1;
  }
  if (up_line != 0 && stray != 0) {
    return bad_line("MIGRATIONS_BAD_MARKER", file, stray,
                    "a statement appears before -- Up Migration; put it below, or remove it");
  }
  return sections;
}

constexpr std::size_t kUtcDigits = 17;  // 20140208163500255

// The time in a 17-digit number, in milliseconds.
std::int64_t millis_of(std::string_view number) {
  const auto part = [&](std::size_t from, std::size_t digits) {
    std::int64_t value = 0;
    for (const char c : number.substr(from, digits)) value = value * 10 + (c - '0');
    return value;
  };
  const std::chrono::sys_days day = std::chrono::year(static_cast<int>(part(0, 4))) /
                                    std::chrono::month(static_cast<unsigned>(part(4, 2))) /
                                    std::chrono::day(static_cast<unsigned>(part(6, 2)));
  const std::int64_t seconds = (part(8, 2) * 60 + part(10, 2)) * 60 + part(12, 2);
  return std::chrono::milliseconds(day.time_since_epoch()).count() + seconds * 1000 + part(14, 3);
}

// The tool sorts by the number before the first _, as a time if it has 17 digits, and then by name.
std::string sort_number(const Migration& migration) {
  const std::string& number = migration.id.value;
  if (!migration.script.starts_with(number + "_")) return "0";
  return number.size() == kUtcDigits ? std::to_string(std::max<std::int64_t>(millis_of(number), 0)) : number;
}

Result<std::vector<Migration>> read_node_pg_migrate(const Listing& listing, const SourceOptions& options) {
  auto migrations = SYZYGY_TRY(read_each(listing, options, cut_node_pg_migrate));
  for (const auto& [name, unused] : listing.others) {
    if (tool_that_runs(name) != kNodePgMigrate.name) continue;
    const SourceFile file{name, listing.path / name, {}, {}};
    const auto named = SYZYGY_TRY(numbered_name(std::string_view(name).substr(0, name.rfind('.')), file));
    migrations.push_back(only_known(file, named,
                                    bad_name(file,
                                             "a migration written in JavaScript, which only node-pg-migrate can run; "
                                             "write it as SQL, or run node-pg-migrate under syzygy exec")
                                        .error()));
  }
  std::ranges::sort(migrations, [](const Migration& a, const Migration& b) {
    const auto order = compare_ids(sort_number(a), sort_number(b));
    return (order != 0 ? order : compare_as_javascript(a.script, b.script, true)) < 0;
  });
  return migrations;
}

}  // namespace

const Format kNodePgMigrate{.name = "node-pg-migrate",
                            .recognises = recognises_node_pg_migrate,
                            .read = read_node_pg_migrate,
                            .order = Order::kOwn,
                            .shares_numbers = true};

}  // namespace syzygy::migration
