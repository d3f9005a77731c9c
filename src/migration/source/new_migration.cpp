#include "migration/source/new_migration.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>

#include "base/name.h"
#include "migration/source/detect.h"
#include "migration/source/steps.h"

namespace syzygy::migration {
namespace {

constexpr std::size_t kTitleBytesMax = 120;  // leaves room for the number and split's suffixes in a file name
constexpr const char* kUpTemplate = "-- Write the migration here.\n";
constexpr const char* kDownTemplate = "-- Write the statements that revert it here.\n";

// File names, with # for the number and * for the title.
struct Naming {
  std::string_view format;
  std::string_view first;  // the number of a first migration, or a timestamp of the width that the tool writes
  std::string_view up = "#_*.sql";
  std::string_view down = {};  // empty: no file of its own
  bool down_section = false;
};

constexpr std::string_view kSeconds = "20240131093000";
constexpr std::array kNamings = {
    Naming{"plain", "0001"},
    Naming{"golang-migrate", kSeconds, "#_*.up.sql", "#_*.down.sql"},
    Naming{"sqlx", kSeconds, "#_*.up.sql", "#_*.down.sql"},
    Naming{"flyway", "1", "V#__*.sql"},
    Naming{"refinery", "1", "V#__*.sql"},
    Naming{"goose", kSeconds, "#_*.sql", {}, true},
    Naming{"dbmate", kSeconds, "#_*.sql", {}, true},
    Naming{"sql-migrate", kSeconds, "#-*.sql", {}, true},
    Naming{"tern", "001", "#_*.sql", {}, true},
    Naming{"node-pg-migrate", "1706693400000", "#_*.sql", {}, true},
    Naming{"prisma", kSeconds, "#_*/migration.sql"},
    Naming{"diesel", "202401310930000000", "#_*/up.sql", "#_*/down.sql"},
    Naming{"atlas", kSeconds},
    Naming{"supabase", kSeconds},
    Naming{"drizzle", "0000"},
};

Result<std::string> title_of(std::string_view name) {
  std::string title;
  for (const char c : name) {
    if ((c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z')) {
      title += c;
    } else if (!title.empty() && !title.ends_with('_')) {
      title += '_';
    }
  }
  if (title.ends_with('_')) title.pop_back();
  if (!title.empty() && title.size() <= kTitleBytesMax) return title;
  return failure(ErrorCode::kInvalidArgument, "MIGRATIONS_BAD_NAME",
                 "\"" + ascii_excerpt(name) + "\" cannot name a migration; use 1 to " + std::to_string(kTitleBytesMax) +
                     " ASCII letters, digits and underscores, such as add_email");
}

// "20240131093000123": the date, the time and the milliseconds.
std::string utc_digits(Instant now) {
  using namespace std::chrono;
  const sys_time<milliseconds> at{milliseconds(now.ms)};
  const year_month_day date(floor<days>(at));
  const hh_mm_ss<milliseconds> time(at - floor<days>(at));
  const auto padded = [](std::int64_t value, std::size_t width) {
    const std::string digits = std::to_string(value);
    return std::string(width - std::min(width, digits.size()), '0') + digits;
  };
  return padded(static_cast<int>(date.year()), 4) + padded(static_cast<unsigned>(date.month()), 2) +
         padded(static_cast<unsigned>(date.day()), 2) + padded(time.hours().count(), 2) +
         padded(time.minutes().count(), 2) + padded(time.seconds().count(), 2) + padded(time.subseconds().count(), 3);
}

// The time in the form of `like`; empty if that is not a timestamp.
std::string timestamp_like(std::string_view like, Instant now) {
  if (like.contains('.')) return "";
  if (like.starts_with('1') && like.size() == 13) return std::to_string(now.ms);
  if (like.starts_with('1') && like.size() == 10) return std::to_string(now.ms / 1000);
  if (!like.starts_with("20")) return "";
  const std::string digits = utc_digits(now);
  if (like.size() == 18) return digits.substr(0, kSeconds.size()) + "0000";  // Diesel's counter within a second
  constexpr std::array<std::size_t, 4> kWidths = {8, 12, 14, 17};
  return std::ranges::find(kWidths, like.size()) == kWidths.end() ? "" : digits.substr(0, like.size());
}

std::string number_after(const std::string& last, const Format& format, const Naming& naming, Instant now) {
  // Diesel's initial migration is all zeros, and says nothing about the style of the others.
  const bool first = last.empty() || (&format == &kDiesel && last.find_first_not_of('0') == std::string::npos);
  std::string stamp = timestamp_like(first ? naming.first : std::string_view(last), now);
  if (first) return stamp.empty() ? std::string(naming.first) : stamp;
  return !stamp.empty() && runs_before(format, last, stamp) ? stamp : next_version(last);
}

// Diesel writes 20240131093000 as 2024-01-31-093000.
std::string with_dashes(std::string number) {
  if (number.size() < kSeconds.size()) return number;
  for (const std::size_t at : {kSeconds.size(), std::size_t{8}, std::size_t{6}, std::size_t{4}}) {
    if (at < number.size()) number.insert(at, "-");
  }
  return number;
}

Naming naming_of(const Format& format, const std::vector<Migration>& migrations) {
  const auto named = [](std::string_view name) { return *std::ranges::find(kNamings, name, &Naming::format); };
  if (migrations.empty()) return named(format.name);
  const std::string& last = migrations.back().up.path;
  if (&format == &kPlain && last.ends_with("/up.sql")) return named(kDiesel.name);
  if (&format == &kSqlx && !last.ends_with(".up.sql")) return named(kPlain.name);
  return named(format.name);
}

}  // namespace

Result<NewMigration> new_migration(const std::filesystem::path& directory, const SourceOptions& options,
                                   std::string_view name, Instant now) {
  const auto title = SYZYGY_TRY(title_of(name));
  const auto project = SYZYGY_TRY(detect_project(".", directory, options));
  SourceOptions of_format = options;
  of_format.format = project.format;
  const auto listing = SYZYGY_TRY(list_or_empty(directory, of_format));
  const auto chosen = SYZYGY_TRY(choose_format(listing, project.format));
  const Format& format = *chosen;
  std::vector<Migration> migrations;
  if (auto read = read_listing(listing, of_format)) {
    migrations = as_written(std::move(*read));
  } else if (read.error().reason != "MIGRATIONS_EMPTY") {
    return std::unexpected(read.error());
  }
  const auto last = SYZYGY_TRY(last_version(listing, format, migrations));

  const Naming naming = naming_of(format, migrations);
  NewMigration made{StepId{number_after(last, format, naming, now)}, project.format, {}};
  const auto add = [&](std::string_view pattern, std::string text) {
    std::string file(pattern);
    file.replace(file.find('*'), 1, title);
    file.replace(file.find('#'), 1, &format == &kDiesel ? with_dashes(made.id.value) : made.id.value);
    made.files.push_back({std::move(file), std::move(text), false, ""});
  };
  const auto down = naming.down_section ? std::optional(Section{kDownTemplate}) : std::nullopt;
  add(naming.up, migration_text(format.name, {kUpTemplate}, down));
  if (!naming.down.empty()) add(naming.down, kDownTemplate);
  SYZYGY_TRY(add_index(listing, format, options.dialect, now, made.files));
  return made;
}

}  // namespace syzygy::migration
