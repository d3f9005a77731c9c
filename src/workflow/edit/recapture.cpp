#include "workflow/edit/recapture.h"

#include <algorithm>
#include <filesystem>
#include <map>
#include <utility>

#include "base/escaping.h"
#include "capture/successor.h"
#include "migration/source/steps_file.h"
#include "workflow/project.h"

namespace syzygy::workflow {
namespace {

namespace fs = std::filesystem;

std::unexpected<Error> unknown_order(const Error& fault) {
  return failure(
      ErrorCode::kFailedPrecondition, fault.reason,
      sanitize_line("two migrations have the number " + metadata_of(fault, "id") + ": " + metadata_of(fault, "path") +
                    " and " + metadata_of(fault, "other") + ", and git cannot tell which was merged first.") +
          "\nKeep the one that a database has applied, as syzygy list shows. Delete the other and the "
          "captured files after it, then run: syzygy capture");
}

}  // namespace

Result<std::vector<migration::SourceFile>> set_aside(const Config& config, const std::string& base,
                                                     const BranchFiles& branch, const std::set<std::string>& outdated,
                                                     migration::Listing& listing) {
  std::set<std::string> unapplied = branch.added;
  std::set<std::string> starts = outdated;
  const auto read = migration::read_listing(listing, source_options(config));
  if (!read && read.error().reason == "MIGRATIONS_TWO_OF_ONE_NUMBER") {
    std::set<std::string> pair;
    for (const char* key : {"path", "other"}) pair.insert(fs::path(metadata_of(read.error(), key)).filename().string());
    if (std::ranges::none_of(pair, [&](const std::string& name) { return unapplied.contains(name); })) {
      auto later = merged_second(config.dir, base, read.error());
      if (!later) return unknown_order(read.error());
      unapplied.merge(*later);
    }
    starts.merge(pair);
  }
  std::vector<migration::SourceFile> aside;
  for (const migration::SourceFile& file : listing.files) {
    if (!unapplied.contains(file.name) || (aside.empty() && !starts.contains(file.name))) continue;
    if (capture::tool_id_of(file).empty()) return std::vector<migration::SourceFile>{};
    aside.push_back(file);
  }
  std::erase_if(listing.files, [&](const migration::SourceFile& file) {
    return std::ranges::count(aside, file.name, &migration::SourceFile::name) > 0;
  });
  return aside;
}

Result<void> replace_captured(const Config& config, const std::vector<migration::SourceFile>& old,
                              std::vector<capture::CapturedFile>& files) {
  std::map<std::string, std::string> new_names;  // by old name; empty if the migration is gone
  for (const migration::SourceFile& one : old) {
    const auto file = std::ranges::find(files, capture::tool_id_of(one), &capture::CapturedFile::tool_id);
    auto text = capture::successor_of(one, file == files.end() ? "" : file->text);
    if (!text) {
      return failure(ErrorCode::kFailedPrecondition, "CAPTURE_OUTDATED",
                     sanitize_line(one.path.string()) +
                         ": its statements were edited by hand, which a new capture would undo. Make that change in "
                         "the migration's code, delete this file, and rerun the command",
                     {{"file", one.path.string()}});
    }
    new_names[one.name] = file == files.end() ? "" : file->name;
    if (file != files.end()) file->text = std::move(*text);
  }
  const fs::path directory = config.dir;
  for (const capture::CapturedFile& file : files) SYZYGY_TRY(capture::replace_file(directory / file.name, file.text));
  std::error_code ignored;  // `check` reports a file that stays behind
  for (const auto& [from, to] : new_names) {
    if (std::ranges::count(files, from, &capture::CapturedFile::name) > 0) continue;
    const fs::path steps = directory / migration::steps_file_name(from, false);
    if (!to.empty()) fs::rename(steps, directory / migration::steps_file_name(to, false), ignored);
    fs::remove(steps, ignored);
    fs::remove(directory / from, ignored);
  }
  return {};
}

}  // namespace syzygy::workflow
