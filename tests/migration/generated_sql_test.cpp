// Recognising the SQL that split writes, after it has been stored, formatted or edited.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>
#include <sstream>
#include <string>

#include "migration/rewrite/sql/preconditions.h"
#include "migration/sql/analysis.h"
#include "migration/sql/generated/backfill.h"
#include "migration/sql/generated/guard_text.h"
#include "migration/sql/generated/legacy_swap.h"
#include "migration/sql/generated/pattern.h"
#include "migration/sql/generated/validation.h"

namespace syzygy::migration {
namespace {

std::string replace_all(std::string text, std::string_view from, std::string_view to) {
  for (auto at = text.find(from); at != std::string::npos; at = text.find(from, at + to.size())) {
    text.replace(at, from.size(), to);
  }
  return text;
}

TEST(SqlPattern, CapturesBalancedTokensAsWritten) {
  const auto found = match_sql("update T set a = f(1, /* x */ 2) where (b WHERE c);", "UPDATE {t} SET {set} WHERE {w}");
  ASSERT_TRUE(found);
  EXPECT_EQ(*found, (Captures{{"t", "T"}, {"set", "a = f(1, /* x */ 2)"}, {"w", "(b WHERE c)"}}));
  EXPECT_FALSE(match_sql("DROP a; DROP b", "DROP {x}"));
  EXPECT_FALSE(match_sql("DROP", "DROP {x}"));
  EXPECT_FALSE(match_sql("f(a) + g(b)", "f({x})"));
}

TEST(SqlPattern, RepeatedPlaceholdersMustAgree) {
  EXPECT_TRUE(match_sql("s.Tab = \"s\".tab", "{x} = {x}"));
  EXPECT_FALSE(match_sql("tab = \"Tab\"", "{x} = {x}"));
  EXPECT_FALSE(match_sql("'a' = 'A'", "{x} = {x}"));
}

TEST(SqlPattern, GivesUpOnUnboundedBacktracking) {
  std::string text;
  for (int i = 0; i < 5'000; ++i) text += "a ";
  EXPECT_FALSE(match_sql(text, "{p} a {q} a {r} a {s} a {t} b"));
}

// A stored backfill of 0.1.0. It runs in batches only if it has exactly this text.
constexpr std::string_view kReleasedBackfill = R"(DO $syzygy$
DECLARE
  batch CONSTANT bigint := 200;  -- pages
  page bigint := 0;
  pages bigint;
BEGIN
  SELECT coalesce(max(pg_relation_size(part)), 0) / current_setting('block_size')::bigint INTO pages
    FROM (SELECT 'seats'::regclass AS part UNION SELECT relid FROM pg_partition_tree('seats'::regclass)) AS parts;
  WHILE page <= pages LOOP
    UPDATE seats SET ticket = gen_random_uuid()
      WHERE ctid >= format('(%s,0)', page)::tid AND ctid < format('(%s,0)', page + batch)::tid AND ticket IS NULL;
    COMMIT;
    page := page + batch;
  END LOOP;
  -- Rows that were written meanwhile stand on other pages now.
  UPDATE seats SET ticket = gen_random_uuid() WHERE ticket IS NULL;
  COMMIT;
END
$syzygy$)";

TEST(GeneratedBackfill, KeepsTheReleasedTextAndSurvivesFormatting) {
  const Backfill backfill{"seats", "ticket = gen_random_uuid()", "ticket IS NULL", Filled::kByNobody};
  const std::string text(kReleasedBackfill);
  EXPECT_EQ(backfill_sql(backfill), text);
  for (const std::string& edited :
       {replace_all(text, "BEGIN", "begin  -- reviewed"), replace_all(text, "$syzygy$", "$$"),
        replace_all(text, "\n  ", "\n\t/* x */ "), replace_all(text, "stand on", "are on"),
        replace_all(text, "END\n", "END;\n") + " LANGUAGE plpgsql"}) {
    EXPECT_EQ(read_backfill(edited), backfill) << edited;
  }
  for (const std::string& changed :
       {replace_all(text, "page <= pages", "page < pages"), replace_all(text, "'seats'", "'other'"),
        replace_all(text, "WHERE ticket IS NULL", "WHERE true"), replace_all(text, "200", "0"),
        text + " LANGUAGE plperl"}) {
    EXPECT_EQ(read_backfill(changed), std::nullopt) << changed;
  }
}

TEST(GeneratedValidation, IsReadBackAndMeansAValidConstraint) {
  const Validation validation{"ONLY s.\"T\"", "c", "(a <> ';' AND b IS NOT NULL) NO INHERIT", "It's \\ 100%\nof it"};
  const std::string text = validation_sql(validation);
  EXPECT_EQ(read_validation(text), validation);
  EXPECT_EQ(read_validation(replace_all(text, "COMMIT;", "commit; -- reviewed")), validation);
  EXPECT_EQ(read_validation(replace_all(text, "DROP CONSTRAINT c;", "DROP CONSTRAINT d;")), std::nullopt);

  const Analysis meaning = analyze_statement(Dialect::kPostgres, text);
  EXPECT_EQ(meaning.in_transaction, InTransaction::kRefused);
  EXPECT_THAT(meaning.actions, testing::ElementsAre(testing::Property(&Action::is<op::AddConstraint>, true),
                                                    testing::Property(&Action::is<op::ValidateConstraint>, true)));
}

std::optional<LegacySwap> swap_in(const std::string& text) {
  return read_legacy_swap(split_statements(Dialect::kPostgres, text, "").value(), 0);
}

TEST(LegacySwaps, AreToldFromHandWrittenOnes) {
  const std::string head = "drop trigger syzygy_t_v_sync on s.t; DROP FUNCTION s.syzygy_t_v_sync(); ALTER TABLE s.t ";
  const auto converted = swap_in(head + "DROP COLUMN v; ALTER TABLE s.t RENAME COLUMN v_syzygy_new TO v");
  ASSERT_TRUE(converted);
  EXPECT_TRUE(converted->converts);
  EXPECT_EQ(converted->table + " " + converted->original + " " + converted->copy, "s.t v v_syzygy_new");

  const std::string rename = head + "DROP COLUMN \"V\"; alter table s.t rename old to \"V\"";
  const auto renamed = swap_in(rename);
  ASSERT_TRUE(renamed);
  EXPECT_FALSE(renamed->converts);
  EXPECT_EQ(renamed->original + " " + renamed->copy, "old \"V\"");

  EXPECT_FALSE(swap_in(replace_all(rename, "trigger syzygy_t", "trigger our_t")));
  EXPECT_FALSE(swap_in(head + "DROP COLUMN v"));
}

TEST(LegacySwaps, AreRecognisedAtTheirNotNullCheck) {
  const auto swap_for = [](const std::string& condition) {
    return read_legacy_not_null("ALTER TABLE t ADD CONSTRAINT c CHECK (" + condition + " IS NOT NULL) NOT VALID");
  };
  EXPECT_EQ(swap_for("\"V_syzygy_new\"").value().original, "\"V\"");
  EXPECT_FALSE(swap_for("v"));
  EXPECT_FALSE(swap_for("v_syzygy_new::text = v::text AND v_syzygy_new"));
}

TEST(LegacySwaps, TheConversionIsReadFromTheTriggerFunction) {
  const std::string body =
      "\nBEGIN\n  NEW.v_syzygy_new := (SELECT extract(day FROM v)::int FROM (SELECT NEW.*) AS t);\n  RETURN "
      "NEW;\nEND\n";
  EXPECT_EQ(read_legacy_conversion(body), "extract(day FROM v)::int");
  EXPECT_EQ(read_legacy_conversion(replace_all(body, "RETURN", "NEW.v := 1; RETURN")), std::nullopt);
}

TEST(GuardText, EachCauseIsReadFromTheGuardThatSplitWrites) {
  const Preconditions rename{.recipe = Preconditions::Recipe::kRename,
                             .table = {ObjectKind::kTable, "", "users"},
                             .table_sql = "users",
                             .column = "name",
                             .helper = "full_name"};
  const std::string guard = guard_sql(rename, {.triggers = {}, .skipped_triggers = true});
  EXPECT_TRUE(is_stopped_by_guard(guard, "P0001"));
  EXPECT_FALSE(is_stopped_by_guard(guard, "55P03"));
  EXPECT_FALSE(is_stopped_by_guard("DO $$ BEGIN RAISE 'no'; END $$", "P0001"));

  std::set<GuardCause> causes;
  std::istringstream lines(guard);
  for (std::string line; std::getline(lines, line);) {
    const GuardCause cause = guard_cause_of(line);
    causes.insert(cause);
    EXPECT_EQ(flag_accepting(cause).empty(), !line.contains("--allow-")) << line;
    EXPECT_TRUE(line.contains(flag_accepting(cause))) << line;
  }
  EXPECT_THAT(causes, testing::ElementsAre(GuardCause::kFiredTrigger, GuardCause::kCannotSkipTriggers,
                                           GuardCause::kPublication, GuardCause::kRowSecurity, GuardCause::kOther));
}

}  // namespace
}  // namespace syzygy::migration
