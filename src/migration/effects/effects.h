// effects.h - what a statement does to a database: what it locks, reads, writes, creates, removes, scans and rewrites.
//
// This is the one model that lint, split, the applier, backfills and the workload share. Each part of it lists every
// kind of operation, so a new kind does not compile until its effects are written. Where the schema does not know an
// object, the worst is assumed. tests/migration/servers/effects_oracle_test.cpp compares it with the server. Pure.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <vector>

#include "migration/effects/table_lock.h"
#include "migration/schema/schema.h"
#include "migration/sql/analysis.h"

namespace syzygy::migration {

// Work that grows with the table, done while the statement holds its lock.
struct FullPass {
  enum class Cause : std::uint8_t {
    // These only read the table.
    kIndex,
    kCheck,
    kForeignKey,
    kNotNull,
    kValidation,
    kPartitionBounds,
    kComparison,      // of a materialized view with its new rows
    kTypeDependents,  // the indexes or CHECKs on a column whose type changes
    // These rewrite it.
    kType,
    kDefault,
    kGenerated,
    kIdentity,
    kSerial,
    kDomain,
    kStorage,
  };

  ObjectName table;  // an index stands for its table, and a domain for the tables that use it
  Cause cause = Cause::kIndex;

  [[nodiscard]] bool rewrites() const { return cause >= Cause::kType; }
};

struct Effects {
  // An object, or one of its columns.
  struct Name {
    ObjectName object;
    std::string column = {};
  };
  struct Created : Name {
    bool may_exist = false;  // IF NOT EXISTS, OR REPLACE
    bool renamed = false;    // it has the contents of another name
  };
  struct Removed : Name {
    bool cascade = false;
    bool renamed = false;
  };
  struct Written {
    ObjectName table;
    bool only_inserts = false;
  };

  std::vector<TableLock> locks;   // on existing relations: all that block, and some weaker ones
  std::vector<ObjectName> reads;  // the relations whose rows a query reads
  std::vector<Written> writes;    // those whose rows change
  std::vector<Created> creates;
  std::vector<Removed> removes;
  std::vector<FullPass> passes;

  [[nodiscard]] LockMode lock_on(const ObjectName& table) const;  // the strongest that names it
  [[nodiscard]] bool has_pass(FullPass::Cause cause) const;
  [[nodiscard]] bool rewrites() const;
};

// The statement runs code that cannot be read, or acts on relations that it does not name.
struct UnknownEffects {
  Effects known;  // it has at least these
};

using Prediction = std::expected<Effects, UnknownEffects>;

// The circumstances in which a statement runs.
struct Environment {
  static constexpr int kOldestServer = 12;

  Dialect dialect = Dialect::kPostgres;
  int server = kOldestServer;  // PostgreSQL's major version
  bool utc = false;            // the session's TimeZone is UTC
  bool in_routine = false;     // the action is in the body of a routine that the statement calls
};

// `schema` is the database before the statement.
Prediction effects(const Analysis& statement, const Schema& schema, const Environment& environment);
// One of its actions, on the schema that the earlier ones have left.
Prediction effects(const Action& action, const Analysis& statement, const Schema& schema,
                   const Environment& environment);
// An action by itself, without the relations that its statement reads, on a database of which nothing is known.
Prediction effects(const Action& action, Dialect dialect);

// For a consumer to which a lower bound is of use.
Effects at_least(Prediction prediction);

}  // namespace syzygy::migration
