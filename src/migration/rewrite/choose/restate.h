// restate.h - replaces statements that have no safe form as they are written with equivalent ones that have.
//
// It applies the patterns of patterns/patterns.h. Whatever none recognises stays as it is, and may be refused
// later. Each new statement keeps the place of the one that it stands for. Pure; PostgreSQL only.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "migration/rewrite/draft.h"

namespace syzygy::migration {

struct Restated {
  Statement statement;
  Analysis analysis;
  Chunk chunk;
  std::optional<Piece> piece;  // set if it needs no recipe
  bool without_triggers = false;
};

template <class Matches>
bool any_action(std::span<const Restated> statements, const Matches& matches) {
  return std::ranges::any_of(statements,
                             [&](const Restated& one) { return std::ranges::any_of(one.analysis.actions, matches); });
}

inline std::string line_of(const Restated& one) { return "line " + std::to_string(one.statement.place.line); }

// Resolves the names of generated SQL as the server will where `original` stands.
Analysis analysis_at(const SplitDraft& draft, const Statement& original, const std::string& text, const Schema& schema);
// `name` in the schema of `object`, as SQL that means the same anywhere in the migration.
std::string name_beside(const SplitDraft& draft, const ObjectName& object, const std::string& name);

// A statement in the place of `original`, without its comments.
Restated restated_as(const SplitDraft& draft, const Restated& original, const std::string& text);

// The same, for one subcommand of an ALTER TABLE.
Restated restated_alone(const SplitDraft& draft, const Restated& original, const Action& subcommand);
// A statement for each relation of a DROP, or each subcommand of an ALTER TABLE. Any other statement stays whole.
std::vector<Restated> divided(const SplitDraft& draft, const Restated& original);
// The offset and size of that subcommand in the statement's text.
std::pair<std::size_t, std::size_t> extent_of(const Restated& statement, const Action& subcommand);
// Keeps the statement's comments.
void change_text(const SplitDraft& draft, Restated& statement, const std::string& text);

// The order in which PostgreSQL runs the subcommands of an ALTER TABLE. Among those that in_order() ranks equally,
// defaults go first because they are pre-deploy, and keys precede the foreign keys that may reference them.
std::vector<const Action*> in_execution_order(const Analysis& analysis);

bool has_down_statements(const Migration& migration);

// What the patterns of kSpellings do to a migration.
enum class Respelling : std::uint8_t { kNone, kSeparates, kChanges };
// REQUIRES: as restate().
Respelling try_spellings(const SplitDraft& draft);

// Changes SplitDraft::up. REQUIRES: its names are qualified. Errors: SPLIT_STAGE_NEEDED.
Result<void> restate(SplitDraft& draft);

}  // namespace syzygy::migration
