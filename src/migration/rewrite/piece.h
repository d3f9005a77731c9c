// piece.h - a typed step of a recipe: its SQL, how it runs, when it runs, and how it is taken back.
//
// Each piece belongs to a stage. Among the pieces of one statement and stage, a higher `step` requires the lower ones
// to be committed. A statement that needs no rewriting is one piece with an empty text. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/plan.h"
#include "migration/plan/footprint.h"
#include "migration/rewrite/purpose.h"
#include "migration/rewrite/questions/fill_answers.h"
#include "migration/schema/protections.h"
#include "migration/source/step_work.h"
#include "migration/source/steps_file.h"
#include "migration/sql/analysis.h"

namespace syzygy::migration {

// Begins the dollar-quote tags of generated blocks.
inline constexpr std::string_view kGeneratedTag = "$syzygy";

struct Piece {
  // How much of the author's statement it carries out.
  enum class Rank : std::uint8_t {
    kPrincipal,    // the main effect; it gets the author's down migration
    kAuxiliary,    // another change that the application can notice
    kScaffolding,  // only builds, fills or verifies what split needs for a time
  };

  // Where its stage comes from.
  enum class Staging : std::uint8_t {
    kOwn,
    kMarked,   // its own, but `migrate` could not infer it, so the file needs a marker
    kNeutral,  // it has none, and follows its neighbours
    kSetting,  // a neutral SET, which is repeated in each file that needs it
  };

  // Its place among the pieces of its stage.
  enum class Timing : std::uint8_t {
    kInOrder,   // after those that it depends on
    kAfterAll,  // after all earlier ones, whatever they touch
    kDelayed,   // as late as possible, because it drops what a later piece restores
  };

  // What the schedule must know, and its actions do not show.
  enum class Role : std::uint8_t {
    kOrdinary,
    kProvesNotNull,  // validates the CHECK that spares SET NOT NULL its scan
    kConfirms,       // validates what the rows are known to satisfy, so it cannot fail
    kEndsBridge,     // removes a bridge, on which the previous release relies
    kSwaps,          // ends a bridge by replacing a column with its converted copy
    kCleansEarly,    // runs a cleanup before the deployment, although its constraint follows it
    kRepeats,        // repeats or ends a pre-deploy piece, so later statements do not depend on it
    kDropsKeyEarly,  // drops a key that no earlier statement needs; see early_key_drops.h
    // Set by the schedule.
    kRetiresOverload,    // drops a routine whose calls cannot be confused with those of its other overloads
    kAddsUsedEnumValue,  // a later piece uses the value, which it cannot do in the same transaction
  };

  // A piece that reads every row must not follow a lock in its transaction.
  enum class Reads : std::uint8_t { kFewRows, kEveryRow };

  // Its part of the down migration, which reverts the finished change.
  struct Down {
    enum class Order : std::uint8_t { kBeforeAuthors, kAfterAuthors };

    std::string sql = {};  // empty if the author's down migration reverts the piece, or nothing is needed
    Order order = Order::kBeforeAuthors;
  };

  // What it does to one object, including those that its statement does not name. See schedule/removals.h.
  struct Touch {
    ObjectName object =
        {};  // for messages; a constraint, column or key has ObjectKind::kNone, and a phrase as its name
    bool takes_name = false;
    bool frees_name = false;
    bool destroys = false;
    bool needs = false;  // the object must exist until the piece has run
    bool binds = false;  // it adds a foreign key, which binds to the oldest key on these columns
  };

  // A protection that it removes, and one that another piece adds in its place. See schedule/successors.h.
  struct Replacement {
    Protection old;
    Protection successor;
    std::size_t command = 0;        // that adds the successor
    bool validates_writes = false;  // the successor is validated, and at most one statement writes rows before that
    bool is_stricter_key = false;   // the successor rejects every duplicate of the old key
  };

  StepKind kind = StepKind::kTransaction;  // any other kind gets a file of its own
  Stage stage = Stage::kPreDeploy;
  std::size_t step = 0;
  Rank rank = Rank::kPrincipal;
  Staging staging = Staging::kOwn;
  Timing timing = Timing::kInOrder;
  Role role = Role::kOrdinary;
  Reads reads = Reads::kFewRows;
  std::string text;                 // the new SQL, without the last semicolon; empty: the old statement, byte for byte
  std::string text_in_transaction;  // of a concurrent DROP INDEX, for a swap of keys
  TypedStatement work;              // what `text` spells, for kBackfill and kVerify
  // How `abandon` takes it back. Nullopt if it only restates the author's actions, which are then reversed.
  std::optional<Undo> undo;
  Down down;
  // What it is ordered by. Required unless `text` is a single statement that shows what it touches.
  std::optional<Analysis> acts_as;
  std::optional<Purpose> purpose;  // if its first action does not say it
  // apart_key() of a column that the migration adds, if this piece completes it after the deployment, or drops it.
  std::string completes;
  std::string drops;
  std::vector<std::string> bridged;        // if it ends a bridge: the columns that the triggers read or write
  std::optional<std::size_t> opens_until;  // it opens a table's rows, and must commit with this statement, its drop
  FillAnswers fills;                       // as in SplitPart
  std::vector<Reverse> reverses;           // likewise

  // Set by the splitter.
  std::size_t statement = 0;
  std::size_t command = 0;  // counts the migration's statements, and the subcommands of those that are taken apart
  std::string sql;
  Analysis analysis;
  Footprint footprint;
  ObjectName replaces_key_of;            // it drops a unique index of this table, and the migration adds an equal key
  std::vector<std::size_t> uses_copies;  // the commands of the bridged renames whose new names it can use early
  std::size_t commit_group = 0;          // unless it is zero, the pieces that have it must commit together
  std::map<std::string, Touch> touched;  // by a key that identifies the object
  bool removes = false;                  // it removes an object or frees a name
  bool follows_removals = false;         // something may depend on what it removes, or have had the name that it takes
  std::vector<Replacement> replacements;
  bool adds_successor = false;  // of another piece's replacement
  bool is_in_swap = false;      // it removes a protection, or adds its successor, in one transaction with the other
  std::size_t round = 0;

  [[nodiscard]] const Action& subject() const { return analysis.actions.front(); }
  [[nodiscard]] bool is(Role one) const { return role == one; }
  [[nodiscard]] bool outside() const { return kind != StepKind::kTransaction; }
  [[nodiscard]] bool principal() const { return rank == Rank::kPrincipal; }
  [[nodiscard]] bool setting() const { return staging == Staging::kSetting; }
  [[nodiscard]] bool neutral() const { return staging == Staging::kNeutral || setting(); }
  [[nodiscard]] bool delayed() const { return timing == Timing::kDelayed; }
  [[nodiscard]] bool scans() const { return reads == Reads::kEveryRow; }
  [[nodiscard]] bool ends_bridge() const { return is(Role::kEndsBridge) || is(Role::kSwaps); }
  [[nodiscard]] bool shares_commit_with(const Piece& other) const {
    return commit_group != 0 && commit_group == other.commit_group;
  }

  [[nodiscard]] bool adds(const Replacement& replacement) const {
    return adds_successor && command == replacement.command;
  }
  [[nodiscard]] bool succeeds(const Piece& removal) const;

  // Gives it a stage of its own.
  void pin_to(Stage own) {
    stage = own;
    if (neutral()) staging = Staging::kOwn;
  }
};

using Pieces = std::vector<Piece>;

// Gives the members one Piece::commit_group, and merges the groups that they are in already.
void commit_together(Pieces& pieces, const std::vector<Piece*>& members);

// The author's action, as `text` restates it; by default, the statement as it is written.
Piece principal_piece(Stage stage, std::size_t step = 0, std::string text = {});
// SQL that a recipe adds, in a transaction.
Piece auxiliary_piece(Stage stage, std::size_t step, std::string text, Undo undo, std::string down = {});
Piece scaffolding_piece(StepKind kind, Stage stage, std::size_t step, std::string text, Undo undo,
                        std::string down = {});

// "column NAME of OBJECT", for messages.
std::string described(const Action& action);

// Whether the action changes one of the columns.
bool names_any(const Action& action, std::span<const std::string> columns);

// Whether it is an UPDATE with a join, a subquery or an unknown function.
bool may_read_other_rows(const Action& action);

// An action of that kind on a column or constraint of the table.
Action action_on(Operation operation, const ObjectName& table, std::string part);

// Identifies a column or constraint of the object; with an empty name, the object itself.
std::string apart_key(const ObjectName& object, const std::string& column);

}  // namespace syzygy::migration
