// Migration files and directories: text, markers, statements, their meaning, all formats, the plan, the linter.
#include <algorithm>
#include <array>
#include <charconv>
#include <ranges>

#include "base/name.h"
#include "base/sha256.h"
#include "migration/plan/plan.h"
#include "migration/rules/drops/drop_rule.h"
#include "migration/rules/linter/linter.h"
#include "migration/rules/rule.h"
#include "migration/source/drizzle.h"
#include "migration/source/formats.h"
#include "migration/source/markers.h"
#include "migration/source/order.h"
#include "migration/source/source.h"
#include "migration/source/steps.h"
#include "migration/source/steps_folding.h"
#include "migration/source/text.h"
#include "migration/sql/analysis.h"
#include "migration/sql/editing/existence_tests.h"
#include "migration/sql/postgres/conditions.h"
#include "migration/sql/text/lexer.h"
#include "migration/sql/text/statements.h"
#include "migration/sql/uses/row_writes.h"
#include "migration/sql/uses/table_copy.h"
#include "migration/stage/stage.h"
#include "migration/stage/transaction.h"
#include "target.h"

namespace syzygy::fuzz {
namespace {

constexpr std::string_view kFile = "migrations/0001_fuzz.sql";

migration::Dialect dialect_of(std::uint8_t choice) {
  return (choice & 1U) == 0 ? migration::Dialect::kPostgres : migration::Dialect::kSqlite;
}

std::size_t line_of(std::string_view text, std::size_t offset) {
  return 1 + static_cast<std::size_t>(std::ranges::count(text.substr(0, offset), '\n'));
}

// An error about a file names it, and a line that the file has.
void require_placed(const Error& error, std::string_view file, std::string_view text) {
  require_well_said(error);
  require(error.message.contains(file), "an error names its file", error.message);
  const auto line = error.metadata.find("line");
  if (line == error.metadata.end()) return;
  std::size_t number = 0;
  std::from_chars(line->second.data(), line->second.data() + line->second.size(), number);
  require(number <= line_of(text, text.size()), "an error names a line that the file has", error.message);
}

void only_comments(migration::Dialect dialect, std::string_view gap) {
  migration::Lexer lexer(dialect, gap);
  while (const auto token = lexer.next_visible()) {
    require(token->kind == migration::LexemeKind::kSemicolon, "nothing but comments is left out between statements",
            gap);
  }
}

// A directory's files, as one text: "=== NAME" begins each.
migration::Listing listing_of(std::string_view text, bool deep) {
  migration::Listing listing;
  listing.path = "migrations";
  while (!text.empty()) {
    const auto line_end = std::min(text.find('\n'), text.size());
    const std::string_view line = text.substr(0, line_end);
    text.remove_prefix(std::min(line_end + 1, text.size()));
    if (!line.starts_with("=== ")) continue;
    const auto next = text.starts_with("=== ") ? 0 : text.find("\n=== ");
    const std::string_view content = text.substr(0, next == 0 || next == std::string_view::npos ? next : next + 1);
    text.remove_prefix(std::min(content.size(), text.size()));
    const std::string name(line.substr(4));
    // What the real lister refuses before any reader sees it.
    if (!check_name("migration file", name) || name.starts_with('/') ||
        (name.contains('/') && !deep && name != migration::kDrizzleJournal))
      continue;
    if (!name.ends_with(".sql")) {
      listing.others.emplace(name, migration::wanted_beside(name) ? std::string(content) : std::string());
      continue;
    }
    auto clean = migration::clean_text(std::string(content), name);
    if (!clean) {
      require_placed(clean.error(), name, content);
      continue;
    }
    if (std::ranges::find(listing.files, name, &migration::SourceFile::name) != listing.files.end()) continue;
    migration::SourceFile file{name, listing.path / name, std::move(*clean), {}};
    if (file.text != content) file.bytes = content;
    listing.files.push_back(std::move(file));
  }
  std::ranges::sort(listing.files, {}, &migration::SourceFile::name);
  return listing;
}

// A directory out of an input, whatever comes of it: three bytes of choices, then its files.
struct Directory {
  migration::SourceOptions options;
  migration::Listing listing;
  std::uint8_t choice = 0;
};
Directory directory_of(std::string_view input) {
  Choices choices(input);
  Directory directory;
  directory.options.dialect = dialect_of(choices.byte());
  const std::size_t chosen = choices.byte() % (migration::formats().size() + 1);  // 0: it is to be recognised
  const migration::Format* format = chosen == 0 ? nullptr : migration::formats()[chosen - 1];
  if (format != nullptr) directory.options.format = format->name;
  directory.choice = choices.byte();
  const bool deep = format == nullptr ? (directory.choice & 8U) != 0 : format->folders;
  directory.listing = listing_of(choices.rest(), deep);
  return directory;
}

// A migration's, or that of a file beside one, such as Flyway's .sql.conf.
const std::string* text_of(const migration::Listing& listing, const std::string& path) {
  for (const migration::SourceFile& file : listing.files) {
    if (file.path.string() == path) return &file.text;
  }
  for (const auto& [name, text] : listing.others) {
    if ((listing.path / name).string() == path) return &text;
  }
  return nullptr;
}

void require_one_of(const migration::Script& script, const migration::Listing& listing) {
  if (script.cannot_run) {
    require(script.text.empty() && script.content.empty(), "what cannot run has no text", script.text);
    return require_well_said(*script.cannot_run);
  }
  const auto file = std::ranges::find_if(
      listing.files, [&](const migration::SourceFile& f) { return f.path.string() == script.path; });
  require(file != listing.files.end(), "a script comes from a file", script.path);
  if (script.content != sha256_hex(script.text)) {
    require(file->text.contains('$') || file->text.contains(migration::kDrizzleBreakpoint),
            "a script's checksum is that of its text, unless something was filled in");
    return;
  }
  require(file->text.contains(script.text), "a script is a part of its file", script.text);
  require(script.first_line <= line_of(file->text, file->text.size()) + 1, "a script begins in its file");
}

}  // namespace

SYZYGY_FUZZ_TARGET(migration_text) {
  const auto text = migration::clean_text(std::string(input), kFile);
  if (!text) return require_placed(text.error(), kFile, input);
  require(is_utf8(*text) && text->find_first_of(std::string_view("\0\r", 2)) == std::string::npos,
          "clean text is UTF-8 without NUL and CR", *text);
  const auto again = migration::clean_text(*text, kFile);
  // A second BOM is a character of the text, and would be taken for the first one.
  require(text->starts_with("\xEF\xBB\xBF") || (again && *again == *text), "clean text is left as it is", *text);
}

SYZYGY_FUZZ_TARGET(statements) {
  Choices choices(input);
  const migration::Dialect dialect = dialect_of(choices.byte());
  const std::string_view text = choices.rest();
  const auto statements = migration::split_statements(dialect, text, kFile);
  // Files are UTF-8 by then (clean_text); other bytes must do no harm, and are not shown to anybody.
  if (!statements && is_utf8(text)) require_placed(statements.error(), kFile, text);
  if (!statements) return;
  std::size_t end = 0;
  bool after_copy = false;  // its rows follow it
  for (const migration::Statement& statement : *statements) {
    require(!statement.text.empty() && statement.offset >= end, "statements follow each other", statement.text);
    require(text.substr(statement.offset).starts_with(statement.text), "a statement stands where it says");
    require(statement.place.line == line_of(text, statement.offset), "a statement's line is right", statement.text);
    if (!after_copy) only_comments(dialect, text.substr(end, statement.offset - end));
    after_copy = !statement.runs_as.empty();
    end = statement.offset + statement.text.size();
    const auto alone = migration::split_statements(dialect, statement.sql(), kFile);
    require(alone && alone->size() == 1 && alone->front().text == statement.sql(), "a statement is one statement",
            statement.text);
    const std::string shown = migration::excerpt(dialect, statement.text);
    require(shown.size() <= 83, "an excerpt is short", shown);
    if (is_utf8(statement.text)) require_shown(shown, "an excerpt");
  }
  if (!after_copy) only_comments(dialect, text.substr(end));
}

SYZYGY_FUZZ_TARGET(meaning) {
  Choices choices(input);
  const migration::Dialect dialect = dialect_of(choices.byte());
  const std::string_view text = choices.rest();
  const migration::Analysis meaning = migration::analyze_statement(dialect, text);
  require(meaning.stopped_at <= text.size(), "the grammar stops in the statement", text);
  for (const migration::Action& action : meaning.actions) {
    require(migration::offset_of(dialect, text, action) <= text.size(), "an action stands in its statement", text);
    (void)migration::describe(action.object);
  }
  for (const auto& group : migration::read_guarded_block(text).value_or(std::vector<migration::GuardedStatements>{})) {
    require(!group.statements.empty() && (group.ignores_duplicate || !group.tests.empty()),
            "a guard has a condition and a statement", text);
  }
  if (const auto copy = migration::read_table_copy(text))
    require(!copy->source.name.empty(), "a copy has a source", text);
  require(migration::analyze_statement(dialect, text) == meaning, "a statement means the same when it is read again",
          text);
}

SYZYGY_FUZZ_TARGET(row_writes) {
  Choices choices(input);
  const migration::Dialect dialect = dialect_of(choices.byte());
  const std::string_view text = choices.rest();
  const migration::RowWrites found = migration::row_writes_of(dialect, text);
  for (const migration::RowWrite& write : found.writes) {
    const bool has_column =
        write.kind == migration::RowWrite::Kind::kUpdate || write.kind == migration::RowWrite::Kind::kConvert;
    require(has_column || write.column.empty(), "only an UPDATE or a conversion writes one column", text);
  }
  for (const auto& [name, definition] : found.definitions) {
    require(definition.body.size() <= text.size(), "a body is part of its definition", text);
    (void)migration::row_writes_of_body(dialect, definition.body);
  }
}

// Two conditions, a line each, as CHECKs.
SYZYGY_FUZZ_TARGET(conditions) {
  const auto line_end = std::min(input.find('\n'), input.size());
  const std::string_view one = input.substr(0, line_end);
  const std::string_view other = input.substr(std::min(line_end + 1, input.size()));
  // Not only what condition_text() gives: a text may come from a catalogue of another version.
  (void)migration::implies(std::string(one), std::string(other));
  const auto text_of = [](std::string_view condition) {
    const migration::Analysis meaning = migration::analyze_statement(
        migration::Dialect::kPostgres, "ALTER TABLE t ADD CHECK (" + std::string(condition) + "\n)");
    return meaning.actions.size() == 1 && meaning.actions.front().is<migration::op::Constraint>()
               ? meaning.actions.front().get<migration::op::Constraint>().check
               : std::string();
  };
  const std::string stands = text_of(one);
  const std::string wanted = text_of(other);
  if (stands.empty()) return require(!migration::implies(stands, wanted), "what is not known implies nothing", one);
  require(migration::implies(stands, stands), "a condition implies itself", one);
  require(stands == text_of("\n (" + std::string(one) + "\n)"), "a condition is the same however it is laid out", one);
  if (!migration::implies(stands, wanted)) return;
  // What lets in no more than `stands` passes `wanted` as well.
  const std::string stricter = text_of("(" + std::string(one) + "\n) AND zzz");
  const bool compared = stricter.size() < 2'000 && wanted.size() < 2'000;  // beyond, it may not be told
  require(!compared || migration::implies(stricter, wanted), "a stricter condition implies the same", input);
}

SYZYGY_FUZZ_TARGET(markers) {
  Choices choices(input);
  const migration::Dialect dialect = dialect_of(choices.byte());
  const std::string_view text = choices.rest();
  if (!is_utf8(text) || text.find_first_of(std::string_view("\0\r", 2)) != std::string_view::npos) return;
  const auto marked = migration::read_markers(dialect, text, kFile);
  if (!marked) return require_placed(marked.error(), kFile, text);
  require(text.starts_with(marked->up.text), "the way up is the beginning of the file");
  if (!marked->down) {
    require(marked->up.text == text, "without a way down, the file is the way up");
    return;
  }
  require(text.ends_with(marked->down->text), "the way down is the end of the file");
  const auto between =
      text.substr(marked->up.text.size(), text.size() - marked->up.text.size() - marked->down->text.size());
  require(between.contains("syzygy:") && std::ranges::count(between, '\n') <= 1, "one line is between them", between);
  require(marked->down->first_line == line_of(text, marked->up.text.size()) + 1, "the way down begins in its line");
}

SYZYGY_FUZZ_TARGET(steps_file) {
  migration::Migration original;
  original.up.content = migration::source_of_steps(input);
  const auto read = [&](std::string_view bytes) {
    return migration::read_steps_file(migration::Dialect::kPostgres, std::string(bytes), "a.steps", original);
  };
  const migration::StepsFile file = read(input);
  require(file.steps.empty() == file.refusal.has_value(), "a steps file has steps, or says why not", input);
  if (file.refusal) return;
  for (std::size_t number = 1; const migration::GeneratedStep& step : file.steps) {
    const auto checksum = migration::read_step_checksum(step.up.content);
    require(checksum && checksum->number == number++ && checksum->count == file.steps.size(),
            "the checksum of a step gives its place", input);
    const auto lines = static_cast<std::size_t>(std::ranges::count(step.up.text, '\n'));
    require(!step.up.work || (step.up.lines.size() == lines && std::ranges::is_sorted(step.up.lines)),
            "each line of a step has its place in the file", input);
  }
}

SYZYGY_FUZZ_TARGET(steps_text) {
  namespace grammar = migration::steps_grammar;
  const std::string text = std::string(input) + "\n;\n";
  std::vector<grammar::Section> definitions;
  const grammar::Section step{{"step", {"1"}}, grammar::lines_for(text, {}, definitions)};
  const auto document = grammar::read_document(text_of(grammar::folded({"", {step, step}})));
  require(document.has_value(), "what is written can be read", input);
  const auto expansion = grammar::Expander(*document).expand(document->sections.at(1));
  require(expansion && expansion->text == text, "a folded section stands for the same text", input);
}

SYZYGY_FUZZ_TARGET(journal) {
  migration::Listing listing;
  std::string& text = listing.others[std::string(migration::kDrizzleJournal)];
  text = input;
  const auto before = migration::read_journal(listing);
  if (!before) return require_well_said(before.error());
  const auto longer = migration::journal_with(listing, migration::Dialect::kPostgres, {"0001_\"a\""}, Instant{});
  if (!longer) return require_well_said(longer.error());
  text = *longer;
  const auto after = migration::read_journal(listing);
  require(after && after->size() == before->size() + 1, "the journal has one more entry", text);
  require(after->back().tag == "0001_\"a\"", "the new entry is the last", text);
  for (const migration::JournalEntry& entry : *before) require(entry.when < after->back().when, "and the newest", text);
}

SYZYGY_FUZZ_TARGET(directory) {
  const auto [options, listing, choice] = directory_of(input);
  const auto migrations = migration::read_listing(listing, options);
  if (!migrations) return require_well_said(migrations.error());
  require(!migrations->empty(), "a directory that is read has migrations");
  const migration::DirectoryOrder order(*migrations);
  for (std::size_t i = 0; i < migrations->size(); ++i) {
    const migration::Migration& migration = (*migrations)[i];
    if (i > 0) require(order.precedes((*migrations)[i - 1].id, migration.id), "migrations are in order");
    require(migration::find_migration(*migrations, migration.id) == &migration, "a migration is found by its id");
    require_one_of(migration.up, listing);
    if (migration.down) require_one_of(*migration.down, listing);
  }

  migration::PlanRequest request;
  request.target = TargetName{"orders"};
  request.dialect = options.dialect;
  request.stage = (choice & 1U) == 0 ? PlanStage::kAll : PlanStage::kPreDeploy;
  request.allow_out_of_order = (choice & 2U) != 0;
  if ((choice & 4U) != 0) request.stages.fallback_all = Stage::kPostDeploy;
  // The first ones are applied already; perhaps all are to be reverted.
  std::vector<migration::AppliedStep> applied;
  for (std::size_t i = 0; i < (choice >> 4U) && i < migrations->size(); ++i) {
    applied.push_back({(*migrations)[i].id, (*migrations)[i].up.content, std::nullopt});
  }
  if ((choice & 8U) != 0) request.revert_to = StepId{"zero"};
  const auto plan = migration::make_plan(*migrations, applied, request);
  if (!plan) {
    for (const auto line : std::views::split(plan.error().message, '\n')) {  // one for each migration
      Error one = plan.error();
      one.message = std::string(line.begin(), line.end());
      require_well_said(one);
    }
    return;
  }
  require(plan->steps.size() == plan->plan.steps.size(), "each step is planned");
  if (!plan->steps.empty()) require(check_plan(plan->plan).has_value(), "a plan that was made is one that may be sent");
  for (std::size_t i = 0; i < plan->steps.size(); ++i) {
    require(plan->steps[i].step == plan->plan.steps[i], "a planned step is that of the plan");
    require(plan->steps[i].statements.size() == plan->steps[i].analyses.size(), "each statement has a meaning");
  }
  require(migration::make_plan(*migrations, applied, request)->plan == plan->plan,
          "the same directory gives the same plan");
}

SYZYGY_FUZZ_TARGET(lint) {
  const auto [options, listing, choice] = directory_of(input);
  const auto migrations = migration::read_listing(listing, options);
  if (!migrations) return;
  migration::LintOptions lint_options;
  lint_options.dialect = options.dialect;
  lint_options.quality = true;
  lint_options.one_plan = (choice & 1U) != 0;
  lint_options.one_phase = (choice & 2U) != 0;
  lint_options.server = 11 + (choice >> 4U) % 8;
  const auto report = migration::lint(*migrations, std::vector<bool>(migrations->size(), true), lint_options);
  require(report.migrations == migrations->size(), "each migration is linted");
  for (const migration::Finding& finding : report.findings) {
    require(finding.rule != nullptr, "a finding is a rule's");
    require_shown(finding.message, "a finding's message");
    require(!finding.fingerprint.empty(), "a finding has a fingerprint");
    const std::string* text = text_of(listing, finding.file);
    require(text != nullptr, "a finding names a file", finding.file);
    require(finding.place.line >= 1 && finding.place.line <= line_of(*text, text->size()) + 1,
            "a finding stands in its file", finding.message);
    require(finding.line.find('\n') == std::string::npos, "a finding shows one line", finding.line);
  }
  std::vector<bool> pending(migrations->size(), true);
  pending.front() = migrations->size() == 1;
  for (const auto& question : migration::questions_about_drops(*migrations, pending, {.dialect = options.dialect}))
    require(pending.at(question.migration) && !question.problem.empty(), "a question is about a pending migration");
}

}  // namespace syzygy::fuzz
