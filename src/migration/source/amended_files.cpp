#include "migration/source/amended_files.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/name.h"
#include "base/text_decoding.h"
#include "migration/source/drizzle.h"
#include "migration/source/text.h"

namespace syzygy::migration {
namespace {

// The braces of a journal entry, which has no nested object. `begin` is npos if the tag is not found.
struct EntryText {
  std::size_t begin = std::string::npos;
  std::size_t end = 0;
};

EntryText find_entry(const std::string& journal, const std::string& tag) {
  const std::size_t at = journal.find('"' + tag + '"');
  if (at == std::string::npos) return {};
  return {journal.rfind('{', at), journal.find('}', at + tag.size()) + 1};
}

// The entry of `entries` after which the tag belongs; nullptr if it is the first.
const JournalEntry* entry_before(const std::vector<JournalEntry>& entries, const std::vector<JournalEntry>& merged,
                                 const std::string& tag) {
  std::set<std::string_view> earlier;
  for (auto entry = merged.begin(); entry != merged.end() && entry->tag != tag; ++entry) earlier.insert(entry->tag);
  const JournalEntry* last = nullptr;
  for (const JournalEntry& entry : entries) {
    if (earlier.contains(entry.tag)) last = &entry;
  }
  return last;
}

}  // namespace

std::string name_in(const Listing& listing, const Script& script) {
  return std::filesystem::path(script.path).lexically_relative(listing.path).string();
}

void put_file(Listing& listing, const std::string& name, const std::string& bytes) {
  SourceFile file{name, listing.path / name, {}, {}};
  if (auto text = clean_text(bytes, file.path.string())) {
    file.text = std::move(*text);
  } else {
    file.refused = text.error();
  }
  if (file.text != bytes) file.bytes = bytes;
  const auto at = std::ranges::lower_bound(listing.files, name, {}, &SourceFile::name);
  if (at != listing.files.end() && at->name == name) {
    *at = std::move(file);
  } else {
    listing.files.insert(at, std::move(file));
  }
}

std::vector<LaidFile> withdrawn_files(const Listing& listing, const Format& format, const Migration& merged,
                                      const Amendment& amendment, Stage stage, const std::string& comments) {
  const std::string nothing = std::string(kWithdrawnSql) + "\n";
  Section up{nothing, false, amendment_comment(amendment) + "\n"};
  for (const Amendment& earlier : amendments_in(merged.up)) up.markers += amendment_comment(earlier) + "\n";
  up.markers += "-- This migration does nothing. Keep it, so that its number is not used again.\n" + comments +
                markers_of({.records = merged.up.captured.records}) + "-- syzygy:stage " +
                std::string(to_string(stage)) + "\n";

  const std::string down_name = merged.down ? name_in(listing, *merged.down) : "";
  const std::string up_name = name_in(listing, merged.up);
  // Of a file that cannot run, it is not known whether it has a down section. Only dbmate requires one.
  const bool has_section = down_name == up_name && (!merged.up.cannot_run || &format == &kDbmate);
  const auto down = has_section ? std::optional(Section{nothing}) : std::nullopt;
  std::vector<LaidFile> files{{up_name, migration_text(format.name, up, down), false, ""}};
  if (!down_name.empty() && down_name != up_name) files.push_back({down_name, nothing, false, ""});
  return files;
}

LaidFile corrected_file(const SourceFile& file, const Amendment& amendment) {
  std::string bytes = file.raw();
  std::size_t at = bytes.starts_with(kByteOrderMark) ? kByteOrderMark.size() : 0;
  // sqlx and Atlas read these only in the first line.
  if (file.text.starts_with("-- no-transaction") || file.text.starts_with("-- atlas:sum")) at = bytes.find('\n') + 1;
  bytes.insert(at, amendment_comment(amendment) + (bytes.contains("\r\n") ? "\r\n" : "\n"));
  return {file.name, std::move(bytes), true, file.raw()};
}

Result<std::string> journal_keeping(const Listing& listing, const Listing& merged, const std::string& tag) {
  const auto entries = read_journal(listing);
  const auto merged_entries = SYZYGY_TRY(entries ? read_journal(merged) : entries);
  const std::string key(kDrizzleJournal);
  std::string text = listing.others.at(key);
  if (std::ranges::count(*entries, tag, &JournalEntry::tag) > 0) return text;

  // The text is edited in place, so that undoing a revert leaves no difference.
  const std::string& old = merged.others.at(key);
  const EntryText entry = find_entry(old, tag);
  const JournalEntry* before = entry_before(*entries, merged_entries, tag);
  const std::size_t at = before != nullptr ? find_entry(text, before->tag).end : text.find('[') + 1;
  if (entry.begin == std::string::npos || at == 0) {
    const std::string path = (listing.path / key).string();
    return failure(
        ErrorCode::kFailedPrecondition, "MIGRATIONS_FORMAT",
        path + ": cannot add the entry of " + escape_controls(tag) + " again; add it, and rerun this command",
        {{"journal", path}});
  }
  const std::size_t indent = old.find_last_not_of(" \t\r\n", entry.begin - 1) + 1;
  const std::string added = old.substr(indent, entry.end - indent);
  return text.insert(at, before != nullptr ? "," + added : added + (entries->empty() ? "" : ","));
}

}  // namespace syzygy::migration
