// What the rules claim, held against a real PostgreSQL: locks from pg_locks, scans from pg_stat_xact_user_tables,
// rewrites from relfilenodes, refusals by SQLSTATE, and old code that works before and fails after.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <exception>
#include <optional>
#include <pqxx/pqxx>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "migration/rules/linter/linter.h"
#include "migration/rules/rule.h"
#include "migration/schema/types.h"
#include "migration/sql/analysis.h"
#include "migration/sql/builtins.h"
#include "tests/support/postgres.h"

namespace syzygy::migration {
namespace {

using test::PostgresServer;

constexpr std::string_view kRows =
    "INSERT INTO customers SELECT n, 'c' FROM generate_series(1, 100) n;"
    "INSERT INTO orders (id, number, customer_id, note, feeling, placed_at)"
    " SELECT n, n, n % 100 + 1, 'note ' || n, 'ok', now() FROM generate_series(1, 1000) n;"
    "UPDATE orders SET state = 'open' WHERE id <= 10;"
    "INSERT INTO keyless SELECT generate_series(1, 1000);"
    "INSERT INTO events_2025 SELECT '2025-06-01', 'x' FROM generate_series(1, 100);"
    "INSERT INTO events_2026 SELECT '2026-06-01', 'x' FROM generate_series(1, 100);"
    "REFRESH MATERIALIZED VIEW customer_counts; ANALYZE orders;";

PostgresServer& server() {
  static PostgresServer started({"allow_in_place_tablespaces=on"});
  return started;
}

// The tables of the examples, filled, as a template: each example that commits something gets a copy of its own.
const std::string& tables() {
  static const std::string name = [] {
    // The examples include statements that only a superuser may run.
    server().administer("postgres", "ALTER ROLE postgres SUPERUSER; CREATE ROLE clerk");
    server().sql("postgres", "CREATE TABLESPACE fast LOCATION ''");
    std::string made = server().create_database("hazards");
    server().sql(made, "CREATE ACCESS METHOD heap2 TYPE TABLE HANDLER heap_tableam_handler");
    server().sql(made, std::string(kExampleTables));
    server().sql(made, std::string(kRows));
    return made;
  }();
  return name;
}

class Copy {
 public:
  Copy() : name_("copy" + std::to_string(++count_)) {
    server().sql("postgres", "CREATE DATABASE " + name_ + " TEMPLATE " + tables());
  }
  Copy(const Copy&) = delete;
  Copy& operator=(const Copy&) = delete;
  ~Copy() { server().sql("postgres", "DROP DATABASE " + name_ + " WITH (FORCE)"); }
  [[nodiscard]] const std::string& name() const { return name_; }

 private:
  static inline int count_ = 0;
  std::string name_;
};

int server_version() {
  static const int version = std::stoi(server().value("postgres", "SHOW server_version_num")) / 10'000;
  return version;
}

bool outside_transaction(const Example& example) {
  return example.sql.find("-- syzygy:no-transaction") != std::string_view::npos;
}

// Lint says it of this server, too: what older ones refuse, it may take.
bool is_told(const Rule& rule, const Example& example) {
  std::vector<Migration> migrations(3);
  migrations[0].up.text = kExampleTables;
  migrations[1].up.text = example.before;
  migrations[2].up.text = example.sql;
  migrations[2].up.no_transaction = outside_transaction(example);
  LintOptions options;
  options.server = server_version();
  const LintReport report = lint(migrations, {false, false, true}, options);
  return std::ranges::any_of(report.findings, [&](const Finding& finding) { return finding.rule == &rule; });
}

// The SQLSTATE of what the server says; "" for nothing.
std::string run(pqxx::nontransaction& session, const std::string& sql) {
  try {
    session.exec(sql);
    return "";
  } catch (const pqxx::sql_error& error) {
    return error.sqlstate().empty() ? error.what() : error.sqlstate();
  }
}

LockMode lock_mode(const std::string& name) {  // "AccessExclusiveLock"
  for (int i = 0; i <= static_cast<int>(LockMode::kAccessExclusive); ++i) {
    std::string spelled;
    bool begins = true;
    for (const char c : to_string(static_cast<LockMode>(i))) {
      if (c != ' ') spelled.push_back(begins ? c : static_cast<char>(c - 'A' + 'a'));
      begins = c == ' ';
    }
    if (spelled + "Lock" == name) return static_cast<LockMode>(i);
  }
  return LockMode::kNone;
}

// The strongest lock on the table that this session, or one that waits, has or wants.
LockMode strongest(pqxx::nontransaction& session, const std::string& oid, const std::string& who) {
  LockMode found = LockMode::kNone;
  for (const auto& row :
       session.exec("SELECT mode FROM pg_locks WHERE locktype = 'relation' AND relation = " + oid + " AND " + who)) {
    found = std::max(found, lock_mode(row[0].c_str()));
  }
  return found;
}

std::string value(pqxx::nontransaction& session, const std::string& sql) {
  const auto rows = session.exec(sql);
  return rows.empty() || rows[0][0].is_null() ? "" : rows[0][0].c_str();
}

std::string files(pqxx::nontransaction& session, const std::string& oid) {
  return value(
      session,
      "SELECT string_agg(oid || ':' || pg_relation_filenode(oid), ' ' ORDER BY oid) FROM pg_class WHERE oid = " + oid +
          " OR oid IN (SELECT indexrelid FROM pg_index WHERE indrelid = " + oid + ")");
}

// Of those in `before`, whether one has another file now. New indexes are none of them.
bool rewritten(const std::string& before, const std::string& after) {
  std::size_t start = 0;
  while (start < before.size()) {
    const auto end = std::min(before.find(' ', start), before.size());
    const std::string one = before.substr(start, end - start);
    const std::string oid = one.substr(0, one.find(':') + 1);
    const bool there = (" " + after).find(" " + oid) != std::string::npos;
    if (there && (" " + after + " ").find(" " + one + " ") == std::string::npos) return true;
    start = end + 1;
  }
  return false;
}

struct Seen {
  Claim claim;
  std::string refused;
};

Seen watch(const std::string& database, const Example& example, const Claim& tables_of) {
  pqxx::connection connection(server().url(database));
  pqxx::nontransaction session(connection);
  const auto oid = [&](std::string_view table) {
    return value(session, "SELECT '" + std::string(table) + "'::regclass::oid");
  };
  const std::string table = oid(tables_of.table);
  const std::string other = oid(tables_of.other_table);
  const std::string scans_of =
      "SELECT coalesce((SELECT seq_scan FROM pg_stat_xact_user_tables WHERE relid = " + table + "), 0)";
  Seen seen;
  seen.claim.table = tables_of.table;
  seen.claim.other_table = tables_of.other_table;
  session.exec("BEGIN");
  const std::string before = files(session, table);
  seen.refused = run(session, std::string(example.sql));
  if (!seen.refused.empty()) {
    session.exec("ROLLBACK");
    return seen;
  }
  seen.claim.lock = strongest(session, table, "pid = pg_backend_pid()");
  seen.claim.other =
      tables_of.other == LockMode::kNone ? LockMode::kNone : strongest(session, other, "pid = pg_backend_pid()");
  seen.claim.scans = value(session, scans_of) != "0";
  seen.claim.rewrites = rewritten(before, files(session, table));
  session.exec("ROLLBACK");
  return seen;
}

// Of a statement that cannot run in a transaction: what it waits for behind a reader, and the files afterwards.
Seen watch_outside(const std::string& database, const Example& example, const Claim& tables_of) {
  pqxx::connection connection(server().url(database));
  pqxx::nontransaction session(connection);
  const std::string table = value(session, "SELECT '" + std::string(tables_of.table) + "'::regclass::oid");
  const std::string before = files(session, table);
  session.exec("BEGIN; LOCK TABLE " + std::string(tables_of.table) + " IN ACCESS SHARE MODE");
  std::atomic<bool> ended = false;
  Seen seen;
  std::thread other([&, sql = std::string(example.sql)] {
    pqxx::connection its(server().url(database));
    pqxx::nontransaction does(its);
    seen.refused = run(does, sql);
    ended = true;
  });
  seen.claim = tables_of;
  seen.claim.lock = LockMode::kNone;
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(20);
  while (!ended && seen.claim.lock == LockMode::kNone && std::chrono::steady_clock::now() < deadline) {
    seen.claim.lock = strongest(session, table, "NOT granted");
  }
  session.exec("ROLLBACK");
  other.join();
  seen.claim.rewrites = rewritten(before, files(session, table));
  return seen;
}

TEST(Claims, AreWhatTheServerDoes) {
  int proved = 0;
  for (const Rule* rule : all_rules()) {
    for (const Example& example : rule->fires) {
      const auto claim = example.claim ? example.claim : rule->claim;
      if (!claim && (example.refused_as.empty() || !is_told(*rule, example))) continue;
      SCOPED_TRACE(std::string(rule->id) + ": " + std::string(example.sql));
      std::optional<Copy> copy;
      if (!example.before.empty() || outside_transaction(example)) copy.emplace();
      const std::string database = copy ? copy->name() : tables();
      if (!example.before.empty()) server().sql(database, std::string(example.before));
      const Claim expected = claim.value_or(Claim{});
      const Seen seen = outside_transaction(example) ? watch_outside(database, example, expected)
                                                     : watch(database, example, expected);
      EXPECT_EQ(seen.refused, example.refused_as);
      if (claim) {
        EXPECT_EQ(describe(seen.claim), describe(expected));
      }
      ++proved;
    }
  }
  EXPECT_GT(proved, 40);
}

// The example up to its first COMMIT, and the rest.
std::pair<std::string, std::string> at_first_commit(std::string_view sql) {
  constexpr std::string_view kCommit = "COMMIT;";
  const std::size_t end = sql.find(kCommit) + kCommit.size();
  return {std::string(sql.substr(0, end)), std::string(sql.substr(end))};
}

void expect_old_code_to_break(const Example& example) {
  std::optional<Copy> copy;
  if (example.breaks_when == Breaks::kBetweenTransactions) copy.emplace();
  pqxx::connection connection(server().url(copy ? copy->name() : tables()));
  pqxx::nontransaction session(connection);
  const std::string breaks(example.breaks);
  session.exec("BEGIN;" + std::string(example.before) + "; SAVEPOINT before");
  EXPECT_EQ(run(session, breaks), "") << "it does not work before";
  session.exec("ROLLBACK TO before");
  switch (example.breaks_when) {
    case Breaks::kAfterwards:
      EXPECT_EQ(run(session, std::string(example.sql)), "");
      EXPECT_NE(run(session, breaks), "") << "it works after, too";
      break;
    case Breaks::kBetweenTransactions: {
      const auto [first, rest] = at_first_commit(example.sql);
      session.exec("COMMIT;" + first);
      EXPECT_NE(run(session, breaks), "") << "it works in between";
      session.exec(rest + "; BEGIN");
      EXPECT_EQ(run(session, breaks), "") << "it does not work afterwards";
      break;
    }
    case Breaks::kIfPrepared:
      session.exec("PREPARE earlier AS " + breaks + "; EXECUTE earlier");
      EXPECT_EQ(run(session, std::string(example.sql)), "");
      EXPECT_EQ(run(session, breaks), "") << "it fails without being prepared";
      EXPECT_EQ(run(session, "EXECUTE earlier"), "0A000");
  }
  session.exec("ROLLBACK");
}

TEST(Claims, OldCodeBreaks) {
  for (const Rule* rule : all_rules()) {
    for (const Example& example : rule->fires) {
      if (example.breaks.empty()) continue;
      SCOPED_TRACE(std::string(rule->id) + ": " + std::string(example.sql));
      expect_old_code_to_break(example);
    }
  }
}

// Nothing is claimed here: lint must report a migration exactly if it makes the application's statement fail.
TEST(Claims, LintReportsWhatBreaksAPreparedStatement) {
  struct Trial {
    std::string rule, before, sql, statement;
  };
  const std::string view = "DROP VIEW customer_names; CREATE VIEW customer_names AS SELECT id, name FROM customers;";
  const std::string names = "SELECT name FROM customer_names";
  const std::string granted = "GRANT SELECT ON customer_names TO clerk";
  const std::string everywhere = "GRANT SELECT ON ALL TABLES IN SCHEMA public TO clerk";
  const std::string revoke = "REVOKE ALL ON orders FROM clerk;";
  const std::string revoke_everywhere = "REVOKE ALL ON ALL TABLES IN SCHEMA public FROM clerk;";
  const std::string write = "INSERT INTO orders (id, number) SELECT max(id) + 1, max(id) + 1 FROM orders";
  const std::string state = "SELECT state FROM orders";
  const std::vector<Trial> trials = {
      {"view-loses-grants", granted, view, names},
      {"view-loses-grants", granted, view + granted, names},
      {"view-loses-grants", granted, view + everywhere, names},
      {"view-loses-grants", granted, granted + ";" + view, names},
      {"view-loses-grants", everywhere, view + "GRANT SELECT ON customer_names TO PUBLIC", names},
      {"view-loses-grants", everywhere, view + "GRANT SELECT ON ALL SEQUENCES IN SCHEMA public TO clerk", names},
      {"view-loses-grants", granted + "; ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO clerk", view, names},
      {"view-loses-grants", granted,
       "DROP VIEW customer_names; CREATE OR REPLACE VIEW customer_names AS SELECT id, name FROM customers", names},
      {"revoke", "", revoke + "GRANT SELECT, INSERT ON orders TO clerk", write},
      {"revoke", "", revoke + "GRANT ALL ON orders TO clerk", write},
      {"revoke", "", revoke + "GRANT SELECT ON orders TO clerk", write},
      {"revoke", "", revoke + "GRANT INSERT, SELECT (note) ON orders TO clerk", write},
      {"revoke", "", "GRANT SELECT, INSERT ON orders TO clerk;" + revoke, write},
      {"revoke", "", revoke + "GRANT SELECT, INSERT ON ALL TABLES IN SCHEMA public TO clerk", write},
      {"revoke", everywhere, revoke_everywhere + everywhere, write},
      {"revoke", "", "REVOKE INSERT ON orders FROM clerk; GRANT INSERT ON orders TO clerk", write},
      {"prepared-result-type", "", "ALTER TABLE orders ALTER state TYPE varchar(20)", state},
      {"prepared-result-type", "", "ALTER TABLE orders ALTER state TYPE text", state},
      {"prepared-result-type", "", "ALTER TABLE orders ALTER total TYPE numeric(12,2)", "SELECT total FROM orders"}};
  for (const Trial& trial : trials) {
    SCOPED_TRACE(trial.before + "\n" + trial.sql);
    pqxx::connection connection(server().url(tables()));
    pqxx::nontransaction session(connection);
    session.exec("BEGIN;" + trial.before + "; SET ROLE clerk; PREPARE earlier AS " + trial.statement +
                 "; EXECUTE earlier; RESET ROLE;" + trial.sql);
    const bool fails = !run(session, "SET ROLE clerk; EXECUTE earlier").empty();
    session.exec("ROLLBACK");
    EXPECT_EQ(is_told(*find_rule(trial.rule), {.sql = trial.sql, .before = trial.before}), fails);
  }
}

// A question is not true before the example (and what led to it), and true after it; a statement fails, and works.
TEST(Claims, WhatIsSeenAfterwards) {
  int asked = 0;
  for (const Rule* rule : all_rules()) {
    for (const Example& example : rule->fires) {
      if (example.seen.empty()) continue;
      SCOPED_TRACE(std::string(rule->id) + ": " + std::string(example.sql));
      const bool commits = outside_transaction(example) || example.sql.find("COMMIT") != std::string_view::npos;
      std::optional<Copy> copy;
      if (!example.before.empty() || commits) copy.emplace();
      pqxx::connection connection(server().url(copy ? copy->name() : tables()));
      pqxx::nontransaction session(connection);
      const auto is_seen = [&] {
        const std::string seen(example.seen);
        return seen.starts_with("SELECT") ? value(session, seen) == "t" : run(session, seen).empty();
      };
      if (!outside_transaction(example)) session.exec("BEGIN; SELECT pg_current_xact_id(); SAVEPOINT before");
      EXPECT_FALSE(is_seen());
      if (!outside_transaction(example)) session.exec("ROLLBACK TO before");
      if (!example.before.empty()) session.exec(std::string(example.before));
      EXPECT_EQ(run(session, std::string(example.sql)), "");
      EXPECT_TRUE(is_seen());
      if (!commits) session.exec("ROLLBACK");
      ++asked;
    }
  }
  EXPECT_GE(asked, 15);
}

// A near miss of a rule that claims a scan or a rewrite does neither.
TEST(Claims, NearMissesDoNotScanOrRewrite) {
  for (const Rule* rule : all_rules()) {
    if (!rule->claim || (!rule->claim->scans && !rule->claim->rewrites)) continue;
    // These are about when, how much, or under which lock: their near misses scan as well.
    if (rule->id == "work-under-lock" || rule->id == "update-everything" || rule->id == "validate-at-once" ||
        rule->id == "refresh-materialized-view") {
      continue;
    }
    for (const Example& example : rule->silent) {
      if (outside_transaction(example)) continue;
      SCOPED_TRACE(std::string(rule->id) + ": " + std::string(example.sql));
      std::optional<Copy> copy;
      if (!example.before.empty()) copy.emplace();
      const std::string database = copy ? copy->name() : tables();
      if (copy) server().sql(database, std::string(example.before));
      const Seen seen = watch(database, example, *rule->claim);
      EXPECT_EQ(seen.refused, "");
      // ADD PRIMARY KEY USING INDEX may look at the rows for NOT NULL; the example's column has it already.
      EXPECT_FALSE(seen.claim.scans);
      EXPECT_FALSE(seen.claim.rewrites);
    }
  }
}

// Nothing is claimed here: the server is asked whether it reads the table under a lock against writes, and so is lint.
TEST(Claims, LintTellsAScanWhereTheServerMakesOne) {
  struct Trial {
    std::string_view rule, table;
    std::string before, sql;
  };
  const std::string locked = "ALTER TABLE orders ADD a int;";
  const std::string unproved = "ALTER TABLE orders ADD CONSTRAINT c CHECK (id > 0) NOT VALID";
  const std::string function = "CREATE FUNCTION f() RETURNS int STABLE LANGUAGE plpgsql AS 'BEGIN RETURN 1; END';";
  const std::string keyed = "ALTER TABLE events ADD c bigint;";
  const std::string attach =
      "ALTER TABLE events ATTACH PARTITION events_2026 FOR VALUES FROM ('2026-01-01') TO ('2027-01-01')";
  const std::vector<Trial> trials = {
      {"work-under-lock", "orders", "",
       locked + "DO 'BEGIN IF EXISTS (SELECT FROM orders WHERE total < 0) THEN END IF; END'"},
      {"work-under-lock", "orders", "", locked + "DO 'BEGIN PERFORM FROM pg_class; END'"},
      {"work-under-lock", "orders", "", locked + "CREATE VIEW v AS TABLE orders; CREATE TABLE n AS TABLE v"},
      {"work-under-lock", "orders", "", locked + "UPDATE orders SET a = 1 WHERE id = 1 OR id = 2"},
      {"work-under-lock", "orders", "", locked + "UPDATE orders SET a = 1 WHERE id = 1 OR total = 2"},
      {"work-under-lock", "orders", "", locked + "ALTER TABLE orders VALIDATE CONSTRAINT orders_total_check"},
      {"work-under-lock", "orders", unproved, "ALTER TABLE orders VALIDATE CONSTRAINT c, ALTER total SET DEFAULT 1"},
      {"work-under-lock", "orders", "", "LOCK orders IN SHARE MODE; CREATE TABLE n AS TABLE orders"},
      {"work-under-lock", "orders", "", "CREATE RULE r AS ON DELETE TO orders DO NOTHING; UPDATE orders SET note = ''"},
      {"work-under-lock", "orders", "",
       "CREATE TABLE n AS TABLE orders; ALTER TABLE n ADD FOREIGN KEY (id) REFERENCES orders"},
      {"work-under-lock", "orders", "", locked + "SELECT (SELECT max(id) + 1 FROM orders)"},
      {"work-under-lock", "orders", "", locked + "SELECT (SELECT max(total) FROM orders)"},
      {"work-under-lock", "orders", "", locked + "DO 'DECLARE k int = 1; BEGIN PERFORM FROM orders WHERE id = k; END'"},
      {"create-index", "events_2025", "CREATE INDEX ON events_2025 (what text_pattern_ops)",
       "CREATE INDEX ON events (what)"},
      {"set-not-null-scan", "orders", "ALTER TABLE orders ADD CHECK (NOT note IS NULL)",
       "ALTER TABLE orders ALTER note SET NOT NULL"},
      {"volatile-default", "orders", function, "ALTER TABLE orders ADD a int DEFAULT f()"},
      {"volatile-default", "orders", function, "ALTER TABLE orders ADD a int DEFAULT f() + random()"},
      {"volatile-default", "orders", function + "ALTER FUNCTION f() VOLATILE",
       "ALTER TABLE orders ADD a int DEFAULT f()"},
      {"domain-column", "orders", "ALTER DOMAIN positive DROP CONSTRAINT positive_check",
       "ALTER TABLE orders ADD a positive"},
      {"create-index", "orders", "CREATE INDEX i ON orders (lower(note))",
       "CREATE INDEX IF NOT EXISTS i ON orders (lower(note))"},
      {"create-index", "orders", "ALTER TABLE orders DROP note",
       "CREATE INDEX IF NOT EXISTS orders_note ON orders (id)"},
      {"create-index", "events_2025", "CREATE INDEX ON events_2025 (what)", "CREATE INDEX ON events (what)"},
      {"create-index", "events_2025", "CREATE INDEX ON events_2025 USING hash (what)", "CREATE INDEX ON events (what)"},
      {"rewrite-type", "events_2025", "", "ALTER TABLE events ALTER what TYPE varchar"},
      {"rewrite-type", "events_2025", "CREATE INDEX ON events (what)", "ALTER TABLE events ALTER what TYPE varchar"},
      {"rewrite-type", "events_2025", "ALTER TABLE events_2025 ADD CHECK (what > '')",
       "ALTER TABLE events ALTER what TYPE varchar"},
      {"foreign-key-scan", "events_2025", keyed, "ALTER TABLE events ADD FOREIGN KEY (c) REFERENCES orders"},
      {"foreign-key-scan", "events_2025", keyed + "ALTER TABLE events_2025 ADD FOREIGN KEY (c) REFERENCES orders",
       "ALTER TABLE events ADD FOREIGN KEY (c) REFERENCES orders"},
      {"attach-partition", "events_2026", "ALTER TABLE events_2026 ADD CHECK (what > '')", attach},
      {"attach-partition", "rest", "CREATE TABLE rest PARTITION OF events DEFAULT; DROP TABLE events_2026",
       "CREATE TABLE events_2026 (LIKE events);" + attach}};
  for (const Trial& trial : trials) {
    SCOPED_TRACE(trial.before + "\n" + trial.sql);
    const Copy copy;
    if (!trial.before.empty()) server().sql(copy.name(), trial.before);
    const Example example{.sql = trial.sql, .before = trial.before};
    const Seen seen = watch(copy.name(), example, {.table = trial.table});
    EXPECT_EQ(seen.refused, "");
    EXPECT_EQ(is_told(*find_rule(trial.rule), example), seen.claim.scans && seen.claim.lock >= LockMode::kShare);
  }
}

TEST(Claims, NamesAreQuotedWhereTheServerWantsIt) {
  pqxx::connection connection(server().url(tables()));
  pqxx::nontransaction session(connection);
  const auto words = session.exec("SELECT word FROM pg_get_keywords() WHERE catcode IN ('R', 'T')");
  EXPECT_GT(words.size(), 90);
  for (const auto& row : words) EXPECT_TRUE(is_reserved_word(row[0].c_str())) << row[0].c_str();
}

// What examples cannot hold, since older servers refuse it; ./dev check claims runs this on the newest.
TEST(Claims, OfNewerSyntax) {
  constexpr std::string_view kSyntaxError = "42601";
  const Copy copy;
  server().sql(copy.name(), "ALTER TABLE orders ADD COLUMN doubled numeric GENERATED ALWAYS AS (total * 2) STORED");
  const Claim claimed = find_rule("generated-column")->claim.value();
  const Example stored{.sql = "ALTER TABLE orders ALTER COLUMN doubled SET EXPRESSION AS (total * 3)"};
  const Seen changed = watch(copy.name(), stored, claimed);
  EXPECT_EQ(changed.refused, server_version() < 17 ? kSyntaxError : "");
  if (changed.refused.empty()) EXPECT_EQ(describe(changed.claim), describe(claimed));

  const Claim none{.table = "customers", .other_table = "orders"};
  const Example added{.sql = "ALTER TABLE customers ADD COLUMN twice bigint GENERATED ALWAYS AS (id * 2) VIRTUAL"};
  EXPECT_EQ(watch(copy.name(), added, none).refused, server_version() < 18 ? kSyntaxError : "");
  if (server_version() < 18) return;
  server().sql(copy.name(), std::string(added.sql));
  // Of tables without a CHECK; else it is refused.
  const Example spared{.sql = "ALTER TABLE customers ALTER COLUMN twice SET EXPRESSION AS (id * 3)"};
  const Seen seen = watch(copy.name(), spared, none);
  EXPECT_EQ(seen.refused, "");
  EXPECT_FALSE(seen.claim.rewrites);
}

TEST(Claims, TheMatrixOfTypes) {
  const std::vector<std::string> types = {"interval(0)",
                                          "interval minute",
                                          "interval day to second(3)",
                                          "interval year",
                                          "time(0)",
                                          "timestamptz(6)",
                                          "int2",
                                          "int4",
                                          "int8",
                                          "numeric",
                                          "numeric(10,2)",
                                          "numeric(12,2)",
                                          "numeric(12,4)",
                                          "float4",
                                          "float8",
                                          "text",
                                          "varchar",
                                          "varchar(10)",
                                          "varchar(20)",
                                          "bpchar(10)",
                                          "bpchar(20)",
                                          "date",
                                          "timestamp",
                                          "timestamp(3)",
                                          "timestamptz",
                                          "timestamptz(3)",
                                          "time",
                                          "time(3)",
                                          "interval",
                                          "cidr",
                                          "inet",
                                          "json",
                                          "jsonb",
                                          "uuid",
                                          "bool",
                                          "varbit(5)",
                                          "varbit(9)",
                                          "varbit",
                                          "bit(3)",
                                          "bytea",
                                          "text[]",
                                          "varchar(20)[]",
                                          "varchar(30)[]",
                                          "varchar[]",
                                          "int4[]"};
  pqxx::connection connection(server().url(tables()));
  pqxx::nontransaction session(connection);
  session.exec("CREATE SCHEMA matrix; SET search_path = matrix");
  const auto rewrites = [&](const std::string& from, const std::string& to, const char* zone) -> std::optional<bool> {
    session.exec("BEGIN; SET LOCAL TimeZone = '" + std::string(zone) + "'; CREATE TABLE m (c " + from + ")");
    const std::string before = value(session, "SELECT pg_relation_filenode('m')");
    const std::string refused = run(session, "ALTER TABLE m ALTER COLUMN c TYPE " + to);
    const bool changed = refused.empty() && value(session, "SELECT pg_relation_filenode('m')") != before;
    session.exec("ROLLBACK");
    return refused.empty() ? std::optional(changed) : std::nullopt;
  };
  // Where the table stays as it is, an index on the column may still be built anew: then its rows are read.
  const auto reindexes = [&](const std::string& from, const std::string& to) {
    session.exec("BEGIN; SET LOCAL TimeZone = 'UTC'; CREATE TABLE m (c " + from + ")");
    bool read = false;
    if (run(session, "CREATE INDEX m_c ON m (c)").empty()) {
      const std::string before = value(session, "SELECT pg_relation_filenode('m_c')");
      session.exec("ALTER TABLE m ALTER COLUMN c TYPE " + to);
      read = value(session, "SELECT pg_relation_filenode('m_c')") != before;
    }
    session.exec("ROLLBACK");
    return read;
  };
  int compared = 0;
  for (const auto& from : types) {
    for (const auto& to : types) {
      const TypeChange claimed = type_change(from, to);
      const auto elsewhere = rewrites(from, to, "Europe/Berlin");
      if (!elsewhere) continue;  // needs USING, which always rewrites
      EXPECT_EQ(claimed.rewrites, *elsewhere) << from << " -> " << to;
      if (from.starts_with("time") && to.starts_with("time"))
        EXPECT_EQ(claimed.rewrites && !claimed.unless_utc, *rewrites(from, to, "UTC"))
            << from << " -> " << to << " in UTC";
      if (!claimed.rewrites || claimed.unless_utc) {
        EXPECT_EQ(claimed.reindexes, reindexes(from, to)) << from << " -> " << to << " with an index";
      }
      ++compared;
    }
  }
  EXPECT_GT(compared, 200);
  session.exec("DROP SCHEMA matrix");
}

}  // namespace
}  // namespace syzygy::migration
