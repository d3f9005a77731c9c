// orm.h - the library through which an application reads its tables, as far as its migrations show it. Pure.
//
// Do not test for a particular library. Ask orm_facts.h how it behaves.
#pragma once

#include <cstdint>

#include "migration/source/steps.h"

namespace syzygy::migration {

enum class Orm : std::uint8_t {
  kUnknown,
  kPrisma,
  kSqlAlchemy,
  kRails,
  kKnex,
  kTypeOrm,
  kDrizzle,
  kHibernate,
  // Only the language is known.
  kJvm,
  kGo,
  kRust,
};

// `of_project` applies if the migration shows none; see project_orm.h.
Orm orm_of(const Migration& migration, Orm of_project = Orm::kUnknown);
Orm orm_of(const ToolRecord& record);

}  // namespace syzygy::migration
