// restate.h - replaces statements that have no safe form as they are written with equivalent ones that have.
//
// It runs before the migration is cut into pieces. Whatever it does not recognise stays as it is, and may be refused
// later. Each new statement keeps the place of the one that it stands for. Pure; PostgreSQL only.
#pragma once

#include <cstddef>
#include <optional>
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

// A statement in the place of `original`, without its comments.
Restated restated_as(const SplitDraft& draft, const Restated& original, const std::string& text);

// The same, for one subcommand of an ALTER TABLE.
Restated restated_alone(const SplitDraft& draft, const Restated& original, const Action& subcommand);
// The offset and size of that subcommand in the statement's text.
std::pair<std::size_t, std::size_t> extent_of(const Restated& statement, const Action& subcommand);
// Keeps the statement's comments.
void change_text(const SplitDraft& draft, Restated& statement, const std::string& text);

bool has_down_statements(const Migration& migration);

// Changes SplitDraft::up. REQUIRES: its names are qualified. Errors: SPLIT_STAGE_NEEDED.
Result<void> restate(SplitDraft& draft);

}  // namespace syzygy::migration
