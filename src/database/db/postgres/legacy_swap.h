// legacy_swap.h - the check that proves a copied column equal to its original, derived from the live catalog.
#pragma once

#include <cstddef>

#include "db/connection.h"
#include "migration/sql/generated/legacy_swap.h"
#include "migration/sql/generated/validation.h"

namespace syzygy::db {

// `index` is that of the swap's statement, and makes the constraint's name unique.
Sql<migration::Validation> swap_verification(Connection& db, const migration::LegacySwap& swap, std::size_t index);

}  // namespace syzygy::db
