// dbmate's directories: 20240131093000_name.sql with `-- migrate:up` and `-- migrate:down`, each with
// `transaction:false` where it must not run in a transaction. A file may have several such pairs.
#include <fmt/format.h>

#include <algorithm>
#include <span>

#include "base/name.h"
#include "migration/source/formats.h"

namespace syzygy::migration {
namespace {

struct DbmateDirective {
  bool up = false;
  std::string_view options;
};

// dbmate looks for it at the very start of a line.
std::optional<DbmateDirective> directive(std::string_view line) {
  if (!line.starts_with("--")) return std::nullopt;
  line = trimmed(line.substr(2));
  for (const bool up : {true, false}) {
    const std::string_view word = up ? "migrate:up" : "migrate:down";
    if (!line.starts_with(word)) continue;
    const std::string_view rest = line.substr(word.size());
    if (rest.empty() || rest.front() == ' ' || rest.front() == '\t') return DbmateDirective{up, trimmed(rest)};
  }
  return std::nullopt;
}

bool recognises_dbmate(const Listing& listing) {
  return std::ranges::any_of(listing.files, [](const SourceFile& file) {
    if (!file.text.contains("migrate:")) return false;
    return std::ranges::any_of(lines_of(file.text), [](const Line& line) { return directive(line.text).has_value(); });
  });
}

// "transaction:false" -> true. Errors: an option that is not known.
Result<bool> no_transaction(const SourceFile& file, const Line& line, std::string_view options) {
  bool none = false;
  while (!options.empty()) {
    const auto end = std::min(options.find_first_of(" \t"), options.size());
    const std::string_view option = options.substr(0, end);
    if (option == "transaction:false") {
      none = true;
    } else if (option != "transaction:true") {
      return bad_line(
          "MIGRATIONS_BAD_MARKER", file, line.number,
          "\"" + ascii_excerpt(option) + "\" is not a known dbmate option; use transaction:false or transaction:true");
    }
    options = trimmed(options.substr(end));
  }
  return none;
}

// A directive and the lines up to the next one.
struct Block {
  bool up = false;
  bool no_transaction = false;
  Line line;
  std::string_view body;
};

// Up and down blocks alternate, beginning with an up block.
Result<std::vector<Block>> blocks_of(const SourceFile& file) {
  const auto bad = [&](std::size_t line, const std::string& why) {
    return bad_line("MIGRATIONS_BAD_MARKER", file, line, why);
  };
  const std::string_view whole = file.text;
  std::vector<Block> blocks;
  std::size_t stray = 0;  // the first line of a statement outside any block
  for (const Line& line : lines_of(whole)) {
    const auto found = directive(line.text);
    if (!found) {
      const std::string_view text = trimmed(line.text);
      if (blocks.empty() && stray == 0 && !text.empty() && !text.starts_with("--")) stray = line.number;
      continue;
    }
    const auto none = SYZYGY_TRY(no_transaction(file, line, found->options));
    if (blocks.empty() && !found->up) {
      return bad(line.number, "-- migrate:down appears before -- migrate:up; put -- migrate:up first");
    }
    if (!blocks.empty() && blocks.back().up == found->up) {
      return bad(line.number,
                 fmt::format("a second -- migrate:{} (the first is in line {}); put -- migrate:{} between them",
                             found->up ? "up" : "down", blocks.back().line.number, found->up ? "down" : "up"));
    }
    if (!blocks.empty()) blocks.back().body.remove_suffix(whole.size() - line.offset);
    blocks.push_back({found->up, none, line, whole.substr(std::min(line.after(), whole.size()))});
  }
  if (blocks.empty()) {
    return bad(1,
               "there is no -- migrate:up in this file, but the directory is in dbmate format; add it above the "
               "statements, or move the file elsewhere");
  }
  if (stray != 0) return bad(stray, "a statement appears before -- migrate:up; put it below, or remove it");
  return blocks;
}

// The statements of every second block, beginning with the first. Those in between leave empty lines, so that line
// numbers stay right. A semicolon replaces each later directive, because a block's last statement needs none.
std::string joined(std::span<const Block> blocks) {
  std::string text(blocks.front().body);
  for (std::size_t i = 2; i < blocks.size(); i += 2) {
    text.append(1 + static_cast<std::size_t>(std::ranges::count(blocks[i - 1].body, '\n')), '\n');
    text.append(";\n").append(blocks[i].body);
  }
  return text;
}

Result<Migration> read_file(const SourceFile& file, Dialect dialect, const NumberedName& named) {
  const auto blocks = SYZYGY_TRY(blocks_of(file));
  Sections sections;
  sections.tool = "dbmate";
  sections.down_directive = "-- migrate:down";
  for (const Block& block : blocks) {
    (block.up ? sections.up_no_transaction : sections.down_no_transaction) |= block.no_transaction;
  }
  std::string& sorted = sections.sorted_text.emplace(file.text.substr(0, blocks.front().line.after()) + joined(blocks));
  sections.up_end = sorted.size();
  if (blocks.size() > 1) {
    sections.down_start = sections.up_end;
    sections.down_line = blocks[1].line.number + 1;
    sorted += joined(std::span(blocks).subspan(1));
  }
  return read_sections(file, dialect, named, sections);
}

Result<std::vector<Migration>> read_dbmate(const Listing& listing, const SourceOptions& options) {
  std::vector<Migration> migrations;
  for (const SourceFile& file : listing.files) {
    const auto digits = file.name.find_first_not_of("0123456789");
    if (digits == 0) {
      note_skipped(options, file.path, "dbmate reads only names that begin with a number");
      continue;
    }
    const NumberedName named = any_name(std::string_view(file.name).substr(0, file.name.size() - 4));
    migrations.push_back(read_or_only_known(file, named, [&] { return read_file(file, options.dialect, named); }));
  }
  return migrations;
}

}  // namespace

const Format kDbmate{
    .name = "dbmate", .recognises = recognises_dbmate, .read = read_dbmate, .order = Order::kText, .runs_late = true};

}  // namespace syzygy::migration
