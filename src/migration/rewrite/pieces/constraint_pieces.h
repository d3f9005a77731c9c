// constraint_pieces.h - the pieces that add a constraint without a scan under a lock that blocks writes. Pure.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>

#include "migration/rewrite/context.h"
#include "migration/sql/generated/validation.h"

namespace syzygy::migration::recipes {

// Its own name, or the one that the server would choose.
std::string name_for(const Context& context, const Action& constraint, std::span<const std::string> also_taken = {});
// The name of a constraint or index that exists only for a time.
std::string constraint_name(const Action& action, const std::string& subject, std::string_view purpose);

Stage stage_of_unique(const Context& context, const ClassifiedAction& classified);
// Whether the author has given the stage pre_deploy for the statement that adds this foreign key.
bool is_foreign_key_wanted_early(const Context& context, const Action& key);
std::unexpected<Error> refuse_recreated(const Context& context, const Action& index);

// Adds a temporary constraint, and validates it.
Piece verification_piece(Stage stage, std::size_t step, const Validation& validation);
// VALIDATE CONSTRAINT, on the action's table.
Piece validate_piece(const Context& context, Stage stage, std::size_t step, const Action& action,
                     const std::string& name);
// Builds the index that the key then takes.
Piece key_index_piece(const Context& context, Stage stage, std::size_t step, const Action& action,
                      const UniqueApart& key);

// A CHECK or foreign key that existing rows may violate. It is validated under a temporary name, so that a failure can
// drop it without touching a constraint that it replaces. The rename takes ACCESS EXCLUSIVE, which ADD FOREIGN KEY does
// not, so a key whose name is free gets that at once. REQUIRES: Apart::check is set.
void append_verified(const Context& context, Pieces& pieces, Stage stage, const Action& action, const Apart& check);
// SET NOT NULL after the deployment, without a scan under its lock, by validating a CHECK first.
void append_not_null(const Context& context, Pieces& pieces, const Action& action);

}  // namespace syzygy::migration::recipes
