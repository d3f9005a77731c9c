// protection_tracker.h - finds out from statements when each protection is added and removed.
//
// The removals come from the schema, so they include what DROP COLUMN and CASCADE take along. It looks only at the
// tables that the statements name, because no other table can get a successor. Pure; PostgreSQL only.
#pragma once

#include <cstddef>
#include <span>
#include <vector>

#include "migration/schema/protections.h"
#include "migration/schema/schema.h"

namespace syzygy::migration {

struct PlacedAction {
  std::size_t position = 0;  // of its statement, piece or step
  const Action* action = nullptr;
};

// Appends the statement's actions in the order in which the server runs them. They must outlive `actions`.
void place_actions(const Analysis& statement, std::size_t position, std::vector<PlacedAction>& actions);

// Whether the action may remove a protection. It is cheap, and needs no schema.
bool may_remove_protection(const Action& action);

// Empty if no action may remove one. REQUIRES: the names are qualified, and the positions do not descend.
std::vector<Lifetime> lifetimes_in(std::span<const PlacedAction> actions, const Schema& before);

}  // namespace syzygy::migration
