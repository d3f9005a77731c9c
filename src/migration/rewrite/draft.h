// draft.h - a migration while it is being split: its statements, their pieces, and the files that these form.
//
// split.cpp fills it, draft_checks.h judges it, and draft_text.h writes it. Pure.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "migration/rewrite/choose/chunks.h"
#include "migration/rewrite/choose/removed_statements.h"
#include "migration/rewrite/piece.h"
#include "migration/rewrite/questions/refusal.h"
#include "migration/rewrite/split.h"

namespace syzygy::migration {

// The up or the down migration.
struct Half {
  std::vector<Statement> statements;
  std::vector<Analysis> analyses;
  Chunks chunks;
  std::size_t first = 0;  // excluding an enclosing BEGIN and COMMIT
  std::size_t last = 0;
  std::map<std::size_t, Piece> prepared;  // by statement: those that restate() wrote, and that need no recipe
  RemovedStatements removed = {};
};

Result<Half> read_half(Dialect dialect, const Script& script);

struct DraftFile {
  Stage stage = Stage::kPreDeploy;
  std::size_t round = 0;
  bool outside = false;
  std::vector<std::size_t> pieces;  // indexes into SplitDraft::pieces
  SplitPart part;
};

// Why a pattern has left the statement on that line as it is.
struct Declined {
  std::size_t line = 0;
  std::string why;
};

struct SplitDraft {
  const Migration& migration;
  const Schema& directory;  // as the earlier migrations leave it
  const Schema& schema;     // the same, or the database's if that is known
  SplitOptions options;
  Half up = {};
  std::vector<Analysis> effects = {};  // determine the stages; for PostgreSQL, the analyses themselves
  std::vector<ClassifiedStatement> classified = {};
  std::vector<Piece> pieces = {};
  std::vector<DraftFile> files = {};
  bool rewritten = false;
  bool was_refused = false;  // as it is written, so restate() is to remove the statements that may be in the way
  std::vector<Declined> declined = {};
  std::vector<std::string> notes = {};      // about the file as a whole
  std::vector<std::string> decisions = {};  // as in SplitResult
  std::size_t released_with = 0;
  std::set<std::size_t> movable_keys = {};  // the statements that remove a key which an answer can drop early

  [[nodiscard]] bool has_post_stage() const;
  [[nodiscard]] std::optional<Stage> answer_for(std::size_t statement) const;  // see SplitOptions::stage_for()
  [[nodiscard]] std::optional<std::size_t> file_of(std::size_t piece) const;

  // For messages about a statement of `up`.
  [[nodiscard]] std::string place(std::size_t statement) const;
  [[nodiscard]] std::string line(std::size_t statement) const;  // "line 3"
  [[nodiscard]] std::unexpected<Error> refuse(std::size_t statement, std::string reason, std::string problem,
                                              std::vector<Fix> fixes) const;
};

// Unlike same_object(), false for two actions that have no object.
inline bool related(const ObjectName& a, const ObjectName& b) { return !a.name.empty() && same_object(a, b); }

}  // namespace syzygy::migration
