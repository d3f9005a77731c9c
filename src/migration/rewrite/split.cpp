#include "migration/rewrite/split.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <utility>

#include "base/name.h"
#include "migration/plan/doors.h"
#include "migration/rewrite/chunks.h"
#include "migration/rewrite/pieces.h"
#include "migration/rewrite/schedule.h"
#include "migration/schema/search_path.h"
#include "migration/source/formats.h"
#include "migration/sql/generated/pattern.h"
#include "migration/sql/lexer.h"
#include "migration/sql/readers.h"
#include "migration/sql/sqlite_replay.h"
#include "migration/stage/story.h"
#include "migration/stage/transaction.h"

namespace syzygy {
namespace {

struct Half {
  std::vector<Statement> statements;
  std::vector<Meaning> meanings;
  Chunks chunks;
  std::size_t first = 0;  // without the BEGIN and COMMIT around it
  std::size_t last = 0;
};

Result<Half> read_half(Dialect dialect, const Script& script) {
  Half half;
  auto statements = statements_of(dialect, script);
  if (!statements) return std::unexpected(statements.error());
  half.statements = std::move(*statements);
  for (const Statement& statement : half.statements) half.meanings.push_back(read_meaning(dialect, statement.text));
  auto mode = transaction_mode(dialect, script, half.statements, half.meanings);
  // What cannot run in a transaction gets a file of its own here; the rest of the refusals stand.
  if (!mode && mode.error().reason != "NOT_IN_TRANSACTION") return std::unexpected(mode.error());
  half.chunks = cut_chunks(dialect, script.text, half.statements);
  half.last = half.statements.size();
  if (mode && !script.no_transaction && (!mode->atomic || mode->begin != 0)) {
    return failure(ErrorCode::kFailedPrecondition, "TRANSACTION_CONTROL",
                   script.path +
                       ": has BEGIN and COMMIT of its own beside other statements; take them out, each half is a "
                       "transaction already",
                   {{"file", script.path}});
  }
  if (mode && mode->unwrap) {
    ++half.first;
    --half.last;
    // Their comments are the neighbours'.
    const std::string lead = half.chunks.statements.front().before;
    half.chunks.statements[half.first].before.insert(0, lead);
    half.chunks.rest.insert(0, half.chunks.statements.back().before);
  }
  return half;
}

bool related(const ObjectName& a, const ObjectName& b) { return !a.name.empty() && same_object(a, b); }

class Splitter {
 public:
  Splitter(const Migration& migration, const Schema& before, const SplitOptions& options)
      : migration_(migration),
        directory_(before),
        schema_(options.catalogue != nullptr ? *options.catalogue : before),
        options_(options) {
    if (!options_.unclear) options_.unclear = migration.up.stage;
  }

  Result<SplitResult> split() {
    auto up = read_half(options_.dialect, migration_.up);
    if (!up) return std::unexpected(up.error());
    up_ = std::move(*up);
    if (up_.first == up_.last) return nothing("it has no statements");
    if (up_.last - up_.first > kSplitStatementsMax) {
      return refuse(up_.first, "SPLIT_NOT_UNDERSTOOD",
                    "the file has more than " + std::to_string(kSplitStatementsMax) +
                        " statements (the limit for splitting); move what is data into a migration of its own");
    }
    if (migration_.up.stage && migration_.up.text.contains(kGeneratedTag)) return nothing("split wrote it");
    qualify(options_.dialect, up_.meanings, directory_, migration_.schema);
    effects_ = options_.effects.size() == up_.meanings.size() ? options_.effects : up_.meanings;
    if (options_.dialect == Dialect::kSqlite) qualify(options_.dialect, effects_, directory_);
    Schema after = directory_;
    judged_ = judge(effects_, migration_.up.no_transaction, options_.stages.new_constraint, after);
    if (options_.dialect == Dialect::kSqlite && migration_.up.no_transaction) return as_a_whole();
    if (auto cut = cut_into_pieces(has_post_stage()); !cut) return std::unexpected(cut.error());
    // Once the file is rewritten, the application writes between its parts, and some statements need protection from
    // that.
    if (!has_post_stage() && rewritten_) {
      if (auto cut = cut_into_pieces(true); !cut) return std::unexpected(cut.error());
    }
    if (auto apart = check_columns(); !apart) return std::unexpected(apart.error());
    for (Piece& piece : pieces_) {
      // Without its text a statement needs all columns: so a COMMENT goes with whatever is done to its table.
      const bool follows = piece.neutral && options_.dialect == Dialect::kPostgres;
      const Statement written{.text = follows ? "" : piece.sql, .offset = 0, .place = {}, .comments = {}};
      piece.footprint = footprint_of(options_.dialect, {written}, {piece.meaning}, directory_);
    }
    assign_stages(pieces_, schema_);
    drop_impossible_repeats();
    if (auto ordered = check_order(); !ordered) return std::unexpected(ordered.error());
    if (auto whole = check_copies(); !whole) return std::unexpected(whole.error());
    if (auto current = check_snapshots(); !current) return std::unexpected(current.error());
    if (auto kept = check_types(); !kept) return std::unexpected(kept.error());
    assign_rounds(pieces_);
    group_into_files();
    if (auto closed = check_doors(); !closed) return std::unexpected(closed.error());
    if (auto whole = check_transaction(); !whole) return std::unexpected(whole.error());
    if (files_.empty()) return nothing("it only changes settings");
    const bool unchanged = !rewritten_ && files_.size() == 1;
    if (!unchanged || needs_marker(files_.front().stage)) {
      if (auto runs = check_isolation(); !runs) return std::unexpected(runs.error());
    }
    if (unchanged) {
      if (needs_marker(files_.front().stage)) return with_marker(files_.front().stage);
      const bool post = files_.front().stage == Stage::kPostDeploy;
      return nothing("every statement of it is " + std::string(to_string(files_.front().stage)) +
                     ", and none has a safer form" +
                     (post ? ": it waits for the deployment as it is" : ": it runs before the deployment as it is"));
    }
    write_up();
    if (migration_.down) {
      if (auto down = write_down(); !down) return std::unexpected(down.error());
    }
    for (const File& file : files_) result_.parts.push_back(file.part);
    result_.notes = std::move(notes_);
    if (auto checked = check_parts(); !checked) return std::unexpected(checked.error());
    return std::move(result_);
  }

 private:
  struct File {
    Stage stage = Stage::kPreDeploy;
    std::size_t round = 0;
    bool outside = false;
    std::vector<std::size_t> pieces;  // indexes into pieces_
    SplitPart part;
  };

  Result<SplitResult> nothing(std::string why) {
    SplitResult result;
    result.why_not = std::move(why);
    result.notes = std::move(notes_);
    return result;
  }

  // The stage came from --stage, so `migrate` would ask again unless the file records it.
  [[nodiscard]] bool needs_marker(Stage stage) const {
    return migration_.up.stage != stage && std::ranges::any_of(judged_, [](const JudgedStatement& judged) {
             return judged.whole.verdict == Verdict::kAmbiguous;
           });
  }

  // The migration as it is, with a stage.
  Result<SplitResult> with_marker(Stage stage) {
    SplitPart part{stage, migration_.up.no_transaction, without_directives(migration_.up.text), {}};
    if (migration_.down) {
      part.down = without_directives(migration_.down->text);
      part.down_no_transaction = migration_.down->no_transaction;
    }
    return SplitResult{{std::move(part)}, {}, std::move(notes_)};
  }

  [[nodiscard]] bool has_post_stage() const {
    return std::ranges::any_of(judged_, [&](const JudgedStatement& judged) {
      return std::ranges::any_of(judged.actions, [&](const JudgedAction& one) {
        const Verdict verdict = one.judgement.verdict;
        return verdict == Verdict::kPostDeploy ||
               (verdict == Verdict::kAmbiguous && options_.unclear == Stage::kPostDeploy);
      });
    });
  }

  [[nodiscard]] std::string place(std::size_t statement) const {
    return at(migration_.up.path, up_.statements[statement].place);
  }

  [[nodiscard]] std::unexpected<Error> refuse(std::size_t statement, std::string reason, const std::string& why) const {
    return failure(ErrorCode::kFailedPrecondition, std::move(reason), place(statement) + ": " + why,
                   {{"file", migration_.up.path}, {"line", std::to_string(up_.statements[statement].place.line)}});
  }

  // Its BEGIN, COMMIT and PRAGMA hold its statements together; they cannot be taken apart by themselves.
  Result<SplitResult> as_a_whole() {
    Rewriter rewriter(options_, schema_, directory_, migration_.schema, effects_, has_post_stage(), notes_);
    std::optional<Stage> stage;
    std::size_t settled = up_.first;
    for (std::size_t i = up_.first; i < up_.last; ++i) {
      auto pieces = rewriter.pieces_of(up_.statements[i].text, effects_[i], judged_[i], place(i), migration_.up.path,
                                       up_.statements[i].place.line);
      if (!pieces) return std::unexpected(pieces.error());
      for (const Piece& piece : *pieces) {
        if (piece.neutral) continue;
        if (!piece.text.empty() || (stage && *stage != piece.stage)) {
          return refuse(
              i, "SPLIT_REFUSED",
              "\"" + excerpt(options_.dialect, up_.statements[i].text, 60) + "\" " +
                  (piece.text.empty() ? "is of another stage than the statement at " + place(settled)
                                      : "has to be written otherwise") +
                  ", and a file that runs outside a transaction cannot be taken apart, since its BEGIN, COMMIT "
                  "and PRAGMA hold it together. Recipe: put this statement into a migration of its own");
        }
        if (!stage) settled = i;
        stage = piece.stage;
      }
    }
    if (stage && needs_marker(*stage)) return with_marker(*stage);
    return nothing(stage ? "every statement of it is " + std::string(to_string(*stage))
                         : std::string("nothing in it concerns code that runs"));
  }

  // From the first statement of SQLite that rebuilds a table to behind the last; both the file's end: there is none.
  [[nodiscard]] std::pair<std::size_t, std::size_t> rebuilding() const {
    std::pair range{up_.last, up_.last};
    for (std::size_t i = up_.first; i < up_.last && options_.dialect == Dialect::kSqlite; ++i) {
      if (std::ranges::find(effects_[i].actions, kRebuild, &Action::note) == effects_[i].actions.end()) continue;
      range = {std::min(range.first, i), i + 1};
    }
    return range;
  }

  // Statements that rebuild tables, and what stands between them, stay together: their stage is that of what they
  // change.
  [[nodiscard]] Result<std::optional<Stage>> stage_of_rebuild(std::size_t first, std::size_t end) const {
    std::optional<Stage> stage;
    std::string settled;
    for (std::size_t i = first; i < end; ++i) {
      for (const JudgedAction& one : judged_[i].actions) {
        const Judgement& judgement = one.judgement;
        if (judgement.verdict == Verdict::kNeutral) continue;
        if (judgement.verdict == Verdict::kAmbiguous && !options_.unclear) {
          return refuse(i, "SPLIT_STAGE_NEEDED",
                        "the rebuild " + judgement.why + ". Say its stage: --stage pre_deploy or --stage post_deploy");
        }
        const Stage its = judgement.verdict == Verdict::kAmbiguous    ? *options_.unclear
                          : judgement.verdict == Verdict::kPostDeploy ? Stage::kPostDeploy
                                                                      : Stage::kPreDeploy;
        if (stage && *stage != its) {
          return refuse(i, "SPLIT_REFUSED",
                        "the rebuild is of both stages: it " + settled + " (" + std::string(to_string(*stage)) +
                            ") and " + judgement.why + " (" + std::string(to_string(its)) +
                            "). Recipe: rebuild twice, in two migrations: before the deployment only what old code "
                            "survives (columns that are nullable or have a DEFAULT, NOT NULL dropped), after it the "
                            "rest; a column that is only added needs no rebuild (ALTER TABLE ADD COLUMN)");
        }
        if (!stage) settled = judgement.why;
        stage = its;
      }
    }
    return stage;
  }

  Result<void> cut_into_pieces(bool staged) {
    pieces_.clear();
    notes_.clear();
    Rewriter rewriter(options_, schema_, directory_, migration_.schema, effects_, staged, notes_);
    const auto [rebuild, rebuilt] = rebuilding();
    std::optional<Stage> of_rebuild;
    for (std::size_t i = up_.first; i < up_.last; ++i) {
      const Statement& statement = up_.statements[i];
      const Meaning& meaning = effects_[i];
      if (i == rebuild) {
        auto stage = stage_of_rebuild(rebuild, rebuilt);
        if (!stage) return std::unexpected(stage.error());
        of_rebuild = *stage;
      }
      if (i >= rebuild && i < rebuilt) {
        // Refused where one of its parts is.
        auto looked =
            rewriter.pieces_of(statement.text, meaning, judged_[i], place(i), migration_.up.path, statement.place.line);
        if (!looked) return std::unexpected(looked.error());
        Piece piece;
        piece.stage = of_rebuild.value_or(Stage::kPreDeploy);
        piece.statement = i;
        piece.command = looked->front().command;
        piece.sql = statement.text;
        piece.meaning = up_.meanings[i];
        pieces_.push_back(std::move(piece));
        continue;
      }
      auto pieces =
          rewriter.pieces_of(statement.text, meaning, judged_[i], place(i), migration_.up.path, statement.place.line);
      if (!pieces) return std::unexpected(pieces.error());
      for (Piece& piece : *pieces) {
        piece.statement = i;
        piece.sql = piece.text.empty() || piece.acts_as ? statement.text : piece.text;
        piece.meaning = piece.acts_as        ? *piece.acts_as
                        : piece.text.empty() ? up_.meanings[i]
                                             : meaning_of(piece.text, rewriter.schema());
        const bool validates =
            std::ranges::count(piece.meaning.actions, ActionKind::kValidateConstraint, &Action::kind) > 0;
        piece.adopts = std::ranges::any_of(piece.meaning.actions, [&](const Action& action) {
          const bool index = action.kind == ActionKind::kCreate && action.object.kind == ObjectKind::kIndex;
          const KnownTable* table = schema_.find_table(index ? action.on : action.object);
          return (index || action.kind == ActionKind::kAddConstraint) && table != nullptr && table->partitioned;
        });
        // A new table has no rows to read.
        piece.scans = piece.scans || (validates && judged_[i].actions.front().use == Use::kInUse);
        rewritten_ = rewritten_ || !piece.text.empty() || piece.needs_marker;
        if (piece.text.empty() && meaning.in_transaction == InTransaction::kRefused) piece.outside = true;
        pieces_.push_back(std::move(piece));
      }
    }
    keep_given_defaults();
    leave_dropped_incomplete();
    return {};
  }

  // A column that a later statement gives a default keeps that one, not the bridge's: there is none to drop.
  void keep_given_defaults() {
    const auto sets_default = [](const Piece& piece, const Action& of) {
      return std::ranges::any_of(piece.meaning.actions, [&](const Action& action) {
        return action.kind == ActionKind::kSetDefault && action.part == of.part &&
               same_object(action.object, of.object);
      });
    };
    for (std::size_t i = pieces_.size(); i-- > 0;) {
      const Action& drop = pieces_[i].meaning.actions.front();
      if (pieces_[i].principal || drop.kind != ActionKind::kDropDefault) continue;
      const bool given = std::any_of(pieces_.begin() + static_cast<std::ptrdiff_t>(i), pieces_.end(),
                                     [&](const Piece& later) { return later.principal && sets_default(later, drop); });
      if (given) pieces_.erase(pieces_.begin() + static_cast<std::ptrdiff_t>(i));
    }
  }

  void drop_impossible_repeats() {
    for (std::size_t i = pieces_.size(); i-- > 0;) {
      if (!pieces_[i].repeats || can_repeat(pieces_, pieces_[i])) continue;
      notes_.push_back(place(pieces_[i].statement) +
                       ": the UPDATE cannot run again after the deployment, because the migration removes something "
                       "that it may use; rows that old code inserts stay unfilled");
      pieces_.erase(pieces_.begin() + static_cast<std::ptrdiff_t>(i));
    }
  }

  // A column that the migration drops again needs nothing after the deployment.
  void leave_dropped_incomplete() {
    std::set<std::string> dropped;
    for (const Piece& piece : pieces_) dropped.insert(piece.drops);
    std::erase_if(pieces_,
                  [&](const Piece& piece) { return !piece.completes.empty() && dropped.contains(piece.completes); });
  }

  // Of a single generated statement.
  [[nodiscard]] Meaning meaning_of(const std::string& text, const Schema& schema) const {
    std::vector<Meaning> one{read_meaning(options_.dialect, text)};
    qualify(options_.dialect, one, schema, migration_.schema);
    return std::move(one.front());
  }

  // What takes rights away stays with what it protects, and with the rights that are given beside it: between two files
  // nobody may do more than before the first or after the last.
  [[nodiscard]] Result<void> check_doors() const {
    for (std::size_t i = 0; i < pieces_.size(); ++i) {
      for (const Action& closes : pieces_[i].meaning.actions) {
        if (closes.kind != ActionKind::kRestrict) continue;
        const ObjectName& its = closes.on.name.empty() ? closes.object : closes.on;
        const bool of_many = its.name.empty() || its.kind == ObjectKind::kSchema || its.kind == ObjectKind::kRole ||
                             its.kind == ObjectKind::kDatabase;
        for (std::size_t j = 0; j < pieces_.size(); ++j) {
          const auto opens = [&](const Action& action) {
            const bool widens = action.kind == ActionKind::kCreate || action.kind == ActionKind::kReplace ||
                                (action.kind == ActionKind::kAddColumn && closes.object.name.empty()) ||
                                action.kind == ActionKind::kGrant;
            const ObjectName& opened = action.on.name.empty() ? action.object : action.on;
            return widens && action.object.kind != ObjectKind::kPolicy && (of_many || related(opened, its));
          };
          if (pieces_[j].statement == pieces_[i].statement || file_of(i) == file_of(j)) continue;
          if (std::ranges::none_of(pieces_[j].meaning.actions, opens)) continue;
          return parted(pieces_[i].statement, pieces_[j].statement, kLeftOpen);
        }
      }
    }
    return check_later_doors();
  }

  [[nodiscard]] Result<void> check_later_doors() const {
    std::map<std::string, std::pair<const File*, std::size_t>> opened;  // first in this file, by this statement
    for (const File& file : files_) {
      for (const std::size_t index : file.pieces) {
        const Piece& piece = pieces_[index];
        for (const Action& action : piece.meaning.actions) {
          for (const std::string& door : doors_closed_by(action)) {
            const auto by = opened.find(door);
            if (by != opened.end() && by->second.first != &file)
              return parted(piece.statement, by->second.second, kLeftOpen);
          }
          for (std::string& door : doors_opened_by(action)) opened.try_emplace(std::move(door), &file, piece.statement);
        }
      }
    }
    return {};
  }

  // What holds only within one transaction: a savepoint, SET LOCAL, triggers that are off for it, a view that is away.
  [[nodiscard]] Result<void> check_transaction() const {
    const Story story(effects_, migration_.up.no_transaction);
    std::map<const Action*, std::size_t> off;  // what gives it back -> the piece that takes it
    for (std::size_t i = 0; i < pieces_.size(); ++i) {
      const std::size_t statement = pieces_[i].statement;
      for (const Action& action : effects_[statement].actions) {
        const bool view =
            action.object.kind == ObjectKind::kView || action.object.kind == ObjectKind::kMaterializedView;
        const Action* again = action.kind == ActionKind::kOpaque || view ? story.given_back_by(action) : nullptr;
        if (again != nullptr) off.try_emplace(again, i);
        if (const auto by = off.find(&action); by != off.end() && file_of(by->second) != file_of(i)) {
          return parted(statement, pieces_[by->second].statement,
                        view ? "until it has run the view would be missing"
                             : "until it has run the triggers would be off for everybody");
        }
        for (std::size_t j = i + 1; action.temporary && action.kind == ActionKind::kCreate && j < pieces_.size(); ++j) {
          const bool uses = std::ranges::count(pieces_[j].meaning.names, action.object.name, &ObjectName::name) > 0;
          if (uses && file_of(j) != file_of(i)) {
            return parted(pieces_[j].statement, statement, "a temporary object does not outlive its migration");
          }
        }
        const bool local = action.part == kSetLocal && (action.note == "search_path" || action.note == "role");
        if (action.kind == ActionKind::kSavepoint && files_.size() > 1) {
          return refuse(statement, "SPLIT_REFUSED",
                        "a savepoint does not reach from one migration into the next. Recipe: take it out, with what "
                        "is rolled back to it");
        }
        if (pieces_[i].setting && action.note == kMovesSequence && files_.size() > 1) {
          return refuse(statement, "SPLIT_REFUSED",
                        "changes a setting, which each half needs, and a sequence, which must move only once. Recipe: "
                        "write them as two statements");
        }
        if (local &&
            std::ranges::any_of(files_, [&](const File& file) { return file.outside && file.pieces.back() > i; })) {
          return refuse(statement, "SPLIT_REFUSED",
                        "sets " + action.note +
                            " for its transaction, and a statement behind it has to run outside of one. Recipe: write "
                            "SET without LOCAL");
        }
      }
    }
    return {};
  }

  // `migrate` has already queried the fence when it runs a file's first statement, which is too late for this one.
  [[nodiscard]] Result<void> check_isolation() const {
    for (std::size_t i = up_.first; i < up_.last && !migration_.up.no_transaction; ++i) {
      if (!match_sql(up_.statements[i].text, "SET TRANSACTION ISOLATION LEVEL {level}")) continue;
      return refuse(i, "SPLIT_REFUSED",
                    "sets the isolation level, which separate files cannot share. Keep "
                    "the statements between BEGIN and COMMIT, and add -- syzygy:no-transaction and -- syzygy:stage");
    }
    return {};
  }

  static constexpr const char* kLeftOpen = "until it has run more would be open than before or afterwards";

  [[nodiscard]] std::unexpected<Error> parted(std::size_t statement, std::size_t from, const char* harm) const {
    return refuse(statement, "SPLIT_REFUSED",
                  "\"" + excerpt(options_.dialect, up_.statements[statement].text, 60) +
                      "\" would come to stand in another migration than \"" +
                      excerpt(options_.dialect, up_.statements[from].text, 60) + "\" (" + place(from) + "), and " +
                      harm + ". Recipe: keep both in one migration, and say its stage with -- syzygy:stage");
  }

  // A column that one statement drops and adds anew: between the halves its name would be both.
  Result<void> check_columns() const {
    for (std::size_t i = up_.first; i < up_.last; ++i) {
      const std::vector<Action>& actions = effects_[i].actions;
      for (const Action& dropped : actions) {
        const auto again = [&](const Action& added) {
          return added.kind == ActionKind::kAddColumn && added.object == dropped.object && added.part == dropped.part;
        };
        const auto is_here = [&](Stage stage) {
          return std::ranges::any_of(pieces_, [&](const Piece& piece) {
            return piece.statement == i && !piece.neutral && piece.stage == stage;
          });
        };
        if (dropped.kind != ActionKind::kDropColumn || std::ranges::none_of(actions, again)) continue;
        if (!is_here(Stage::kPreDeploy) || !is_here(Stage::kPostDeploy)) continue;
        return refuse(i, "SPLIT_REFUSED",
                      "drops column " + dropped.part + " of " + describe(dropped.object) +
                          " and adds it anew: old code knows only the old one, new code only the new one. Recipe: give "
                          "the new column another name, let the code move to it, and drop the old one after the "
                          "deployment");
      }
    }
    return {};
  }

  // The piece puts what the column, or without one the table, holds somewhere else, as far as its words tell.
  [[nodiscard]] bool copies(const Piece& piece, const Action& column) const {
    const bool writes = std::ranges::any_of(piece.meaning.actions, [&](const Action& action) {
      if (action.kind == ActionKind::kSelect) return false;
      if (column.part.empty() && related(action.object, column.object)) return false;
      if (action.kind != ActionKind::kUpdate) return action.reads_rows && action.object.kind == ObjectKind::kTable;
      return !related(action.object, column.object) ||
             std::ranges::find(action.columns, column.part) == action.columns.end();
    });
    const auto is_its = [&](const ObjectName& name) { return related(name, column.object); };
    if (!writes || std::ranges::none_of(piece.meaning.names, is_its)) return false;
    if (column.part.empty()) return true;
    Lexer lexer(options_.dialect, piece.sql);
    std::array<Lexeme, 3> before{};  // the nearest first
    const auto is_another = [&](const ObjectName& name) {
      return !is_its(name) && name.name == name_of(options_.dialect, before[1]);
    };
    while (const auto token = lexer.next_visible()) {
      const bool listed = before[0].text == "." ? std::ranges::none_of(piece.meaning.names, is_another)
                                                : (before[0].is("SELECT") && !before[2].is("EXISTS")) ||
                                                      before[0].is("DISTINCT") || before[0].text == ",";
      if ((listed && token->text == "*") || (before[0].is("AS") && token->is("TABLE"))) return true;
      before = {*token, before[0], before[1]};
      const bool name = token->kind == LexemeKind::kWord || token->kind == LexemeKind::kQuotedName;
      if (name && name_of(options_.dialect, *token) == column.part) return true;
    }
    return false;
  }

  // Copied before the deployment and dropped after it, a column takes along what old code has written meanwhile.
  [[nodiscard]] Result<void> check_copies() const {
    if (options_.unclear == Stage::kPreDeploy) return {};
    for (const Piece& drops : pieces_) {
      for (const Action& column : drops.meaning.actions) {
        const bool table =
            column.kind == ActionKind::kDrop && column.object.kind == ObjectKind::kTable && !drops.neutral;
        if (drops.stage != Stage::kPostDeploy || (!table && column.kind != ActionKind::kDropColumn)) continue;
        for (const Piece& piece : pieces_) {
          if (piece.stage != Stage::kPreDeploy || !piece.text.empty() || !copies(piece, column)) continue;
          return refuse(piece.statement, "SPLIT_REFUSED",
                        "\"" + excerpt(options_.dialect, piece.sql, 60) + "\" would copy " +
                            (table ? describe(column.object) : described(column)) + " before the deployment, and " +
                            place(drops.statement) +
                            " drop it afterwards, with what old code has written there meanwhile. Recipe: keep the "
                            "copy current with a trigger, or copy again before the drop; then, or where nothing writes "
                            "there, say --stage pre_deploy");
        }
      }
    }
    return {};
  }

  // Rows that are copied into a new table before the deployment lack what old code writes until it has ended.
  [[nodiscard]] Result<void> check_snapshots() const {
    if (options_.unclear == Stage::kPreDeploy || options_.organize) return {};
    if (!rewritten_ && !has_post_stage()) return {};
    for (const Piece& piece : pieces_) {
      if (piece.stage != Stage::kPreDeploy || piece.neutral || !piece.text.empty()) continue;
      for (const ObjectName& name : piece.meaning.names) {
        Action source;
        source.object = name;
        if (name.kind != ObjectKind::kTable || !schema_.exists(name) || !copies(piece, source)) continue;
        return refuse(piece.statement, "SPLIT_STAGE_NEEDED",
                      "\"" + excerpt(options_.dialect, piece.sql, 60) + "\" would read " + describe(name) +
                          " before the deployment and miss what old code writes there afterwards. Pass --stage "
                          "pre_deploy to accept that, or move the statement to a post_deploy migration");
      }
    }
    return {};
  }

  // A column that changes its type by way of a second one needs both types, by their names, until the deployment is
  // through.
  [[nodiscard]] Result<void> check_types() const {
    const Piece* swap = nullptr;
    for (const Piece& piece : pieces_) {
      if (piece.swaps) swap = &piece;
      for (const Action& action : effects_[piece.statement].actions) {
        const bool type = action.object.kind == ObjectKind::kType || action.object.kind == ObjectKind::kDomain;
        if (swap != nullptr && type && takes_away(action) && piece.stage == Stage::kPreDeploy) {
          return parted(piece.statement, swap->statement, "the column would still need that type");
        }
      }
    }
    return {};
  }

  // What of an earlier statement would come to stand behind a later one.
  Result<void> check_order() const {
    for (std::size_t i = 0; i < pieces_.size(); ++i) {
      const Piece& earlier = pieces_[i];
      if (earlier.stage != Stage::kPostDeploy || earlier.repeats || (earlier.neutral && !made_room_for(pieces_, i)))
        continue;
      for (const Piece& later : pieces_) {
        if (later.neutral || later.command <= earlier.command || later.stage != Stage::kPreDeploy) continue;
        const std::string why = why_not_after(earlier, later, schema_);
        if (why.empty()) continue;
        if (earlier.statement == later.statement) {
          return refuse(earlier.statement, "SPLIT_ORDER",
                        "\"" + excerpt(options_.dialect, up_.statements[earlier.statement].text, 60) +
                            "\" has a pre_deploy subcommand that may depend on a post_deploy one: " + why +
                            ". Move the pre_deploy subcommand to an earlier migration if it does not, or to a later "
                            "release if it does");
        }
        return refuse(earlier.statement, "SPLIT_ORDER",
                      "\"" + excerpt(options_.dialect, up_.statements[earlier.statement].text, 60) +
                          "\" is post_deploy and would have to move behind \"" +
                          excerpt(options_.dialect, up_.statements[later.statement].text, 60) + "\" (" +
                          place(later.statement) +
                          "), which is pre_deploy, and that is not known to be harmless: " + why +
                          ". Put the later one into a migration of its own before this one, if it does not need this "
                          "one's effect, or leave the file unsplit and give it a stage with -- syzygy:stage");
      }
    }
    return {};
  }

  void group_into_files() {
    for (std::size_t i = 0; i < pieces_.size(); ++i) {
      const Piece& piece = pieces_[i];
      if (piece.setting) continue;
      const auto same = [&](const File& file) {
        return !piece.outside && !file.outside && file.stage == piece.stage && file.round == piece.round;
      };
      auto found = std::ranges::find_if(files_, same);
      if (found == files_.end()) {
        files_.push_back({piece.stage, piece.round, piece.outside, {}, {}});
        found = files_.end() - 1;
      }
      found->pieces.push_back(i);
    }
    std::ranges::sort(files_, [](const File& a, const File& b) {
      if (a.stage != b.stage) return a.stage == Stage::kPreDeploy;
      if (a.round != b.round) return a.round < b.round;
      return a.outside != b.outside ? !a.outside : a.pieces.front() < b.pieces.front();
    });
    for (File& file : files_) {
      file.part.stage = file.stage;
      file.part.no_transaction = file.outside;
    }
  }

  // A unique index that old code keeps for what its migration does beside it (it adds the column, or drops a stricter
  // index): in a file of its own nothing tells lint so.
  [[nodiscard]] bool is_kept_unique(const Piece& piece) const {
    const Action& index = piece.meaning.actions.front();
    if (!piece.outside || piece.stage != Stage::kPreDeploy || index.constraint != ConstraintKind::kUnique) return false;
    const std::vector<Action>& written = effects_[piece.statement].actions;
    for (std::size_t i = 0; i < written.size(); ++i) {
      const bool breaks = judged_[piece.statement].actions[i].judgement.verdict == Verdict::kPostDeploy;
      if (breaks && written[i].constraint == ConstraintKind::kUnique) return false;  // whoever says otherwise is told
    }
    const auto adds_column = [&](const Piece& other) {
      return std::ranges::any_of(other.meaning.actions, [&](const Action& one) {
        return one.kind == ActionKind::kAddColumn && related(one.object, index.on) && index.columns == one.columns;
      });
    };
    if (std::ranges::any_of(pieces_, adds_column)) return true;
    Schema before = directory_;
    return judge({piece.meaning}, true, options_.stages.new_constraint, before).front().whole.verdict ==
           Verdict::kPostDeploy;
  }

  // Lint accepts a CHECK or a foreign key on new columns only if the same file adds them. Returns the rule that would
  // report `constraint` because an earlier file adds them now; empty if there is none.
  [[nodiscard]] std::string_view rule_misled_by_split(const Action& constraint, const File& file) const {
    const bool check = constraint.constraint == ConstraintKind::kCheck;
    if (file.stage != Stage::kPreDeploy || constraint.kind != ActionKind::kAddConstraint) return {};
    if (constraint.columns.empty() || (!check && constraint.constraint != ConstraintKind::kForeignKey)) return {};
    bool added_elsewhere = false;
    for (const std::string& column : std::span(constraint.columns).first(check ? constraint.columns.size() : 1)) {
      const auto adds_column = [&](const Action& one) {
        return one.kind == ActionKind::kAddColumn && same_object(one.object, constraint.object) && one.part == column &&
               (!check || constraint.null_passes || one.fills_itself);
      };
      const auto adds = [&](const Piece& piece) { return std::ranges::any_of(piece.meaning.actions, adds_column); };
      if (std::ranges::none_of(pieces_, adds)) return {};
      added_elsewhere |= std::ranges::none_of(file.pieces, [&](std::size_t index) { return adds(pieces_[index]); });
    }
    if (!added_elsewhere) return {};
    return check ? "new-check" : "new-foreign-key";
  }

  void write_up() {
    std::set<std::size_t> led;  // statements whose comments were written
    // They stay with the statement as its author wrote it; where there is none, with its first piece.
    std::set<std::size_t> kept;
    for (const Piece& piece : pieces_) {
      if (piece.text.empty()) kept.insert(piece.statement);
    }
    for (File& file : files_) {
      std::string& text = file.part.up;
      if (&file == &files_.front()) text = up_.chunks.header;
      std::vector<std::size_t> in_order = file.pieces;
      add_settings(file, in_order);
      std::ranges::sort(in_order);
      for (const std::size_t index : in_order) {
        const Piece& piece = pieces_[index];
        const Chunk& chunk = up_.chunks.statements[piece.statement];
        const bool leads = !kept.contains(piece.statement) && led.insert(piece.statement).second;
        if (is_kept_unique(piece)) text += "-- syzygy:ignore new-unique because all that old code writes keeps it\n";
        for (const Action& action : piece.meaning.actions) {
          const std::string_view rule = rule_misled_by_split(action, file);
          if (!rule.empty()) text += "-- syzygy:ignore " + std::string(rule) + " because the column is new\n";
        }
        if (piece.text.empty()) {
          text += ended(chunk.text());
          continue;
        }
        if (leads) {
          text += ended(chunk.before);
          for (const Comment& comment : up_.statements[piece.statement].comments) {
            const bool inside = comment.place > up_.statements[piece.statement].place;
            if (inside && !piece.text.contains(comment.text)) text += comment.text + "\n";
          }
        }
        const std::string after = leads ? std::string(trimmed(without_break(chunk.after))) : "";
        text += piece.text + ";" + (after.empty() ? "" : "  " + after) + "\n";
      }
      if (text.starts_with('\n') && &file != &files_.front()) text.erase(0, text.find_first_not_of('\n'));
    }
    if (!files_.empty()) files_.back().part.up += up_.chunks.rest;
  }

  // Those that hold for its statements, and behind them those that take these back.
  void add_settings(const File& file, std::vector<std::size_t>& to) const {
    std::set<std::string> set;
    for (std::size_t i = 0; i < pieces_.size(); ++i) {
      if (!pieces_[i].setting) continue;
      const Action& action = pieces_[i].meaning.actions.back();
      if (file.outside && action.part == kSetLocal) continue;  // SET LOCAL would end with itself
      if (i < file.pieces.back()) set.insert(action.note);
      if (set.contains(action.note) || (action.note == kResetsAll && !set.empty())) to.push_back(i);
    }
  }

  static std::string without_break(std::string text) {
    while (text.ends_with('\n')) text.pop_back();
    return text;
  }
  static std::string ended(std::string text) {
    if (!text.empty() && !text.ends_with('\n')) text += "\n";
    return text;
  }

  // --- the way back
  // --------------------------------------------------------------------------------------------------------

  Result<void> write_down() {
    auto down = read_half(options_.dialect, *migration_.down);
    if (!down) return std::unexpected(down.error());
    std::vector<std::string> texts(files_.size());
    for (std::size_t i = down->first; i < down->last; ++i) {
      const auto file = file_undone_by(down->meanings[i]);
      if (!file) {
        return failure(ErrorCode::kFailedPrecondition, "SPLIT_DOWN",
                       at(migration_.down->path, down->statements[i].place) +
                           ": which half this statement of the way back undoes cannot be told, since no statement of "
                           "the way there names the same; split this migration by hand, or take the way back out and "
                           "put it into the halves afterwards",
                       {{"file", migration_.down->path}, {"line", std::to_string(down->statements[i].place.line)}});
      }
      texts[*file] += ended(down->chunks.statements[i].text());
      if (down->meanings[i].in_transaction == InTransaction::kRefused) files_[*file].part.down_no_transaction = true;
    }
    for (std::size_t f = 0; f < files_.size(); ++f) {
      std::string before;
      std::string after;
      for (std::size_t k = files_[f].pieces.size(); k-- > 0;) {
        const Piece& piece = pieces_[files_[f].pieces[k]];
        if (piece.down.empty()) continue;
        (piece.down_last ? after : before) += piece.down + ";\n";
        if (piece.down_outside) files_[f].part.down_no_transaction = true;
      }
      files_[f].part.down = before + texts[f] + after;
    }
    return {};
  }

  [[nodiscard]] std::optional<std::size_t> file_undone_by(const Meaning& down) const {
    if (files_.size() == 1) return 0;
    // What does the opposite to the same part of the same thing, else to the same part, else to the same thing.
    for (const Match match : {Match::kInverse, Match::kPart, Match::kThing}) {
      for (std::size_t i = pieces_.size(); i-- > 0;) {
        const Piece& piece = pieces_[i];
        if (!piece.principal || piece.setting) continue;
        for (const Action& up : piece.meaning.actions) {
          for (const Action& undo : down.actions) {
            if (undoes(undo, up, match)) return file_of(i);
          }
        }
      }
    }
    const bool nothing =
        std::ranges::all_of(down.actions, [](const Action& action) { return action.kind == ActionKind::kSession; });
    return nothing ? std::optional<std::size_t>(0) : std::nullopt;
  }

  enum class Match : std::uint8_t { kInverse, kPart, kThing };

  static bool inverse_kinds(ActionKind undo, ActionKind up) {
    using enum ActionKind;
    static constexpr std::array<std::pair<ActionKind, ActionKind>, 6> kPairs = {
        std::pair{kDrop, kCreate},
        std::pair{kDropColumn, kAddColumn},
        std::pair{kDropConstraint, kAddConstraint},
        std::pair{kDropNotNull, kSetNotNull},
        std::pair{kDropDefault, kSetDefault},
        std::pair{kDetachPartition, kAttachPartition}};
    return (undo == up && (undo == kRename || undo == kAlterColumnType)) ||
           std::ranges::any_of(kPairs, [&](const auto& pair) {
             return (pair.first == undo && pair.second == up) || (pair.first == up && pair.second == undo);
           });
  }

  static bool undoes(const Action& undo, const Action& up, Match match) {
    const bool same = related(undo.object, up.object) ||
                      (up.kind == ActionKind::kRename && up.part.empty() && undo.object.name == up.new_name);
    const bool belongs = related(undo.on, up.object) || related(undo.object, up.on);
    if (match == Match::kThing) return same || belongs;
    const bool part = same && (undo.part == up.part || (!up.new_name.empty() && undo.part == up.new_name));
    return part && (match == Match::kPart || inverse_kinds(undo.kind, up.kind));
  }

  [[nodiscard]] std::optional<std::size_t> file_of(std::size_t piece) const {
    for (std::size_t f = 0; f < files_.size(); ++f) {
      if (std::ranges::find(files_[f].pieces, piece) != files_[f].pieces.end()) return f;
    }
    return std::nullopt;
  }

  // What was written is read again: a half that could not be applied must not reach a disk.
  [[nodiscard]] Result<void> check_parts() const {
    for (const SplitPart& part : result_.parts) {
      Script script;
      script.path = migration_.up.path;
      for (const bool down : {false, true}) {
        script.text = down ? part.down : part.up;
        script.no_transaction = down ? part.down_no_transaction : part.no_transaction;
        const auto statements = split_statements(options_.dialect, script.text, script.path);
        if (!statements) return std::unexpected(statements.error());
        std::vector<Meaning> meanings;
        for (const Statement& statement : *statements) {
          meanings.push_back(read_meaning(options_.dialect, statement.text));
        }
        const auto mode = transaction_mode(options_.dialect, script, *statements, meanings);
        if (!mode && down && mode.error().reason == "NOT_IN_TRANSACTION") continue;  // as its author wrote it
        if (!mode) return std::unexpected(mode.error());
      }
    }
    return {};
  }

  const Migration& migration_;
  const Schema& directory_;
  const Schema& schema_;  // what is known of the tables before the migration
  SplitOptions options_;
  Half up_;
  std::vector<Meaning> effects_;  // by which stages are told; of PostgreSQL the meanings themselves
  std::vector<JudgedStatement> judged_;
  std::vector<Piece> pieces_;
  std::vector<File> files_;
  std::vector<std::string> notes_;
  SplitResult result_;
  bool rewritten_ = false;
};

}  // namespace

Result<SplitResult> split_migration(const Migration& migration, const Schema& before, const SplitOptions& options) {
  if (migration.repeatable) {
    SplitResult result;
    result.why_not = "a repeatable migration is run again as a whole, and has no halves";
    return result;
  }
  return Splitter(migration, before, options).split();
}

}  // namespace syzygy
