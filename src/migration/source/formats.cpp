#include "migration/source/formats.h"

#include <algorithm>

#include "base/join.h"
#include "base/name.h"
#include "base/sha384.h"
#include "base/text.h"
#include "migration/source/markers.h"
#include "migration/source/non_atomic.h"
#include "migration/sql/analysis.h"
#include "migration/sql/text/lexer.h"
#include "migration/sql/text/statements.h"

namespace syzygy::migration {

const std::vector<const Format*>& formats() {
  static const std::vector<const Format*> known = {&kDrizzle, &kSqlx,   &kGolangMigrate, &kRefinery, &kFlyway,
                                                   &kGoose,   &kDbmate, &kSqlMigrate,    &kTern,     &kNodePgMigrate,
                                                   &kPrisma,  &kDiesel, &kAtlas,         &kSupabase, &kPlain};
  return known;
}

bool wanted_beside(std::string_view name) {
  return std::ranges::any_of(formats(),
                             [&](const Format* format) { return format->wants != nullptr && format->wants(name); });
}

Migration only_known(const SourceFile& file, const NumberedName& named, const Error& why) {
  Migration migration;
  migration.id = StepId{named.number};
  migration.name = named.name;
  migration.script = file.name;
  migration.up.path = file.path.string();
  migration.up.cannot_run = why;
  migration.down = migration.up;
  return migration;
}

void note_skipped(const SourceOptions& options, const std::filesystem::path& file, std::string_view why) {
  if (options.notes == nullptr) return;
  options.notes->push_back(escape_controls(file.string()) + " is skipped: " + std::string(why));
}

std::unexpected<Error> bad_name(const SourceFile& file, std::string why) {
  const std::string shown =
      (file.path.parent_path() / ascii_excerpt(file.name.substr(file.name.rfind('/') + 1), kNameBytesMax)).string();
  return failure(ErrorCode::kInvalidArgument, "MIGRATIONS_BAD_NAME", shown + ": " + std::move(why), {{"path", shown}});
}

std::unexpected<Error> two_of_one_number(const std::string& id, std::string_view first, std::string_view second) {
  return failure(ErrorCode::kFailedPrecondition, "MIGRATIONS_TWO_OF_ONE_NUMBER",
                 "two migrations have the number " + id + ": " + std::string(first) + " and " + std::string(second) +
                     "; renumber the one that is not applied anywhere yet",
                 {{"path", std::string(first)}, {"other", std::string(second)}, {"id", id}});
}

Result<NumberedName> numbered_name(std::string_view stem, const SourceFile& file) {
  const auto digits = std::min(stem.find_first_not_of("0123456789"), stem.size());
  if (digits == 0) {
    return bad_name(file,
                    "the file name does not begin with a number; rename it to N_name.sql, or move it out of the "
                    "migrations directory");
  }
  if (digits < stem.size() && stem[digits] != '_' && stem[digits] != '-') {
    return bad_name(file,
                    "after the number must come _ or -, as in " + std::string(stem.substr(0, digits)) + "_name.sql");
  }
  return NumberedName{std::string(stem.substr(0, digits)),
                      digits < stem.size() ? std::string(stem.substr(digits + 1)) : std::string()};
}

NumberedName any_name(std::string_view stem) {
  const auto digits = std::min(stem.find_first_not_of("0123456789"), stem.size());
  if (digits == 0) return {std::string(trimmed(stem)), ""};
  std::string_view name = stem.substr(digits);
  if (name.starts_with('_') || name.starts_with('-')) name.remove_prefix(1);
  return {std::string(stem.substr(0, digits)), std::string(name)};
}

bool is_certain(const Format& format, const Listing& listing) {
  return format.certain == nullptr || format.certain(listing);
}

std::unexpected<Error> bad_line(std::string reason, const SourceFile& file, std::size_t line, const std::string& why) {
  const std::string shown = file.path.string();
  return failure(ErrorCode::kInvalidArgument, std::move(reason), shown + ":" + std::to_string(line) + ": " + why,
                 {{"path", shown}, {"line", std::to_string(line)}});
}

std::size_t first_statement_at(std::string_view text) {
  const auto first = Lexer(Dialect::kPostgres, text).next_visible();
  return first ? first->offset : std::string_view::npos;
}

std::vector<Line> lines_of(std::string_view text) {
  std::vector<Line> lines;
  std::size_t offset = 0;
  while (offset < text.size()) {
    const std::size_t end = std::min(text.find('\n', offset), text.size());
    lines.push_back({offset, lines.size() + 1, text.substr(offset, end - offset)});
    offset = end + 1;
  }
  return lines;
}

std::string_view trimmed(std::string_view text) { return trim(text, " \t\f\v"); }

Result<Migration> read_sections(const SourceFile& file, Dialect dialect, const NumberedName& named,
                                const Sections& sections) {
  const std::string path = file.path.string();
  const std::string_view text = sections.sorted_text ? *sections.sorted_text : file.text;
  const auto misplaced = [&](std::size_t line, const std::string& why) {
    return bad_line("MIGRATIONS_BAD_MARKER", file, line, why);
  };
  const auto no_syzygy_down = [&](const Marked& marked) {
    return misplaced(marked.down_line,
                     "-- syzygy:down is not allowed in " + std::string(sections.tool) + "'s format" +
                         (sections.down_directive.empty()
                              ? ", which has no down migrations; remove the marker and the statements below it"
                              : "; write " + std::string(sections.down_directive)));
  };
  Migration migration;
  migration.id = StepId{named.number};
  migration.name = named.name;
  migration.script = file.name;
  auto up = SYZYGY_TRY(read_markers(dialect, text.substr(0, sections.up_end), path, {sections.tool, 1}));
  if (up.down) return no_syzygy_down(up);
  migration.up = std::move(up.up);
  migration.up.no_transaction = migration.up.no_transaction || sections.up_no_transaction;
  migration.depends = up.depends;
  if (!sections.down_start) return migration;
  auto down =
      SYZYGY_TRY(read_markers(dialect, text.substr(*sections.down_start), path, {sections.tool, sections.down_line}));
  if (down.down) return no_syzygy_down(down);
  if (down.depends) {
    return misplaced(down.depends_line, "-- syzygy:depends belongs to the whole migration; write it above " +
                                            std::string(sections.down_directive));
  }
  migration.down = std::move(down.up);
  migration.down->no_transaction = migration.down->no_transaction || sections.down_no_transaction;
  return migration;
}

Result<std::vector<Migration>> read_each(const Listing& listing, const SourceOptions& options,
                                         const std::function<Result<Sections>(const SourceFile&)>& cut) {
  std::vector<Migration> migrations;
  for (const SourceFile& file : listing.files) {
    auto named = SYZYGY_TRY(numbered_name(std::string_view(file.name).substr(0, file.name.size() - 4), file));
    migrations.push_back(read_or_only_known(file, named, [&]() -> Result<Migration> {
      auto sections = SYZYGY_TRY(cut(file));
      return read_sections(file, options.dialect, named, sections);
    }));
  }
  return migrations;
}

std::string sqlx_sum(const SourceFile& file) { return std::string(kSqlxSum) + sha384_hex(file.raw()); }

Migration sqlx_migration(const NumberedName& named, const SourceFile& file, Marked marked) {
  Migration migration;
  migration.id = StepId{named.number};
  migration.name = named.name;
  migration.script = file.name;
  migration.checksum = sqlx_sum(file);
  migration.up = std::move(marked.up);
  migration.down = std::move(marked.down);
  migration.depends = std::move(marked.depends);
  return migration;
}

bool only_outside_transaction(Dialect dialect, const Script& script) {
  if (dialect != Dialect::kPostgres || !may_refuse_transaction(script.text)) return false;
  const auto statements = split_statements(dialect, script.text, script.path, script.first_line);
  if (!statements || statements->empty()) return false;
  return std::ranges::all_of(*statements, [&](const Statement& statement) {
    return analyze_statement(dialect, statement.text).in_transaction == InTransaction::kRefused;
  });
}

Result<const Format*> choose_format(const Listing& listing, const std::string& wanted) {
  std::string known;
  for (const Format* format : formats()) {
    if (wanted.empty() ? format->recognises(listing) : format->name == wanted) return format;
    append_item(known, ", ", format->name);
  }
  return failure(ErrorCode::kInvalidArgument, "MIGRATIONS_FORMAT",
                 "\"" + ascii_excerpt(wanted) + "\" is not a known migration format; use one of: " + known);
}

}  // namespace syzygy::migration
