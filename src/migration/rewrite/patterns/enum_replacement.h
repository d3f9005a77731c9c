// enum_replacement.h - an enum that is replaced by another of the same name, as ORMs do to remove or rename a value.
//
// Before the deployment the old type gets the new values, so that it serves both releases. That is all, if it loses
// none. Otherwise its columns are copied afterwards to a temporary type, which takes the name as they are swapped.
// Pure.
#pragma once

#include <optional>

#include "migration/rewrite/draft.h"

namespace syzygy::migration {

// Whether the new type is such a temporary one.
bool replaces_enum(const op::AlterColumnType& changed);

// Prisma puts each replacement between BEGIN and COMMIT. Returns the migration without those, if it has no others.
std::optional<Migration> without_enum_transactions(const Migration& migration, const Schema& before);

}  // namespace syzygy::migration
