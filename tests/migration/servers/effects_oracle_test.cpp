// effects() against the server: pg_locks for locks, the catalog and pg_depend for what is created and removed,
// relfilenode for rewrites, and the transaction's statistics for scans and writes.
#include <gtest/gtest.h>

#include <algorithm>
#include <fstream>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "db/driver.h"
#include "db/table_locks.h"
#include "migration/effects/effects.h"
#include "migration/sql/text/statements.h"
#include "tests/migration/servers/effects_statements.h"
#include "tests/paths.h"
#include "tests/support/postgres.h"

namespace syzygy::applier {
namespace {

using migration::Effects;
using migration::LockMode;
using Names = std::set<std::string>;
using LocksByName = std::map<std::string, LockMode>;  // only those that block writes

// Each object's name, and whether it comes and goes with another one. A column is "table.column".
constexpr const char* kObjects = R"(
WITH named (class, id, name) AS (
  SELECT tableoid, oid, relname::text FROM pg_class WHERE relkind <> 't' AND relnamespace <> 'pg_toast'::regnamespace
  UNION ALL SELECT tableoid, oid, proname FROM pg_proc UNION ALL SELECT tableoid, oid, nspname FROM pg_namespace
  UNION ALL SELECT tableoid, oid, typname FROM pg_type WHERE typtype IN ('e', 'd')
  UNION ALL SELECT tableoid, oid, tgname FROM pg_trigger UNION ALL SELECT tableoid, oid, polname FROM pg_policy
  UNION ALL SELECT tableoid, oid, rulename FROM pg_rewrite)
SELECT name, EXISTS (SELECT FROM pg_depend WHERE classid = class AND objid = id AND deptype <> 'n')
FROM named WHERE id >= 16384 AND name !~ '^pg_'
UNION ALL SELECT relname || '.' || attname, attinhcount > 0 FROM pg_attribute JOIN pg_class ON pg_class.oid = attrelid
WHERE attrelid >= 16384 AND attnum > 0 AND NOT attisdropped AND relkind IN ('r', 'p', 'v', 'm', 'c'))";

constexpr const char* kTables = R"(
SELECT oid, relfilenode, pg_stat_get_xact_numscans(oid),
  pg_stat_get_xact_tuples_inserted(oid) + pg_stat_get_xact_tuples_updated(oid) + pg_stat_get_xact_tuples_deleted(oid)
FROM pg_class WHERE oid >= 16384 AND relkind IN ('r', 'm'))";

// An index stands for its table if it is locked exclusively, since planning a query locks every index.
constexpr const char* kLocks = R"(
SELECT relation, array_position('{ShareLock,ShareRowExclusiveLock,ExclusiveLock,AccessExclusiveLock}', mode) + 4
FROM pg_locks WHERE pid = pg_backend_pid() AND mode ~ '^(Share|ShareRowExclusive|Exclusive|AccessExclusive)Lock')";

// What the server did.
struct Observed {
  LocksByName locks;
  std::map<std::string, bool> before;  // kObjects
  std::map<std::string, bool> after;
  bool rewrote = false;  // a table that existed before
  bool scanned = false;
  bool wrote = false;
};

std::string name_of(const Effects::Name& name) {
  return name.object.name + (name.column.empty() ? "" : "." + name.column);
}

std::vector<std::string> generated_statements() {
  std::vector<std::string> statements;
  for (const std::string_view pattern : kOnEveryRelation) {
    for (const auto& [kind, name] : kOracleRelations) {
      const std::size_t at = pattern.find_first_of("@%");
      statements.push_back(
          std::string(pattern).replace(at, 1, pattern[at] == '@' ? std::string(kind) + " " + name : name));
    }
  }
  return statements;
}

migration::Analysis analysis_of(std::string_view sql) { return analyze_statement(migration::Dialect::kPostgres, sql); }

class EffectsOracle : public testing::Test {
 protected:
  void SetUp() override {
    // Every kind of statement is tried, including those that only a superuser may run.
    server_.administer("postgres", "ALTER ROLE postgres SUPERUSER");
    server_.sql("postgres", kOracleSchema);
    const auto statements = migration::split_statements(migration::Dialect::kPostgres, kOracleSchema, "");
    for (const auto& statement : statements.value()) schema_.apply(analysis_of(statement.text));
    schema_.begin_migration();
    db_ = db::postgres_driver(server_.url("postgres"), {}).value();
    ASSERT_TRUE(db_->connect());
    environment_.server = std::stoi(rows("SHOW server_version_num")[0][0]) / 10'000;
    // A table's own sequence is used only by those who use the table.
    for (const db::Row& row : rows("SELECT c.oid, t.relname FROM pg_class c LEFT JOIN pg_index ON indexrelid = c.oid "
                                   "JOIN pg_class t ON t.oid = coalesce(indrelid, c.oid) WHERE c.oid >= 16384 "
                                   "AND t.relkind NOT IN ('t', 'c') AND c.relname <> 'people_id_seq'")) {
      names_.emplace(row[0], row[1]);
    }
  }

  db::Rows rows(const std::string& sql) { return db_->query(sql).value(); }

  void note(LocksByName& locks, const std::string& oid, LockMode mode) const {
    const auto name = names_.find(oid);
    if (name != names_.end() && is_blocking(mode)) locks[name->second] = std::max(locks[name->second], mode);
  }

  std::map<std::string, bool> objects() {
    std::map<std::string, bool> found;
    for (const db::Row& row : rows(kObjects)) found.emplace(row[0], row[1] == "t");
    return found;
  }

  // Nullopt if the server rejects the statement.
  std::optional<Observed> run(const std::string& sql) {
    Observed observed;
    rows("BEGIN");
    observed.before = objects();
    const db::Rows tables = rows(kTables);
    if (!db_->query(sql)) {
      rows("ROLLBACK");
      return std::nullopt;
    }
    for (const db::Row& row : rows(kLocks)) note(observed.locks, row[0], static_cast<LockMode>(std::stoi(row[1])));
    observed.after = objects();
    for (const db::Row& now : rows(kTables)) {
      const auto was = std::ranges::find(tables, now[0], [](const db::Row& row) { return row[0]; });
      if (was == tables.end()) continue;
      observed.rewrote = observed.rewrote || now[1] != (*was)[1];
      observed.scanned = observed.scanned || now[2] != (*was)[2];
      observed.wrote = observed.wrote || now[3] != (*was)[3];
    }
    rows("ROLLBACK");
    return observed;
  }

  // The prediction is an upper bound, since it serves to find the holders. Its certain locks are taken in advance.
  void compare_locks(const Effects& predicted, const LocksByName& taken) {
    db::LockRequest request;
    for (const migration::TableLock& lock : predicted.locks) request.wanted.push_back({lock, 0, 0});
    LocksByName expected;
    for (const db::LockSurvey survey = db_->table_locking()->survey(request).value();
         const db::FoundLock& lock : survey.found) {
      note(expected, lock.table, lock.mode);
      if (!lock.certain || !is_blocking(lock.mode)) continue;
      const auto its = taken.find(names_.at(lock.table));
      EXPECT_TRUE(its != taken.end() && its->second >= lock.mode) << "would needlessly lock " << names_.at(lock.table);
    }
    for (const auto& [name, mode] : taken) {
      EXPECT_TRUE(expected[name] >= mode) << "unexpected " << to_string(mode) << " on " << name;
    }
    for (const auto& [name, mode] : expected) EXPECT_TRUE(taken.contains(name)) << "would needlessly wait for " << name;
  }

  // Every name that is only in `more` is predicted, or belongs to another object.
  static void compare_names(const Names& predicted, const std::map<std::string, bool>& more,
                            const std::map<std::string, bool>& fewer, const char* what) {
    for (const auto& [name, is_dependent] : more) {
      const bool of_changed_table = !fewer.contains(name.substr(0, name.find('.'))) && name.contains('.');
      if (fewer.contains(name) || is_dependent || of_changed_table) continue;
      EXPECT_TRUE(predicted.contains(name)) << "unexpectedly " << what << " " << name;
    }
  }

  static void compare_objects(const migration::Action& action, const Effects& predicted, const Observed& observed) {
    Names created;
    Names removed;
    for (const Effects::Created& one : predicted.creates) created.insert(name_of(one));
    for (const Effects::Removed& one : predicted.removes) removed.insert(name_of(one));
    if (action.is<migration::op::SetSchema>()) return;  // the names are compared without their schemas
    created.erase("");
    for (const std::string& name : created) EXPECT_TRUE(observed.after.contains(name)) << "does not create " << name;
    for (const std::string& name : removed) EXPECT_FALSE(observed.after.contains(name)) << "does not remove " << name;
    if (!replaces(action)) compare_names(created, observed.after, observed.before, "creates");
    if (!action.cascade) compare_names(removed, observed.before, observed.after, "removes");
  }

  static void compare_work(const migration::Action& action, const Effects& predicted, const Observed& observed) {
    using namespace migration::op;
    if (action.is<Truncate>()) return;  // its new files are empty
    if (observed.wrote && !observed.rewrote && !action.is<Refresh>())
      EXPECT_FALSE(predicted.writes.empty()) << "writes rows";
    EXPECT_EQ(predicted.rewrites(), observed.rewrote) << "rewrites";
    if (observed.rewrote || !predicted.writes.empty()) return;
    EXPECT_EQ(!predicted.passes.empty() || !predicted.reads.empty(), observed.scanned) << "scans";
  }

  // Returns whether the server accepts the statement.
  bool compare(const std::string& sql) {
    SCOPED_TRACE(sql);
    const std::optional<Observed> observed = run(sql);
    if (!observed) return false;
    const migration::Analysis analysis = analysis_of(sql);
    const migration::Prediction predicted = effects(analysis, schema_, environment_);
    EXPECT_TRUE(predicted) << "unknown";
    if (!predicted) return true;
    compare_locks(*predicted, observed->locks);
    compare_objects(analysis.actions.back(), *predicted, *observed);
    compare_work(analysis.actions.back(), *predicted, *observed);
    return true;
  }

  test::PostgresServer server_;
  std::unique_ptr<db::Driver> db_;
  std::map<std::string, std::string> names_;  // of relations, by their OIDs and those of their indexes
  migration::Schema schema_;
  migration::Environment environment_;
};

TEST_F(EffectsOracle, AgreesOnEveryKindOfRelation) {
  const std::vector<std::string> statements = generated_statements();
  std::vector<int> accepted(std::size(kOnEveryRelation));
  for (std::size_t i = 0; i < statements.size(); ++i) {
    accepted[i / std::size(kOracleRelations)] += static_cast<int>(compare(statements[i]));
  }
  for (std::size_t i = 0; i < accepted.size(); ++i) EXPECT_GT(accepted[i], 0) << kOnEveryRelation[i];
}

TEST_F(EffectsOracle, AgreesOnOtherObjects) {
  for (const char* sql : kOnOtherObjects) EXPECT_TRUE(compare(sql)) << sql;
}

TEST_F(EffectsOracle, AgreesOnTheSyntaxOfVersion18) {
  for (const auto& [before, sql] : kSince18) {
    if (*before != '\0') static_cast<void>(db_->query(before));
    EXPECT_EQ(compare(sql), environment_.server >= 18) << sql;
  }
}

// The Python client is tested against the same file.
TEST_F(EffectsOracle, ConfirmsTheVectorsOfDjangosStatements) {
  std::ifstream vectors(test::source_path("client/python/tests/effects_vectors.txt"));
  int count = 0;
  for (std::string line; std::getline(vectors, line);) {
    if (line.empty() || line.starts_with('#')) continue;
    const std::size_t arrow = line.find(" =>");
    const std::string sql = line.substr(0, arrow);
    EXPECT_TRUE(compare(sql)) << sql;
    LocksByName named;
    for (const Effects predicted = effects(analysis_of(sql), schema_, environment_).value();
         const auto& lock : predicted.locks) {
      if (!lock.on_dependents && is_blocking(lock.mode))
        named[lock.table.name] = std::max(named[lock.table.name], lock.mode);
    }
    std::string written = sql + " =>";
    for (const auto& [name, mode] : named) written += " " + name + ": " + std::string(to_string(mode)) + ";";
    EXPECT_EQ(written, line);
    ++count;
  }
  EXPECT_GT(count, 30);
}

TEST(EffectsWithoutServer, AreUnknownForWhatCannotBeRead) {
  for (const char* sql : kUnpredictable) EXPECT_FALSE(effects(analysis_of(sql), {}, {})) << sql;
}

TEST(EffectsWithoutServer, EveryKindOfOperationHasAStatement) {
  std::vector<std::string> statements = generated_statements();
  statements.insert(statements.end(), std::begin(kOnOtherObjects), std::end(kOnOtherObjects));
  statements.insert(statements.end(), std::begin(kUnpredictable), std::end(kUnpredictable));
  statements.insert(statements.end(), std::begin(kNotRun), std::end(kNotRun));
  std::set<std::size_t> seen;
  for (const std::string& sql : statements) {
    for (const migration::Analysis analysis = analysis_of(sql); const auto& action : analysis.actions)
      seen.insert(action.operation.index());
  }
  for (std::size_t kind = 0; kind < std::variant_size_v<migration::OperationKinds>; ++kind) {
    EXPECT_TRUE(seen.contains(kind)) << "add a statement for alternative " << kind << " of Operation";
  }
}

}  // namespace
}  // namespace syzygy::applier
