#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>

#include "base/text.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

constexpr std::array kAll = {&kAddNotNullColumn,
                             &kAmbiguousCall,
                             &kChangeType,
                             &kChangedIncrement,
                             &kChangedKeyAction,
                             &kDefaultDroppedAtOnce,
                             &kDomainConstraint,
                             &kDropColumn,
                             &kDropDefault,
                             &kDropRoutineOrType,
                             &kDropSchema,
                             &kDropTable,
                             &kDropUnique,
                             &kDropView,
                             &kMissingBetweenCommits,
                             &kMoveOrRenameSchema,
                             &kNarrowType,
                             &kNewCheck,
                             &kNewEnumValue,
                             &kNewForeignKey,
                             &kNewKeyBlocksDeletes,
                             &kNewUnique,
                             &kPreparedResultType,
                             &kRejectingTrigger,
                             &kRenameColumn,
                             &kRenameEnumValue,
                             &kRenameRoutineOrType,
                             &kRenameTable,
                             &kRenameView,
                             &kRequiredGeneratedColumn,
                             &kRevoke,
                             &kRowSecurity,
                             &kRowsWrittenBack,
                             &kSetNotNull,
                             &kViewLosesGrants,
                             &kBroadCleanup,
                             &kDropCheckedColumn,
                             &kDropNotNullColumn,
                             &kDroppedColumnBlocksDeletes,
                             &kDroppedColumnDefault,
                             &kDroppedTableBlocksDeletes,
                             &kLateAddition,
                             &kLateCheckDrop,
                             &kLateDefaultDrop,
                             &kLateForeignKeyDrop,
                             &kLateKeyAction,
                             &kLateSwap,
                             &kLateTypeChange,
                             &kLateUnique,
                             &kLateUniqueDrop,
                             &kLoosenConstraint,
                             &kRecreatedTable,
                             &kStaleCopy,
                             &kStaleFill,
                             &kTextToEnum,
                             &kNullInRequiredColumn,
                             &kAttachPartition,
                             &kCheckScan,
                             &kCluster,
                             &kCreateIndex,
                             &kCreatePartition,
                             &kCreateTrigger,
                             &kDetachPartition,
                             &kDropIndex,
                             &kExcludeScan,
                             &kForeignKeyScan,
                             &kLockTable,
                             &kNoLockTimeout,
                             &kPrimaryKeyScan,
                             &kRefreshMaterializedView,
                             &kReindex,
                             &kSetNotNullScan,
                             &kUnbatchedUpdate,
                             &kUniqueScan,
                             &kUpdateEverything,
                             &kVacuumFull,
                             &kValidateAtOnce,
                             &kWorkUnderLock,
                             &kDomainColumn,
                             &kGeneratedColumn,
                             &kIdentityColumn,
                             &kRewriteType,
                             &kSerialColumn,
                             &kSetAccessMethod,
                             &kSetLogged,
                             &kSetTablespace,
                             &kVolatileDefault,
                             &kBackfillObstacle,
                             &kBadIgnore,
                             &kBrokenTrigger,
                             &kColumnTwice,
                             &kEnumValueInUse,
                             &kHalfWidenedKey,
                             &kHiddenCharacter,
                             &kHiddenInvalidIndex,
                             &kIdentifierTooLong,
                             &kNotAtomic,
                             &kNotInTransaction,
                             &kNotOnPartitioned,
                             &kNotUnderstood,
                             &kStageAmbiguous,
                             &kTransactionControl,
                             &kUnreadable,
                             &kUnusedIgnore,
                             &kCopyLosesWrites,
                             &kDeleteEverything,
                             &kDropCascade,
                             &kDroppedData,
                             &kDroppedSecret,
                             &kFillLosesWrites,
                             &kLateCascade,
                             &kLateDataChange,
                             &kLateUpdate,
                             &kMissedWrites,
                             &kNoWayBack,
                             &kOneWayCopy,
                             &kOpenedBeforeDrop,
                             &kOverwrittenData,
                             &kOverwrittenSecret,
                             &kOverwrittenWrites,
                             &kReplacedColumn,
                             &kRowsHiddenByPolicy,
                             &kTriggerReadsCopy,
                             &kTruncate,
                             &kUnverifiedSwap,
                             &kCharColumn,
                             &kIntKey,
                             &kJsonColumn,
                             &kSerialKey,
                             &kTimestampWithoutZone,
                             &kUnnamedConstraint,
                             &kVarcharLimit};

std::string plain(std::string_view name) {
  std::string folded = to_lower(name);
  std::ranges::replace(folded, '_', '-');
  return folded;
}

}  // namespace

const std::string_view kExampleTables = R"sql(CREATE TYPE mood AS ENUM ('sad', 'ok');
CREATE DOMAIN positive AS integer CHECK (VALUE > 0);
CREATE SCHEMA archive;
CREATE TABLE archive.orders_2019 (id bigint);
CREATE TABLE customers (id bigint PRIMARY KEY, name text);
CREATE TABLE orders (
  id bigint PRIMARY KEY,
  number bigint NOT NULL,
  customer_id bigint,
  note text,
  state varchar(20) NOT NULL DEFAULT 'new',
  total numeric(10,2) NOT NULL DEFAULT 0,
  quantity integer DEFAULT 1,
  boxes positive DEFAULT 1,
  feeling mood,
  placed_at timestamp,
  weight numeric(10,2)
);
CREATE UNIQUE INDEX orders_number ON orders (number);
CREATE INDEX orders_note ON orders (note);
ALTER TABLE orders ADD CONSTRAINT orders_total_check CHECK (total >= 0);
CREATE TABLE keyless (id bigint NOT NULL);
CREATE UNIQUE INDEX keyless_id ON keyless (id);
CREATE VIEW customer_names AS SELECT id, name FROM customers;
CREATE MATERIALIZED VIEW customer_counts AS SELECT name, count(*) AS times FROM customers GROUP BY name;
CREATE UNIQUE INDEX customer_counts_name ON customer_counts (name);
CREATE TABLE events (day date NOT NULL, what text) PARTITION BY RANGE (day);
CREATE TABLE events_2025 PARTITION OF events FOR VALUES FROM ('2025-01-01') TO ('2026-01-01');
CREATE TABLE events_2026 (day date NOT NULL, what text);
CREATE FUNCTION order_count() RETURNS bigint LANGUAGE sql AS 'SELECT count(*) FROM orders';
GRANT SELECT, INSERT ON orders TO clerk;
)sql";

std::span<const Rule* const> all_rules() { return kAll; }

const Rule* find_rule(std::string_view name) {
  static const std::map<std::string, const Rule*> kByName = [] {
    std::map<std::string, const Rule*> names;
    for (const Rule* rule : kAll) names.emplace(plain(rule->id), rule);
    for (const Rule* rule : kAll) {
      for (const auto alias : rule->aliases) names.emplace(plain(alias), rule);
    }
    return names;
  }();
  const auto found = kByName.find(plain(name));
  return found != kByName.end() ? found->second : nullptr;
}

std::string_view to_string(Severity severity) {
  switch (severity) {
    case Severity::kOff:
      return "off";
    case Severity::kNote:
      return "note";
    case Severity::kWarning:
      return "warning";
    case Severity::kError:
      break;
  }
  return "error";
}

std::string question_about(const Ruling& ruling, std::string_view object, std::string_view column) {
  return fmt::format(fmt::runtime(ruling.question), fmt::arg("object", object), fmt::arg("column", column));
}

std::string_view to_string(Consequence consequence) {
  switch (consequence) {
    case Consequence::kAdvice:
      return "only advice";
    case Consequence::kBlocksTable:
      return "a table is blocked";
    case Consequence::kFailsRelease:
      return "a release's statements can fail";
    case Consequence::kCannotRun:
      return "the migration cannot run";
    case Consequence::kLosesData:
      break;
  }
  return "data is lost or exposed";
}

std::optional<Severity> severity_of(std::string_view word) {
  for (const Severity severity : {Severity::kOff, Severity::kNote, Severity::kWarning, Severity::kError}) {
    if (word == to_string(severity)) return severity;
  }
  return std::nullopt;
}

std::string_view to_string(HazardGroup group) {
  switch (group) {
    case HazardGroup::kBreaksOldCode:
      return "breaks old code";
    case HazardGroup::kBreaksNewCode:
      return "breaks new code";
    case HazardGroup::kBlocks:
      return "blocks";
    case HazardGroup::kRewrites:
      return "rewrites";
    case HazardGroup::kCannotWork:
      return "cannot work";
    case HazardGroup::kLosesData:
      return "loses data";
    case HazardGroup::kQuality:
      break;
  }
  return "quality";
}

std::string describe(const Claim& claim) {
  const auto lock = [](LockMode mode, std::string_view table) {
    return std::string(to_string(mode)) + " on " + std::string(table);
  };
  std::string words = lock(claim.lock, claim.table);
  if (claim.other != LockMode::kNone) words += ", " + lock(claim.other, claim.other_table);
  if (claim.scans) words += "; reads all of " + std::string(claim.table);
  if (claim.rewrites) words += "; rewrites it or one of its indexes";
  return words;
}

}  // namespace syzygy::migration
