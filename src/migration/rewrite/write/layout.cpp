#include "migration/rewrite/write/layout.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/text_decoding.h"
#include "migration/plan/footprint.h"
#include "migration/rewrite/choose/chunks.h"
#include "migration/rewrite/sql/bridge.h"
#include "migration/rewrite/write/lineage.h"
#include "migration/schema/replay.h"
#include "migration/source/drizzle.h"
#include "migration/source/markers.h"
#include "migration/source/shared_marker.h"
#include "migration/sql/generated/split_output.h"

namespace syzygy::migration {
namespace {

// --- numbers
// ---------------------------------------------------------------------------------------------------------------

// Checks that the parts after the first can run after all later migrations.
Result<void> check_moved(Dialect dialect, const std::vector<Migration>& migrations, const Migration& migration,
                         const std::vector<SplitPart>& parts) {
  Schema schema;
  const auto footprint = [&](const Migration& of, const std::string& text) {
    const auto statements = split_statements(dialect, text, of.up.path);
    if (!statements) return Footprint{.opaque = "cannot be read", .needs = {}, .changes = {}};
    const std::vector<Analysis> analyses = analyses_of(dialect, *statements, schema, of.schema);
    Footprint its = file_footprint_of(dialect, *statements, analyses, schema, FootprintDetail::kRows);
    for (const Analysis& analysis : analyses) schema.apply(analysis);
    return its;
  };
  for (const Migration* one = migrations.data(); one != &migration; ++one)
    replay(dialect, statements_of(dialect, one->up), schema, one->schema);
  Footprints moved;
  for (std::size_t i = 0; i < parts.size(); ++i) {
    const Footprint its = footprint(migration, parts[i].up);
    if (i > 0) moved.add(i, its);
  }
  for (const Migration* later = &migration + 1; later < migrations.data() + migrations.size(); ++later) {
    const auto tie = moved.find(footprint(*later, later->up.text));
    if (!tie) continue;
    return failure(
        ErrorCode::kFailedPrecondition, "SPLIT_NO_NUMBER",
        migration.up.path + ": there are no free numbers for the new files between " + migration.id.value + " and " +
            (&migration + 1)->id.value + ", and at the end of the directory they would follow " + later->up.path +
            ", which must run after them (" + tie->why +
            "). If the later migrations are not applied anywhere yet, give them higher numbers and split again",
        {{"file", migration.up.path}, {"later", later->up.path}});
  }
  return {};
}

Result<std::vector<std::string>> free_numbers(const Listing& listing, const Format& format, Dialect dialect,
                                              const std::vector<Migration>& migrations, const Migration& migration,
                                              const std::vector<SplitPart>& parts) {
  const std::size_t count = parts.size() - 1;
  std::vector<std::string> numbers;
  if (count == 0) return numbers;
  const Migration* const end = migrations.data() + migrations.size();
  const Migration* next = std::find_if(&migration + 1, end, [](const Migration& one) { return !one.repeatable; });
  // Fills `numbers`, and returns whether they are unused and run in that order between `after` and `before`.
  const auto follow = [&](std::string after, std::string number, const Migration* before) {
    numbers.clear();
    for (; numbers.size() < count; after = std::exchange(number, next_version(number))) {
      if (!runs_before(format, after, number) || find_migration(migrations, StepId{number}) != nullptr) return false;
      numbers.push_back(number);
    }
    return before == end || runs_before(format, after, before->id.value);
  };
  if (next != end) {
    // Drizzle's journal has no room between two entries.
    if (const std::string own = version_of(migration); !own.empty() && &format != &kDrizzle) {
      if (&format == &kFlyway && follow(own, own + ".1", next)) return numbers;
      if (follow(own, next_version(own), next)) return numbers;
    }
    SYZYGY_TRY(check_moved(dialect, migrations, migration, parts));
  }
  const auto last = SYZYGY_TRY(last_version(listing, format, migrations));
  if (follow(last, last.empty() ? "0000" : next_version(last), end)) return numbers;
  return failure(ErrorCode::kFailedPrecondition, "SPLIT_NO_NUMBER",
                 migration.up.path + ": the numbers after " + last +
                     " would not run in order; give the migration a number with more digits, and split again",
                 {{"file", migration.up.path}});
}

// --- texts
// -----------------------------------------------------------------------------------------------------------------

std::string depends_marker(const Migration& migration, const std::vector<std::string>& earlier) {
  if (!migration.depends) return {};
  std::string ids;
  for (const StepId& id : *migration.depends) ids += " " + id.value;
  for (const std::string& id : earlier) ids += " " + id;
  return "-- syzygy:depends" + (ids.empty() ? " none" : ids) + "\n";
}
constexpr std::string_view kOutside = "-- syzygy:no-transaction\n";

// goose and sql-migrate split at semicolons unless a statement's start and end are marked.
std::string with_brackets(Dialect dialect, const std::string& text, const std::string& prefix) {
  const auto statements = split_statements(dialect, text, "");
  if (!statements) return text;
  const Chunks chunks = cut_chunks(dialect, text, *statements);
  std::string bracketed = chunks.header;
  for (std::size_t i = 0; i < statements->size(); ++i) {
    const Chunk& chunk = chunks.statements[i];
    const bool inner = (*statements)[i].text.contains(';');
    bracketed +=
        inner ? chunk.before + prefix + "StatementBegin\n" + ended(chunk.body + chunk.after) + prefix + "StatementEnd\n"
              : chunk.text();
  }
  return bracketed + chunks.rest;
}

// Drizzle sends the text between two breakpoints as one query, which SQLite limits to one statement.
std::string with_breakpoints(Dialect dialect, std::string text) {
  for (auto at = text.find(kDrizzleBreakpoint); at != std::string::npos; at = text.find(kDrizzleBreakpoint, at)) {
    const bool whole_line = (at == 0 || text[at - 1] == '\n') && text[at + kDrizzleBreakpoint.size()] == '\n';
    text.erase(at, kDrizzleBreakpoint.size() + (whole_line ? 1 : 0));
  }
  const auto statements = split_statements(dialect, text, "");
  if (!statements) return text;
  const Chunks chunks = cut_chunks(dialect, text, *statements);
  std::string separated = chunks.header;
  for (const Chunk& chunk : chunks.statements) {
    if (&chunk != &chunks.statements.front())
      separated = ended(std::move(separated)) + std::string(kDrizzleBreakpoint) + "\n";
    separated += chunk.text();
  }
  return separated + chunks.rest;
}

class Layout {
 public:
  Layout(const Listing& listing, const Format& format, Dialect dialect, const std::vector<Migration>& migrations,
         const Migration& migration, const SplitResult& split)
      : listing_(listing),
        format_(format),
        dialect_(dialect),
        migrations_(migrations),
        migration_(migration),
        split_(split) {}

  Result<std::vector<LaidFile>> files() {
    auto numbers = SYZYGY_TRY(free_numbers(listing_, format_, dialect_, migrations_, migration_, parts_));
    numbers.insert(numbers.begin(), migration_.id.value);
    const SourceFile* up = file_of(migration_.up.path);
    if (up == nullptr) {
      return failure(ErrorCode::kFailedPrecondition, "SPLIT_NO_NUMBER",
                     migration_.up.path + ": the file is no longer in the directory; rerun the command");
    }
    const bool down_apart = migration_.down && migration_.down->path != migration_.up.path;
    const bool by_author = origin_of(dialect_, migration_.up.text) == FileOrigin::kAuthor;
    const std::string lineage = by_author ? lineage_comment(migration_.up.content, numbers) : "";
    const std::vector<std::string> inherited = inherited_markers();
    std::vector<std::string> earlier;
    for (std::size_t i = 0; i < parts_.size(); ++i) {
      const SplitPart& part = parts_[i];
      const std::string title = file_name_for(part.purposes);
      const std::string name = i == 0 ? up->name : renamed(up->name, numbers[i], title);
      std::string header = header_of(part, split_, i == 0 ? lineage : "") + depends_marker(migration_, earlier);
      for (const std::string& marker : inherited) {
        if (!part.up.contains(marker)) header += marker + "\n";
      }
      add(name, up_text(part, header, !down_apart && migration_.down.has_value()), i == 0 ? up : nullptr, *up);
      if (&format_ == &kFlyway) add_settings(*up, name, part.no_transaction);
      if (down_apart) add_down(i, numbers[i], title);
      earlier.push_back(numbers[i]);
    }
    SYZYGY_TRY(add_index(listing_, format_, dialect_, Instant{}, files_));
    return std::move(files_);
  }

 private:
  // The markers that every part needs.
  [[nodiscard]] std::vector<std::string> inherited_markers() const {
    std::vector<std::string> markers;
    if (dialect_ != Dialect::kPostgres) return markers;
    if (allows_filtered_rows(migration_.up)) markers.emplace_back("-- syzygy:allow-filtered-rows");
    if (allows_shared(migration_.up)) markers.emplace_back("-- syzygy:allow-shared");
    if (forbids_copies(migration_.up)) markers.emplace_back("-- syzygy:no-copy");
    return markers;
  }

  // For a format that keeps the down migration in a file of its own.
  void add_down(std::size_t index, const std::string& number, const std::string& title) {
    const SourceFile* down = file_of(migration_.down->path);
    const std::string name = index == 0 ? down->name : renamed(down->name, number, title);
    add(name, down_text(parts_[index]), index == 0 ? down : nullptr, *down);
    if (&format_ == &kFlyway) add_settings(*down, name, parts_[index].down_no_transaction);
  }

  [[nodiscard]] const SourceFile* file_of(const std::string& path) const {
    const auto found =
        std::ranges::find_if(listing_.files, [&](const SourceFile& file) { return file.path.string() == path; });
    return found == listing_.files.end() ? nullptr : &*found;
  }

  // "0007_contact.up.sql" -> "0008_drop_users_email.up.sql"
  [[nodiscard]] std::string renamed(const std::string& name, const std::string& number,
                                    const std::string& title) const {
    const bool prefixed = &format_ == &kFlyway || &format_ == &kRefinery;
    if (!prefixed && name.contains('/')) {  // the folder has the number: "20240131093000_a/migration.sql"
      return number + "_" + title + name.substr(name.find('/'));
    }
    const auto slash = name.find_last_of('/') + 1;  // 0 where there is none
    const std::string base = name.substr(slash);
    std::string_view extension = ".sql";
    for (const std::string_view longer : {".up.sql", ".down.sql"}) {
      if (base.ends_with(longer)) extension = longer;
    }
    const bool hyphen = base.substr(base.find_first_not_of("0123456789")).starts_with('-');
    const std::string lead = prefixed ? base.front() + number + "__" : number + (hyphen ? "-" : "_");
    return name.substr(0, slash) + lead + title + base.substr(base.size() - extension.size());
  }

  [[nodiscard]] std::string up_text(const SplitPart& part, const std::string& header, bool with_down) const {
    const Section up{delimited(ended(part.up)), part.no_transaction, header};
    if (!with_down) return migration_text(format_.name, up, std::nullopt);
    return migration_text(format_.name, up, Section{delimited(part.down), part.down_no_transaction});
  }

  // With the marks by which the tool finds the ends of the statements.
  [[nodiscard]] std::string delimited(const std::string& sql) const {
    if (&format_ == &kGoose) return with_brackets(dialect_, sql, "-- +goose ");
    if (&format_ == &kSqlMigrate) return with_brackets(dialect_, sql, "-- +migrate ");
    return &format_ == &kDrizzle ? with_breakpoints(dialect_, sql) : sql;
  }

  [[nodiscard]] std::string down_text(const SplitPart& part) const {
    const std::string outside(part.down_no_transaction && &format_ != &kFlyway ? kOutside : "");
    return outside + (part.down.empty() ? "-- Nothing to revert.\n" : part.down);
  }

  // Keeps the original's line endings, and its byte order mark in the file that replaces it.
  void add(const std::string& name, const std::string& text, const SourceFile* replaced, const SourceFile& like) {
    std::string bytes;
    if (replaced != nullptr && like.raw().starts_with(kByteOrderMark)) bytes = kByteOrderMark;
    const bool crlf = like.raw().contains("\r\n");
    for (const char c : text) {
      if (c == '\n' && crlf) bytes.push_back('\r');
      bytes.push_back(c);
    }
    if (replaced != nullptr && replaced->raw() == bytes) return;
    files_.push_back({name, std::move(bytes), replaced != nullptr, replaced == nullptr ? "" : replaced->raw()});
  }

  // Writes NAME.sql.conf if it would not be empty.
  void add_settings(const SourceFile& like, const std::string& name, bool outside) {
    const auto old = listing_.others.find(like.name + ".conf");
    std::string text;
    bool said = false;
    if (old != listing_.others.end()) {
      for (const Line& line : lines_of(old->second)) {
        const bool mode = trimmed(line.text).starts_with("executeInTransaction");
        if (!mode) text += std::string(line.text) + "\n";
        said = said || mode;
      }
    }
    if (outside) text += "executeInTransaction=false\n";
    if (!outside && said && name == like.name) text += "executeInTransaction=true\n";
    const auto there = listing_.others.find(name + ".conf");
    const bool replaces = there != listing_.others.end();
    if (text.empty() || (replaces && there->second == text)) return;
    files_.push_back({name + ".conf", text, replaces, replaces ? there->second : ""});
  }

  const Listing& listing_;
  const Format& format_;
  Dialect dialect_;
  const std::vector<Migration>& migrations_;
  const Migration& migration_;
  const SplitResult& split_;
  const std::vector<SplitPart>& parts_ = split_.parts;
  std::vector<LaidFile> files_;
};

}  // namespace

// Stored format: the origin is a plain comment, not a directive. origin_of() reads it.
std::string header_of(const SplitPart& part, const SplitResult& split, const std::string& lineage) {
  const std::optional<Stage> answer = part.answered ? part.stage : split.answer;
  return as_comment(sentence_for(part.purposes)) + "-- Generated by syzygy split" +
         (answer ? " --stage " + std::string(to_string(*answer)) : "") + ".\n" + lineage + "-- syzygy:stage " +
         std::string(to_string(part.stage)) + "\n";
}

// Their tools have no way to run a file of SQL outside a transaction, or need one that is not written here.
bool tool_can_run(const Format& format, const SplitResult& split) {
  const bool uses_transaction = &format == &kDrizzle || &format == &kNodePgMigrate || &format == &kRefinery ||
                                &format == &kDiesel || &format == &kSupabase || &format == &kSqlx;
  return !uses_transaction || std::ranges::none_of(split.parts, &SplitPart::no_transaction);
}

Result<std::vector<LaidFile>> lay_out(const Listing& listing, std::string_view format, Dialect dialect,
                                      const std::vector<Migration>& migrations, const Migration& migration,
                                      const SplitResult& split) {
  const auto chosen = SYZYGY_TRY(choose_format(listing, std::string(format)));
  return Layout(listing, *chosen, dialect, migrations, migration, split).files();
}

}  // namespace syzygy::migration
