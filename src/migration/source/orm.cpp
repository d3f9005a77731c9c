#include "migration/source/orm.h"

#include <algorithm>
#include <array>
#include <utility>

#include "migration/source/drizzle.h"
#include "migration/source/orm_facts.h"

namespace syzygy::migration {

OrmFacts facts_of(Orm orm) {
  switch (orm) {
    case Orm::kUnknown:
      return {};
    case Orm::kPrisma:
      return {.name = "Prisma",
              .rejects_null = RejectsNull::kAlways,
              .rejects_unknown_enum_value = true,
              .casts_to_enum = true,
              .large_numbers = LargeNumbers::kAsNumbers};
    case Orm::kSqlAlchemy:
      return {.name = "SQLAlchemy", .rejects_unknown_enum_value = true, .large_numbers = LargeNumbers::kAsNumbers};
    case Orm::kRails:  // a model's enum does not fail on an unknown value, but reads it as nil
      return {.name = "Rails",
              .reads_catalog = true,
              .rejects_unknown_enum_value = true,
              .accepts_newer_history = true,
              .large_numbers = LargeNumbers::kAsNumbers,
              .fills_history_gaps = true};
    case Orm::kKnex:
      return {.name = "Knex",
              .survives_new_result_type = true,
              .large_numbers = LargeNumbers::kAsStrings,
              .selects_star = true,
              .fills_history_gaps = true};
    case Orm::kTypeOrm:
      return {.name = "TypeORM",
              .survives_new_result_type = true,
              .accepts_newer_history = true,
              .large_numbers = LargeNumbers::kAsStrings,
              .renames_sequences = true,
              .fills_history_gaps = true};
    case Orm::kDrizzle:  // it keeps the statements on which the application calls prepare()
      return {.name = "Drizzle", .large_numbers = LargeNumbers::kAsStringsIfSerial};
    case Orm::kHibernate:
      return {.name = "Hibernate",
              .rejects_null = RejectsNull::kInPrimitives,
              .rejects_unknown_enum_value = true,
              .required_setting =
                  "set hibernate.jdbc.use_get_generated_keys=false, and ship that first. Otherwise an added or dropped "
                  "column fails one INSERT on each connection",
              .large_numbers = LargeNumbers::kAsNumbers};
    case Orm::kJvm:  // JDBC accepts NULL
      return {.large_numbers = LargeNumbers::kAsNumbers, .is_language = true};
    case Orm::kGo:  // the scanner that sqlc generates for an enum accepts any string
      return {.name = "Go",
              .rejects_null = RejectsNull::kAlways,
              .large_numbers = LargeNumbers::kAsNumbers,
              .is_language = true};
    case Orm::kRust:
      return {.name = "Rust",
              .rejects_null = RejectsNull::kAlways,
              .rejects_unknown_enum_value = true,
              .large_numbers = LargeNumbers::kAsNumbers,
              .is_language = true};
  }
  std::unreachable();
}

bool may_be_recorded_late(const Captured& captured) {
  if (captured.records.size() != 1) return false;
  const ToolRecord& record = captured.records.front();
  return record.replaces.empty() && facts_of(orm_of(record)).fills_history_gaps;
}

bool OrmFacts::rejects_null_in(std::string_view type) const {
  constexpr auto kPrimitives = std::to_array<std::string_view>({"bool", "int2", "int4", "int8", "float4", "float8"});
  return rejects_null == RejectsNull::kAlways ||
         (rejects_null == RejectsNull::kInPrimitives && std::ranges::count(kPrimitives, type) > 0);
}

Orm orm_of(const ToolRecord& record) {
  const ToolTable& table = record.table;
  const auto has_column = [&](std::string_view name) {
    return std::ranges::any_of(record.columns, [&](const auto& column) { return column.first == name; });
  };
  if (table.id_column == "version_num") return Orm::kSqlAlchemy;
  // Ecto's table has the same name, and a further column.
  if (table.id_column == "version" && table.name.contains("schema_migrations") && record.columns.empty())
    return Orm::kRails;
  if (table.id_column != "name") return Orm::kUnknown;
  if (table.name == "knex_migrations" || has_column("migration_time")) return Orm::kKnex;
  return has_column("timestamp") ? Orm::kTypeOrm : Orm::kUnknown;
}

Orm orm_of(const Migration& migration, Orm of_project) {
  const Migration& original = original_of(migration);
  if (original.of_prisma) return Orm::kPrisma;
  if (original.checksum.starts_with(kDrizzleSum)) return Orm::kDrizzle;
  const std::vector<ToolRecord>& records = original.up.captured.records;
  const Orm recorded = records.empty() ? Orm::kUnknown : orm_of(records.front());
  return recorded == Orm::kUnknown ? of_project : recorded;
}

}  // namespace syzygy::migration
