// sql-migrate's directories: 20240131093000-name.sql with `-- +migrate Up`, `-- +migrate Down` (each with
// `notransaction` where it must not run in one) and `StatementBegin`/`StatementEnd`. Up and Down may be repeated, in
// any order.
#include <algorithm>
#include <sstream>

#include "base/name.h"
#include "migration/source/formats.h"

namespace syzygy::migration {
namespace {

// The words after "-- +migrate"; nullopt if the line is not a directive.
std::optional<std::vector<std::string>> sql_migrate_directive(std::string_view line) {
  constexpr std::string_view kKeyword = "+migrate";
  line = trimmed(line);
  if (!line.starts_with("--")) return std::nullopt;
  line = trimmed(line.substr(2));
  if (!line.starts_with(kKeyword)) return std::nullopt;
  std::istringstream rest{std::string(line.substr(kKeyword.size()))};
  std::vector<std::string> words;
  for (std::string word; rest >> word;) words.push_back(word);
  return words;
}

bool recognises_sql_migrate(const Listing& listing) {
  return std::ranges::any_of(listing.files, [](const SourceFile& file) {
    if (!file.text.contains("+migrate")) return false;
    return std::ranges::any_of(lines_of(file.text),
                               [](const Line& line) { return sql_migrate_directive(line.text).has_value(); });
  });
}

class SqlMigrateReader {
 public:
  explicit SqlMigrateReader(const SourceFile& file) : file_(file) {
    sections_.tool = "sql-migrate";
    sections_.down_directive = "-- +migrate Down";
    sections_.up_end = file.text.size();
  }

  Result<Sections> read() {
    const std::size_t first = first_statement_at(file_.text);
    std::size_t stray = 0;  // the first line of a statement outside any section
    for (const Line& line : lines_of(file_.text)) {
      if (const auto words = sql_migrate_directive(line.text)) {
        SYZYGY_TRY(apply(*words, line));
      } else if (up_line_ == 0 && !sections_.down_start && stray == 0 && line.after() > first) {
        stray = line.number;
      }
    }
    if (up_line_ == 0) {
      return bad(1,
                 "there is no -- +migrate Up in this file, but the directory is in sql-migrate format; add it above "
                 "the statements, or move the file elsewhere");
    }
    if (stray != 0) return bad(stray, "a statement appears before -- +migrate Up; put it below, or remove it");
    if (begin_line_ != 0)
      return bad(begin_line_,
                 "-- +migrate StatementBegin is never followed by its StatementEnd; add it after the statement");
    if (alternates_) sort_sections();
    return sections_;
  }

 private:
  [[nodiscard]] std::unexpected<Error> bad(std::size_t line, const std::string& why) const {
    return bad_line("MIGRATIONS_BAD_MARKER", file_, line, why);
  }

  Result<void> apply(const std::vector<std::string>& words, const Line& line) {
    const std::string name = words.empty() ? "" : words.front();
    const bool outside = std::ranges::find(words, "notransaction") != words.end();
    const bool begins = name == "StatementBegin";
    if (begins || name == "StatementEnd") {
      if (begins == (begin_line_ != 0)) {
        return bad(
            line.number,
            "-- +migrate " + name +
                " without the other of the pair StatementBegin, StatementEnd; put one of each around the statement");
      }
      begin_line_ = begins ? line.number : 0;
      return {};
    }
    if (name != "Up" && name != "Down") {
      return bad(line.number, "\"+migrate " + ascii_excerpt(name) +
                                  "\" is not a known sql-migrate directive; use one of Up, Down, StatementBegin and "
                                  "StatementEnd, in this spelling");
    }
    if (begin_line_ != 0)
      return bad(begin_line_,
                 "-- +migrate StatementBegin is not followed by its StatementEnd; add it after the statement");
    if (name == "Up") {
      alternates_ = alternates_ || sections_.down_start;
      up_line_ = line.number;
      sections_.up_no_transaction |= outside;
      return {};
    }
    sections_.down_no_transaction |= outside;
    if (sections_.down_start) return {};  // either directive may be repeated
    sections_.up_end = line.offset;
    sections_.down_start = std::min(line.after(), file_.text.size());
    sections_.down_line = line.number + 1;
    return {};
  }

  // The other direction's lines are left empty, so that line numbers stay right.
  void sort_sections() {
    std::string up;
    std::string down;
    bool in_down = false;
    for (const Line& line : lines_of(file_.text)) {
      const auto words = sql_migrate_directive(line.text).value_or(std::vector<std::string>{});
      if (!words.empty() && (words.front() == "Up" || words.front() == "Down")) in_down = words.front() == "Down";
      up.append(in_down ? "" : line.text).push_back('\n');
      if (line.number >= sections_.down_line) down.append(in_down ? line.text : "").push_back('\n');
    }
    sections_.down_start = sections_.up_end = up.size();
    sections_.sorted_text = up + down;
  }

  const SourceFile& file_;
  Sections sections_;
  bool alternates_ = false;  // an up section follows a down section
  std::size_t up_line_ = 0;
  std::size_t begin_line_ = 0;  // of the StatementBegin that is open
};

Result<std::vector<Migration>> read_sql_migrate(const Listing& listing, const SourceOptions& options) {
  auto migrations =
      SYZYGY_TRY(read_each(listing, options, [](const SourceFile& file) { return SqlMigrateReader(file).read(); }));
  std::ranges::sort(migrations, [](const Migration& a, const Migration& b) {
    const auto order = compare_ids(a.id.value, b.id.value);
    return order != 0 ? order < 0 : a.script < b.script;
  });
  return migrations;
}

}  // namespace

const Format kSqlMigrate{.name = "sql-migrate",
                         .recognises = recognises_sql_migrate,
                         .read = read_sql_migrate,
                         .order = Order::kOwn,
                         .shares_numbers = true,
                         .runs_late = true};

}  // namespace syzygy::migration
