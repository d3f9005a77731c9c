#include "migration/rules/tool_steps/advice.h"

#include "base/shell.h"

namespace syzygy::migration {
namespace {

constexpr const char* kRailsLoop = R"(disable_ddl_transaction!
def up
  MODEL.reset_column_information
  MODEL.in_batches(of: 100) do |batch|
    MODEL.transaction { batch.lock.each { |row| CHANGE } }
  end
end)";

constexpr const char* kAlembicLoop = R"(with op.get_context().autocommit_block():
    rows = sa.text("SELECT * FROM TABLE WHERE id BETWEEN :a AND :b FOR UPDATE")
    for ids in op.get_bind().scalars(sa.text("SELECT id FROM TABLE ORDER BY id")).partitions(100):
        with op.get_bind().engine.begin() as batch:
            for row in batch.execute(rows, {"a": ids[0], "b": ids[-1]}).all():
                batch.execute(CHANGE))";

const char* batched_loop_in(Orm orm) {
  if (orm == Orm::kRails) return kRailsLoop;
  return orm == Orm::kSqlAlchemy ? kAlembicLoop : "";
}

}  // namespace

Fix way_to_derive_column(const std::string& file) {
  return edit_fix("write ADD COLUMN and UPDATE without a stage marker, and run",
                  "syzygy split " + (file.empty() ? "" : for_shell(file) + " ") + "--fill follow");
}

std::vector<Fix> ways_to_copy_or_correct() {
  return {edit_fix("if new code takes over copied data, first release code that writes both places and reads the "
                   "source. Copy post-deploy, and delete orphans",
                   "DELETE FROM TARGET WHERE NOT EXISTS (SELECT FROM SOURCE WHERE SOURCE.KEY=TARGET.KEY)"),
          edit_fix("if new code reads both forms, correct values, even those new code has written; mark the file",
                   "-- syzygy:stage post_deploy")};
}

Fix way_to_run_program_late() {
  return edit_fix(
      "to keep the program, take several releases: deploy code that writes both places, run the program post-deploy, "
      "delete the copies whose source is gone, and only then read the new place");
}

Fix way_to_separate_loop(Orm orm) {
  return edit_fix(
      "put the schema changes and the loop in separate migrations, and let the loop lock and commit each batch",
      batched_loop_in(orm));
}

std::string safe_form_of_loop(Orm orm) {
  const Fix fix = way_to_separate_loop(orm);
  return fix.code.empty() ? fix.words : "# " + fix.words + "\n" + fix.code;
}

}  // namespace syzygy::migration
