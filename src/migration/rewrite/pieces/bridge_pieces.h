// bridge_pieces.h - what the recipes with a backfill share: the guard, the bridge, the backfill and its verification.
// Pure.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "migration/rewrite/context.h"
#include "migration/rewrite/sql/bridge.h"
#include "migration/rewrite/sql/preconditions.h"
#include "migration/sql/generated/backfill.h"

namespace syzygy::migration::recipes {

Triggers backfill_triggers(const Context& context, const Preconditions& preconditions);
// Returns the guard for the generated file, or a refusal built from `what`, the obstacle and `alternatives`.
Result<std::string> guard_for(const Context& context, const Preconditions& preconditions, const std::string& what,
                              std::vector<Fix> alternatives);
// Before the current statement.
Attachments current_attachments(const Context& context);
std::unexpected<Error> refuse_domain(const Context& context, const std::string& what, const std::string& domain);
// Refuses a rename that is to be bridged, but is not a statement of its own.
Result<void> check_rename_is_statement(const Context& context);

// A DO statement around PL/pgSQL that uses copy_privileges().
std::string granting_block(const std::string& body);

std::string trigger_name(char prefix, const Action& action, const std::string& column, std::string_view purpose);
Bridge bridge_for(const Context& context, const Action& action, const std::string& column, const std::string& helper,
                  std::string type);

// A pre-deploy piece. The caller says what it acts as.
Piece backfill_piece(const Context& context, const Action& action, const std::string& column, Backfill backfill,
                     Undo undo);

// Four pieces: install, backfill, verify, and `finish`, which is the principal one. The last two run in `end`.
Pieces bridge_pieces(const Context& context, const Action& action, const Preconditions& preconditions,
                     const std::string& guard, const Bridge& bridge, const Validation& verification, std::string finish,
                     Stage end = Stage::kPostDeploy);
inline constexpr std::size_t kBackfillPiece = 1;
// For a rename whose bridge needs a stage. One command then passes both flags.
std::unexpected<Error> ask_about_bridge(const Context& context, std::string problem, std::string question,
                                        std::vector<Fix> answers);

}  // namespace syzygy::migration::recipes
