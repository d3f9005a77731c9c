// What a recorded text may mean after renames, and how a workload file identifies its entries.
#include "workload/renames.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <initializer_list>
#include <string>
#include <vector>

#include "workload/workload.h"

namespace syzygy::workload {
namespace {

using testing::ElementsAre;

// The n-th migration is applied at time n, from 1.
std::vector<Rename> renames_in(std::initializer_list<const char*> migrations) {
  std::vector<Rename> renames;
  std::int64_t time = 0;
  for (const char* text : migrations) {
    migration::Migration migration;
    migration.up.text = text;
    add_renames(migration, Instant{++time}, renames);
  }
  return renames;
}

TEST(Renames, ATextMayMeanTheLaterNamesOfItsObjects) {
  const auto renames =
      renames_in({"ALTER TABLE orders RENAME total TO cents; ALTER TABLE orders ADD total numeric",
                  "DO $$ BEGIN ALTER TABLE orders RENAME TO archive; END $$", "alter function tax rename to old_tax"});
  Mentions early = mentions_of("SELECT tax(o.total) FROM orders o");
  EXPECT_TRUE(add_later_names(renames, Instant{}, early));
  EXPECT_TRUE(early.columns.contains({"archive", "cents"}));
  EXPECT_THAT(early.relations, ElementsAre("archive", "orders"));
  EXPECT_THAT(early.routines, ElementsAre("old_tax", "tax"));

  Mentions between = mentions_of("SELECT o.total FROM orders o");
  EXPECT_TRUE(add_later_names(renames, Instant{2}, between));
  EXPECT_FALSE(between.columns.contains({"archive", "cents"}));

  Mentions late = mentions_of("SELECT tax(o.total) FROM orders o");
  EXPECT_FALSE(add_later_names(renames, Instant{4}, late));
}

TEST(Renames, AStatementIsRespelledThroughEveryLaterRename) {
  const auto renames = renames_in({"ALTER TABLE users RENAME name TO \"Full name\"",
                                   "ALTER TABLE users RENAME TO people", "ALTER TABLE people RENAME mail TO email"});
  EXPECT_THAT(respellings(renames, "SELECT u.name AS name, t.name, mail FROM public.users u, teams t"),
              ElementsAre("SELECT u.name AS name, t.name, email FROM public.people u, teams t",
                          "SELECT u.\"Full name\" AS name, t.name, email FROM public.people u, teams t"));
  EXPECT_THAT(respellings(renames, "SELECT name, mail FROM teams"), testing::IsEmpty());
}

TEST(WorkloadEntries, SurviveTheFile) {
  Workload workload;
  workload.extension_schema = "\"My stats\"";
  workload.statements.push_back({"SELECT a FROM t", "web", 3, 0, {{10, 5, -7}, {10, 5, INT64_MAX}}});
  EXPECT_EQ(parse_workload(workload_json(workload), "w.json"), workload);
  EXPECT_EQ(reset_command(workload.extension_schema, {10, 5, -7}),
            "SELECT \"My stats\".pg_stat_statements_reset(10, 5, -7);");

  workload.extension_schema = "1; DROP TABLE t; SELECT public";
  EXPECT_EQ(parse_workload(workload_json(workload), "w.json").value().extension_schema, "");
}

}  // namespace
}  // namespace syzygy::workload
