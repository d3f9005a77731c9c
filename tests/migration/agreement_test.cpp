// plan, lint and split say the same of a stage, whatever the directory holds and whatever of it is applied; so do the
// plans of one stage that migrate and check make. What split writes is of the stage that it is for, and lint finds none
// of the hazards in it that it was split for.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <iterator>
#include <random>
#include <set>
#include <string>
#include <vector>

#include "base/sha256.h"
#include "migration/plan/plan.h"
#include "migration/rewrite/choose/own_transactions.h"
#include "migration/rewrite/split.h"
#include "migration/rewrite/write/layout.h"
#include "migration/rules/linter/linter.h"
#include "migration/schema/replay.h"
#include "migration/source/formats.h"

namespace syzygy::migration {
namespace {

std::string random_statement(std::mt19937_64& random) {
  static const char* const kForms[] = {"CREATE TABLE @ (a int PRIMARY KEY, b varchar(9) DEFAULT 'x', c text NOT NULL)",
                                       "CREATE TABLE IF NOT EXISTS @ (a int)",
                                       "CREATE TABLE s.@ AS SELECT 1 AS a",
                                       "DROP TABLE @",
                                       "DROP TABLE IF EXISTS @",
                                       "ALTER TABLE @ ADD COLUMN # int",
                                       "ALTER TABLE @ ADD COLUMN # int NOT NULL DEFAULT 3",
                                       "ALTER TABLE @ DROP COLUMN #",
                                       "ALTER TABLE @ ALTER # TYPE varchar(20)",
                                       "ALTER TABLE @ ALTER # TYPE text USING #::text",
                                       "ALTER TABLE @ ALTER # SET NOT NULL",
                                       "ALTER TABLE @ ALTER # DROP NOT NULL",
                                       "ALTER TABLE @ ALTER # DROP DEFAULT",
                                       "ALTER TABLE @ ALTER # SET DEFAULT '1'",
                                       "ALTER TABLE @ ADD CONSTRAINT k CHECK (# > 3)",
                                       "ALTER TABLE @ ADD CONSTRAINT k CHECK (# > 1) NOT VALID",
                                       "ALTER TABLE @ DROP CONSTRAINT k",
                                       "ALTER TABLE @ RENAME # TO d",
                                       "ALTER TABLE @ RENAME TO w",
                                       "ALTER TABLE @ ADD COLUMN # int, DROP COLUMN a",
                                       "CREATE UNIQUE INDEX i ON @ (#)",
                                       "DROP INDEX i",
                                       "UPDATE @ SET # = 1",
                                       "CREATE VIEW v AS SELECT # FROM @",
                                       "DROP VIEW v",
                                       "SET search_path TO s, public",
                                       "REVOKE ALL ON @ FROM PUBLIC",
                                       "ALTER TABLE @ ENABLE ROW LEVEL SECURITY",
                                       "CREATE FUNCTION f() RETURNS void LANGUAGE sql AS 'DROP TABLE @'",
                                       "SELECT f()",
                                       "COMMENT ON TABLE @ IS 'x'",
                                       "ALTER TABLE @ ADD COLUMN # text NOT NULL",
                                       "ALTER TABLE @ ADD COLUMN # uuid DEFAULT gen_random_uuid()",
                                       "ALTER TABLE @ ADD CONSTRAINT g FOREIGN KEY (#) REFERENCES u",
                                       "ALTER TABLE @ ADD CONSTRAINT q UNIQUE (#)",
                                       "ALTER TABLE @ VALIDATE CONSTRAINT k",
                                       "ALTER TABLE @ ALTER # SET EXPRESSION AS (a * 2)",
                                       "ALTER TABLE @ SET SCHEMA s",
                                       "CREATE INDEX j ON @ (#)",
                                       "CREATE OR REPLACE VIEW v AS SELECT a FROM @",
                                       "CREATE MATERIALIZED VIEW m AS SELECT # FROM @",
                                       "REFRESH MATERIALIZED VIEW m",
                                       "CREATE TYPE y AS ENUM ('one')",
                                       "ALTER TYPE y ADD VALUE 'two'",
                                       "CREATE POLICY p ON @ USING (true)",
                                       "GRANT SELECT ON @ TO PUBLIC",
                                       "CREATE TRIGGER r BEFORE UPDATE ON @ FOR EACH ROW EXECUTE FUNCTION f()",
                                       "DROP TRIGGER r ON @",
                                       "DROP FUNCTION f()",
                                       "DO $$ BEGIN UPDATE @ SET # = 2; END $$",
                                       "INSERT INTO @ (a) VALUES (1)",
                                       "DELETE FROM @ WHERE # = 1",
                                       "TRUNCATE @",
                                       "ALTER TABLE @ ADD COLUMN # int UNIQUE",
                                       "ALTER TABLE @ ADD COLUMN # int CHECK (# > 0)",
                                       "DROP VIEW IF EXISTS v",
                                       "DROP POLICY IF EXISTS p ON @",
                                       "ANALYZE @"};
  std::string text = kForms[random() % std::size(kForms)];
  const std::string table = random() % 2 == 0 ? "t" : "u";
  const std::string column(1, static_cast<char>('a' + random() % 3));
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '@') text.replace(i, 1, table);
    if (text[i] == '#') text.replace(i, 1, column);
  }
  return text + ";\n";
}

// As a directory that the commands read.
Listing random_listing(std::mt19937_64& random) {
  std::set<char> indexes;  // a server takes one of a name
  const auto next = [&] {
    std::string text = random_statement(random);
    const std::size_t at = text.find("INDEX ");
    if (text.starts_with("DROP INDEX")) indexes.erase(text[at + 6]);
    if (text.starts_with("CREATE") && at != std::string::npos && !indexes.insert(text[at + 6]).second)
      text = "SELECT 1;\n";
    return text;
  };
  Listing listing;
  listing.path = "m";
  const std::size_t count = 1 + random() % 6;
  for (std::size_t i = 0; i < count; ++i) {
    std::string text;
    if (random() % 8 == 0) text = "-- syzygy:no-transaction\nDROP INDEX CONCURRENTLY IF EXISTS c;\n";
    const bool wrapped = text.empty() && random() % 8 == 0;
    const bool twice = wrapped && random() % 2 == 0;  // two transactions of its own
    if (wrapped) text += "BEGIN;\n";
    for (std::uint64_t statements = 1 + random() % 4; statements > 0; --statements) text += next();
    if (twice) text += "COMMIT;\nBEGIN;\n" + next();
    if (wrapped) text += "COMMIT;\n";
    const std::string name = "000" + std::to_string(i + 1) + "_x.sql";
    listing.files.push_back({name, listing.path / name, std::move(text), {}});
  }
  return listing;
}

// Those of every fourth round are of a project whose own schema is another one, as Flyway's settings say it.
Result<std::vector<Migration>> read_in(int round, const Listing& listing) {
  auto migrations = read_listing(listing, {});
  for (Migration& migration : migrations ? *migrations : std::vector<Migration>()) {
    if (round % 4 == 3) migration.schema = "s";
  }
  return migrations;
}

std::string all_of(const Listing& listing) {
  std::string all;
  for (const SourceFile& file : listing.files) all += "-- " + file.name + "\n" + file.text;
  return all;
}

bool is_long() { return std::getenv("SYZYGY_LONG") != nullptr; }

// The quick run is the same each time: new seeds are for the long one.
std::uint64_t seed() {
  const char* given = std::getenv("SYZYGY_SEED");
  if (given != nullptr) return std::strtoull(given, nullptr, 10);
  return is_long() ? std::random_device{}() : 1;
}

int rounds() { return is_long() ? 25'000 : 500; }

PlanRequest asked(PlanStage stage) {
  PlanRequest request;
  request.target = TargetName{"t"};
  request.stage = stage;
  return request;
}

std::optional<Stage> told(const StageDecision& decision) {
  return decision.question ? std::nullopt : std::optional(decision.stage);
}

// What `migrate --pre-deploy`, `--post-deploy` and `check` ask: they say of each migration what the whole plan says.
void expect_halves_agree(const std::vector<Migration>& migrations, const MigrationPlan& whole) {
  const auto decided = [&](const StepId& id) {
    return told(std::ranges::find(whole.steps, id, [](const PlannedStep& one) { return one.step.id; })->decision);
  };
  const bool asks = std::ranges::any_of(whole.steps, [](const PlannedStep& one) { return !told(one.decision); });
  for (const PlanStage stage : {PlanStage::kPreDeploy, PlanStage::kPostDeploy}) {
    const auto half = make_plan(migrations, {}, asked(stage));
    if (!half) {
      EXPECT_EQ(half.error().reason, asks ? "STAGE_AMBIGUOUS" : "PLAN_AMBIGUOUS") << half.error().message;
      continue;
    }
    EXPECT_FALSE(asks);
    const Stage its = stage == PlanStage::kPreDeploy ? Stage::kPreDeploy : Stage::kPostDeploy;
    for (const PlannedStep& one : half->steps) EXPECT_EQ(decided(one.step.id), its) << one.step.id.value;
    for (const HeldBack& one : half->held_back) EXPECT_EQ(decided(one.id), inverse(its)) << one.id.value;
  }
}

TEST(Agreement, OfPlanLintAndSplitAboutEveryStage) {
  const std::uint64_t used = seed();
  SCOPED_TRACE("replay with SYZYGY_SEED=" + std::to_string(used));
  std::mt19937_64 random(used);
  for (int round = 0; round < rounds() && !testing::Test::HasFailure(); ++round) {
    const Listing listing = random_listing(random);
    SCOPED_TRACE(all_of(listing));
    const auto read = read_in(round, listing);
    ASSERT_TRUE(read) << read.error().message;
    const std::vector<Migration>& migrations = *read;
    const PlanRequest request = asked(PlanStage::kAll);
    const auto plan = make_plan(migrations, {}, request);
    ASSERT_TRUE(plan) << plan.error().message;
    ASSERT_EQ(plan->steps.size(), migrations.size());
    expect_halves_agree(migrations, *plan);
    const LintReport report = lint(migrations, std::vector<bool>(migrations.size(), true), {});
    ASSERT_EQ(report.stages.size(), migrations.size());
    // What is applied already changes nothing.
    std::vector<AppliedStep> applied;
    for (std::size_t i = 0; i < random() % migrations.size(); ++i) {
      applied.push_back({migrations[i].id, migrations[i].up.content, plan->steps[i].step.stage});
    }
    const auto rest = make_plan(migrations, applied, request);
    ASSERT_TRUE(rest) << rest.error().message;
    for (std::size_t i = 0; i < rest->steps.size(); ++i) {
      EXPECT_EQ(rest->steps[i].step, plan->steps[applied.size() + i].step);
    }
    Schema before;
    for (std::size_t i = 0; i < migrations.size(); ++i) {
      const std::optional<Stage> planned = told(plan->steps[i].decision);
      EXPECT_EQ(report.stages[i], planned) << "lint, of " << i + 1;
      SplitOptions organize;
      organize.organize = true;
      const auto split = split_migration(migrations[i], before, organize);
      // It has transactions of its own; or what runs outside of one cannot get files of its own.
      const bool leaves_it = !split && (split.error().reason == "TRANSACTION_CONTROL" ||
                                        (migrations[i].up.no_transaction && split.error().reason == "SPLIT_REFUSED"));
      if (!leaves_it && planned) {
        // What runs outside of a transaction gets a file of its own, of the same stage.
        EXPECT_TRUE(split && std::ranges::all_of(split->parts, [&](const auto& part) { return part.stage == planned; }))
            << "split, of " << i + 1
            << (split ? ", in " + std::to_string(split->parts.size())
                      : ": " + split.error().reason + " " + split.error().message);
      } else if (!leaves_it) {
        EXPECT_FALSE(split && split->parts.empty()) << "split, of " << i + 1;
      }
      replay(Dialect::kPostgres, split_statements(Dialect::kPostgres, migrations[i].up.text, ""), before,
             migrations[i].schema);
    }
  }
}

// The directory with what split made of one migration.
Listing laid_over(Listing listing, const std::vector<LaidFile>& files) {
  for (const LaidFile& file : files) {
    if (file.replaces) std::erase_if(listing.files, [&](const SourceFile& one) { return one.name == file.name; });
    listing.files.push_back({file.name, listing.path / file.name, file.bytes, {}});
  }
  std::ranges::sort(listing.files, {}, &SourceFile::name);
  return listing;
}

// The hazards of the table of docs/split.md; all else stays as it was written.
bool is_mended_by_split(std::string_view rule) {
  static constexpr std::string_view kMended[] = {
      "add-not-null-column", "default-dropped-at-once", "drop-column",          "set-not-null",
      "new-check",           "new-foreign-key",         "create-index",         "drop-index",
      "check-scan",          "foreign-key-scan",        "unique-scan",          "set-not-null-scan",
      "validate-at-once",    "volatile-default",        "drop-not-null-column", "rewrite-type",
      "new-unique"};
  return std::ranges::find(kMended, rule) != std::end(kMended);
}

// Whether it alters a table that it has dropped, or adds a column that exists. No server runs it, so it has no hazard.
bool must_fail(const Migration& migration, Schema schema) {
  schema.begin_migration();
  std::set<std::string> dropped;
  const std::vector<Statement> statements = *statements_of(Dialect::kPostgres, migration.up);
  for (const Analysis& analysis : analyses_of(Dialect::kPostgres, statements, schema, migration.schema)) {
    for (const Action& action : analysis.actions) {
      if (action.is<op::Drop>()) dropped.insert(action.object.name);
      const bool gone = dropped.contains(action.object.name) && !schema.exists(action.object);
      if (gone && !action.part.empty()) return true;
      if (action.is<op::AddColumn>() && schema.column(action.object, action.part) != nullptr) return true;
    }
    schema.apply(analysis);
  }
  return false;
}

TEST(Agreement, OfEveryoneAboutWhatSplitWrites) {
  const std::uint64_t used = seed();
  SCOPED_TRACE("replay with SYZYGY_SEED=" + std::to_string(used));
  std::mt19937_64 random(used);
  int written = 0;
  for (int round = 0; round < rounds() && !testing::Test::HasFailure(); ++round) {
    const Listing listing = random_listing(random);
    const auto migrations = read_in(round, listing);
    ASSERT_TRUE(migrations) << migrations.error().message;
    Schema before;
    for (std::size_t i = 0; i + 1 < migrations->size(); ++i) {
      const Migration& one = (*migrations)[i];
      replay_with_attachments(statements_of(Dialect::kPostgres, one.up), before, one.schema);
    }
    SplitOptions options;
    options.unclear = random() % 2 == 0 ? Stage::kPreDeploy : Stage::kPostDeploy;
    options.bridge_renames = random() % 2 == 0;
    options.defaults = {{"", "'1'"}};
    options.fills[""] = FillMode::kFollow;
    options.earlier = {migrations->data(), migrations->size() - 1};
    const auto split = split_migration(migrations->back(), before, options);
    if (!split || split->parts.empty()) continue;  // refused with its reason, or as it should be
    ++written;
    const auto files = lay_out(listing, "plain", Dialect::kPostgres, *migrations, migrations->back(), *split);
    ASSERT_TRUE(files) << files.error().message;
    const Listing after = laid_over(listing, *files);
    SCOPED_TRACE(all_of(listing) + "becomes\n" + all_of(after));
    const auto halves = read_in(round, after);
    ASSERT_TRUE(halves) << halves.error().message;
    const std::size_t first = migrations->size() - 1;
    ASSERT_EQ(halves->size(), first + split->parts.size());
    const auto plan = make_plan(*halves, {}, asked(PlanStage::kAll));
    ASSERT_TRUE(plan) << plan.error().message;
    std::vector<bool> selected(halves->size(), false);
    std::fill(selected.begin() + static_cast<std::ptrdiff_t>(first), selected.end(), true);
    const LintReport report = lint(*halves, selected, {});
    for (std::size_t i = 0; i < split->parts.size(); ++i) {
      EXPECT_EQ(told(plan->steps[first + i].decision), split->parts[i].stage) << "plan, of part " << i + 1;
      EXPECT_EQ(report.stages[i], split->parts[i].stage) << "lint, of part " << i + 1;
    }
    if (options.unclear == Stage::kPreDeploy) continue;                     // whoever says that is told what it breaks
    if (has_own_transactions(Dialect::kPostgres, migrations->back().up)) {  // which are separated, but not rewritten
      std::string joined;
      for (const SplitPart& part : split->parts) joined += part.up;
      EXPECT_EQ(joined, migrations->back().up.text);
      continue;
    }
    if (must_fail(migrations->back(), before)) continue;
    for (const Finding& finding : report.findings) {
      EXPECT_FALSE(is_mended_by_split(finding.rule->id) && !finding.ignored_because)
          << finding.rule->id << ": " << finding.message;
    }
  }
  EXPECT_TRUE(written > rounds() / 10 || testing::Test::HasFailure()) << written;
}

}  // namespace
}  // namespace syzygy::migration
