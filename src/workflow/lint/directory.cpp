#include "workflow/lint/directory.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <string_view>
#include <utility>

#include "migration/source/formats.h"

namespace syzygy::workflow {
namespace {

constexpr std::string_view kTwins = "MIGRATIONS_TWO_OF_ONE_NUMBER";

// The file to skip so that the rest of the directory can be read; empty if there is none.
std::string culprit(const Error& error) {
  if (error.reason == kTwins) return metadata_of(error, "other");
  const bool of_a_file = error.reason == "MIGRATIONS_BAD_NAME" || error.reason == "MIGRATIONS_BAD_MARKER" ||
                         error.reason == "MIGRATIONS_BAD_TEXT" || error.reason == "MIGRATIONS_FORMAT" ||
                         error.reason == "MIGRATIONS_TOO_LARGE";
  return of_a_file ? metadata_of(error, "path") : std::string();
}

}  // namespace

Result<LintedDirectory> read_leniently(const std::string& directory, migration::SourceOptions options) {
  LintedDirectory read;
  std::set<std::string> numbers;          // duplicate numbers
  std::set<std::string> firsts, seconds;  // their files
  const std::size_t refused_max = 200;    // each retry rereads the directory
  while (true) {
    const auto listing = migration::list_directory(directory, options);
    auto migrations = listing ? migration::read_listing(*listing, options) : std::unexpected(listing.error());
    if (migrations) {
      read.migrations = std::move(*migrations);
      if (const auto format = migration::choose_format(*listing, options.format)) read.format = (*format)->name;
      break;
    }
    const Error& error = migrations.error();
    const std::string path = culprit(error);
    if (path.empty() || read.refused.size() >= refused_max || !options.leave_out.insert(path).second) {
      return std::unexpected(read.refused.empty() ? error : read.refused.front());
    }
    if (error.reason == kTwins) {
      firsts.insert(metadata_of(error, "path"));
      seconds.insert(path);
      if (!numbers.insert(metadata_of(error, "id")).second) continue;  // golang-migrate's down files are duplicates too
    }
    read.refused.push_back(error);
  }
  // Read the skipped duplicates, one per number in each pass, and insert each after the first of its number.
  while (!seconds.empty()) {
    std::erase_if(options.leave_out, [&](const std::string& path) { return seconds.contains(path); });
    options.leave_out.insert(firsts.begin(), firsts.end());
    seconds.clear();
    auto others = migration::read_directory(directory, options);
    for (; !others && others.error().reason == kTwins; others = migration::read_directory(directory, options)) {
      const std::string path = culprit(others.error());
      if (!options.leave_out.insert(path).second) break;
      firsts.insert(metadata_of(others.error(), "path"));
      seconds.insert(path);
    }
    if (!others) break;
    for (migration::Migration& other : *others) {
      if (!numbers.contains(other.id.value)) continue;
      firsts.insert(other.up.path);
      const auto is_twin = [&](const migration::Migration& one) { return same_id(one.id, other.id); };
      const auto after = std::find_if(read.migrations.rbegin(), read.migrations.rend(), is_twin).base();
      read.migrations.insert(after, std::move(other));
    }
  }
  // A baseline migration repeats earlier ones, so every object would appear to be created twice.
  const auto first =
      std::ranges::find_if(read.migrations, [](const migration::Migration& one) { return !one.baseline; });
  const auto repeated =
      std::remove_if(first, read.migrations.end(), [](const migration::Migration& one) { return one.baseline; });
  read.migrations.erase(repeated, read.migrations.end());

  return read;
}

}  // namespace syzygy::workflow
