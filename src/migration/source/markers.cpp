#include "migration/source/markers.h"

#include <algorithm>

#include "base/name.h"
#include "base/sha256.h"
#include "base/text.h"
#include "migration/source/directives.h"
#include "migration/source/formats.h"
#include "migration/source/shared_marker.h"
#include "migration/sql/text/lexer.h"

namespace syzygy::migration {
namespace {

std::vector<std::string_view> words(std::string_view text) {
  std::vector<std::string_view> found;
  while (true) {
    const auto start = text.find_first_not_of(" \t,");
    if (start == std::string_view::npos) return found;
    text.remove_prefix(start);
    const auto end = std::min(text.find_first_of(" \t,"), text.size());
    found.push_back(text.substr(0, end));
    text.remove_prefix(end);
  }
}

constexpr std::string_view kPrefix = "syzygy:";
constexpr std::string_view kAllowFilteredRows = "allow-filtered-rows";
constexpr std::string_view kNoCopy = "no-copy";

constexpr std::string_view kKnown =
    "the markers are: -- syzygy:stage pre_deploy|post_deploy, -- syzygy:no-transaction, -- syzygy:depends ID ...|none, "
    "-- syzygy:backfill [background], -- syzygy:allow-filtered-rows, -- syzygy:allow-shared, -- syzygy:no-copy, -- "
    "syzygy:down, -- "
    "syzygy:ignore RULE because "
    "REASON, -- syzygy:ignore-file RULE "
    "because REASON";

// Reads the markers of one file in order. `script_` is the current direction.
class MarkerReader {
 public:
  MarkerReader(Dialect dialect, std::string_view text, std::string_view path, const MarkerOptions& options)
      : dialect_(dialect), text_(text), path_(path), options_(options), line_(options.first_line) {}

  Result<Marked> read() {
    Lexer lexer(dialect_, text_);
    std::size_t counted = 0;
    std::size_t up_end = text_.size();
    std::size_t down_start = 0;
    std::size_t next_comment = 0;  // the next possible comment; scanning stops after the last
    while (auto token = lexer.next()) {
      if (!token->is_comment()) {
        if (heading_ && token->kind != LexemeKind::kSemicolon) return std::unexpected(*heading_);
        in_statements_ = true;
        if (next_comment < token->offset) {
          next_comment = std::min(text_.find("--", token->offset), text_.find("/*", token->offset));
        }
        if (next_comment == std::string_view::npos && !heading_) break;
        continue;
      }
      line_ += static_cast<std::size_t>(std::count(text_.begin() + static_cast<std::ptrdiff_t>(counted),
                                                   text_.begin() + static_cast<std::ptrdiff_t>(token->offset), '\n'));
      counted = token->offset;
      if (token->kind == LexemeKind::kBlockComment) {
        SYZYGY_TRY(check_block(token->text));
        continue;
      }
      if (token->kind != LexemeKind::kLineComment) continue;
      const std::string_view body = trimmed(token->text.substr(2));
      if (options_.sqlx && token->offset == 0 && body.starts_with("no-transaction")) script_->no_transaction = true;
      if (!body.starts_with(kPrefix)) {
        SYZYGY_TRY(check_remark(*token, body));
        continue;
      }
      const std::string_view marker = trimmed(body.substr(kPrefix.size()));
      const auto key_end = std::min(marker.find_first_of(" \t"), marker.size());
      const std::string_view key = marker.substr(0, key_end);
      const std::string_view value = trimmed(marker.substr(key_end));
      if (key == "down") {
        const std::size_t start = line_start(token->offset);
        if (!trimmed(text_.substr(start, token->offset - start)).empty())
          return bad("-- syzygy:down needs a line of its own; insert a line break before it");
        if (!value.empty()) return bad("-- syzygy:down takes no value; remove the text after it");
        if (marked_.down) {
          return bad("a second -- syzygy:down (the first is in line " + std::to_string(marked_.down_line) +
                     "); keep only one of them");
        }
        up_end = start;
        down_start = std::min(token->end() + 1, text_.size());
        marked_.down_line = line_;
        marked_.down.emplace();
        script_ = &*marked_.down;
      } else if (auto done = apply(key, value); !done) {
        return std::unexpected(done.error());
      }
    }
    SYZYGY_TRY(check_tool_step());
    finish(marked_.up, 0, up_end, options_.first_line);
    if (marked_.down) finish(*marked_.down, down_start, text_.size(), marked_.down_line + 1);
    return std::move(marked_);
  }

 private:
  std::unexpected<Error> bad(std::string why, std::string reason = "MIGRATIONS_BAD_MARKER") const {
    return failure(ErrorCode::kInvalidArgument, std::move(reason),
                   std::string(path_) + ":" + std::to_string(line_) + ": " + std::move(why),
                   {{"path", std::string(path_)}, {"line", std::to_string(line_)}});
  }

  // Rejects a line comment that is a misspelled marker or another tool's directive.
  Result<void> check_remark(const Lexeme& token, std::string_view body) {
    const std::string words = words_of_comment(token.text);
    const bool goes_on = remark_end_ != 0 && remark_end_ < token.offset &&
                         trimmed(text_.substr(remark_end_ + 1, token.offset - remark_end_ - 1)).empty();
    remark_end_ = words.empty() ? 0 : token.end();
    if (const auto ours = almost_ours(words); ours && (ours->certain || !goes_on)) return almost(token.text, *ours);
    const auto foreign = foreign_directive(words);
    if (!foreign) return {};
    const std::string shown = "\"" + escape_controls(token.text.substr(0, 60)) + "\"";
    if (foreign->only_a_heading) {
      if (in_statements_ && script_ == &marked_.up) {
        heading_ =
            bad(shown +
                " precedes statements that look like a down migration, but they would run as part of the up migration. "
                "Mark them as this directory's format requires (-- syzygy:down in plain files), or reword the comment")
                .error();
      }
      return {};
    }
    if (foreign->tool == options_.tool) return check_spelling(token, body, *foreign, shown);
    if (foreign->tool == "node-pg-migrate" && names_its_file(words)) return {};
    if (foreign->format.empty()) {
      return bad(shown + " is how " + std::string(foreign->tool) +
                     " marks a part of a file. Syzygy does not read its directories, and would run all parts; put the "
                     "down migration below -- syzygy:down, and remove this line",
                 "MIGRATIONS_FORMAT");
    }
    return bad(shown + " is a directive of " + std::string(foreign->tool) +
                   ", but this directory is read in another format, which would ignore it. Pass --format " +
                   std::string(foreign->format) + " if the directory is " + std::string(foreign->tool) +
                   "'s; otherwise remove the line",
               "MIGRATIONS_FORMAT");
  }

  // "-- Down migration" in 1_a.down.sql is an ordinary comment.
  [[nodiscard]] bool names_its_file(std::string_view words) const {
    const std::string ending = to_lower(words).contains("down") ? "down.sql" : "up.sql";
    return path_.ends_with("." + ending) || path_.ends_with("/" + ending);
  }

  // A directive of the directory's own tool must be spelled so that its reader recognised it.
  Result<void> check_spelling(const Lexeme& token, std::string_view body, const ForeignDirective& foreign,
                              const std::string& shown) const {
    const std::size_t start = line_start(token.offset);
    const bool alone = trimmed(text_.substr(start, token.offset - start)).empty();
    const bool spelled =
        body.starts_with(foreign.spelled) && (foreign.spelled.empty() || body.size() == foreign.spelled.size() ||
                                              body.substr(foreign.spelled.size()).find_first_of(" \t") == 0);
    if (foreign.spelled.empty() || (alone && spelled && (foreign.tool != "dbmate" || start == token.offset))) return {};
    // Within the up migration, a misspelled "Up" changes nothing.
    if (options_.first_line == 1 && in_statements_ && to_lower(body).ends_with(" up")) return {};
    return bad(shown + " is not what " + std::string(foreign.tool) +
               " recognises, so the statements below it would run immediately; write -- " +
               std::string(foreign.spelled) + ", in this spelling and at the beginning of a line");
  }

  Result<void> check_block(std::string_view comment) {
    const std::size_t first = line_;
    for (const Line& line : lines_of(comment)) {
      line_ = first + line.number - 1;
      const std::string words = words_of_comment(line.text);
      const auto ours = almost_ours(words);
      if (ours && (ours->certain || line.number == 1)) {
        return bad("a marker must be in a line comment of its own: -- " +
                   (ours->meant.empty() ? "syzygy:..." : escape_controls(ours->meant)) + ", not in /* */");
      }
      const auto foreign = foreign_directive(words);
      if (foreign && !foreign->only_a_heading && foreign->tool != "Atlas") {
        return bad("\"" + escape_controls(words) + "\" is a directive of " + std::string(foreign->tool) +
                       ", which counts in a line comment only; write it there, or remove it",
                   "MIGRATIONS_FORMAT");
      }
    }
    line_ = first;
    return {};
  }

  [[nodiscard]] std::unexpected<Error> almost(std::string_view comment, const AlmostOurs& ours) const {
    const std::string shown = "\"" + escape_controls(comment.substr(0, 60)) + "\"";
    if (!ours.meant.empty()) {
      return bad(shown + " looks like a misspelled marker and would be ignored; write -- " +
                 escape_controls(ours.meant));
    }
    return bad(shown + " begins with syzygy but is not a marker; " + std::string(kKnown) +
               ". If it is an ordinary comment, begin it with another word");
  }

  Result<void> apply(std::string_view key, std::string_view value) {
    if (key == "stage") {
      if (script_->stage)
        return bad("a second -- syzygy:stage (the first is in line " + std::to_string(script_->stage_line) +
                   "); keep only one of them");
      if (value == "pre_deploy" || value == "pre-deploy") {
        script_->stage = Stage::kPreDeploy;
      } else if (value == "post_deploy" || value == "post-deploy") {
        script_->stage = Stage::kPostDeploy;
      } else {
        return bad("\"" + ascii_excerpt(value) +
                   "\" is not a stage; write -- syzygy:stage pre_deploy or -- syzygy:stage post_deploy");
      }
      script_->stage_line = line_;
      return {};
    }
    if (key == "no-transaction") {
      if (!value.empty()) return bad("-- syzygy:no-transaction takes no value; remove the text after it");
      script_->no_transaction = true;
      return {};
    }
    if (key == kAllowFilteredRows || key == kAllowSharedMarker || key == kNoCopy) {  // read by has_marker()
      if (!value.empty()) return bad("-- syzygy:" + std::string(key) + " takes no value; remove the text after it");
      return {};
    }
    if (key == "backfill") {
      if (script_->backfill) return bad("a second -- syzygy:backfill; give each backfill a migration of its own");
      auto marker = read_backfill_marker(dialect_, value);
      if (!marker) return bad(std::move(marker.error()));
      script_->backfill = std::move(*marker);
      return {};
    }
    if (key == "depends") {
      if (script_ != &marked_.up)
        return bad("-- syzygy:depends belongs to the whole migration; write it above -- syzygy:down");
      if (marked_.depends) {
        return bad("a second -- syzygy:depends (the first is in line " + std::to_string(marked_.depends_line) +
                   "); name all of them in one");
      }
      const auto named = words(value);
      if (named.empty())
        return bad("-- syzygy:depends needs the ids it depends on, or none; for example, -- syzygy:depends 0041");
      marked_.depends.emplace();
      marked_.depends_line = line_;
      if (named.size() == 1 && named.front() == "none") return {};
      for (const auto& id : named) {
        if (id == "none") return bad("-- syzygy:depends takes either ids or none, not both; remove none or the ids");
        marked_.depends->emplace_back(std::string(id));
      }
      return {};
    }
    if (key == "captured" || key == "record" || key == "tool") return apply_captured(key, value);
    // The linter reads these itself. A mistake in one is a finding, and does not block the migration.
    if (key == "ignore" || key == "ignore-file") return {};
    const auto almost = almost_ours("syzygy:" + std::string(key) + " " + std::string(value));
    return bad("unknown marker \"syzygy:" + ascii_excerpt(key) + "\"; " +
               (almost && !almost->meant.empty() ? "write -- " + escape_controls(almost->meant) + "; " : "") +
               std::string(kKnown));
  }

  Result<void> apply_captured(std::string_view key, std::string_view value) {
    if (script_ != &marked_.up) {
      return bad("-- syzygy:" + std::string(key) + " belongs to the up migration; write it above -- syzygy:down");
    }
    Captured& captured = script_->captured;
    if (key == "captured") {
      captured.digest = value;
    } else if (key == "tool") {
      captured.tool_reason = value;
      tool_line_ = line_;
    } else {
      auto record = read_record_marker(value);
      if (!record) return bad(std::move(record.error()));
      captured.records.push_back(std::move(*record));
    }
    return {};
  }

  Result<void> check_tool_step() {
    const Script& up = marked_.up;
    if (!up.captured.tool_reason) return {};
    line_ = tool_line_;
    if (up.backfill) return bad("a backfill is SQL that Syzygy runs; remove -- syzygy:tool or -- syzygy:backfill");
    if (up.captured.records.size() == 1) return {};
    return bad("-- syzygy:tool needs exactly one -- syzygy:record, which names the migration; capture it again");
  }

  [[nodiscard]] std::size_t line_start(std::size_t offset) const {
    const auto before = offset == 0 ? std::string_view::npos : text_.rfind('\n', offset - 1);
    return before == std::string_view::npos ? 0 : before + 1;
  }

  void finish(Script& script, std::size_t start, std::size_t end, std::size_t first_line) const {
    script.text = text_.substr(start, end - start);
    script.content = sha256_hex(script.text);
    script.path = path_;
    script.first_line = first_line;
  }

  Dialect dialect_;
  std::string_view text_;
  std::string_view path_;
  MarkerOptions options_;
  std::size_t line_ = 1;
  std::size_t tool_line_ = 0;
  Marked marked_;
  Script* script_ = &marked_.up;
  bool in_statements_ = false;    // a statement has begun
  std::size_t remark_end_ = 0;    // the end of the last ordinary line comment
  std::optional<Error> heading_;  // "-- Down" was read, and is an error if a statement follows
};

bool has_marker(const Script& script, std::string_view key) {
  if (!script.text.contains(key)) return false;
  Lexer lexer(Dialect::kPostgres, script.text);
  while (const auto token = lexer.next()) {
    const std::string_view body = token->kind == LexemeKind::kLineComment ? trimmed(token->text.substr(2)) : "";
    if (body.starts_with(kPrefix) && trimmed(body.substr(kPrefix.size())) == key) return true;
  }
  return false;
}

}  // namespace

Result<Marked> read_markers(Dialect dialect, std::string_view text, std::string_view path,
                            const MarkerOptions& options) {
  return MarkerReader(dialect, text, path, options).read();
}

bool allows_filtered_rows(const Script& script) { return has_marker(script, kAllowFilteredRows); }
bool allows_shared(const Script& script) { return has_marker(script, kAllowSharedMarker); }
bool forbids_copies(const Script& script) { return has_marker(script, kNoCopy); }

Marked or_cannot_run(Result<Marked> read, std::string_view path) {
  if (read) return std::move(*read);
  Marked marked;
  marked.up.path = path;
  marked.up.cannot_run = std::move(read.error());
  return marked;
}

}  // namespace syzygy::migration
