// pieces.h - rewrites one statement as pieces that have the same effect safely. See the table in docs/split.md.
//
// Each piece belongs to a stage. Among the pieces of one statement and stage, a higher `step` requires the lower ones
// to be committed. A statement that needs no rewriting is one piece with an empty text. Pure.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "migration/plan/footprint.h"
#include "migration/rewrite/bridge.h"
#include "migration/rewrite/deparse.h"
#include "migration/rewrite/preconditions.h"
#include "migration/rewrite/purpose.h"
#include "migration/rewrite/split.h"
#include "migration/rewrite/swap.h"
#include "migration/schema/schema.h"
#include "migration/schema/types.h"
#include "migration/sql/analysis.h"
#include "migration/sql/generated/backfill.h"
#include "migration/sql/update_text.h"
#include "migration/stage/stage.h"

namespace syzygy::migration {

// Begins the dollar-quote tags of generated blocks.
inline constexpr std::string_view kGeneratedTag = "$syzygy";

struct Piece {
  Stage stage = Stage::kPreDeploy;
  std::size_t step = 0;
  bool outside = false;          // outside a transaction, in a file of its own
  bool neutral = false;          // has no stage; follows its neighbours
  bool setting = false;          // SET: repeated in each file that needs it
  bool needs_marker = false;     // its stage cannot be inferred
  bool principal = true;         // the statement's main effect; gets the author's down migration
  bool scans = false;            // reads the whole table, so it must not follow a lock in its transaction
  bool repeats = false;          // repeats a pre-deploy piece, so later statements do not depend on it
  bool swaps = false;            // replaces a column with its converted copy
  bool ends_bridge = false;      // removes a bridge, on which the previous release relies
  bool adopts = false;           // indexes a partitioned table, which adopts matching indexes of its partitions
  bool delayed = false;          // drops what a later piece restores, so it runs as late as it can
  bool confirms = false;         // validates what the rows are known to satisfy, so it cannot fail
  bool proves_not_null = false;  // validates the CHECK that spares SET NOT NULL its scan
  bool follows_all = false;      // runs after the earlier pieces of its stage, whatever they touch
  bool cleans_early = false;     // runs a cleanup before the deployment, although its constraint follows it
  std::string text;              // the new SQL, without the last semicolon; empty: the old statement, byte for byte
  // What it is ordered by. Required unless `text` is a single statement that shows what it touches.
  std::optional<Analysis> acts_as;
  std::optional<Purpose> purpose;  // if its first action does not say it
  std::string down;                // reverts it; empty if the author's down migration does, or nothing is needed
  bool down_outside = false;
  bool down_last = false;  // runs after the author's down migration, not before
  // apart_key() of a column that the migration adds, if this piece completes it after the deployment, or drops it.
  std::string completes;
  std::string drops;
  std::vector<std::string> bridged;  // with ends_bridge: the columns that the bridge's triggers read or write
  std::size_t command = 0;  // counts the migration's statements, and the subcommands of those that are taken apart
  std::optional<std::size_t> opens_until;  // it opens a table's rows, and must commit with this statement, its drop

  // Set by the splitter.
  std::size_t statement = 0;
  std::string sql;
  Analysis analysis;
  Footprint footprint;
  ObjectName replaces_key_of;     // it drops a unique index of this table, and the migration adds an equal key
  bool retires_overload = false;  // it drops a routine whose calls cannot be confused with those of its other overloads
  bool commits_first = false;     // it adds an enum value, which a later piece cannot use in the same transaction
  std::vector<std::size_t> uses_copies;  // the commands of the bridged renames whose new names it can use early
  std::size_t round = 0;

  [[nodiscard]] const Action& subject() const { return analysis.actions.front(); }
};

// "column NAME of OBJECT", for messages.
std::string described(const Action& action);

// Whether the action changes one of the columns.
bool names_any(const Action& action, std::span<const std::string> columns);

// The migration that is rewritten.
struct Original {
  std::span<const Statement> statements;
  std::span<const Analysis> analyses;  // of the statements
  std::string schema;                  // Migration::schema
  bool staged = false;                 // the result has several parts, between which the application writes
  bool answered = false;               // SplitOptions::unclear is the author's choice, not that of an earlier split
};

// An action of that kind on a column or constraint of the table.
Action action_on(Operation operation, const ObjectName& table, std::string part);

class Rewriter {
 public:
  // `schema` is the database before the migration, `directory` what the earlier migrations alone reveal of it. The
  // references and spans must outlive the rewriter.
  Rewriter(const SplitOptions& options, const Schema& schema, const Schema& directory, const Original& original,
           std::vector<std::string>& notes)
      : options_(options),
        schema_(schema),
        initial_(schema),
        directory_(directory),
        own_(original.schema),
        statements_(original.statements),
        migration_(original.analyses),
        staged_(original.staged),
        given_(options),
        answered_(original.answered),
        notes_(notes) {
    schema_.begin_migration();
  }

  // After the statements that pieces_of() has seen.
  [[nodiscard]] const Schema& schema() const { return schema_; }

  // REQUIRES: called for each statement in order; `analysis` is an element of Original::analyses.
  // Errors: as split_migration().
  Result<std::vector<Piece>> pieces_of(const std::string& statement, const Analysis& analysis,
                                       const ClassifiedStatement& classified, const std::string& place,
                                       const std::string& file, std::size_t line);

  // In place of pieces_of(), for a statement whose only piece is given.
  Piece accept(Piece prepared, const Analysis& analysis);

 private:
  using Pieces = std::vector<Piece>;
  struct Added {
    Action action;
    std::string expression;  // its default; empty if none

    [[nodiscard]] const op::AddColumn& column() const { return action.get<op::AddColumn>(); }
    // NULL then marks the rows that new code has not written.
    [[nodiscard]] bool starts_null() const { return migration::starts_null(action) && expression.empty(); }
    [[nodiscard]] bool has_default(const std::string& value) const;
  };
  // What consecutive UPDATEs leave in a new column.
  struct Fill {
    std::string value;        // an expression that holds for every row
    bool is_plain = false;    // it is that of a single UPDATE, for all rows or all NULLs
    bool reads_data = false;  // see fills_from_existing_data()
    std::set<const Action*> updates;
  };
  using Replacement = Result<std::optional<Pieces>>;  // nullopt: the statement is unchanged

  // What a converted copy takes over from its column.
  struct Followers {
    std::vector<Dependent> all;
    std::vector<std::string> names;       // of those, and of the ones that the migration drops before the swap
    std::vector<std::string> conditions;  // that the copy must satisfy for their CHECKs to hold
    std::string contested_key;            // describes a unique key whose values the sessions choose
    bool has_sequence = false;
  };
  static constexpr const char* kRemoveDependent =
      "Apply the statement unsplit during a maintenance window, or, if the application is safe without it, remove that "
      "in an earlier release and restore it afterwards";

  // Constructors for auxiliary pieces. outside() and principal() set the corresponding flag.
  static Piece piece(Stage stage, std::size_t step, std::string text, std::string down = {});
  static Piece pre(std::size_t step, std::string text, std::string down = {});
  static Piece post(std::size_t step, std::string text, std::string down = {});
  static Piece outside(Piece made);
  static Piece principal(Piece made);
  static bool is_pre(const ClassifiedAction& classified) {
    return classified.classification.verdict == Verdict::kPreDeploy;
  }
  // Identifies a column or constraint of the object in the sets below; with an empty name, the object itself.
  static std::string apart_key(const ObjectName& object, const std::string& column);

  Replacement replace_action(const Action& action, const ClassifiedAction& classified);
  Replacement replace_table_change(const Action& action, const ClassifiedAction& classified);
  Result<Piece> as_it_is(const Classification& classification, const std::string& text);
  // column_pieces.cpp
  Replacement add_column(const Action& action);
  Replacement add_empty_column(const Action& action);
  [[nodiscard]] bool append_constraints(Pieces& pieces, Stage stage, std::size_t step, const Action& action) const;
  [[nodiscard]] Piece drop_prelude(const Action& action, std::string statement) const;
  Replacement add_column_filled_row_by_row(const Action& action, const std::string& expression, bool bridging);
  Replacement drop_from_partitions(const Action& action);
  Replacement drop_column(const Action& action);
  Replacement drop_default(const Action& action, const ClassifiedAction& classified);
  Replacement set_not_null(const Action& action, const ClassifiedAction& classified);
  Replacement drop_made_apart(const Action& action, const ClassifiedAction& classified);
  // constraint_pieces.cpp
  Replacement add_constraint(const Action& action, const ClassifiedAction& classified);
  [[nodiscard]] bool may_replace_key_late(const Action& key, const std::string& name) const;
  [[nodiscard]] bool append_check(Pieces& pieces, Stage stage, const Action& action, const Apart& check) const;
  [[nodiscard]] std::string name_for(const Action& constraint, std::span<const std::string> also_taken = {}) const;
  [[nodiscard]] Stage stage_of_unique(const ClassifiedAction& classified) const;
  [[nodiscard]] Stage stage_of_late_statement(const Analysis& analysis, const ClassifiedStatement& classified) const;
  Replacement add_unique(const Action& action, const ClassifiedAction& classified);
  Replacement add_primary_key(const Action& action, const ClassifiedAction& classified);
  Replacement add_key(const Action& action, Stage stage);
  Replacement create_index(const Action& action, const ClassifiedAction& classified);
  Replacement drop_index(const Action& action, const ClassifiedAction& classified);
  // rename_pieces.cpp
  Replacement rename(const Action& action, const ClassifiedAction& classified);
  Replacement rename_table(const Action& action);
  Replacement rename_column(const Action& action);
  // type_pieces.cpp
  Replacement change_type(const Action& action, const ClassifiedAction& classified);
  Replacement change_type_without_rewrite(const Action& action, const ClassifiedAction& classified, TypeWork work);
  [[nodiscard]] Result<Stage> stage_of_swap(const Action& action) const;
  [[nodiscard]] std::optional<std::string> written_check(const Action& action, const std::string& constraint) const;
  [[nodiscard]] bool is_lossless(const Action& action) const;
  Result<void> check_column_users(const Action& action, const Preconditions& preconditions);
  Result<std::string> check_conversion(const Action& action, const Preconditions& preconditions);
  [[nodiscard]] Bridge converting_bridge(const Action& action, const std::string& copy, const ColumnType& type,
                                         const std::string& value, const Conversion& conversion) const;
  [[nodiscard]] bool becomes_not_null(const Action& action) const;
  [[nodiscard]] bool copies_after_deployment(const Action& action) const;
  [[nodiscard]] std::vector<std::string> recreated_views() const;
  void note_swap(const Action& action, Stage stage);
  // follower_pieces.cpp
  [[nodiscard]] std::string why_cannot_follow(const Dependent& one, const Action& action,
                                              const std::string& copy) const;
  [[nodiscard]] bool is_constrained_later(const Dependent& dropped) const;
  Result<Followers> followers_of(const Action& action, const std::string& copy, bool late);
  [[nodiscard]] Result<void> ask_about_swap(const Action& action, const Followers& followers,
                                            const Result<Stage>& stage) const;
  [[nodiscard]] Swap swap_with(const Followers& followers, const Action& action) const;
  void add_follower_pieces(Pieces& pieces, const Action& action, const std::string& copy, const Followers& followers);
  void note_follower(const Action& action, const Dependent& one);
  [[nodiscard]] Piece index_of_copy(const Dependent& index, const Dependent& original, const Piece& after,
                                    const std::vector<std::string>& needs) const;
  [[nodiscard]] Piece statistics_of_copy(const Action& action, const std::string& copy, const std::string& subject,
                                         const Piece& after) const;
  static std::string renamed_index_name(const Dependent& index);
  [[nodiscard]] std::vector<Dependent> indexes_for_new_name(const Action& rename) const;
  void add_indexes_for_new_name(Pieces& pieces, const Action& rename, const std::vector<Dependent>& indexes);
  [[nodiscard]] std::unexpected<Error> ask_about_renamed_key(const Action& rename, bool can_copy_key) const;
  // fill_pieces.cpp
  Replacement fill(const Action& action, const ClassifiedAction& classified);
  [[nodiscard]] bool may_fill_alone(const Action& action, const ClassifiedAction& classified) const;
  Replacement fill_once(const Action& action, const ClassifiedAction& classified, const std::string& sql);
  [[nodiscard]] bool assigns_defaults(const Action& action, const std::string& sql) const;
  Replacement fill_as_staged(const Action& action, const std::string& sql, const std::optional<std::string>& repeatable,
                             bool constant);
  [[nodiscard]] Pieces before_and_after(const Action& action, const std::string& sql,
                                        const std::string& repeatable) const;
  [[nodiscard]] Pieces remaining_nulls(const Action& action, const std::string& sql) const;
  [[nodiscard]] Piece second_pass(const Action& action, const std::string& sql) const;
  Replacement set_default(const Action& action);
  [[nodiscard]] std::unexpected<Error> ask_about_two_defaults(const Action& action) const;
  // column_fills.cpp
  [[nodiscard]] std::optional<UpdateText> separable_update(std::size_t statement) const;
  [[nodiscard]] bool is_as_added(const Added& added) const;
  [[nodiscard]] std::optional<Fill> fill_of(const Added& added) const;
  Replacement fill_column(const Action& action, const UpdateText& update, const UpdateText::Assignment& assignment);
  Replacement derive_fill(const Action& action, const Fill& fill, const Conversion& conversion, bool is_whole);
  std::optional<Pieces> fill_with_constant(const Action& action, const std::string& value, const std::string& sql);
  // cleanup_pieces.cpp
  Replacement change_rows(const Action& action, const ClassifiedAction& classified);
  Replacement clean_early(const Action& action, const std::optional<Piece>& batches, bool only_nulls, bool repeats);
  [[nodiscard]] std::optional<Piece> clean_in_batches(const Action& action, const UpdateText& update) const;
  [[nodiscard]] std::unexpected<Error> ask_about_cleanup(const Action& action, const std::string& obstacle) const;
  [[nodiscard]] std::string dropped_input_of(const Action& change) const;
  // derived_pieces.cpp
  [[nodiscard]] bool is_dropped_later(const ObjectName& table, const std::string& column) const;
  [[nodiscard]] bool can_derive(const Action& action, const Fill& fill, const Conversion& conversion) const;
  Replacement derive_column(const Action& action, const std::string& value, const Conversion& conversion);
  // bridge_pieces.cpp
  // Returns the guard for the generated file, or a refusal built from `what`, the obstacle and `alternative`.
  Result<std::string> guard_for(const Preconditions& preconditions, const std::string& what,
                                const std::string& alternative);
  [[nodiscard]] Attachments current_attachments() const;  // before the current statement
  [[nodiscard]] Triggers backfill_triggers(const Preconditions& preconditions) const;
  Result<Tolerated> tolerate_triggers(const Preconditions& preconditions, const std::string& what);
  Result<void> check_publications(const Preconditions& preconditions, const std::string& what);
  [[nodiscard]] std::unexpected<Error> refuse_domain(const std::string& what, const std::string& domain) const;
  [[nodiscard]] Bridge bridge_for(const Action& action, const std::string& column, const std::string& helper,
                                  std::string type) const;
  // Four pieces: install, backfill, verify, and `finish`, which is the principal one. The last two run in `end`.
  [[nodiscard]] Pieces bridge_pieces(const Action& action, const Preconditions& preconditions, const std::string& guard,
                                     const Bridge& bridge, const Validation& verification, std::string finish,
                                     Stage end = Stage::kPostDeploy) const;
  static constexpr std::size_t kBackfillPiece = 1;
  [[nodiscard]] Piece backfill_piece(const Action& action, const std::string& column, const Backfill& backfill) const;
  static std::string trigger_name(char prefix, const Action& action, const std::string& column,
                                  std::string_view purpose);
  static std::string constraint_name(const Action& action, const std::string& subject, std::string_view purpose);
  // sqlite_pieces.cpp
  Replacement replace_in_sqlite(const Action& action, const ClassifiedAction& classified);
  Replacement add_column_in_sqlite(const Action& action);
  Replacement drop_column_in_sqlite(const Action& action);
  Replacement rename_in_sqlite(const Action& action);

  [[nodiscard]] std::unexpected<Error> refuse(std::string reason, const std::string& why,
                                              std::map<std::string, std::string> metadata = {}) const;
  [[nodiscard]] std::unexpected<Error> not_taken_apart() const;
  [[nodiscard]] std::unexpected<Error> refuse_recreated(const Action& index) const;
  // Names for generated SQL. Those in the project's own schema stay unqualified, since that schema may differ per
  // database.
  [[nodiscard]] std::string name_beside(const Action& action, std::string_view name) const;
  [[nodiscard]] std::string name_of_table(const ObjectName& table) const;
  [[nodiscard]] std::string table_of(const Action& action) const;
  [[nodiscard]] std::string alter_column(const Action& action) const;
  void append_not_null(Pieces& pieces, Stage stage, std::size_t step, const Action& action) const;
  [[nodiscard]] std::optional<std::string> given_default(const Action& action) const;
  [[nodiscard]] std::optional<Piece> as_written(Stage stage, const Action& action) const;
  [[nodiscard]] const Added* added_column(const ObjectName& table, const std::string& column) const;
  [[nodiscard]] bool is_partitioned(const ObjectName& table) const;
  [[nodiscard]] bool begins_with(std::string_view keyword) const;
  [[nodiscard]] Analysis analysis_of(const Action& action) const;  // of one action of the current statement
  [[nodiscard]] std::size_t current_statement() const {
    return static_cast<std::size_t>(analysis_ - migration_.data());
  }
  // Whether a later statement has such an action on the table.
  [[nodiscard]] bool any_later(const ObjectName& table, const std::function<bool(const Action&)>& matches) const;
  [[nodiscard]] bool is_required_later(const ObjectName& table, const std::string& column) const;  // SET NOT NULL
  [[nodiscard]] bool changes_rows_later(const ObjectName& table) const;
  // The last default that a later statement gives the column; empty if it cannot be read.
  [[nodiscard]] std::optional<std::string> later_default(const ObjectName& table, const std::string& column) const;
  void remember(const Action& action, const ClassifiedAction& classified, bool is_replaced);

  SplitOptions options_;  // with the `unclear` of the current statement
  Schema schema_;
  const Schema& initial_;  // before the migration
  const Schema& directory_;
  std::string own_;  // empty once the migration has set another search_path
  std::span<const Statement> statements_;
  std::span<const Analysis> migration_;
  bool staged_;
  const SplitOptions& given_;
  bool answered_;
  std::optional<Stage> answer_;  // the stage that the author gave for the current statement
  std::vector<std::string>& notes_;
  std::vector<Added> added_;  // columns that this migration added so far
  // Columns and indexes that are added to tables in use in separate files. To a later file they are no longer new.
  std::set<std::string> apart_;
  // New columns that an UPDATE has filled, by apart_key(), with the stage in which a later SET DEFAULT can run.
  std::map<std::string, Stage> filled_;
  std::set<std::pair<const Action*, std::string>> derived_;  // the assignments that a computed column stands for
  std::set<std::string> proved_not_null_;                    // columns that the end of their bridge makes NOT NULL
  // Constraints that it has dropped, by apart_key(): true if old code needs the constraint.
  std::map<std::string, bool> dropped_constraints_;
  std::set<std::string> copies_;  // the new names of renamed columns, by apart_key()
  std::size_t commands_ = 0;
  bool utc_ = false;  // it has set TimeZone to UTC

  // The current statement.
  std::string statement_;
  const Analysis* analysis_ = nullptr;
  TableClause table_clause_;
  std::map<const Action*, std::vector<Dependent>> dependents_;  // of the columns whose type it changes, before it
  std::string place_;
  std::string file_;
  std::size_t line_ = 0;
};

}  // namespace syzygy::migration
