#include "migration/rewrite/split.h"

#include <algorithm>
#include <iterator>
#include <ranges>
#include <set>
#include <utility>

#include "migration/rewrite/choose/early_key_drops.h"
#include "migration/rewrite/choose/new_column_keys.h"
#include "migration/rewrite/choose/own_transactions.h"
#include "migration/rewrite/choose/rerunnable_indexes.h"
#include "migration/rewrite/choose/restate.h"
#include "migration/rewrite/choose/rewriter.h"
#include "migration/rewrite/choose/safe_stages.h"
#include "migration/rewrite/choose/spelling.h"
#include "migration/rewrite/choose/stricter_keys.h"
#include "migration/rewrite/draft.h"
#include "migration/rewrite/patterns/disabled_triggers.h"
#include "migration/rewrite/patterns/enum_replacement.h"
#include "migration/rewrite/questions/further_questions.h"
#include "migration/rewrite/schedule/batched_changes.h"
#include "migration/rewrite/schedule/draft_checks.h"
#include "migration/rewrite/schedule/late_archives.h"
#include "migration/rewrite/schedule/late_triggers.h"
#include "migration/rewrite/schedule/marked_stage.h"
#include "migration/rewrite/schedule/opened_rows.h"
#include "migration/rewrite/schedule/removals.h"
#include "migration/rewrite/schedule/renames_in_routines.h"
#include "migration/rewrite/schedule/schedule.h"
#include "migration/rewrite/schedule/shared_commits.h"
#include "migration/rewrite/schedule/successors.h"
#include "migration/rewrite/sql/reverse_expressions.h"
#include "migration/rewrite/write/draft_text.h"
#include "migration/rewrite/write/origins.h"
#include "migration/rules/common/messages.h"
#include "migration/schema/protection_tracker.h"
#include "migration/schema/search_path.h"
#include "migration/source/formats.h"
#include "migration/sql/analysis/readers.h"
#include "migration/sql/analysis/sqlite_replay.h"
#include "migration/sql/generated/split_output.h"
#include "migration/sql/text/copy_rows.h"
#include "migration/sql/text/hidden_characters.h"
#include "migration/sql/text/keywords.h"
#include "migration/stage/context.h"

namespace syzygy::migration {
namespace {

// A stage that an earlier split chose answers no question.
std::optional<Stage> authors_stage(const Migration& migration, const SplitOptions& options) {
  if (options.unclear) return options.unclear;
  return origin_of(options.dialect, migration.up.text) == FileOrigin::kSplit ? std::nullopt : migration.up.stage;
}

bool names_stage(const SplitOptions& options, Stage stage) {
  return std::ranges::any_of(options.answers, [&](const auto& answer) { return answer.second.names(stage); });
}

// Of a statement that the author has written, and that cannot run in a transaction.
StepKind kind_outside_transaction(const Action& action) {
  if (!action.concurrently) return StepKind::kNoTransaction;
  if (action.is<op::CreateIndex>()) return StepKind::kCreateIndex;
  return drops(action, ObjectKind::kIndex) ? StepKind::kDropIndex : StepKind::kNoTransaction;
}

class Splitter {
 public:
  Splitter(const Migration& migration, const Schema& before, const SplitOptions& options)
      : draft_{migration, before, options.catalogue != nullptr ? *options.catalogue : before, options},
        given_(options),
        answer_(authors_stage(migration, options)) {
    if (!draft_.options.unclear) draft_.options.unclear = migration.up.stage;
  }

  Result<SplitResult> split_after_refusal() {
    draft_.was_refused = true;
    auto result = split();
    if (result || result.error().metadata.contains("flag")) return result;
    const auto declined = std::ranges::find(draft_.declined, line_of(result.error()), &Declined::line);
    if (declined == draft_.declined.end()) return result;
    Diagnostic refusal = diagnostic_of(result.error());
    refusal.notes.push_back(declined->why);
    return std::unexpected(error_with(result.error().reason, refusal, result.error().metadata));
  }

  Result<SplitResult> split() {
    auto drafted = split_draft();
    if (auto swapped = drafted ? std::nullopt : split_with_swaps()) return std::move(*swapped);
    auto result = SYZYGY_TRY(std::move(drafted));
    result.sources = sources_of(draft_);
    std::ranges::move(notes_on_moved_changes(draft_), std::back_inserter(result.notes));
    for (const std::string& note : draft_.notes) result.notes.push_back(draft_.migration.up.path + ": " + note);
    if (result.parts.empty()) return result;
    result.decisions = std::move(draft_.decisions);
    std::ranges::move(recipes_decisions_, std::back_inserter(result.decisions));
    result.released_with = draft_.released_with;
    return result;
  }

  // A cleanup that split has moved before the deployment on its own may be what causes a refusal. Returns the question
  // about it if so, and otherwise the refusal.
  [[nodiscard]] std::unexpected<Error> blame_early_cleanup(Error refusal) const {
    for (const std::size_t statement : unasked_cleanups()) {
      SplitOptions options = given_;
      options.answers[draft_.up.statements[statement].place.line].stage = Stage::kPostDeploy;
      const auto late = Splitter(draft_.migration, draft_.directory, options).split_after_refusal();
      if (late || !is_same_refusal(late.error(), refusal)) return ask_about_early_cleanup(statement);
    }
    return std::unexpected(std::move(refusal));
  }

 private:
  // Only the schedule shows that a constraint cannot be validated beside its predecessor. Nullopt if there is none.
  [[nodiscard]] std::optional<Result<SplitResult>> split_with_swaps() const {
    SplitOptions options = given_;
    options.swapped.merge(lines_to_swap(draft_));
    if (options.swapped == given_.swapped) return std::nullopt;
    Splitter again(draft_.migration, draft_.directory, options);
    again.draft_.was_refused = draft_.was_refused;
    return again.split();
  }

  [[nodiscard]] std::vector<std::size_t> unasked_cleanups() const {
    std::vector<std::size_t> statements;
    for (const Piece& piece : draft_.pieces) {
      if (piece.is(Piece::Role::kCleansEarly) && !draft_.answer_for(piece.statement))
        statements.push_back(piece.statement);
    }
    return statements;
  }

  [[nodiscard]] std::unexpected<Error> ask_about_early_cleanup(std::size_t statement) const {
    return draft_.refuse(
        statement, "SPLIT_STAGE_NEEDED",
        "this statement replaces NULLs, but the migration's other statements keep it from running in both stages",
        {stage_fix("if new code can read NULL until the deployment has finished", Stage::kPostDeploy),
         edit_fix("replace them in an earlier migration too")});
  }

  // Neither stage would help such a statement.
  [[nodiscard]] Result<void> check_characters() const {
    for (std::size_t i = draft_.up.first; i < draft_.up.last; ++i) {
      if (!draft_.up.analyses[i].actions.front().is<op::Unknown>()) continue;
      if (const auto hidden = hidden_character(draft_.options.dialect, draft_.up.statements[i].text)) {
        return draft_.refuse(i, "SQL_HIDDEN_CHARACTER",
                             "this statement has " + hidden->name + " outside a string or comment",
                             {edit_fix("replace the character with " + hidden->instead)});
      }
    }
    return {};
  }

  Result<SplitResult> split_draft() {
    draft_.up = SYZYGY_TRY(read_half(draft_.options.dialect, draft_.migration.up));
    if (draft_.up.first == draft_.up.last) return nothing("it has no statements");
    if (draft_.up.last - draft_.up.first > kSplitStatementsMax) {
      return draft_.refuse(
          draft_.up.first, "SPLIT_NOT_UNDERSTOOD",
          "the file has more than " + std::to_string(kSplitStatementsMax) + " statements, the limit for split",
          {edit_fix("divide the file into several migrations, and keep any data statements in one of their own")});
    }
    SYZYGY_TRY(check_characters());
    if (draft_.migration.up.stage && draft_.migration.up.text.contains(kGeneratedTag))
      return nothing("it was generated by split");
    SYZYGY_TRY(classify_statements());
    if (!draft_.options.unclear && draft_.options.answers.empty() && only_builds_new_indexes(draft_))
      return with_marker(Stage::kPreDeploy);
    if (draft_.options.dialect == Dialect::kSqlite && draft_.migration.up.no_transaction) return as_a_whole();
    SYZYGY_TRY(cut_and_check_pieces());
    SYZYGY_TRY(schedule_pieces());
    if (draft_.files.empty()) return nothing("it only changes settings");
    const bool unchanged = !draft_.rewritten && draft_.files.size() == 1 && !draft_.options.keeps_single_step;
    if (!unchanged || needs_marker(draft_.files.front().stage)) SYZYGY_TRY(check_isolation(draft_));
    if (unchanged) {
      if (needs_marker(draft_.files.front().stage)) return with_marker(draft_.files.front().stage);
      if (const auto marker = marked_stage(draft_))
        return nothing("it is marked " + std::string(to_string(*marker)) +
                       ", and split rewrites none of its statements");
      const bool post = draft_.files.front().stage == Stage::kPostDeploy;
      return nothing(
          "all of its statements are " + std::string(to_string(draft_.files.front().stage)) +
          " and split rewrites none" +
          (post ? ", so it runs unchanged after the deployment" : ", so it runs unchanged before the deployment"));
    }
    SYZYGY_TRY(write_files(draft_));
    SplitResult result;
    for (const DraftFile& file : draft_.files) result.parts.push_back(file.part);
    result.notes = std::move(notes_);
    return result;
  }

  Result<void> classify_statements() {
    qualify(draft_.options.dialect, draft_.up.analyses, draft_.directory, draft_.migration.schema);
    if (draft_.options.dialect == Dialect::kPostgres && !draft_.options.organize) SYZYGY_TRY(restate(draft_));
    draft_.effects =
        draft_.options.effects.size() == draft_.up.analyses.size() ? draft_.options.effects : draft_.up.analyses;
    if (draft_.options.dialect == Dialect::kSqlite) qualify(draft_.options.dialect, draft_.effects, draft_.directory);
    Schema after = draft_.directory;
    draft_.classified =
        classify(draft_.effects, draft_.migration.up.no_transaction, draft_.options.stages.new_constraint, after);
    postpone_stricter_keys(draft_);
    if (!draft_.options.unclear) use_context();
    keep_triggers_until_drops(draft_);
    if (draft_.options.writes_steps && !draft_.options.organize) take_safe_stages(draft_);
    if (draft_.options.dialect != Dialect::kPostgres || draft_.options.organize) return {};
    take_keys_of_new_columns(draft_);
    early_key_drops_ = choose_early_key_drops(draft_);
    return {};
  }

  Result<void> cut_and_check_pieces() {
    keep_openings_with_drops(draft_);
    keep_archives_late(draft_);
    keep_fills_whole_for_triggers(draft_);
    const bool has_post_stage = draft_.has_post_stage() || marked_stage(draft_) == Stage::kPostDeploy;
    SYZYGY_TRY(cut_into_pieces(has_post_stage));
    // Once the file is rewritten, the application writes between its parts, and some statements need protection from
    // that.
    if (!has_post_stage && draft_.rewritten) SYZYGY_TRY(cut_into_pieces(true));
    SYZYGY_TRY(check_triggers_are_skipped(draft_));
    SYZYGY_TRY(check_columns(draft_));
    place_early_key_drops(draft_, early_key_drops_);
    return {};
  }

  // Orders the pieces, and groups them into files.
  Result<void> schedule_pieces() {
    const Surroundings whole(draft_.effects);
    for (Piece& piece : draft_.pieces) {
      // Without its text a statement needs all columns, so a COMMENT follows any change to its table.
      const bool follows =
          piece.neutral() && draft_.options.dialect == Dialect::kPostgres && !piece.subject().is<op::View>();
      const Statement written{.text = follows ? "" : piece.sql, .offset = 0, .place = {}, .comments = {}};
      piece.footprint = piece_footprint_of(draft_.options.dialect, written, piece.analysis, draft_.directory, whole);
    }
    std::ranges::move(place_routines_with_renames(draft_), std::back_inserter(notes_));
    SYZYGY_TRY(group_dependent_statements(draft_));
    mark_removals(draft_);
    find_successors(draft_);
    SYZYGY_TRY(align_successors(draft_, false));
    assign_stages(draft_.pieces, draft_.schema);
    rename_indexes_after_drops(draft_.pieces);
    group_index_renames(draft_);
    SYZYGY_TRY(hold_marked_stage(draft_));
    SYZYGY_TRY(align_successors(draft_, true));
    group_replaced_code(draft_);
    group_recreated_views(draft_);
    SYZYGY_TRY(drop_impossible_repeats());
    SYZYGY_TRY(check_stages(draft_));
    std::ranges::move(batch_answered_changes(draft_), std::back_inserter(notes_));
    assign_rounds(draft_.pieces, draft_.schema);
    group_into_files();
    return check_files(draft_);
  }

  Result<SplitResult> nothing(std::string why) {
    SplitResult result;
    result.why_not = std::move(why);
    result.notes = std::move(notes_);
    return result;
  }

  [[nodiscard]] Original original(bool staged) const {
    return {draft_.migration.up.path,
            draft_.up.statements,
            draft_.effects,
            draft_.migration.schema,
            staged,
            answer_.has_value(),
            draft_.migration.up.no_transaction,
            draft_.up.removed};
  }

  void use_context() {
    auto context = read_in_context(draft_.effects, draft_.classified, draft_.options.stages);
    if (!context) return;
    decided_ = decide_stage(draft_.migration, draft_.migration.up, draft_.up.statements, draft_.effects,
                            draft_.classified, draft_.options.stages)
                   .stage;
    draft_.classified = std::move(context->classified);
  }

  // Whether `migrate` would ask again, or choose another stage, unless the file records this one.
  [[nodiscard]] bool needs_marker(Stage stage) const {
    const bool answered = answer_ == stage || names_stage(draft_.options, stage);
    if ((decided_ && decided_ != stage) || (draft_.options.record_stage && answered)) return true;
    return draft_.migration.up.stage != stage &&
           std::ranges::any_of(draft_.classified, [](const ClassifiedStatement& classified) {
             return classified.whole.verdict == Verdict::kAmbiguous;
           });
  }

  // The unchanged migration with a stage marker.
  Result<SplitResult> with_marker(Stage stage) {
    SplitPart part{stage, draft_.migration.up.no_transaction, without_directives(draft_.migration.up.text), {}};
    if (draft_.migration.down) {
      part.down = without_directives(draft_.migration.down->text);
      part.down_no_transaction = draft_.migration.down->no_transaction;
    }
    std::vector<const Action*> work;
    for (std::size_t i = draft_.up.first; i < draft_.up.last; ++i) {
      if (!is_setting(draft_.options.dialect, draft_.up.statements[i].text, draft_.up.analyses[i]))
        work.push_back(&draft_.up.analyses[i].actions.front());
      const bool is_neutral = draft_.classified[i].whole.verdict == Verdict::kNeutral;
      for (const Action& action : draft_.effects[i].actions) {
        if (!is_neutral || may_remove_protection(action)) part.purposes.push_back(purpose_of(action));
      }
    }
    if (part.no_transaction && work.size() == 1) part.kind = kind_outside_transaction(*work.front());
    return SplitResult{{std::move(part)}, {}, std::move(notes_)};
  }

  // For an SQLite file with its own BEGIN, COMMIT and PRAGMA statements, which cannot be split.
  Result<SplitResult> as_a_whole() {
    Rewriter rewriter(draft_.options, draft_.schema, draft_.directory, original(draft_.has_post_stage()), notes_);
    std::optional<Stage> stage;
    std::size_t settled = draft_.up.first;
    for (std::size_t i = draft_.up.first; i < draft_.up.last; ++i) {
      const Pieces pieces = SYZYGY_TRY(rewriter.pieces_of(i, draft_.classified[i]));
      for (const Piece& piece : pieces) {
        if (piece.neutral()) continue;
        if (!piece.text.empty() || (stage && *stage != piece.stage)) {
          return draft_.refuse(i, "SPLIT_REFUSED",
                               "this statement " +
                                   (piece.text.empty() ? "belongs to a different stage than " + draft_.line(settled)
                                                       : "needs rewriting") +
                                   ", but a file that runs outside a transaction cannot be split, because its BEGIN, "
                                   "COMMIT and PRAGMA statements apply to all of it",
                               {edit_fix("move this statement to a separate migration")});
        }
        if (!stage) settled = i;
        stage = piece.stage;
      }
    }
    if (stage && needs_marker(*stage)) return with_marker(*stage);
    return nothing(stage ? "all of its statements are " + std::string(to_string(*stage))
                         : std::string("nothing in it affects running code"));
  }

  // The range of SQLite statements that rebuild tables; empty, at the end of the file, if there are none.
  [[nodiscard]] std::pair<std::size_t, std::size_t> rebuilding() const {
    std::pair range{draft_.up.last, draft_.up.last};
    for (std::size_t i = draft_.up.first; i < draft_.up.last && draft_.options.dialect == Dialect::kSqlite; ++i) {
      if (std::ranges::none_of(draft_.effects[i].actions, &Action::of_rebuild)) continue;
      range = {std::min(range.first, i), i + 1};
    }
    return range;
  }

  // Table rebuilds and the statements between them stay together, in the stage of their net changes.
  [[nodiscard]] Result<std::optional<Stage>> stage_of_rebuild(std::size_t first, std::size_t end) const {
    std::optional<Stage> stage;
    std::string settled;
    for (std::size_t i = first; i < end; ++i) {
      for (const ClassifiedAction& one : draft_.classified[i].actions) {
        const Classification& classification = one.classification;
        if (classification.verdict == Verdict::kNeutral) continue;
        const std::optional<Stage> answer = draft_.answer_for(i);
        if (classification.verdict == Verdict::kAmbiguous && !answer) {
          return draft_.refuse(i, "SPLIT_STAGE_NEEDED", "the rebuild " + classification.why, either_stage());
        }
        const Stage its = classification.verdict == Verdict::kAmbiguous    ? answer.value_or(Stage::kPreDeploy)
                          : classification.verdict == Verdict::kPostDeploy ? Stage::kPostDeploy
                                                                           : Stage::kPreDeploy;
        if (stage && *stage != its) {
          return draft_.refuse(i, "SPLIT_REFUSED",
                               "the rebuild belongs to both stages: it " + settled + " (" +
                                   std::string(to_string(*stage)) + ") and " + classification.why + " (" +
                                   std::string(to_string(its)) + ")",
                               {edit_fix("rebuild twice, in two migrations: first with the changes that old code "
                                         "tolerates, then with the rest. ADD COLUMN needs no rebuild")});
        }
        if (!stage) settled = classification.why;
        stage = its;
      }
    }
    return stage;
  }

  Result<void> cut_into_pieces(bool staged) {
    draft_.pieces.clear();
    notes_.clear();
    Rewriter rewriter(draft_.options, draft_.schema, draft_.directory, original(staged), notes_);
    const auto [rebuild, rebuilt] = rebuilding();
    std::optional<Stage> of_rebuild;
    for (std::size_t i = draft_.up.first; i < draft_.up.last; ++i) {
      if (i == rebuild) {
        of_rebuild = SYZYGY_TRY(stage_of_rebuild(rebuild, rebuilt));
      }
      if (i >= rebuild && i < rebuilt) {
        // Refuse the rebuild if any of its changes is refused.
        const Pieces looked = SYZYGY_TRY(rewriter.pieces_of(i, draft_.classified[i]));
        Piece piece;
        piece.stage = of_rebuild.value_or(Stage::kPreDeploy);
        piece.statement = i;
        piece.command = looked.front().command;
        piece.sql = draft_.up.statements[i].text;
        piece.analysis = draft_.up.analyses[i];
        draft_.pieces.push_back(std::move(piece));
        continue;
      }
      const auto prepared = draft_.up.prepared.find(i);
      auto pieces = SYZYGY_TRY(prepared != draft_.up.prepared.end() ? Pieces{rewriter.accept(i, prepared->second)}
                                                                    : rewriter.pieces_of(i, draft_.classified[i]));
      for (Piece& piece : pieces) add_piece(i, std::move(piece), rewriter.schema());
    }
    recipes_decisions_ = rewriter.decisions();
    draft_.released_with = std::max(draft_.released_with, rewriter.released_with());
    keep_given_defaults();
    leave_dropped_incomplete();
    return {};
  }

  // `schema` is the database after the statement.
  void add_piece(std::size_t statement, Piece piece, const Schema& schema) {
    const bool is_kept = piece.text.empty();
    piece.statement = statement;
    piece.sql = is_kept || piece.acts_as ? draft_.up.statements[statement].text : piece.text;
    if (piece.acts_as) {
      piece.analysis = *piece.acts_as;
    } else {
      piece.analysis = is_kept ? draft_.up.analyses[statement]
                               : analysis_at(draft_, draft_.up.statements[statement], piece.text, schema);
    }
    // A new table has no rows to read.
    const bool validates = std::ranges::any_of(piece.analysis.actions, &Action::is<op::ValidateConstraint>);
    if (validates && draft_.classified[statement].actions.front().use == Use::kInUse)
      piece.reads = Piece::Reads::kEveryRow;
    if (is_kept && draft_.effects[statement].in_transaction == InTransaction::kRefused)
      piece.kind = kind_outside_transaction(piece.subject());
    draft_.rewritten = draft_.rewritten || !is_kept || piece.staging == Piece::Staging::kMarked;
    draft_.pieces.push_back(std::move(piece));
  }

  // If a later statement sets the column's default, it replaces the bridging default, which then must not be dropped.
  void keep_given_defaults() {
    const auto sets_default = [](const Piece& piece, const Action& of) {
      return std::ranges::any_of(piece.analysis.actions, [&](const Action& action) {
        return action.is<op::SetDefault>() && action.part == of.part && same_object(action.object, of.object);
      });
    };
    for (std::size_t i = draft_.pieces.size(); i-- > 0;) {
      const Action& drop = draft_.pieces[i].analysis.actions.front();
      if (draft_.pieces[i].principal() || !drop.is<op::DropDefault>()) continue;
      const bool given =
          std::any_of(draft_.pieces.begin() + static_cast<std::ptrdiff_t>(i), draft_.pieces.end(),
                      [&](const Piece& later) { return later.principal() && sets_default(later, drop); });
      if (given) draft_.pieces.erase(draft_.pieces.begin() + static_cast<std::ptrdiff_t>(i));
    }
  }

  Result<void> drop_impossible_repeats() {
    for (std::size_t i = draft_.pieces.size(); i-- > 0;) {
      const Piece& piece = draft_.pieces[i];
      if (!piece.is(Piece::Role::kRepeats) || !piece.subject().is<op::Write>() || can_repeat(draft_.pieces, piece))
        continue;
      if (draft_.options.runs_twice(draft_.up.statements[piece.statement].place.line)) {
        return draft_.refuse(
            piece.statement, "SPLIT_REFUSED",
            "this statement cannot run in both stages, because the migration removes something that it may use",
            either_stage());
      }
      if (std::ranges::count(unasked_cleanups(), draft_.pieces[i].statement) > 0)
        return ask_about_early_cleanup(draft_.pieces[i].statement);
      notes_.push_back(draft_.place(draft_.pieces[i].statement) +
                       ": the UPDATE cannot run again after the deployment, because the migration removes something "
                       "that it may use; rows that old code inserts stay unfilled; fill them in a later migration if "
                       "they need a value");
      draft_.pieces.erase(draft_.pieces.begin() + static_cast<std::ptrdiff_t>(i));
    }
    return {};
  }

  // A column that the migration drops again needs nothing after the deployment.
  void leave_dropped_incomplete() {
    std::set<std::string> dropped;
    for (const Piece& piece : draft_.pieces) dropped.insert(piece.drops);
    std::erase_if(draft_.pieces,
                  [&](const Piece& piece) { return !piece.completes.empty() && dropped.contains(piece.completes); });
  }

  void group_into_files() {
    for (std::size_t i = 0; i < draft_.pieces.size(); ++i) {
      const Piece& piece = draft_.pieces[i];
      if (piece.setting()) continue;
      const auto same = [&](const DraftFile& file) {
        return !piece.outside() && !file.outside && file.stage == piece.stage && file.round == piece.round;
      };
      auto found = std::ranges::find_if(draft_.files, same);
      if (found == draft_.files.end()) {
        draft_.files.push_back({piece.stage, piece.round, piece.outside(), {}, {}});
        found = draft_.files.end() - 1;
      }
      found->pieces.push_back(i);
    }
    std::ranges::sort(draft_.files, [](const DraftFile& a, const DraftFile& b) {
      if (a.stage != b.stage) return a.stage == Stage::kPreDeploy;
      if (a.round != b.round) return a.round < b.round;
      return a.outside != b.outside ? !a.outside : a.pieces.front() < b.pieces.front();
    });
    for (DraftFile& file : draft_.files) {
      file.part.stage = file.stage;
      file.part.no_transaction = file.outside;
      file.part.purposes = purposes_of(file);
      file.part.kind = draft_.pieces[file.pieces.front()].kind;
      file.part.work = draft_.pieces[file.pieces.front()].work;
      for (const std::size_t index : file.pieces) {
        file.part.fills.merge(draft_.pieces[index].fills);
        std::ranges::move(draft_.pieces[index].reverses, std::back_inserter(file.part.reverses));
      }
    }
  }

  // Neutral statements, such as COMMENT, count only in a file that has no others, or if they drop a protection.
  [[nodiscard]] std::vector<Purpose> purposes_of(const DraftFile& file) const {
    const bool only_neutral =
        std::ranges::all_of(file.pieces, [&](std::size_t i) { return draft_.pieces[i].neutral(); });
    std::vector<Purpose> purposes;
    for (const std::size_t index : file.pieces) {
      const Piece& piece = draft_.pieces[index];
      if (piece.neutral() && !only_neutral && std::ranges::none_of(piece.analysis.actions, may_remove_protection))
        continue;
      if (piece.purpose) {
        purposes.push_back(*piece.purpose);
      } else if (piece.text.empty()) {
        for (const Action& action : piece.analysis.actions) purposes.push_back(purpose_of(action));
      } else {
        purposes.push_back(purpose_of(piece.analysis.actions.front()));
      }
    }
    return purposes;
  }

  SplitDraft draft_;
  const SplitOptions& given_;
  std::optional<Stage> answer_;
  std::optional<Stage> decided_;  // by `migrate`, if the statements were read in context
  std::vector<std::string> notes_;
  std::vector<std::string> recipes_decisions_;
  std::vector<EarlyKeyDrop> early_key_drops_;
};

Result<SplitResult> split_transactions(const Migration& migration, const Schema& before, const SplitOptions& options) {
  const auto whole = options.organize ? std::nullopt : without_enum_transactions(migration, before);
  return whole ? Splitter(*whole, before, options).split() : split_between_transactions(migration, before, options);
}

// Batches divide the transaction, which the other statements may not allow. The verdict then objects to the lock.
std::optional<SplitResult> without_batched_constants(const Migration& migration, const Schema& before,
                                                     SplitOptions options) {
  if (find_keyword(options.dialect, migration.up.text, "UPDATE") == std::string::npos) return std::nullopt;
  options.batches_constants = false;
  auto split = Splitter(migration, before, options).split();
  return split ? std::optional(std::move(*split)) : std::nullopt;
}

Result<SplitResult> split_as_spelled(const Migration& migration, const Schema& before, const SplitOptions& options) {
  // Each statement keeps its place in the file, unless it may be what causes a refusal.
  auto split = Splitter(migration, before, options).split();
  if (split) return split;
  Splitter splitter(migration, before, options);
  split = splitter.split_after_refusal();
  if (split) return split;
  if (auto unbatched = without_batched_constants(migration, before, options)) return std::move(*unbatched);
  return splitter.blame_early_cleanup(std::move(split.error()));
}

Result<SplitResult> split_in_any_spelling(const Migration& migration, const Schema& before,
                                          const SplitOptions& options) {
  if (has_own_transactions(options.dialect, migration.up)) return split_transactions(migration, before, options);
  return in_best_spelling(migration, before, options,
                          [&](const SplitOptions& spelled) { return split_as_spelled(migration, before, spelled); });
}

// Some recipes replace the author's statements, with which those of a down migration could then not be matched.
bool is_refused_for_its_down(const Error& refusal, Migration migration, const Schema& before,
                             const SplitOptions& options) {
  if (refusal.reason == "SPLIT_DOWN" || !has_down_statements(migration)) return false;
  migration.down.reset();
  const auto without = split_in_any_spelling(migration, before, options);
  if (without) return true;
  const std::string& reason = without.error().reason;
  return (reason == "SPLIT_STAGE_NEEDED" || reason == "SPLIT_FILL_NEEDED") && reason != refusal.reason;
}

// nullptr if it can be split.
const char* why_indivisible(const Migration& migration) {
  if (migration.repeatable) return "a repeatable migration always runs as a whole";
  if (migration.up.captured.tool_reason)
    return "a tool step always runs as a whole; split the migration in the tool's own code";
  if (has_copy_rows(migration.up.text) || (migration.down && has_copy_rows(migration.down->text)))
    return "a dump with COPY ... FROM stdin always runs as a whole";
  return migration.up.backfill ? "a backfill already runs in batches" : nullptr;
}

}  // namespace

Result<SplitResult> split_migration(const Migration& migration, const Schema& before, const SplitOptions& options) {
  SYZYGY_TRY(check_reverses(migration, options));
  const bool asks_for_both = std::ranges::any_of(options.answers | std::views::values, &LineAnswer::both);
  if (asks_for_both && (why_indivisible(migration) != nullptr || has_own_transactions(options.dialect, migration.up))) {
    return std::unexpected(error_with(
        "SPLIT_REFUSED",
        {.file = migration.up.path,
         .problem = "--stage both cannot repeat a statement of this migration",
         .fixes = {edit_fix(
             "put the statement in an ordinary SQL migration, without BEGIN, COMMIT or -- syzygy:backfill")}}));
  }
  if (const char* why = why_indivisible(migration)) return SplitResult{.parts = {}, .why_not = why, .notes = {}};
  auto split = split_in_any_spelling(migration, before, options);
  if (!split && options.writes_steps && split.error().metadata.contains("implied_by_steps")) {
    SplitOptions bridging = options;
    bridging.bridge_renames = true;
    split = split_migration(migration, before, bridging);
    if (split) split->decisions.emplace_back("a renamed column has both names until the post-deploy stage");
    return split;
  }
  if (split) {
    split->answer = authors_stage(migration, options);
    if (!split->answer && !options.answers.empty()) split->answer = options.answers.begin()->second.stage;
    for (SplitPart& part : split->parts) part.answered = names_stage(options, part.stage);
  } else if (is_refused_for_its_down(split.error(), migration, before, options)) {
    Diagnostic refusal = diagnostic_of(split.error());
    refusal.fixes.insert(refusal.fixes.begin(),
                         edit_fix("split has a recipe, but cannot divide the down migration; remove that, split again, "
                                  "and write one for each file"));
    return std::unexpected(error_with(split.error().reason, refusal, split.error().metadata));
  }
  return split;
}

}  // namespace syzygy::migration
