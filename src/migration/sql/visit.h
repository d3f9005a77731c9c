// visit.h - exhaustive case analysis of an action's operation.
#pragma once

#include <concepts>
#include <utility>
#include <variant>

#include "migration/sql/action.h"

namespace syzygy::migration {

// For a case that several kinds share: `[](const OneOf<op::Begin, op::Commit> auto&)`. It matches no derived kind.
template <class Kind, class... Kinds>
concept OneOf = (std::same_as<Kind, Kinds> || ...);
// The same, including their derived kinds.
template <class Kind, class... Families>
concept InFamily = (std::derived_from<Kind, Families> || ...);

template <class... Cases>
struct CaseSet : Cases... {
  using Cases::operator()...;
};

// Calls the case that fits the operation best. It does not compile unless every kind has one.
template <class... Cases>
auto match(const Action& action, Cases... cases) {
  return std::visit(CaseSet<Cases...>{std::move(cases)...}, action.operation);
}

}  // namespace syzygy::migration
