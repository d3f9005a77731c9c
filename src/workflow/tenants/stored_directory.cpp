#include "workflow/tenants/stored_directory.h"

#include <algorithm>
#include <set>
#include <sstream>
#include <utility>

#include "base/hex.h"
#include "migration/source/text.h"

namespace syzygy::workflow {
namespace {

constexpr std::size_t kIndexedDigits = 32;  // of a checksum; the others depend on the values of placeholders

std::string stored_entry(const std::string& kind, const std::string& name, const std::string& bytes) {
  return kind + " " + in_hex(name) + " " + in_hex(bytes) + "\n";
}

std::optional<std::string> read_hex_field(std::istream& text, char end) {
  std::string hex;
  return std::getline(text, hex, end) ? from_hex(hex) : std::nullopt;
}

migration::SourceFile stored_file(const migration::Listing& listing, const std::string& name, std::string bytes) {
  migration::SourceFile file{name, listing.path / name, "", ""};
  if (auto text = migration::clean_text(bytes, file.path.string())) {
    file.text = std::move(*text);
  } else {
    file.refused = text.error();
  }
  if (file.text != bytes) file.bytes = std::move(bytes);
  return file;
}

std::string index_line(const migration::Migration& file) {
  return file.id.value + " " + file.up.content.substr(0, kIndexedDigits);
}

}  // namespace

std::string encode_directory(const migration::Listing& listing) {
  std::string text;
  for (const migration::SourceFile& file : listing.files) text += stored_entry("sql", file.name, file.raw());
  for (const auto& [name, bytes] : listing.others) text += stored_entry("other", name, bytes);
  return text;
}

std::optional<migration::Listing> decode_directory(const std::string& text, const migration::Listing& own) {
  migration::Listing listing{own.path, {}, {}, own.settings};
  std::istringstream entries(text);
  for (std::string kind; std::getline(entries, kind, ' ');) {
    const auto name = read_hex_field(entries, ' ');
    auto bytes = read_hex_field(entries, '\n');
    if (!name || !bytes) return std::nullopt;
    if (kind == "sql") {
      listing.files.push_back(stored_file(listing, *name, std::move(*bytes)));
    } else {
      listing.others.emplace(*name, std::move(*bytes));
    }
  }
  return listing;
}

migration::Listing with_files_of(migration::Listing listing, const migration::Listing& other) {
  std::map<std::string, migration::SourceFile> by_name;
  for (const migration::SourceFile& file : listing.files) by_name.emplace(file.name, file);
  for (const migration::SourceFile& file : other.files) by_name.emplace(file.name, file);
  listing.files.clear();
  for (auto& [name, file] : by_name) listing.files.push_back(std::move(file));
  listing.others.insert(other.others.begin(), other.others.end());
  return listing;
}

std::string directory_index(const Goal& goal) {
  std::string index;
  for (const migration::Migration& file : goal.directory()) index += index_line(file) + "\n";
  return index;
}

bool improves_on(const Goal& goal, const std::string& index) {
  std::set<std::string> stored;
  std::istringstream lines(index);
  for (std::string line; std::getline(lines, line);) stored.insert(line);
  return std::ranges::any_of(goal.directory(), [&](const migration::Migration& file) {
    if (stored.contains(index_line(file)) || std::ranges::count(goal.unknown(), file.id) > 0) return false;
    return goal.steps().contains(file.id) || std::ranges::count(goal.recorded_ahead(), file.id) > 0;
  });
}

}  // namespace syzygy::workflow
