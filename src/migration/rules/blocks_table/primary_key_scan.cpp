#include "migration/rules/common/messages.h"
#include "migration/rules/common/partitioned.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

// SQL that makes a nullable column NOT NULL without blocking; empty if that is not needed.
std::string proof_of(const Action& key, const std::string& name, const Subject& subject) {
  const KnownColumn* column = subject.schema.column(key.object, name);
  if (column == nullptr || column->not_null || subject.schema.is_proved_not_null(key.object, name)) return {};
  const std::string table = "ALTER TABLE " + sql_name(key.object);
  const std::string proof = sql_name(key.object.name + "_" + name + "_present");
  return table + " ADD CONSTRAINT " + proof + " CHECK (" + sql_name(name) +
         " IS NOT NULL) NOT VALID;\n-- then, each in a separate transaction\n" + table + " VALIDATE CONSTRAINT " +
         proof + ";\n" + table + " ALTER COLUMN " + sql_name(name) + " SET NOT NULL;\n";
}

void check_primary_key_scan(const Action& action, const Subject& subject, Report& report) {
  if (!adds(action, ConstraintKind::kPrimaryKey) || subject.effects.passes.empty()) return;
  const auto& key = action.get<op::AddConstraint>();
  const bool parted = partitioned_table(action, subject) != nullptr;
  if (parted && !key.using_index.empty()) return;  // rejected
  if (!key.using_index.empty()) {                  // builds nothing, but sets NOT NULL
    const KnownIndex* index = subject.schema.index_taken_by(action);
    for (const std::string& name : index != nullptr ? index->columns : std::vector<std::string>()) {
      const std::string proof = proof_of(action, name, subject);
      if (proof.empty()) continue;
      report.add("makes column " + name + " of " + describe(action.object) +
                     " part of the primary key, and reads the table for a NULL in it while blocking reads and writes",
                 proof + "-- then add the key");
      return;
    }
    return;
  }
  std::string proofs;  // without these the safe form would still scan the table
  for (const std::string& name : key.columns) proofs += proof_of(action, name, subject);
  report.add(
      "adds PRIMARY KEY to " + describe(action.object) + " and builds its index while blocking reads and writes",
      proofs + (parted ? key_by_partitions(action, "PRIMARY KEY") : with_index_before(action, subject, "PRIMARY KEY")));
}

}  // namespace

const Rule kPrimaryKeyScan{
    .id = "primary-key-scan",
    .aliases = {"adding-primary-key-constraint"},
    .title = "Adding a primary key builds an index and blocks reads and writes",
    .group = HazardGroup::kBlocks,
    .severity = Severity::kError,
    .consequence = Consequence::kBlocksTable,
    .tables = Tables::kFilled,
    .triggers = "ADD PRIMARY KEY without USING INDEX on a table in use.",
    .why = "PostgreSQL builds an index on the whole table under an ACCESS EXCLUSIVE lock, which blocks even SELECT.",
    .safe = R"sql(CREATE UNIQUE INDEX CONCURRENTLY keyless_pkey ON keyless (id);  -- outside a transaction
ALTER TABLE keyless ADD CONSTRAINT keyless_pkey PRIMARY KEY USING INDEX keyless_pkey;)sql",
    .claim = Claim{.lock = LockMode::kAccessExclusive, .scans = true, .table = "keyless"},
    .fires = {{.sql = "ALTER TABLE keyless ADD CONSTRAINT keyless_pkey PRIMARY KEY (id)"}},
    .silent = {{.sql = "ALTER TABLE keyless ADD CONSTRAINT keyless_pkey PRIMARY KEY USING INDEX keyless_id"},
               {.sql = "CREATE TABLE parcels (id bigint, PRIMARY KEY (id))"}},
    .check = check_primary_key_scan,
};

}  // namespace syzygy::migration
