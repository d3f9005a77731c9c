#include "capture/source_binding.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "base/escaping.h"
#include "base/sha256.h"
#include "base/step_order.h"
#include "base/text_decoding.h"
#include "migration/source/markers.h"
#include "migration/source/text.h"

namespace syzygy::capture {
namespace {

constexpr std::string_view kSourceComment = "-- source ";
constexpr std::string_view kBeforeHash = " sha256:";
constexpr std::size_t kSourceHashDigits = 16;
constexpr std::string_view kAcceptedHeading =
    "# Written by syzygy capture --accept. These changes to a migration's code do not affect its captured SQL.\n";

std::string hash_of_code(std::string_view code) {
  return sha256_hex(normalize_text(std::string(code))).substr(0, kSourceHashDigits);
}

std::set<std::string> acceptances_in(std::string_view accepted) {
  std::set<std::string> lines;
  const std::string decoded = decode_text(accepted).value_or("");
  for (const migration::Line& line : migration::lines_of(decoded)) {
    const std::string_view text = line.text.substr(0, line.text.find_last_not_of(" \t\r") + 1);
    if (!text.empty() && !text.starts_with('#')) lines.emplace(text);
  }
  return lines;
}

class SourceComparer {
 public:
  SourceComparer(const std::vector<SourceFile>& files, std::string_view accepted)
      : files_(files), accepted_(acceptances_in(accepted)) {
    for (const SourceFile& file : files) by_path_.emplace(file.path, &file);
  }

  [[nodiscard]] std::optional<ChangedSource> compare(const migration::SourceFile& sql) const {
    const std::vector<SourceHash> captured = read_source_comments(sql.text);
    if (captured.empty()) return std::nullopt;
    const std::vector<migration::ToolRecord> records = records_in(sql);
    if (records.size() != 1) return std::nullopt;
    const std::string& id = records.front().id;
    std::vector<SourceHash> current = current_hashes(id, captured);
    const bool removed = current.empty();
    if (removed) current.push_back({captured.front().path, "removed"});

    ChangedSource change{sql.name, sql.path.string(), sql.name.substr(0, sql.name.find_first_of("_-.")), id, "",
                         removed};
    for (const SourceHash& source : current) {
      if (std::ranges::count(captured, source.hash, &SourceHash::hash) > 0) continue;
      std::string line = acceptance(id, captured, source.hash);
      if (accepted_.contains(line)) continue;
      if (change.source.empty()) change.source = source.path;
      change.acceptances.push_back(std::move(line));
    }
    return change.acceptances.empty() ? std::nullopt : std::optional(std::move(change));
  }

 private:
  // One of several files may be missing, such as a compiled copy or a backup that only the author had.
  [[nodiscard]] std::vector<SourceHash> current_hashes(const std::string& id,
                                                       const std::vector<SourceHash>& captured) const {
    std::vector<SourceHash> current;
    for (const SourceHash& source : captured) {
      const auto file = by_path_.find(source.path);
      if (file != by_path_.end()) current.push_back({source.path, hash_of_code(file->second->text)});
    }
    return current.empty() ? hash_sources(id, files_) : current;
  }

  // It names the captured version, so that it lapses if the migration is captured again.
  static std::string acceptance(const std::string& id, const std::vector<SourceHash>& captured,
                                const std::string& hash) {
    std::string line = sanitize_line(id) + ":";
    for (const SourceHash& source : captured) line += " " + source.hash;
    return line + " -> " + hash;
  }

  const std::vector<SourceFile>& files_;
  std::set<std::string> accepted_;
  std::map<std::string_view, const SourceFile*> by_path_;
};

}  // namespace

std::vector<SourceHash> hash_sources(const std::string& id, const std::vector<SourceFile>& files) {
  std::vector<SourceHash> hashes;
  for (const SourceFile* file : own_sources(id, files)) hashes.push_back({file->path, hash_of_code(file->text)});
  return hashes;
}

std::string source_comments(const std::vector<SourceHash>& sources) {
  std::string text;
  for (const SourceHash& one : sources)
    text += fmt::format("{}{}{}{}\n", kSourceComment, one.path, kBeforeHash, one.hash);
  return text;
}

std::vector<SourceHash> read_source_comments(std::string_view sql) {
  std::vector<SourceHash> sources;
  for (const migration::Line& line : migration::lines_of(sql)) {
    std::string_view text = migration::trimmed(line.text);
    if (!text.starts_with(kSourceComment)) continue;
    text.remove_prefix(kSourceComment.size());
    const std::size_t end = text.rfind(kBeforeHash);
    if (end == std::string_view::npos || text.size() != end + kBeforeHash.size() + kSourceHashDigits) continue;
    sources.push_back({std::string(text.substr(0, end)), std::string(text.substr(end + kBeforeHash.size()))});
  }
  return sources;
}

std::vector<ChangedSource> changed_sources(const migration::Listing& listing, const std::vector<SourceFile>& files,
                                           std::string_view accepted) {
  const SourceComparer comparer(files, accepted);
  std::vector<ChangedSource> changes;
  for (const migration::SourceFile& sql : listing.files) {
    if (auto change = comparer.compare(sql)) changes.push_back(std::move(*change));
  }
  return changes;
}

std::vector<ChangedSource> changed_sources(const migration::Listing& listing, const Tool& tool) {
  return changed_sources(listing, read_source_files(tool),
                         migration::read_bytes(listing.path / kAcceptedSourcesFile).value_or(""));
}

std::string message_of(const ChangedSource& change, Merged merged) {
  const std::string source = sanitize_line(change.source);
  std::string text = sanitize_line(change.file) + ": " + source +
                     (change.removed ? " was not found, but its captured SQL would still run."
                                     : " has changed since it was captured, and this file has the old SQL.");
  if (merged == Merged::kNoAndSplitCaptures) return text + "\nTo capture it again, run: syzygy split";
  if (merged != Merged::kYes) {
    text += merged == Merged::kNo ? "\nDelete this file" : "\nIf this file is not merged yet, delete it";
    text += ", the parts that split made of it and the branch's later files, then run: syzygy capture";
  }
  if (merged != Merged::kNo) {
    text += merged == Merged::kYes ? "\nThis file is merged, so" : "\nIf it is merged,";
    text += " a database may have applied it. Restore " + source +
            ", and make the change in a new migration; the old SQL will still run where it is pending. To prevent "
            "that, make the code do nothing, and run: syzygy withdraw " +
            sanitize_line(change.number) + " --reason \"...\"";
  }
  text += change.removed ? "\nIf the code has moved, set sources under [capture]. If the SQL should stay without it"
                         : "\nIf the code does the same as before, as after reformatting";
  return text + ", run: syzygy capture --accept " + sanitize_line(change.number);
}

std::string with_acceptances(std::string_view accepted, std::span<const ChangedSource> changes) {
  std::set<std::string> lines = acceptances_in(accepted);
  for (const ChangedSource& change : changes) lines.insert(change.acceptances.begin(), change.acceptances.end());
  std::string text(kAcceptedHeading);
  for (const std::string& line : lines) text += line + "\n";
  return text;
}

std::vector<migration::ToolRecord> records_in(const migration::SourceFile& file) {
  auto marked = migration::read_markers(migration::Dialect::kPostgres, file.text, file.path.string());
  return marked ? std::move(marked->up.captured.records) : std::vector<migration::ToolRecord>{};
}

bool is_captured(const migration::SourceFile& file) { return !records_in(file).empty(); }

std::vector<SourceFile> uncaptured_sources(const migration::Listing& listing, const std::vector<SourceFile>& files,
                                           const std::set<std::string>& paths) {
  std::vector<SourceFile> found;
  std::ranges::copy_if(files, std::back_inserter(found),
                       [&](const SourceFile& file) { return paths.contains(file.path) && looks_like_migration(file); });
  std::vector<std::string> ids;
  std::set<std::string> captured;
  for (const migration::SourceFile& sql : listing.files) {
    if (found.empty()) return found;
    for (const migration::ToolRecord& record : records_in(sql)) {
      ids.push_back(record.id);
      for (const SourceFile* own : own_sources(record.id, found)) captured.insert(own->path);
    }
    std::erase_if(found, [&](const SourceFile& file) { return captured.contains(file.path); });
  }
  if (found.empty()) return found;
  const auto directory_of = [](const SourceFile& file) { return std::filesystem::path(file.path).parent_path(); };
  std::set<std::filesystem::path> directories;
  for (const std::string& id : ids) {
    for (const SourceFile* own : own_sources(id, files)) directories.insert(directory_of(*own));
  }
  std::erase_if(found, [&](const SourceFile& file) {
    return (!directories.empty() && !directories.contains(directory_of(file))) || has_later_revision(file, files);
  });
  return found;
}

bool runs_before(const SourceFile& source, const migration::SourceFile& captured) {
  return is_numbered_migration(source) &&
         std::ranges::any_of(read_source_comments(captured.text), [&](const SourceHash& other) {
           return compare_ids(source.name, std::filesystem::path(other.path).filename().string()) < 0;
         });
}

bool has_sources_elsewhere(const migration::Listing& listing, const Tool& tool) {
  std::vector<std::string> ids;
  for (const migration::SourceFile& file : listing.files) {
    const std::vector<migration::ToolRecord> records = records_in(file);
    if (!records.empty() && read_source_comments(file.text).empty()) ids.push_back(records.back().id);
  }
  if (ids.empty()) return false;
  const std::vector<SourceFile> files = read_source_files(tool);
  return std::ranges::any_of(ids, [&](const std::string& id) { return own_sources(id, files).empty(); });
}

Error with_capture_advice(Error error, const migration::Listing& listing) {
  if (error.reason != "MIGRATIONS_TWO_OF_ONE_NUMBER" || !error.metadata.contains("other")) return error;
  const std::string& first = error.metadata.at("path");
  const std::string& second = error.metadata.at("other");
  const auto is_one_of_them = [&](const migration::SourceFile& file) {
    return (file.path == first || file.path == second) && is_captured(file);
  };
  if (std::ranges::none_of(listing.files, is_one_of_them)) return error;
  error.message = "two migrations have the number " + error.metadata.at("id") + ": " + first + " and " + second +
                  ".\nA captured file depends on the migrations before it, so do not renumber it. Bring the branch up "
                  "to date, then run: syzygy capture";
  const auto has_parent = [&](const migration::SourceFile& file) {
    const auto replaces = [](const migration::ToolRecord& record) { return !record.replaces.empty(); };
    return is_one_of_them(file) && std::ranges::any_of(records_in(file), replaces);
  };
  if (std::ranges::any_of(listing.files, has_parent)) error.message.append("\n").append(migration::kHotfixOfChain);
  return error;
}

}  // namespace syzygy::capture
