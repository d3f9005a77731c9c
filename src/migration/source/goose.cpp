// goose's directories: 00004_name.sql with `-- +goose Up`, `-- +goose Down`, `StatementBegin/End`, `NO TRANSACTION`.
#include <algorithm>

#include "base/name.h"
#include "base/text.h"
#include "migration/source/formats.h"
#include "migration/source/placeholders.h"

namespace syzygy::migration {
namespace {

// The text after "-- +goose", lowercase and with single spaces; nullopt if the line is not a directive.
std::optional<std::string> goose_directive(std::string_view line) {
  line = trimmed(line);
  if (!line.starts_with("--")) return std::nullopt;
  line = trimmed(line.substr(2));
  if (!line.starts_with("+goose")) return std::nullopt;
  std::string words;
  for (const char c : to_lower(trimmed(line.substr(6)))) {
    const bool space = c == ' ' || c == '\t';
    if (!space) words.push_back(c);
    if (space && !words.ends_with(' ')) words.push_back(' ');
  }
  return words;
}

bool recognises_goose(const Listing& listing) {
  return std::ranges::any_of(listing.files, [](const SourceFile& file) {
    if (!file.text.contains("+goose")) return false;
    return std::ranges::any_of(lines_of(file.text),
                               [](const Line& line) { return goose_directive(line.text).has_value(); });
  });
}

class SectionReader {
 public:
  explicit SectionReader(const SourceFile& file) : file_(file) {
    sections_.tool = "goose";
    sections_.down_directive = "-- +goose Down";
  }

  Result<Sections> read() {
    std::size_t stray = 0;  // the first line of a statement outside any section
    for (const Line& line : lines_of(file_.text)) {
      const auto found = goose_directive(line.text);
      if (found) {
        SYZYGY_TRY(apply(*found, line));
      } else if (up_line_ == 0 && stray == 0 && !trimmed(line.text).empty() && !trimmed(line.text).starts_with("--")) {
        stray = line.number;
      }
    }
    if (up_line_ == 0) {
      return bad(1,
                 "there is no -- +goose Up in this file, but the directory is in goose format; add it above the "
                 "statements, or move the file elsewhere");
    }
    if (stray != 0) return bad(stray, "a statement appears before -- +goose Up; put it below, or remove it");
    if (begin_line_ != 0) {
      return bad(begin_line_, "-- +goose StatementBegin is never followed by -- +goose StatementEnd; add it");
    }
    if (!sections_.down_start) sections_.up_end = file_.text.size();
    return sections_;
  }

 private:
  [[nodiscard]] std::unexpected<Error> bad(std::size_t line, const std::string& why) const {
    return bad_line("MIGRATIONS_BAD_MARKER", file_, line, why);
  }

  Result<void> apply(const std::string& found, const Line& line) {
    if (found == "up") {
      if (up_line_ != 0) {
        return bad(line.number, "a second -- +goose Up (the first is in line " + std::to_string(up_line_) +
                                    "); keep only one of them");
      }
      up_line_ = line.number;
      return {};
    }
    if (found == "no transaction") {  // applies to the whole file
      sections_.up_no_transaction = sections_.down_no_transaction = true;
      return {};
    }
    if (found == "envsub on" || found == "envsub off") return {};  // handled by fill_goose()
    if (up_line_ == 0)
      return bad(line.number,
                 "-- +goose " + ascii_excerpt(found) + " appears before -- +goose Up; move it below that line");
    if (found == "down") {
      if (sections_.down_start) return bad(line.number, "a second -- +goose Down; keep only one of them");
      if (begin_line_ != 0) {
        return bad(begin_line_,
                   "-- +goose StatementBegin is not followed by -- +goose StatementEnd before -- +goose Down; add it "
                   "after the statement");
      }
      sections_.up_end = line.offset;
      sections_.down_start = std::min(line.after(), file_.text.size());
      sections_.down_line = line.number + 1;
      return {};
    }
    if (found == "statementbegin") {
      if (begin_line_ != 0)
        return bad(line.number, "-- +goose StatementBegin inside of the one in line " + std::to_string(begin_line_) +
                                    "; end that one first with -- +goose StatementEnd");
      begin_line_ = line.number;
      return {};
    }
    if (found == "statementend") {
      if (begin_line_ == 0)
        return bad(line.number,
                   "-- +goose StatementEnd without a -- +goose StatementBegin; add that above the statement, or remove "
                   "this line");
      begin_line_ = 0;
      return {};
    }
    return bad(line.number, "\"+goose " + ascii_excerpt(found) +
                                "\" is not a known goose directive; use one of Up, Down, StatementBegin, StatementEnd, "
                                "NO TRANSACTION and ENVSUB ON|OFF");
  }

  const SourceFile& file_;
  Sections sections_;
  std::size_t up_line_ = 0;
  std::size_t begin_line_ = 0;  // of the StatementBegin that is open
};

Result<Migration> read_filled(const SourceFile& file, Dialect dialect, const NumberedName& named) {
  const auto sections = SYZYGY_TRY(SectionReader(file).read());
  return read_sections(file, dialect, named, sections);
}

Result<Migration> read_one(const SourceFile& file, const SourceOptions& options, const NumberedName& named) {
  const auto filled = fill_goose(file.text, options.environment);
  if (!filled) {
    const auto line =
        1 + std::count(file.text.begin(), file.text.begin() + static_cast<std::ptrdiff_t>(filled.error().offset), '\n');
    return bad_line("MIGRATIONS_FORMAT", file, static_cast<std::size_t>(line),
                    "\"" + escape_controls(filled.error().what) + "\" (-- +goose ENVSUB ON) " + filled.error().why);
  }
  auto written = read_filled(file, options.dialect, named);
  if (!written || *filled == file.text) return written;
  SourceFile as_filled = file;
  as_filled.text = *filled;
  auto migration = SYZYGY_TRY(read_filled(as_filled, options.dialect, named));
  migration.up.content = content_of_filled(written->up.content, migration.up.content);
  if (migration.down && written->down) {
    migration.down->content = content_of_filled(written->down->content, migration.down->content);
  }
  return migration;
}

Result<std::vector<Migration>> read_goose(const Listing& listing, const SourceOptions& options) {
  std::vector<Migration> migrations;
  for (const auto& [name, unused] : listing.others) {
    if (!name.ends_with(".go") || name.ends_with("_test.go")) continue;
    const SourceFile file{name, listing.path / name, {}, {}};
    const auto named = numbered_name(std::string_view(name).substr(0, name.size() - 3), file);
    if (!named) continue;  // the package's other files
    const auto why = bad_name(file,
                              "a migration written in Go, which only a program that contains it can run; write it as "
                              "SQL, or run your program under syzygy exec");
    migrations.push_back(only_known(file, *named, why.error()));
  }
  for (const SourceFile& file : listing.files) {
    const auto digits = file.name.find_first_not_of("0123456789");
    if (digits == 0 || file.name[digits] != '_') {
      note_skipped(options, file.path, "goose reads only names such as 00004_title.sql");
      continue;
    }
    auto named = SYZYGY_TRY(numbered_name(std::string_view(file.name).substr(0, file.name.size() - 4), file));
    migrations.push_back(read_or_only_known(file, named, [&] { return read_one(file, options, named); }));
  }
  return migrations;
}

}  // namespace

const Format kGoose{"goose", recognises_goose, read_goose};

}  // namespace syzygy::migration
