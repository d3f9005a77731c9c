#include "migration/rules/linter/linter.h"

#include <algorithm>
#include <list>
#include <tuple>
#include <utility>

#include "base/escaping.h"
#include "base/name.h"
#include "base/sha256.h"
#include "base/utf8.h"
#include "migration/rules/common/late_changes.h"
#include "migration/rules/common/later_drops.h"
#include "migration/rules/common/lossy_reverse.h"
#include "migration/rules/common/messages.h"
#include "migration/rules/drops/lint_forms.h"
#include "migration/rules/linter/enabled_rules.h"
#include "migration/rules/linter/fingerprint.h"
#include "migration/rules/linter/ignore.h"
#include "migration/rules/linter/lint_checkpoints.h"
#include "migration/rules/linter/step_origins.h"
#include "migration/rules/repeatables/repeatables.h"
#include "migration/rules/rules.h"
#include "migration/rules/tool_steps/reads.h"
#include "migration/schema/replay.h"
#include "migration/schema/search_path.h"
#include "migration/schema/types.h"
#include "migration/source/formats.h"
#include "migration/sql/analysis/clauses.h"
#include "migration/sql/analysis/deduplication.h"
#include "migration/sql/analysis/readers.h"
#include "migration/sql/analysis/script_analysis.h"
#include "migration/sql/analysis/sqlite_replay.h"
#include "migration/sql/generated/split_output.h"
#include "migration/sql/text/hidden_characters.h"
#include "migration/sql/text/lexer.h"
#include "migration/sql/text/place_counter.h"
#include "migration/stage/transaction.h"

namespace syzygy::migration {
namespace {

// The part of the line around `offset` that a finding keeps. A file may be one huge line with a thousand findings.
struct LinePart {
  std::string_view text;
  std::size_t before = 0;  // `offset`, relative to `text`
  bool from_start = true;
};
LinePart line_around(std::string_view text, std::size_t offset, std::size_t length) {
  constexpr std::size_t kAroundMax = 2'000;
  std::size_t begin = offset - std::min(offset, kAroundMax);
  const auto newline = text.substr(begin, offset - begin).rfind('\n');
  const bool from_start = begin == 0 || newline != std::string_view::npos;
  if (newline != std::string_view::npos) begin += newline + 1;
  while (!from_start && inside_character(text, begin)) ++begin;
  std::size_t end = std::min(offset + std::max(length, kAroundMax), text.size());
  while (inside_character(text, end)) ++end;
  end = offset + std::min(text.substr(offset, end - offset).find('\n'), end - offset);
  return {text.substr(begin, end - begin), offset - begin, from_start};
}

// What is known before a migration. Stages always use the directory's schema, so they do not depend on the database.
// The rules use a second schema if a database is given or the migrations are applied together, since what is new then
// depends on their stages.
struct Knowledge : LintedHistory {
  std::optional<Schema> database;
  SqliteReplay* sqlite = nullptr;  // nullptr: PostgreSQL
  std::optional<drop_rule::LintForms> forms;

  void look_ahead(const std::vector<Analysis>& analyses, std::size_t migration) {
    for (const Analysis& analysis : analyses)
      directory.for_each_effect(
          analysis, [&](const Action& action, const Action&) { triggers.apply(action, directory, migration); });
  }
  [[nodiscard]] const Schema& of_rules() const { return database ? *database : directory; }
  void assume_anything() {
    directory.assume_anything();
    if (database) database->assume_anything();
  }
  // The effects of the statements. Removes those that LintOptions::deduplicate skips.
  std::vector<Analysis> read(const LintOptions& options, std::vector<Statement>& statements,
                             std::string_view own) const {
    const Dialect dialect = options.dialect;
    std::vector<Analysis> analyses;
    if (options.deduplicate) {
      ReadStatements kept =
          read_statements(dialect, std::move(statements), [&] { return options.quit.stop_requested(); });
      statements = std::move(kept.statements);
      analyses = std::move(kept.analyses);
    } else {
      analyses = analyze_statements(dialect, statements);
    }
    if (sqlite != nullptr) analyses = sqlite->effect(statements, std::move(analyses));
    qualify(dialect, analyses, directory, own);
    return analyses;
  }
};

bool precedes(const Finding& a, const Finding& b) {
  return std::tie(a.migration, a.place, a.rule->id) < std::tie(b.migration, b.place, b.rule->id);
}

// The state for linting one migration.
class File {
 public:
  File(const Migration& migration, const LintOptions& options, Knowledge& known, LintReport& report,
       EnabledRules& rules)
      : migration_(migration),
        options_(options),
        known_(known),
        schema_(known.of_rules()),
        report_(report),
        rules_(rules) {}

  // `position` is the migration's index in the directory, and `earlier` migrations belong to the same release.
  void lint(std::size_t position, std::size_t earlier, bool others_have_down,
            std::span<const Migration> preceding = {}) {
    const std::size_t plan = options_.one_plan ? 1 : 0;
    position_ = position;
    const Script& script = migration_.up;
    auto split = statements_to_run(options_.dialect, script);
    if (auto batched = split ? check_backfill(options_.dialect, script, *split) : Result<void>{}; !batched) {
      split = std::unexpected(std::move(batched.error()));
    }
    if (!split) {
      known_.directory.begin_migration();
      if (known_.database) known_.database->begin_migration(plan);
      known_.assume_anything();
      if (!script.cannot_run) return unreadable(split.error());
      if (auto finding = refused_file(*script.cannot_run, options_)) report_.findings.push_back(std::move(*finding));
      return;
    }
    if (migration_.repeatable) known_.directory.assume_anything();  // an earlier text may have created anything
    statements_ = std::move(*split);
    analyses_ = known_.read(options_, statements_, migration_.schema);
    if (options_.quit.stop_requested()) return;
    report_.statements += static_cast<std::size_t>(std::ranges::count(statements_, false, &Statement::implied));
    read_ignores();

    Done done;
    const bool as_written = runs_as_written();
    const Given given(analyses_, as_written);
    const std::size_t number = schema_.current_migration() + 1;
    known_.look_ahead(analyses_, number);
    known_.forms->begin(position, true, statements_, analyses_);
    Subject subject{.dialect = options_.dialect,
                    .server = options_.server,
                    .script = script,
                    .statements = statements_,
                    .analyses = analyses_,
                    .index = 0,
                    .in_transaction = !as_written,
                    .as_written = as_written,
                    .schema = schema_,
                    .done = done,
                    .given = given,
                    .triggers = known_.triggers,
                    .release_since = number - earlier,
                    .held_on = {},
                    .has_down = migration_.down.has_value(),
                    .others_have_down = others_have_down,
                    .assume_required = options_.assume_required,
                    .orm = orm_of(migration_, options_.orm),
                    .staged_by_split = is_staged_by_split(options_.dialect, migration_, options_.stages),
                    .rejects_null = options_.rejects_null,
                    .preceding = preceding};
    std::size_t begun = 0;  // statements
    Drops dropped;
    const Witness witness = [&](const Action& action, const Action& outer, std::size_t index,
                                const ClassifiedAction& said) {
      for (; begun <= index; ++begun) {
        if (begun > 0) note_enum_values(analyses_[begun - 1], subject);
        done.note(analyses_[begun]);
        in_split_block_ = is_split_block(statements_[begun].text);
        if (!subject.in_transaction) end_transaction(subject);  // each statement is one
      }
      subject.index = index;
      look(action, outer, said, subject);
      dropped.note(action, schema_, position);
      if (action.is<op::Commit, op::Rollback>()) done.end_transaction();
    };
    const Witness of_directory = [&](const Action& action, const Action& outer, std::size_t index,
                                     const ClassifiedAction& said) {
      known_.forms->see(action, index, &action != &outer);
      if (!known_.database) witness(action, outer, index, said);
    };
    classified_ = classify(analyses_, as_written, options_.stages.new_constraint, known_.directory, of_directory);
    report_.decisions[position] =
        decide_stage(migration_, script, statements_, analyses_, classified_, options_.stages);
    const std::optional<Stage> stage = decide(report_.decisions[position]);
    report_.stages.push_back(stage);
    if (known_.database) {
      known_.database->begin_migration(plan, stage);
      happen(*known_.database, witness);
    }
    known_.forms->end(stage);
    if (stage != Stage::kPreDeploy) known_.drops.add(dropped);
    if (known_.sqlite != nullptr) note_remarks(known_.sqlite->remarks());
    findings_.reserve(findings_.size() + pending_findings_.size());
    tell_what_holds(stage);
    if (stage == Stage::kPreDeploy || options_.one_phase) tell_missed_writes();
    tell_hidden_characters();
    tell_unused_ignores();
    // Sort by location: a statement's findings were collected rule by rule.
    // A list's sort is stable, so a rule's findings at one place have the same order with every standard library.
    std::list<Finding> sorted(std::make_move_iterator(findings_.begin()), std::make_move_iterator(findings_.end()));
    sorted.sort(precedes);
    std::ranges::move(sorted, std::back_inserter(report_.findings));
  }

  // In place of lint(), which an earlier File has done for this migration.
  std::vector<Finding> findings_for(std::size_t position, const std::vector<drop_rule::LintForms::Found>& all) {
    position_ = position;
    statements_ = statements_to_run(options_.dialect, migration_.up).value();
    read_ignores();
    findings_.clear();
    for (const auto& [form, drop] : all) {
      const auto index = static_cast<std::size_t>(statement_at(statements_, form.site.place) - statements_.data());
      Finding finding = make(*form.rule, form.message, form.way_to_keep);
      if (finding.severity == Severity::kOff) continue;
      const std::size_t offset = form.rule == &kReplacedColumn ? passed(index).clauses.begin_of(drop) : 0;
      set_place(finding, index, std::min(offset, statements_[index].text.size()));
      keep(std::move(finding), &ignores_[index]);
      findings_.back().message += sanitize_line(form.consequence);
    }
    return std::move(findings_);
  }

 private:
  // Applies the statements to the rules' own schema. Their classification comes from the directory's schema.
  void happen(Schema& schema, const Witness& witness) const {
    for (std::size_t i = 0; i < analyses_.size(); ++i) {
      schema.for_each_effect(analyses_[i], [&](const Action& action, const Action& outer) {
        witness(action, outer, i, &action == &outer ? classified(action, i) : ClassifiedAction{});
        schema.apply(action);
      });
      schema.note_readers(analyses_[i]);
    }
  }

  void note_remarks(std::span<const SqliteReplay::Remark> remarks) {
    for (const SqliteReplay::Remark& remark : remarks) {
      if (remark.kind != SqliteReplay::Remark::Kind::kChecked || schema_.is_new(remark.table)) continue;
      Report::Entry entry{
          .message = "column " + remark.column + " of " + describe(remark.table) +
                     " is dropped, but a CHECK uses it: new code's writes may fail until this migration has run",
          .safe = "rebuild the table without the CHECK in an earlier, pre_deploy migration"};
      const Action& action = analyses_[remark.statement].actions.front();
      pending_findings_.push_back({&kDropCheckedColumn, std::move(entry), &action, remark.statement});
    }
  }

  void tell_missed_writes() {
    const std::vector<ProgramRead> reads = reads_of_program(migration_.up, statements_, analyses_);
    const auto first =
        std::ranges::find_if(reads, [&](const ProgramRead& read) { return has_live_rows(read.table, schema_); });
    if (first == reads.end()) return;
    Finding finding =
        make(kMissedWrites, "this tool step reads " + describe(first->table) + " only once, before the deployment", {});
    finding.question = kMissedWrites.ruling.question;
    if (!first->statement) return keep(std::move(finding));
    set_place(finding, *first->statement, 0);
    keep(std::move(finding), &ignores_[*first->statement]);
  }

  void tell_hidden_characters() {
    for (std::size_t i = 0; i < statements_.size(); ++i) {
      const auto hidden = hidden_character(options_.dialect, statements_[i].text);
      if (!hidden) continue;
      Finding finding = make(kHiddenCharacter, "has " + hidden->name + " outside a string or comment",
                             "Replace it with " + hidden->instead + ".");
      set_place(finding, i, hidden->offset);
      finding.length = hidden->size;
      keep(std::move(finding), &ignores_[i]);
    }
  }

  // Whether the file runs outside our transaction, because it is marked so or has its own transactions.
  [[nodiscard]] bool runs_as_written() const {
    const Script& script = migration_.up;
    const bool commits = std::ranges::any_of(
        analyses_, [](const Analysis& analysis) { return analysis.actions.front().is<op::Commit>(); });
    if (script.no_transaction || !commits) return script.no_transaction;
    const auto mode = transaction_mode(options_.dialect, script, statements_, analyses_);
    return mode && !mode->atomic;
  }

  static void note_enum_values(const Analysis& analysis, Subject& subject) {
    constexpr int kTakesThoseOfNewTypes = 17;
    for (const Action& action : analysis.actions) {
      if (!action.is<op::AddEnumValue>()) continue;
      if (subject.server >= kTakesThoseOfNewTypes && subject.is_new(action.object)) continue;
      subject.enum_values.push_back(&action);
    }
  }

  void unreadable(const Error& error) {
    const auto number = [&](const std::string& key, std::size_t otherwise) -> std::size_t {
      const auto found = error.metadata.find(key);
      return found != error.metadata.end() ? std::stoul(found->second) : otherwise;
    };
    const Place place{number("line", migration_.up.first_line), number("column", 1)};
    // The finding shows the location, so remove it from the message.
    std::string_view message = error.message;
    const std::string location = at(migration_.up.path, place) + ": ";
    if (message.starts_with(location)) message.remove_prefix(location.size());
    Finding finding = make(kUnreadable, message, {});
    finding.place = place;
    finding.line = line_numbered(place.line);
    finding.length = 1;
    keep(std::move(finding));
    std::ranges::move(findings_, std::back_inserter(report_.findings));
  }

  // The line with that Place::line. Optimised for ascending calls.
  [[nodiscard]] std::string_view line_numbered(std::size_t number) {
    const std::string_view text = migration_.up.text;
    number = migration_.up.line_in_text(number);
    if (number < line_number_) std::tie(line_number_, line_offset_) = std::pair(migration_.up.first_line, 0);
    for (; line_number_ < number; ++line_number_) {
      const std::size_t end = text.find('\n', line_offset_);
      if (end == std::string_view::npos) return {};
      line_offset_ = end + 1;
    }
    return text.substr(line_offset_, std::min(text.find('\n', line_offset_), text.size()) - line_offset_);
  }

  void tell(const Rule& rule, const Ignore& ignore, const std::string& message) {
    Finding finding = make(rule, message, {});
    finding.place = ignore.place;
    finding.line = line_numbered(ignore.place.line);
    finding.length = ignore.length;
    keep(std::move(finding));
  }

  void read_ignore_in(const Comment& comment, std::vector<Ignore>& of_statement) {
    auto ignore = read_ignore(comment);
    if (!ignore) return;
    for (const std::string& name : ignore->unknown) {
      if (name == kLossyReverse || name == repeatables::kIgnoreName) continue;
      tell(kBadIgnore, *ignore, "ignores \"" + ascii_excerpt(name) + "\", which is not a known rule");
    }
    if (ignore->because.empty()) {
      return tell(kBadIgnore, *ignore, "this ignore has no effect without a reason; append: because REASON");
    }
    if (ignore->rules.empty() && ignore->unknown.empty()) {
      return tell(kBadIgnore, *ignore, "this ignore does not name a rule");
    }
    (ignore->file ? file_ignores_ : of_statement).push_back(std::move(*ignore));
  }

  void read_ignores() {
    ignores_.resize(statements_.size() + 1);
    for (std::size_t i = 0; i < statements_.size(); ++i) {
      for (const Comment& comment : statements_[i].comments) read_ignore_in(comment, ignores_[i]);
    }
    // After the last statement, only ignore-file has an effect.
    const std::string_view text = migration_.up.text;
    const std::size_t end = statements_.empty() ? 0 : statements_.back().offset + statements_.back().text.size();
    if (text.find("syzygy:ignore", end) == std::string_view::npos) return;
    Lexer lexer(options_.dialect, text.substr(end));
    while (const auto token = lexer.next()) {
      if (!token->is_comment()) continue;
      const std::string_view before = text.substr(0, end + token->offset);
      const auto lines = static_cast<std::size_t>(std::ranges::count(before, '\n'));
      const Place place{migration_.up.line_in_file(migration_.up.first_line + lines),
                        before.size() - (before.rfind('\n') + 1) + 1};
      read_ignore_in({std::string(token->text), place}, ignores_.back());
    }
  }

  // An unused ignore would hide the next finding at its location. Skipped with a catalog, which can suppress findings
  // that another database would have, and for what split wrote, since it cannot know which files are linted together.
  void tell_unused_ignores() {
    if (options_.catalogue != nullptr || origin_of(options_.dialect, migration_.up.text) != FileOrigin::kAuthor) return;
    const auto tell_of = [&](const std::vector<Ignore>& ignores) {
      for (const Ignore& ignore : ignores) {
        for (std::size_t i = 0; i < ignore.rules.size(); ++i) {
          if (ignore.used[i] || rules_.severity_of(*ignore.rules[i]) == Severity::kOff) continue;
          // These answer the verdict's question about a drop, which depends on the whole release.
          if (ignore.rules[i] == &kDroppedData || drop_rule::is_form(*ignore.rules[i])) continue;
          tell(kUnusedIgnore, ignore,
               "ignores " + std::string(ignore.rules[i]->id) + ", which finds nothing " +
                   (ignore.file ? "in this file" : "in the statement below it"));
        }
      }
    };
    for (std::size_t i = 0; i < ignores_.size(); ++i) {
      if (i == statements_.size() || !is_split_block(statements_[i].text)) tell_of(ignores_[i]);
    }
    tell_of(file_ignores_);
  }

  std::optional<Stage> decide(StageDecision decision) {
    const bool old = decision.source == StageSource::kBeforeStages;
    if (old) {  // infer the stage anyway, but do not report an ambiguity
      StageRules rules = options_.stages;
      rules.after.clear();
      decision = decide_stage(migration_, migration_.up, statements_, analyses_, classified_, rules);
    }
    if (!decision.question) {
      if (decision.source == StageSource::kNoStatements) return Stage::kPreDeploy;
      const bool inferred = decision.source == StageSource::kStatements || decision.source == StageSource::kContext;
      if (inferred && decision.stage == Stage::kPostDeploy) ++report_.inferred_post_deploy;
      return decision.stage;
    }
    if (old || options_.one_phase) return std::nullopt;
    const auto& metadata = decision.question->metadata;
    const bool one_side = !metadata.contains("pre_deploy") || !metadata.contains("post_deploy");
    constexpr std::string_view kEitherStage =
        "-- syzygy:stage pre_deploy\n-- or post_deploy, where a data change also changes what new code has written";
    Finding finding = make(kStageAmbiguous, decision.question->message, one_side ? kEitherStage : "");
    for (const char* side : {"ambiguous", "post_deploy", "pre_deploy"}) {
      const auto found = metadata.find(side);
      if (found == metadata.end()) continue;
      for (std::size_t i = 0; i < statements_.size(); ++i) {
        const Place at_fault = place_in(statements_[i], analyses_[i].stopped_at);
        if (at(migration_.up.path, at_fault) != found->second) continue;
        if (analyses_[i].actions.front().is<op::Unknown>()) return std::nullopt;  // reported by not-understood
        set_place(finding, i, 0);
        keep(std::move(finding), &ignores_[i]);
        return std::nullopt;
      }
    }
    keep(std::move(finding));
    return std::nullopt;
  }

  // The action's classification from the stage decision.
  [[nodiscard]] const ClassifiedAction& classified(const Action& action, std::size_t index) const {
    return classified_[index].actions[static_cast<std::size_t>(&action - analyses_[index].actions.data())];
  }

  // A helper that the migration creates and drops, or DROP ... IF EXISTS before the first CREATE of an object.
  [[nodiscard]] bool drops_nothing_of_old_code(const Action& action, const ClassifiedAction& said) const {
    if (!action.is<op::Drop>()) return false;
    if (said.use == Use::kTemporary) return true;
    return action.if_exists && said.recreated && !schema_.may_exist(action.object);
  }

  [[nodiscard]] bool is_new(const Action& action, const ObjectName& object) const {
    const bool writes = action.is<op::ChangeRows>();
    if (writes && schema_.kind_of(object) == ObjectKind::kView) return false;  // the rows belong to a table
    return schema_.is_new(object) && !(takes_away(action) && schema_.use_of(object) == Use::kPerhapsNew);
  }

  // Runs the rules on `action`. `outer` is the statement's action that causes it, such as a call. Findings are filtered
  // later, once the stage is known.
  void look(const Action& action, const Action& outer, const ClassifiedAction& said, Subject& subject) {
    const ObjectName table = table_of(action, schema_);
    const bool in_body = &action != &outer;
    // An object on a table is in use if the table is, even if the object itself is new.
    const bool stands_on = (creates_new(action) && !action.on.name.empty()) ||
                           (action.object.kind == ObjectKind::kIndex && table != action.object);
    const bool is_new =
        this->is_new(action, table) ||
        (table != action.object && (!stands_on || schema_.is_new(table)) && this->is_new(action, action.object)) ||
        drops_nothing_of_old_code(action, said);
    const bool may_be_stricter = said.may_be_stricter && migration_.step == 0;  // split has judged the keys of steps
    const bool is_early =
        said.classification.verdict == Verdict::kPreDeploy || said.classification.verdict == Verdict::kNeutral;
    const bool survives = said.given_back || (is_early && !may_be_stricter);
    const bool small = options_.catalogue != nullptr && schema_.is_small(table);  // sizes come from the catalog

    subject.in_body = in_body;
    // Other rules report what cannot be read.
    subject.effects = at_least(
        effects(action, analyses_[subject.index], schema_, {subject.dialect, subject.server, subject.utc, in_body}));
    const auto take = [&](const Rule& rule, const Action& of) {
      if (found_.empty()) return;
      for (Report::Entry& entry : found_.take()) {
        entry.assumed = entry.assumed || in_body;  // the call may not reach that statement
        pending_findings_.push_back({&rule, std::move(entry), &of, subject.index});
      }
    };
    for (const Rule* rule : rules_.checking({in_split_block_, survives, said.restored, is_new, small})) {
      rule->check(action, subject, found_);
      take(*rule, outer);
      if (!rule->parts) continue;
      for (const Action& part : parts_of(action)) {
        rule->check(part, subject, found_);
        take(*rule, in_body ? outer : part);
      }
    }
    note_session(action, subject);
    const bool commits = !subject.in_transaction && analyses_[subject.index].in_transaction == InTransaction::kRefused;
    if (!commits) hold_locks(action, is_new ? nullptr : &table, subject);
  }

  void note_session(const Action& action, Subject& subject) {
    if (const auto* const set = action.as<op::Set>()) note_setting(*set, subject);
    if (action.is<op::ResetAll>()) subject.row_security_off = row_security_stays_off_ = false;
    if (action.is<op::Begin>()) subject.in_transaction = true;
    if (action.is<op::Commit, op::Rollback>()) {
      subject.in_transaction = !subject.as_written;
      end_transaction(subject);
    }
  }

  void note_setting(const op::Set& set, Subject& subject) {
    if (set.name == "lock_timeout") subject.lock_timeout = set.value != "0" && !set.value.empty();
    if (set.name == "timezone") {
      subject.utc = is_utc(set.value);
      if (!set.local) stays_utc_ = subject.utc;
    }
    if (set.name == "row_security") {
      subject.row_security_off = set.value == "off" || set.value == "false" || set.value == "0";
      if (!set.local) row_security_stays_off_ = subject.row_security_off;
    }
  }

  void end_transaction(Subject& subject) const {
    subject.held = LockMode::kNone;
    subject.enum_values.clear();
    subject.utc = stays_utc_;
    subject.row_security_off = row_security_stays_off_;
  }

  static void hold(LockMode lock, const ObjectName& table, Subject& subject) {
    if (lock <= subject.held) return;
    subject.held = lock;
    subject.held_since = subject.index;
    subject.held_on = table;
  }

  // `own` is the action's table, if that is in use. Even a new one may lock others, such as a referenced table.
  void hold_locks(const Action& action, const ObjectName* own, Subject& subject) const {
    for (const TableLock& lock : subject.effects.locks) {
      if (lock.on_dependents) continue;
      if (!same_object(lock.table, action.table())) {
        if (!schema_.is_new(lock.table)) hold(lock.mode, lock.table, subject);
      } else if (own != nullptr) {
        hold(lock.mode, *own, subject);
      }
    }
  }

  // Otherwise the question about the stage, stale-copy or stale-fill covers the writes that SQL misses.
  [[nodiscard]] bool has_authors_stage() const {
    const StageSource source = report_.decisions.at(position_).source;
    return source == StageSource::kMarker || source == StageSource::kOverride;
  }

  void tell_what_holds(std::optional<Stage> stage) {
    for (PendingFinding& pending : pending_findings_) {
      const bool after = (stage ? stage == Stage::kPostDeploy : pending.entry.deferred_by_split) && !options_.one_phase;
      const auto holds = [&](When when) { return when == When::kAlways || after == (when == When::kAfterDeployment); };
      if (!holds(pending.rule->when) || !holds(pending.entry.when)) continue;
      if (pending.entry.needs_stage && !stage) continue;
      if (pending.rule == &kMissedWrites && !has_authors_stage()) continue;
      if (pending.entry.holds_after && !pending.entry.holds_after(schema_)) continue;
      if (pending.entry.safe_in_stage) pending.entry.safe = pending.entry.safe_in_stage(stage);
      take(*pending.rule, pending.entry, *pending.action, pending.statement);
    }
  }

  void take(const Rule& rule, Report::Entry& entry, const Action& action, std::size_t index) {
    if (action.of_rebuild && rule.when != When::kAfterDeployment && rule.tables != Tables::kAny) {
      entry.safe =
          action.is<op::AddColumn>()
              ? "Give the column a DEFAULT in the new table; a later rebuild, in a post_deploy migration, drops it."
              : "Rebuild the table in a separate migration, once no old code is running: -- syzygy:stage post_deploy";
    }
    Finding finding = make(rule, entry.message, entry.safe);
    finding.assumed = entry.assumed;
    finding.fails_on_any_row = entry.fails_on_any_row;
    finding.holds_after = std::move(entry.holds_after);
    finding.completion = std::move(entry.completion);
    finding.about = std::move(entry.about);
    finding.citation = std::move(entry.citation);
    finding.obstacle = std::move(entry.obstacle);
    finding.spares_written_steps = entry.spares_written_steps;
    if (!rule.ruling.question.empty()) {
      const ObjectName& object = action.on.name.empty() ? action.object : action.on;
      if (entry.objects.empty()) entry.objects = object.name.empty() ? "these objects" : describe(object);
      finding.question = question_about(rule.ruling, entry.objects, "column " + object.name + "." + action.part);
    }
    std::size_t offset =
        action.is<op::Unknown>() ? analyses_[index].stopped_at : passed(index).clauses.begin_of(action);
    // The ignore comment that answers it must go above split's block, whose start may be far away.
    // In a steps file of format 2, the lines within the block are not those of the file.
    const bool at_start = rule.consequence != Consequence::kAdvice || !migration_.up.lines.empty();
    if (at_start && is_split_block(statements_[index].text)) offset = 0;
    set_place(finding, index, std::min(offset, statements_[index].text.size()));
    keep(std::move(finding), &ignores_[index]);
  }

  // An ALTER TABLE may have 10,000 subcommands with a finding each, so their offsets and places are computed in one
  // pass.
  struct Passed {
    Passed(Dialect dialect, const Statement& one, std::size_t its_index)
        : index(its_index), clauses(dialect, one.text), places(one.text, one.place) {}

    std::size_t index;
    Clauses clauses;
    PlaceCounter places;
  };
  Passed& passed(std::size_t index) {
    if (!passed_ || passed_->index != index) passed_.emplace(options_.dialect, statements_[index], index);
    return *passed_;
  }
  Place place_at(std::size_t index, std::size_t offset) {
    const Statement& statement = statements_[index];
    PlaceCounter& places = passed(index).places;
    if (offset < places.offset()) places = PlaceCounter(statement.text, statement.place);
    return places.advance(offset);
  }

  [[nodiscard]] Finding make(const Rule& rule, std::string_view message, std::string_view safe) const {
    Finding finding;
    finding.rule = &rule;
    finding.severity = rules_.severity_of(rule);
    finding.id = migration_.id;
    finding.migration = position_;
    finding.file = migration_.up.path;
    finding.place = {migration_.up.first_line, 1};
    finding.message = sanitize_line(message);
    finding.safe = safe.empty() ? std::string(rule.safe) : sanitize_text(safe);
    return finding;
  }

  void set_place(Finding& finding, std::size_t index, std::size_t offset) {
    const Statement& statement = statements_[index];
    finding.place = place_at(index, offset);
    const std::size_t end = clause_end(options_.dialect, statement.text, offset);
    const std::string_view clause = std::string_view(statement.text).substr(offset, end - offset);
    finding.length = std::max<std::size_t>(1, std::min(clause.find('\n'), clause.size()));
    const LinePart line = line_around(migration_.up.text, statement.offset + offset, finding.length);
    finding.line = line.text;
    if (!line.from_start)
      finding.line_column = finding.place.column - character_count(line.text.substr(0, line.before));
    if (options_.fingerprints)
      finding.fingerprint = excerpt(options_.dialect, statement.text, 400);  // keep() hashes it
  }

  void keep(Finding finding, std::vector<Ignore>* ignores = nullptr) {
    if (finding.severity == Severity::kOff) return;
    for (auto* list : {ignores, &file_ignores_}) {
      if (list == nullptr) continue;
      for (Ignore& ignore : *list) {
        const std::optional<std::size_t> found = ignore.covering(*finding.rule);
        if (!found) continue;
        finding.ignored_because = ignore.because;
        ignore.used[*found] = true;
      }
    }
    if (options_.fingerprints) {
      if (finding.rule == &kNotUnderstood && finding.message.contains("'s grammar"))
        finding.other_fingerprint = fingerprint_of(finding, wording_of_source_builds(*finding.rule, finding.message));
      if (finding.rule == &kChangeType && finding.message.contains(" to float")) {
        Finding released = finding;
        released.rule = &kNarrowType;
        finding.other_fingerprint = fingerprint_of(released, wording_as_narrowing(finding.message));
      }
      finding.fingerprint = fingerprint_of(finding, released_wording(*finding.rule, finding.message));
    }
    findings_.push_back(std::move(finding));
  }

  // Repeats of a statement get distinct fingerprints. The message of stage-ambiguous is omitted: it contains line
  // numbers.
  std::string fingerprint_of(const Finding& finding, const std::string& wording) {
    const bool moves = finding.rule == &kStageAmbiguous;
    const std::string text = std::string(finding.rule->id) + '\n' + migration_.id.value + '\n' + finding.fingerprint +
                             '\n' + (moves ? "" : wording);
    return sha256_hex(text + '\n' + std::to_string(repeats_[text]++)).substr(0, 16);
  }

  const Migration& migration_;
  const LintOptions& options_;
  Knowledge& known_;
  const Schema& schema_;  // the one that the rules see
  LintReport& report_;
  EnabledRules& rules_;
  std::size_t position_ = 0;
  std::vector<Statement> statements_;
  std::vector<Analysis> analyses_;
  std::vector<ClassifiedStatement> classified_;
  std::vector<std::vector<Ignore>> ignores_;  // by statement
  std::vector<Ignore> file_ignores_;
  std::vector<Finding> findings_;
  std::map<std::string, int> repeats_;
  bool stays_utc_ = false;               // by a SET without LOCAL
  bool row_security_stays_off_ = false;  // likewise
  bool in_split_block_ = false;          // of the current statement
  Report found_;
  struct PendingFinding {
    const Rule* rule;
    Report::Entry entry;
    const Action* action;
    std::size_t statement;
  };
  std::vector<PendingFinding> pending_findings_;
  std::size_t line_number_ = migration_.up.first_line;  // the last result of line_numbered()
  std::size_t line_offset_ = 0;
  std::optional<Passed> passed_;  // the statement with the last finding
};

// Applies an unselected migration to the known schema.
void replay(const Migration& migration, std::size_t position, const LintOptions& options, Knowledge& known) {
  auto statements = statements_of(options.dialect, migration.up);
  known.directory.begin_migration();
  if (known.database) known.database->begin_migration();
  if (!statements) return known.assume_anything();
  const std::vector<Analysis> analyses = known.read(options, *statements, migration.schema);
  known.look_ahead(analyses, known.of_rules().current_migration());
  known.forms->begin(position, false, *statements, analyses);
  for (std::size_t i = 0; i < analyses.size(); ++i) {
    const Analysis& analysis = analyses[i];
    if (migration.up.stage != Stage::kPreDeploy) {
      for (const Action& action : analysis.actions) known.drops.note(action, known.directory, position);
    }
    known.directory.for_each_effect(analysis, [&](const Action& action, const Action& outer) {
      known.forms->see(action, i, &action != &outer);
      known.directory.apply(action);
    });
    known.directory.note_readers(analysis);
    if (known.database && options.catalogue == nullptr)
      known.database->apply(analysis);  // the catalog has them already
  }
  known.forms->end(migration.up.stage);
}

// Takes the migrations before the first selected one from the checkpoints, unless more than a LintedHistory must follow
// them. Returns how many it has taken.
std::size_t resume(std::span<const Migration> migrations, const std::vector<bool>& selected, const LintOptions& options,
                   Knowledge& known) {
  if (options.checkpoints == nullptr || options.unseen || known.sqlite != nullptr || known.database ||
      known.forms->is_watching())
    return 0;
  const auto count = static_cast<std::size_t>(std::ranges::find(selected, true) - selected.begin());
  LintedHistory& history = known;
  history = options.checkpoints->linted.after(migrations.first(count), [&](LintedHistory& state, std::size_t from) {
    history = std::move(state);
    for (std::size_t i = from; i < count; ++i) replay(migrations[i], i, options, known);
    state = std::move(history);
  });
  return count;
}

// Only the rules learn of these objects. `migrate` lacks the earlier texts, and must infer the same stages.
void replay_repeatables(const LintOptions& options, Knowledge& known) {
  for (const Migration& one : options.repeatables) {
    const auto statements = statements_of(options.dialect, one.up).value_or(std::vector<Statement>{});
    const std::vector<Analysis> analyses = analyses_of(options.dialect, statements, known.of_rules(), one.schema);
    known.look_ahead(analyses, known.of_rules().current_migration());
    if (options.catalogue != nullptr) continue;
    for (const Analysis& analysis : analyses) known.database->apply(analysis);
  }
}

// The index of the first of the steps or files that split made of one migration.
std::size_t first_part(const std::vector<Migration>& migrations, std::size_t index, Dialect dialect) {
  if (migrations[index].step > 0) return index - std::min(index, migrations[index].step - 1);
  const auto is_generated = [&](std::size_t one) {
    return migrations[one].step == 0 && origin_of(dialect, migrations[one].up.text) != FileOrigin::kAuthor;
  };
  constexpr std::size_t kPartsMax = 50;  // so that a history of generated files is read in linear time
  std::size_t first = index;
  while (first > 0 && index - first < kPartsMax && is_generated(first) && is_generated(first - 1)) --first;
  return first;
}

// Completes or withdraws the findings from `first` on that depend on what is dropped later.
void complete(std::deque<Finding>& findings, std::size_t first, const Knowledge& known) {
  const auto begin = findings.begin() + static_cast<std::ptrdiff_t>(first);
  for (Finding& finding : std::ranges::subrange(begin, findings.end())) {
    if (!finding.completion) continue;
    const std::string rest = finding.completion(LaterDrops(known.drops, finding.migration, known.of_rules()));
    if (rest.empty()) continue;
    finding.message += sanitize_line(rest);
    finding.completion = nullptr;
  }
  findings.erase(std::remove_if(begin, findings.end(), [](const Finding& one) { return bool(one.completion); }),
                 findings.end());
}

// Into the findings from `first` on, in their order.
void merge_findings(std::list<Finding> added, std::deque<Finding>& findings, std::size_t first) {
  if (added.empty()) return;
  added.sort(precedes);
  std::list<Finding> all(std::make_move_iterator(findings.begin() + static_cast<std::ptrdiff_t>(first)),
                         std::make_move_iterator(findings.end()));
  findings.resize(first);
  for (Finding& finding : all) {
    for (; !added.empty() && precedes(added.front(), finding); added.pop_front())
      findings.push_back(std::move(added.front()));
    findings.push_back(std::move(finding));
  }
  std::ranges::move(added, std::back_inserter(findings));
}

}  // namespace

std::optional<Finding> refused_file(const Error& error, const LintOptions& options) {
  Finding finding;
  finding.rule = &kUnreadable;
  finding.file = metadata_of(error, "path");
  // Another program runs a non-SQL migration. It is not wrong, only unchecked.
  finding.severity = finding.file.ends_with(".sql") ? kUnreadable.severity : Severity::kNote;
  if (const auto given = options.severities.find(std::string(kUnreadable.id)); given != options.severities.end()) {
    finding.severity = std::min(finding.severity, given->second);
  }
  if (finding.severity == Severity::kOff) return std::nullopt;
  const std::string line = metadata_of(error, "line");
  finding.place = {line.empty() ? 1 : std::max(1UL, std::stoul(line)), 1};  // 0: the file as a whole
  finding.message = error.message;
  for (const std::string& prefix : {finding.file + ":" + line + ": ", finding.file + ": "}) {
    if (finding.message.starts_with(prefix)) finding.message.erase(0, prefix.size());
  }
  finding.message = sanitize_line(finding.message);
  finding.safe = kUnreadable.safe;
  finding.fingerprint =
      sha256_hex(std::string(kUnreadable.id) + '\n' + released_wording(kUnreadable, error.message)).substr(0, 16);
  finding.other_fingerprint =
      sha256_hex(std::string(kUnreadable.id) + '\n' + wording_as_windows_1252(error.message)).substr(0, 16);
  return finding;
}

LintReport lint(const std::vector<Migration>& migrations, const std::vector<bool>& selected,
                const LintOptions& options) {
  LintReport report;
  EnabledRules rules(options);
  std::optional<SqliteReplay> sqlite;
  if (options.dialect == Dialect::kSqlite) sqlite.emplace();
  const auto knowledge = std::make_shared<Knowledge>();
  report.knowledge = knowledge;
  Knowledge& known = *knowledge;
  known.sqlite = sqlite ? &*sqlite : nullptr;
  known.forms.emplace(migrations, options, known.directory, known.sqlite);
  // Of the release whose findings begin at `first`.
  const auto end_release = [&](std::size_t first) {
    complete(report.findings, first, known);
    std::list<Finding> added;
    for (const auto& [index, found] : known.forms->end_release())
      std::ranges::move(File(migrations[index], options, known, report, rules).findings_for(index, found),
                        std::back_inserter(added));
    merge_findings(std::move(added), report.findings, first);
  };
  if (options.unseen) known.directory.assume_anything();
  if (options.catalogue != nullptr) {
    known.database = *options.catalogue;
    known.database->assume_all_tables_known();
  }
  const bool others_have_down =
      std::ranges::any_of(migrations, [](const Migration& migration) { return migration.down.has_value(); });
  std::size_t release_from = 0;
  const std::size_t resumed = resume(migrations, selected, options, known);
  for (std::size_t i = resumed; i < migrations.size() && !options.quit.stop_requested(); ++i) {
    if (!selected[i]) {
      replay(migrations[i], i, options, known);
      continue;
    }
    if (options.one_plan && !known.database) known.database = known.directory;  // they are equal up to here
    if (options.one_plan && report.migrations == 0) replay_repeatables(options, known);
    if (report.migrations++ == 0 || !options.one_plan) release_from = first_part(migrations, i, options.dialect);
    const std::size_t found_before = report.findings.size();
    File(migrations[i], options, known, report, rules)
        .lint(i, i - release_from, others_have_down, std::span(migrations).first(i));
    if (!options.one_plan) end_release(found_before);
  }
  if (options.one_plan) {
    end_release(0);
    std::erase_if(report.findings,
                  [&](const Finding& one) { return one.holds_after && !one.holds_after(known.of_rules()); });
  }
  if (options.dialect == Dialect::kPostgres && options.catalogue == nullptr) {
    if (!options.server_known) {
      report.assumptions.push_back("PostgreSQL " + std::to_string(options.server) + " (set it with --server-version)");
    }
    report.assumptions.emplace_back(
        "every table that a migration did not just create is large and in use (check with --database)");
  }
  known.sqlite = nullptr;
  return report;
}

}  // namespace syzygy::migration
