#include <algorithm>

#include "migration/rules/common/messages.h"
#include "migration/rules/common/type_family.h"
#include "migration/rules/rules.h"
#include "migration/schema/types.h"
#include "migration/sql/generated/pattern.h"

namespace syzygy::migration {
namespace {

// Only a serial column keeps a type that says so. PostgreSQL widens the sequence of an identity column itself.
void check_narrow_sequence(const Action& action, const KnownColumn& column, const Subject& subject, Report& report) {
  if (!column.type.contains("serial") || !column.owns_sequence) return;
  const auto sets_type = [&](const Action& other, const Statement& statement) {
    return other.is<op::AlterSequence>() && other.other.name.contains("_" + action.part + "_seq") &&
           match_sql(statement.text, "ALTER SEQUENCE {name} AS {type}");
  };
  if (subject.any_nearby(sets_type)) return;
  const ObjectName sequence{ObjectKind::kSequence, action.object.schema,
                            servers_name({action.object.name, action.part, "seq"})};
  report.add("widens " + part_of(action) + " but not its sequence, so inserts still fail at the old type's limit",
             "ALTER SEQUENCE " + sql_name(sequence) + " AS " + action.get<op::AlterColumnType>().type + ";");
}

// The schema does not record which key a foreign key refers to. It is taken to be the primary key, if the types agree.
void check_narrow_references(const Action& action, const KnownColumn& column, const Subject& subject, Report& report) {
  const std::string& wide = action.get<op::AlterColumnType>().type;
  const KnownConstraint* primary_key = subject.schema.primary_key_of(action.object);
  if (primary_key == nullptr) return;
  const std::vector<std::string>& primary = primary_key->columns;
  const auto position = static_cast<std::size_t>(std::ranges::find(primary, column.name) - primary.begin());
  if (position == primary.size()) return;
  for (const auto& [table, key] : subject.schema.foreign_keys_to(action.object)) {
    if (key->columns.size() != primary.size()) continue;
    const auto is_narrow = [wide, of = table->name, name = key->columns[position]](const Schema& schema) {
      const KnownColumn* referring = schema.column(of, name);
      return referring != nullptr && is_integer(referring->type) && type_change(wide, referring->type).narrows;
    };
    if (!is_narrow(subject.schema)) continue;
    report.add({.message = "widens " + part_of(action) + " but not column " + key->columns[position] + " of " +
                           describe(table->name) + ", which cannot refer to the larger values",
                .safe = "ALTER TABLE " + sql_name(table->name) + " ALTER COLUMN " + sql_name(key->columns[position]) +
                        " TYPE " + wide + ";  -- then run syzygy split",
                .holds_after = is_narrow});
  }
}

void check_half_widened_key(const Action& action, const Subject& subject, Report& report) {
  const auto* const changed = action.as<op::AlterColumnType>();
  const KnownColumn* column = changed != nullptr ? subject.schema.column(action.object, action.part) : nullptr;
  if (column == nullptr || !is_integer(column->type) || !is_integer(changed->type)) return;
  if (!type_change(changed->type, column->type).narrows) return;
  check_narrow_sequence(action, *column, subject, report);
  check_narrow_references(action, *column, subject, report);
}

constexpr std::string_view kSerialTable = "CREATE TABLE parcels (id serial PRIMARY KEY)";
constexpr std::string_view kReferencedTable = R"sql(CREATE TABLE parcels (id integer PRIMARY KEY);
CREATE TABLE scans (parcel_id integer REFERENCES parcels))sql";

}  // namespace

const Rule kHalfWidenedKey{
    .id = "half-widened-key",
    .title = "A key is widened, but its sequence or a referencing column is not",
    .group = HazardGroup::kCannotWork,
    .severity = Severity::kWarning,
    .consequence = Consequence::kAdvice,
    .about_meaning = true,
    .tables = Tables::kAny,
    .triggers =
        "ALTER COLUMN ... TYPE to a wider integer, of a serial column whose sequence keeps its type, or of a primary "
        "key that a narrower column still refers to.",
    .why =
        "The sequence of a serial column has a type of its own, so inserts still fail after 2,147,483,647. So do "
        "inserts into a table that refers to the key. References without a foreign key cannot be detected.",
    .safe = R"sql(-- syzygy split applies these without blocking
ALTER TABLE parcels ALTER COLUMN id TYPE bigint;
ALTER SEQUENCE parcels_id_seq AS bigint;
ALTER TABLE scans ALTER COLUMN parcel_id TYPE bigint;)sql",
    .fires = {{.sql = "ALTER TABLE parcels ALTER COLUMN id TYPE bigint",
               .before = kSerialTable,
               .seen = R"sql(SELECT count(*) = 1 FROM pg_sequences, information_schema.columns c
  WHERE sequencename = 'parcels_id_seq' AND max_value = 2147483647 AND table_name = 'parcels' AND c.data_type = 'bigint')sql"},
              {.sql = "ALTER TABLE parcels ALTER COLUMN id TYPE bigint",
               .before = kReferencedTable,
               .seen = "SELECT count(DISTINCT data_type) = 2 FROM information_schema.columns WHERE table_name IN "
                       "('parcels', 'scans')"}},
    .silent = {{.sql = R"sql(ALTER TABLE parcels ALTER COLUMN id TYPE bigint;
ALTER SEQUENCE parcels_id_seq AS bigint)sql",
                .before = kSerialTable},
               {.sql = R"sql(ALTER TABLE parcels ALTER COLUMN id TYPE bigint;
ALTER TABLE scans ALTER COLUMN parcel_id TYPE bigint)sql",
                .before = kReferencedTable},
               {.sql = "ALTER TABLE parcels ALTER COLUMN id TYPE bigint",
                .before = "CREATE TABLE parcels (id integer GENERATED ALWAYS AS IDENTITY)"}},
    .check = check_half_widened_key,
};

}  // namespace syzygy::migration
