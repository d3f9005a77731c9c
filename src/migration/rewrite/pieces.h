// pieces.h - one statement as the pieces that do the same safely: the rows of the table of docs/split.md.
//
// A piece belongs to a stage; pieces of one statement and stage with a higher `step` need that those before them have
// been committed. A statement that needs no rewriting is one piece without a text of its own. Pure.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/result.h"
#include "migration/plan/footprint.h"
#include "migration/rewrite/split.h"
#include "migration/schema/schema.h"
#include "migration/schema/types.h"
#include "migration/sql/meaning.h"
#include "migration/stage/stage.h"

namespace syzygy {

struct Piece {
  Stage stage = Stage::kPreDeploy;
  std::size_t step = 0;
  bool outside = false;       // outside a transaction, in a file of its own
  bool neutral = false;       // of no stage: goes with its neighbours
  bool setting = false;       // SET: repeated where what follows it goes
  bool needs_marker = false;  // its stage cannot be told from the directory
  bool principal = true;      // what the statement is about; its way back belongs to this piece
  std::string text;           // the new statement, without a semicolon; empty: the old one, byte for byte
  std::string down;           // undoes it; empty: what the author wrote does, or nothing has to
  bool down_outside = false;
  bool down_last = false;  // behind what the author wrote for the way back, not before it
  // Of a column that the migration adds, by the rewriter's key: what it gets after the deployment; that it is dropped.
  std::string completes;
  std::string drops;

  // Set by the splitter.
  std::size_t statement = 0;
  std::string sql;
  Meaning meaning;
  Footprint footprint;
  std::size_t round = 0;
};

// "column NAME of OBJECT", as the messages call what an action is about.
std::string described(const Action& action);

class Rewriter {
 public:
  // All by reference: `schema` as it stands before the statement that is asked about, `directory` as the migrations
  // before this one leave it, `own` as Migration::schema.
  Rewriter(const SplitOptions& options, const Schema& schema, const Schema& directory, const std::string& own,
           std::vector<std::string>& notes)
      : options_(options), schema_(schema), directory_(directory), own_(own), notes_(notes) {}

  // Errors: as split_migration().
  Result<std::vector<Piece>> pieces_of(const std::string& statement, const Meaning& meaning,
                                       const JudgedStatement& judged, const std::string& place, const std::string& file,
                                       std::size_t line);

 private:
  using Pieces = std::vector<Piece>;
  struct Added {
    Action action;
    std::string expression;  // its default; empty: none
  };
  using Treated = Result<std::optional<Pieces>>;  // nullopt: it stays as it is

  // A trigger that keeps a column equal to another one, and its function.
  struct Keeper {
    std::string trigger, function, body;
  };

  // A piece that stands beside the principal one; the same outside a transaction, or as the principal one.
  static Piece piece(Stage stage, std::size_t step, std::string text, std::string down = {});
  static Piece pre(std::size_t step, std::string text, std::string down = {});
  static Piece post(std::size_t step, std::string text, std::string down = {});
  static Piece outside(Piece made);
  static Piece principal(Piece made);
  static bool is_pre(const JudgedAction& judged) { return judged.judgement.verdict == Verdict::kPreDeploy; }
  static std::string apart_key(const ObjectName& object, const std::string& column);  // in apart_

  Treated treat(const Action& action, const JudgedAction& judged);
  Result<Piece> as_it_is(const Judgement& judgement, const std::string& text);
  // column_pieces.cpp
  Treated add_column(const Action& action);
  Treated add_empty_column(const Action& action);
  [[nodiscard]] bool append_constraints(Pieces& pieces, Stage stage, std::size_t step, const Action& action) const;
  Treated add_column_filled_row_by_row(const Action& action, const std::string& expression, bool bridging);
  Treated drop_column(const Action& action);
  Treated drop_default(const Action& action);
  Treated set_not_null(const Action& action, const JudgedAction& judged);
  Treated drop_made_apart(const Action& action, const JudgedAction& judged);
  // constraint_pieces.cpp
  Treated add_constraint(const Action& action, const JudgedAction& judged);
  Treated add_unique(const Action& action, const JudgedAction& judged);
  Treated create_index(const Action& action, const JudgedAction& judged);
  Treated drop_index(const Action& action, const JudgedAction& judged);
  // bridge_pieces.cpp
  Treated rename(const Action& action, const JudgedAction& judged);
  Treated change_type(const Action& action, const JudgedAction& judged);
  Treated change_type_without_rewrite(const Action& action, const JudgedAction& judged, TypeWork work);
  [[nodiscard]] std::optional<std::string> written_check(const Action& action, const std::string& constraint) const;
  static void append_kept_column(Pieces& pieces, const std::string& table, const std::string& definition,
                                 const std::string& column, const Keeper& keeper);
  // sqlite_pieces.cpp
  Treated treat_in_sqlite(const Action& action, const JudgedAction& judged);
  Treated add_column_in_sqlite(const Action& action);
  Treated drop_column_in_sqlite(const Action& action);
  Treated rename_in_sqlite(const Action& action);

  [[nodiscard]] std::unexpected<Error> refuse(std::string reason, const std::string& why,
                                              std::map<std::string, std::string> metadata = {}) const;
  [[nodiscard]] std::unexpected<Error> not_taken_apart() const;
  [[nodiscard]] std::unexpected<Error> built_anew(const Action& index) const;
  // As SQL that we write: a name of the project's own schema stays without it, which may be another one elsewhere.
  [[nodiscard]] std::string name_beside(const Action& action, std::string_view name) const;
  [[nodiscard]] std::string table_of(const Action& action) const;
  [[nodiscard]] std::string alter_column(const Action& action) const;
  void append_not_null(Pieces& pieces, Stage stage, std::size_t step, const Action& action) const;
  [[nodiscard]] std::optional<std::string> given_default(const Action& action) const;
  [[nodiscard]] std::optional<Piece> as_written(Stage stage, const Action& action) const;
  [[nodiscard]] const Added* added_column(const ObjectName& table, const std::string& column) const;
  [[nodiscard]] bool is_partitioned(const ObjectName& table) const;
  void remember(const Action& action, bool treated);

  const SplitOptions& options_;
  const Schema& schema_;
  const Schema& directory_;
  std::string own_;  // empty once the migration has set another search_path
  std::vector<std::string>& notes_;
  std::vector<Added> added_;  // columns that this migration added so far
  // Its columns and indexes on tables in use that come in files of their own: in a later one they are not new any more.
  std::set<std::string> apart_;
  bool utc_ = false;  // it has set TimeZone to UTC

  // Of the statement at hand.
  std::string statement_;
  std::string place_;
  std::string file_;
  std::size_t line_ = 0;
};

}  // namespace syzygy
