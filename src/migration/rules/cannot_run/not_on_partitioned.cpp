#include <algorithm>

#include "migration/rules/common/messages.h"
#include "migration/rules/common/partitioned.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

bool is_key(ConstraintKind kind) { return kind == ConstraintKind::kUnique || kind == ConstraintKind::kPrimaryKey; }

// The verdict does not know the server's version.
void report_for_older_servers(std::string message, std::string safe, Report& report) {
  report.add({.message = std::move(message), .safe = std::move(safe), .assumed = true});
}

// A unique key must include the partition key.
void check_key(const Action& key, const ObjectName& table, const std::vector<std::string>& placed_by, Report& report) {
  const auto* const added = key.as<op::AddConstraint>();
  if (!is_key(constraint_kind(key)) || (added != nullptr && !added->using_index.empty())) return;
  const std::vector<std::string> columns(columns_of(key).begin(), columns_of(key).end());
  for (const std::string& column : placed_by) {
    if (std::ranges::find(columns, column) != columns.end()) continue;
    const std::string word = constraint_kind(key) == ConstraintKind::kUnique ? "UNIQUE" : "PRIMARY KEY";
    return report.add("makes (" + sql_names(columns) + ") unique in " + describe(table) + ", which is partitioned by " +
                          column + ", and PostgreSQL requires the key to include that column",
                      word + " (" + sql_names(columns) + ", " + sql_name(column) + ")");
  }
}

// A partition has the same columns as its parent.
void check_partition(const Action& action, const Subject& subject, Report& report) {
  const KnownTable* table = subject.schema.table(action.object);
  if (table == nullptr || !subject.schema.exists(table->parent) || subject.schema.assumes_anything()) return;
  report.add(
      "changes the columns of " + describe(action.object) + ", which is a partition, and PostgreSQL refuses that",
      "Run it on " + sql_name(table->parent) + ", which changes all partitions.");
}

// `of` describes the table.
void check_constraint(const Action& action, const std::string& of, const Subject& subject, Report& report) {
  const auto& added = action.get<op::AddConstraint>();
  if (added.kind == ConstraintKind::kForeignKey && added.not_valid && subject.server < 18) {
    report_for_older_servers(
        "adds a foreign key NOT VALID to " + of,
        "Add the foreign key NOT VALID to each partition and validate it there, then add it to the parent "
        "without NOT VALID.",
        report);
  }
  if (is_key(added.kind) && !added.using_index.empty()) {
    Action its = action;
    if (const KnownIndex* taken = subject.schema.index_taken_by(action))
      its.as<op::Constraint>()->columns = taken->columns;
    report.add("makes a constraint of an index on " + of,
               key_by_partitions(its, added.kind == ConstraintKind::kUnique ? "UNIQUE" : "PRIMARY KEY"));
  }
  if (added.kind == ConstraintKind::kExclude && subject.server < 17) {
    report_for_older_servers("adds EXCLUDE to " + of, "Add the constraint to each partition, if that is sufficient.",
                             report);
  }
}

void check_upkeep(const Action& action, const Subject& subject, Report& report) {
  const bool detaches = action.is<op::Detach>() && action.concurrently;
  const bool reindexes = action.is<op::Reindex>() && !action.concurrently && subject.in_transaction;
  const auto* const change = action.as<op::AlterRelation>();
  const bool sets = change != nullptr && action.object.kind == ObjectKind::kTable &&
                    change->property == op::AlterRelation::Property::kOptions;
  const KnownTable* table = detaches || reindexes || sets ? partitioned_table(action, subject) : nullptr;
  if (table == nullptr) return;
  if (!detaches) {
    report.add((sets ? "sets storage parameters of " : "rebuilds in a transaction the indexes of ") +
                   describe(table->name) + ", which is partitioned, and PostgreSQL refuses that",
               "Run it on each partition.");
  } else if (!table->default_partition.empty()) {
    report.add("detaches CONCURRENTLY from " + describe(table->name) +
                   ", which has a default partition, and PostgreSQL refuses that",
               "SET lock_timeout = '2s';\nALTER TABLE " + sql_name(action.object) + " DETACH PARTITION " +
                   sql_name(action.other) + ";");
  }
}

void check_not_on_partitioned(const Action& action, const Subject& subject, Report& report) {
  if (const auto* const created = action.as<op::CreateTable>(); created != nullptr && created->partitioned) {
    for (const Action& part : parts_of(action)) {
      if (part.is<op::AddConstraint>()) check_key(part, action.object, created->partition_key, report);
    }
    return;
  }
  const bool index = action.is<op::CreateIndex>();
  const bool alters = action.is<op::AddColumn, op::DropColumn, op::AlterColumnType, op::AddConstraint>();
  if (!index && !alters && !drops(action, ObjectKind::kIndex)) return check_upkeep(action, subject, report);
  if (alters && !action.is<op::AddConstraint>()) check_partition(action, subject, report);
  const KnownTable* table = partitioned_table(action, subject);
  if (table == nullptr) return;
  const std::string of = describe(table->name) + ", which is partitioned, and PostgreSQL refuses that";
  const bool has_partitions = !subject.is_new(table->name);
  if (index || action.is<op::AddConstraint, op::AddColumn>()) {
    check_key(action, table->name, table->placed_by, report);
    if (!report.empty()) return;
  }
  if (index && action.concurrently) {
    report.add("builds an index CONCURRENTLY on " + of,
               "-- syzygy:no-transaction\nCREATE INDEX " + sql_name(action.object.name) + " ON " + sql_name(action.on) +
                   " ...;  -- syzygy migrate first builds it CONCURRENTLY on each partition");
  }
  if (drops(action, ObjectKind::kIndex) && action.concurrently) {
    report.add("drops an index CONCURRENTLY of " + of, "DROP INDEX " + sql_name(action.object) + ";");
  }
  if (action.is<op::AddConstraint>()) check_constraint(action, of, subject, report);
  const bool placed = std::ranges::find(table->placed_by, action.part) != table->placed_by.end();
  if (placed && action.is<op::DropColumn, op::AlterColumnType>()) {
    report.add((action.is<op::DropColumn>() ? "drops " : "changes the type of ") + part_of(action) +
                   ", which is part of the partition key, and PostgreSQL refuses that",
               "Create a new table with the intended partitioning, and move the rows in batches.");
  }
  if (action.is<op::AddColumn>() && action.get<op::AddColumn>().identity && has_partitions && subject.server < 17) {
    report_for_older_servers("adds an identity column to " + of,
                             "Use a column with DEFAULT nextval(...) on a dedicated sequence.", report);
  }
  const bool all_need_it =
      action.is<op::AddColumn>() || adds(action, ConstraintKind::kCheck) || adds(action, ConstraintKind::kForeignKey);
  if (all_need_it && has_partitions && action.only) {
    report.add("adds to ONLY " + of + ": its partitions need the same", "Omit ONLY.");
  }
}

}  // namespace

const Rule kNotOnPartitioned{
    .id = "not-on-partitioned",
    .title = "An operation that PostgreSQL rejects on a partitioned table",
    .group = HazardGroup::kCannotWork,
    .severity = Severity::kError,
    .consequence = Consequence::kCannotRun,
    .tables = Tables::kAny,
    .triggers =
        "On a partitioned table: CREATE or DROP INDEX CONCURRENTLY; a key that omits the partition key or uses USING "
        "INDEX; dropping a partition key column or changing its type; ONLY for a change that the partitions need too; "
        "storage parameters; REINDEX in a transaction; DETACH CONCURRENTLY with a default partition; changing the "
        "columns of one partition; a NOT VALID foreign key before PostgreSQL 18; EXCLUDE and identity columns before "
        "PostgreSQL 17.",
    .why = "The statement fails. Most of these operations work on the individual partitions.",
    .safe = R"sql(CREATE INDEX events_day ON ONLY events (day);
-- on each partition, outside a transaction
CREATE INDEX CONCURRENTLY events_2025_day ON events_2025 (day);
ALTER INDEX events_day ATTACH PARTITION events_2025_day;)sql",
    .fires = {{.sql = R"sql(-- syzygy:no-transaction
CREATE INDEX CONCURRENTLY events_what ON events (what))sql",
               .refused_as = "0A000"},
              {.sql = "ALTER TABLE events ADD CONSTRAINT events_once UNIQUE (what)", .refused_as = "0A000"},
              {.sql = "CREATE TABLE days (id bigint PRIMARY KEY, day date) PARTITION BY RANGE (day)",
               .refused_as = "0A000"},
              {.sql = "ALTER TABLE events ALTER COLUMN day TYPE timestamp", .refused_as = "42P16"},
              {.sql = "ALTER TABLE events ADD COLUMN id bigint GENERATED ALWAYS AS IDENTITY", .refused_as = "42P16"},
              {.sql = "ALTER TABLE events_2025 ADD COLUMN place text", .refused_as = "42809"},
              {.sql = "REINDEX TABLE events", .refused_as = "25001"},
              {.sql = "ALTER TABLE ONLY events ADD COLUMN place text", .refused_as = "42P16"}},
    .silent = {{.sql = "ALTER TABLE events ADD CONSTRAINT events_once UNIQUE (day, what)"},
               {.sql = "ALTER TABLE ONLY events ADD CONSTRAINT events_once UNIQUE (day, what)"},
               {.sql = "ALTER TABLE events ADD COLUMN place text"},
               {.sql = "CREATE INDEX events_what ON ONLY events (what)"},
               {.sql = R"sql(-- syzygy:no-transaction
CREATE INDEX CONCURRENTLY events_2025_what ON events_2025 (what))sql"}},
    .check = check_not_on_partitioned,
};

}  // namespace syzygy::migration
