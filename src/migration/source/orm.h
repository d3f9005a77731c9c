// orm.h - the library through which an application reads its tables, as far as its migrations show it. Pure.
#pragma once

#include <algorithm>
#include <cstdint>

#include "migration/source/steps.h"

namespace syzygy::migration {

// Both named ones fail on a row that has an enum value which their model lacks.
enum class Orm : std::uint8_t { kUnknown, kPrisma, kSqlAlchemy };

inline Orm orm_of(const Migration& migration) {
  const Migration& original = original_of(migration);
  if (original.of_prisma) return Orm::kPrisma;
  const auto is_alembics = [](const ToolRecord& record) { return record.table.id_column == "version_num"; };
  return std::ranges::any_of(original.up.captured.records, is_alembics) ? Orm::kSqlAlchemy : Orm::kUnknown;
}

}  // namespace syzygy::migration
