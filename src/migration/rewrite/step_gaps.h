// step_gaps.h - finds the stored steps that leave a table without a protection; see schema/protections.h.
//
// It reads the statements of the steps, whichever version wrote them. Pure; PostgreSQL only.
#pragma once

#include <functional>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "migration/schema/protections.h"
#include "migration/source/source.h"

namespace syzygy::migration {

// Whether its author has written it as one transaction, so that it has no gap of its own.
bool is_one_transaction(const Migration& original);

// The gaps of the `chosen` migrations that have any, by their paths. `directory` has its migrations as written. It is
// replayed at most once, and only if a chosen migration both removes and adds a protection.
std::map<std::string, std::vector<Gap>> gaps_in_steps(std::span<const Migration> directory,
                                                      const std::function<bool(const Migration&)>& chosen);

}  // namespace syzygy::migration
