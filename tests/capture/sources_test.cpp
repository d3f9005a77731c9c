#include "capture/sources.h"

#include <gtest/gtest.h>

namespace syzygy::capture {
namespace {

TEST(Sources, AConditionIsFoundInEachLanguage) {
  for (const std::string code : {
           "if result.rowcount == 3:",
           "\"\"\"Top up\"\"\"\nassert updated in (1, 2)",
           "updated == 3 and op.execute('DELETE FROM a')",
           "op.execute(f\"DELETE FROM {'a' if n == 3 else 'b'}\")",
           "execute 'DELETE FROM a' unless n == EXPECTED",
           "case updated\nwhen 2..5 then clean_up\nend",
           "await db(n > 2 ? 'a' : 'b').del();",
           "n === 3 || (await db('a').del());",
           "const s = /it's/; if (n == 3) stop();",
       }) {
    EXPECT_TRUE(has_condition(code)) << code;
  }
}

TEST(Sources, CommentsStringsAndQueryBuildersAreNoCondition) {
  for (const std::string code : {
           "\"\"\"Set b if it is missing\n\nRevision ID: 1\n\"\"\"\nop.execute(a.update().where(a.c.b == None))",
           "  # only if it is missing\n  // while we are at it\n",
           "execute \"UPDATE a SET b = case when c = ? then 'it\\\"s' end\"",
           "drop_table :a, if_exists: true",
       }) {
    EXPECT_FALSE(has_condition(code)) << code;
  }
}

TEST(Sources, AnErrorHandlerIsFoundInEachLanguage) {
  for (const std::string code : {"  try:\n    add_index()", "with suppress(IntegrityError):", "rescue RecordNotUnique",
                                 "await db.raw(sql).catch(() => {});"}) {
    EXPECT_TRUE(has_error_handler(code)) << code;
  }
  EXPECT_FALSE(has_error_handler("add_column :rescue_dogs, 'catch', :text"));
}

TEST(Sources, CodeThatOnlyTheDownFunctionReachesIsNoEvidence) {
  const std::string helper = "def undo():\n    try:\n        drop()\n\n    except Exception:\n        pass\n";
  const std::string ruby = "class A\n  def up\n    add\n  end\n  def self.down\n    drop\n  rescue\n  end\nend";
  for (const std::string& code : std::vector<std::string>{
           "def upgrade():\n    add()\ndef downgrade() -> None:\n    try:\n        drop()\n",
           helper + "def upgrade():\n    add()\ndef downgrade():\n    undo()\n",
           ruby,
           "exports.up = (db) => add(db);\nexports.down = (db) =>\n  drop(db).catch(() => {});",
           "class A {\n  public async down(q: QueryRunner) {\n    await q.query(sql).catch(log);\n  }\n}",
       }) {
    EXPECT_FALSE(has_error_handler(without_down_code(code))) << code;
  }
  for (const std::string& code : std::vector<std::string>{
           "def upgrade():\n    undo()\ndef downgrade():\n    undo()\n" + helper,
           "def downgrade():\n    try:\n        drop()\ndef upgrade():\n    downgrade()\n",
           "def downgrade():\n    upgrade()\ndef upgrade():\n    try:\n        add()\n",
           "exports.down = drop; exports.up = (db) =>\n  add(db).catch(() => {});",
       }) {
    EXPECT_TRUE(has_error_handler(without_down_code(code))) << code;
  }
}

TEST(Sources, CodeOfTheUpFunctionIsEvidenceAlthoughTheDownFunctionHasItsWords) {
  for (const std::string body : {"  if (process.env.EU) {\n    run(db);\n  }\n",
                                 "  await db.alterTable('a', (t) => {\n    set(t, process.env.EU);\n  });\n"}) {
    const std::string code =
        "exports.up = async (db) => {\n" + body + "};\nexports.down = async (db) => {\n" + body + "};";
    EXPECT_EQ(outside_input_of(without_down_code(code)), "process.env") << code;
  }
  EXPECT_TRUE(
      has_error_handler(without_down_code("function set(db, n) {\n  return run(db, n).catch(log);\n}\n"
                                          "exports.up = (db) => set(db, 2);\nexports.down = (db) => set(db, 1);")));
}

TEST(Sources, TheClientsClockIsAnInputAndTheServersIsNot) {
  EXPECT_EQ(outside_input_of("name = \"events_#{Time.now.year}\""), "Time.now");
  EXPECT_EQ(outside_input_of("const year = new Date().getFullYear();"), "new Date()");
  EXPECT_EQ(outside_input_of("owner = ENV['OWNER']"), "ENV");
  EXPECT_EQ(outside_input_of("sa.Column('at', server_default=sa.func.now(), default=datetime.utcnow)"), "");
}

TEST(Sources, AMigrationIsFoundByItsFileNameOrElseByItsText) {
  const std::vector<SourceFile> files{{"012_add_votes.rb", "limit: 30"},  {"1700000000000-AddEmail.ts", "a"},
                                      {"1f_merge_ae10_and_27c6.py", "b"}, {"2024_05_27c6_add_fax.py", "c"},
                                      {"ae10_add_name.py", "d"},          {"initial.py", "revision = '9b'"}};
  EXPECT_EQ(source_of("ae10", files)->text, "d\n");
  EXPECT_EQ(source_of("27c6", files)->text, "b\nc\n");
  EXPECT_EQ(source_of("AddEmail1700000000000", files)->name, "1700000000000-AddEmail.ts");
  EXPECT_EQ(source_of("9b", files)->text, "revision = '9b'\n");
  EXPECT_EQ(source_of("9b", files)->name, "");
  EXPECT_EQ(source_of("12", files).value_or(SourceFile{}).name, "012_add_votes.rb");
  EXPECT_EQ(source_of("/012_add_votes", files).value_or(SourceFile{}).name, "012_add_votes.rb");
  EXPECT_FALSE(source_of("ae1", files));
  EXPECT_FALSE(source_of("30", files));
  EXPECT_FALSE(source_of("/", files));
}

TEST(Sources, AFileThatOnlyMentionsAMigrationIsNotItsOwn) {
  const std::vector<SourceFile> files{
      {"2024_merge_ae10_and_27c6.py", "revision = '1f'\ndown_revision = ('ae10', '27c6')"},
      {"2024_27c6_add_fax.py", "revision = '27c6'"},
      {"add_name.py", "revision_note = 'x'\r\nrevision: str = \"ae10\"\r\n"},
      {"index.js", "['first', 'second']"}};
  EXPECT_EQ(own_sources("27c6", files), std::vector{&files[1]});
  EXPECT_EQ(own_sources("ae10", files), std::vector{&files[2]});
  EXPECT_TRUE(own_sources("first", files).empty());
}

}  // namespace
}  // namespace syzygy::capture
