// Drizzle's directories: 0004_name.sql, read as plain, but only the files in the journal and in its order.
#include "migration/source/drizzle.h"

#include <algorithm>
#include <map>

#include "base/name.h"
#include "base/sha256.h"
#include "migration/sql/postgres/json.h"
#include "migration/sql/text/lexer.h"

namespace syzygy::migration {
namespace {

constexpr std::size_t kJournalDepthMax = 16;
constexpr std::int64_t kJournalNumberMax = std::int64_t{1} << 53;  // JavaScript's largest exact integer

std::unexpected<Error> bad_journal(const Listing& listing, const std::string& why) {
  const std::string path = (listing.path / kDrizzleJournal).string();
  return failure(ErrorCode::kFailedPrecondition, "MIGRATIONS_FORMAT", path + ": " + why, {{"journal", path}});
}

std::optional<std::int64_t> journal_number(const JsonValue& entry, std::string_view key) {
  const JsonValue* value = entry.find(key);
  const auto number = value == nullptr ? std::nullopt : value->number();
  return number && *number >= 0 && *number <= kJournalNumberMax ? number : std::nullopt;
}

// A breakpoint ends a statement even without a semicolon. The checksum stays that of the file.
void end_at_breakpoints(Dialect dialect, Script& script) {
  if (!script.text.contains(kDrizzleBreakpoint)) return;
  std::string text;
  std::size_t copied = 0;
  bool open = false;
  Lexer lexer(dialect, script.text);
  while (const auto token = lexer.next()) {
    if (!token->is_comment()) {
      open = token->kind != LexemeKind::kSemicolon;
    } else if (open && token->text.starts_with(kDrizzleBreakpoint)) {
      text.append(script.text, copied, token->offset - copied).push_back(';');
      copied = token->offset;
      open = false;
    }
  }
  if (copied > 0) script.text = text + script.text.substr(copied);
}

bool recognises_drizzle(const Listing& listing) { return listing.others.contains(std::string(kDrizzleJournal)); }

Result<std::vector<Migration>> read_drizzle(const Listing& listing, const SourceOptions& options) {
  const auto journal = SYZYGY_TRY(read_journal(listing));
  std::map<std::string_view, std::size_t> places;
  for (const JournalEntry& entry : journal) {
    if (!places.emplace(entry.tag, places.size()).second) {
      return bad_journal(listing, escape_controls(entry.tag) + " is listed twice; remove one of its entries");
    }
  }
  auto read = read_plain_files(
      listing, options, [&](std::string_view stem, const SourceFile& file) -> Result<std::optional<NumberedName>> {
        if (places.contains(stem)) return any_name(stem);
        note_skipped(options, file.path, "Drizzle runs only the files in " + std::string(kDrizzleJournal));
        return std::nullopt;
      });
  if (!read) return read;
  std::map<std::string, Migration*> by_file;
  for (Migration& migration : *read) by_file.emplace(migration.script, &migration);
  std::vector<Migration> migrations;
  for (const JournalEntry& entry : journal) {
    const std::string name = entry.tag + ".sql";
    const auto found = by_file.find(name);
    if (found == by_file.end()) {
      if (options.leave_out.contains((listing.path / name).string())) continue;
      return bad_journal(listing, escape_controls(name) +
                                      " is listed here but missing; restore the file, or remove its entry. Once "
                                      "restored, a pending migration will run");
    }
    Migration& migration = migrations.emplace_back(std::move(*found->second));
    const SourceFile& file = *std::ranges::lower_bound(listing.files, name, {}, &SourceFile::name);
    migration.checksum = std::string(kDrizzleSum) + std::to_string(entry.when) + ":" + sha256_hex(file.raw());
    end_at_breakpoints(options.dialect, migration.up);
  }
  return migrations;
}

}  // namespace

Result<std::vector<JournalEntry>> read_journal(const Listing& listing) {
  const auto text = listing.others.find(std::string(kDrizzleJournal));
  if (text == listing.others.end()) {
    return bad_journal(listing, "Drizzle's journal is missing; restore it, or pass --format plain to run every file");
  }
  const auto tree = JsonTree::read(text->second, kJournalDepthMax);
  const JsonValue* list = tree ? tree->root().find("entries") : nullptr;
  if (list == nullptr || !list->is_array()) {
    return bad_journal(listing, "this is not a JSON object with a list of entries; check it for merge conflicts");
  }
  std::vector<JournalEntry> entries;
  for (const JsonValue& entry : *list) {
    const JsonValue* tag = entry.find("tag");
    const auto when = journal_number(entry, "when");
    if (tag == nullptr || !tag->is_string() || tag->text().empty() || !when) {
      return bad_journal(listing, "entry " + std::to_string(entries.size() + 1) +
                                      " needs a \"tag\" (a file name) and a \"when\" (milliseconds); correct it");
    }
    entries.push_back({journal_number(entry, "idx").value_or(0), *when, std::string(tag->text())});
  }
  return entries;
}

Result<std::string> journal_with(const Listing& listing, Dialect dialect, const std::vector<std::string>& tags,
                                 Instant now) {
  const bool sqlite = dialect == Dialect::kSqlite;
  const std::string key(kDrizzleJournal);
  Listing after{listing.path, {}, {}, {}};
  std::string& text = after.others[key];
  text = recognises_drizzle(listing) ? listing.others.at(key)
                                     : std::string("{\n  \"version\": \"7\",\n  \"dialect\": \"") +
                                           (sqlite ? "sqlite" : "postgresql") + "\",\n  \"entries\": [\n  ]\n}\n";
  const auto before = SYZYGY_TRY(read_journal(after));
  std::int64_t index = 0;
  std::int64_t when = now.ms;
  for (const JournalEntry& entry : before) {
    index = std::max(index, entry.index + 1);
    when = std::max(when, entry.when + 1);
  }
  std::string added;
  for (const std::string& tag : tags) {
    added += before.empty() && added.empty() ? "\n" : ",\n";
    added += "    {\n      \"idx\": " + std::to_string(index++) + ",\n      \"version\": \"" + (sqlite ? "6" : "7") +
             "\",\n      \"when\": " + std::to_string(when++) + ",\n      \"tag\": \"";
    for (const char c : tag) {
      if (c == '"' || c == '\\') added += '\\';
      added += c;
    }
    added += "\",\n      \"breakpoints\": true\n    }";
  }
  // The text is edited in place, so that a diff shows only the new entries.
  text.insert(text.find_last_not_of(" \t\r\n", text.rfind(']') - 1) + 1, added);
  const auto written = read_journal(after);
  if (!written || written->size() != before.size() + tags.size()) {
    return bad_journal(listing, "cannot add an entry; make \"entries\" the last key, as drizzle-kit does");
  }
  return text;
}

const Format kDrizzle{.name = "drizzle",
                      .recognises = recognises_drizzle,
                      .read = read_drizzle,
                      .wants = [](std::string_view name) { return name == kDrizzleJournal; },
                      .order = Order::kOwn,
                      .shares_numbers = true};

}  // namespace syzygy::migration
