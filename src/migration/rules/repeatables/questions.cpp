#include "migration/rules/repeatables/questions.h"

#include <algorithm>

#include "base/join.h"
#include "migration/rules/common/messages.h"
#include "migration/rules/linter/ignore.h"
#include "migration/rules/repeatables/repeatables.h"
#include "migration/source/steps.h"
#include "migration/sql/text/keywords.h"

namespace syzygy::migration::repeatables {
namespace {

std::string file_name(const std::string& path) { return path.substr(path.rfind('/') + 1); }
std::string file_name(const Migration& migration) { return file_name(original_of(migration).up.path); }

Fix acceptance(const std::string& words, const std::vector<std::string>& names) {
  return {Fix::Kind::kIgnore, words + "; add above the statement",
          "-- syzygy:ignore " + std::string(kIgnoreName) + " because " + sql_names(names) + ": " +
              std::string(kReasonPlaceholder)};
}

// The file may have another marker, so this is no Fix::Kind::kMarker, which only adds one.
Fix staging(const std::string& words, Stage stage) {
  return edit_fix(words + "; make this the file's only stage marker",
                  "-- syzygy:stage " + std::string(to_string(stage)));
}

// Nullptr if the release's files no longer define it.
const Object* as_wanted(const Object& object, const Objects& wanted) {
  const Object* found = wanted.find(object.creation);
  return found != nullptr && !found->removed_by ? found : nullptr;
}

std::string copy_advice(const Object& object, const Objects& wanted) {
  const auto needed = wanted.needed_by(object);
  return "copy the definition of " + object.description() + " and its grants from " + file_name(*object.file) +
         " to the end of this migration, so that one transaction drops and creates the " +
         std::string(to_string(object.creation.object.kind)) +
         (needed.empty()
              ? ""
              : ". Above that, copy " + join_text(needed, " and ", &Object::description) +
                    ", which a new database may lack at this point; leave out what this migration already creates");
}

}  // namespace

bool is_accepted(Dialect dialect, const Migration& migration, const std::vector<std::string>& names) {
  std::vector<std::string> reasons;
  for (const Statement& one : statements_of(dialect, original_of(migration).up).value_or(std::vector<Statement>{})) {
    for (const Comment& comment : one.comments) {
      const auto ignore = read_ignore(comment);
      if (ignore && std::ranges::count(ignore->unknown, kIgnoreName) > 0)
        reasons.push_back(ignore->because.substr(0, ignore->because.find(':')));
    }
  }
  return std::ranges::all_of(names, [&](const std::string& name) {
    return std::ranges::any_of(reasons, [&](const std::string& reason) { return has_any_name(reason, {&name, 1}); });
  });
}

Diagnostic blocked(const Action& action, const Object& by, const Objects& wanted) {
  const std::string drop = "drop " + by.description() + " above this statement, with IF EXISTS";
  const Object* kept = as_wanted(by, wanted);
  return {.problem = std::string("PostgreSQL will refuse to ") +
                     (action.is<op::AlterColumnType>() ? "change the type of " : "drop ") + part_of(action) +
                     ", because " + by.description() + " of " + file_name(*by.file) + " depends on it",
          .fixes = {edit_fix(kept == nullptr ? drop : drop + ". Then " + copy_advice(*kept, wanted))}};
}

Diagnostic never_recreated(const Object& object, bool runs_earlier, const Objects& wanted) {
  const std::string what = object.description();
  const std::string file = file_name(*object.file);
  return {.problem = "removes " + what + ", and " + file + " will not create it again, because that file " +
                     (runs_earlier ? "runs before this statement" : "is unchanged"),
          .fixes = {edit_fix("if new code needs " + what + ", " + copy_advice(object, wanted)),
                    edit_fix("if new code does not need " + what + ", delete its definition from " + file +
                             ", so that new databases match production")}};
}

Diagnostic missing_until(const Object& object, const Migration& recreates, const Objects& wanted) {
  const std::string what = object.description();
  const Object* kept = as_wanted(object, wanted);
  return {.problem = "removes " + what + ", which is then missing until " + file_name(recreates) +
                     " creates it in a later transaction",
          .question = "Does running code rely on " + what + "?",
          .fixes = {edit_fix("if running code relies on " + what + ", " +
                             copy_advice(kept != nullptr ? *kept : object, wanted)),
                    acceptance("if the application can do without " + what + " between the two files, accept the gap",
                               {object.creation.object.name})}};
}

Diagnostic cannot_replace(const Object& view, const std::string& column, bool is_lost) {
  return {
      .problem = "PostgreSQL will refuse to replace " + view.description() + ", because the new definition " +
                 (is_lost ? "lacks" : "moves") + " column " + column,
      .fixes = {edit_fix("to replace the view in place, keep its columns in their order, and add new ones at the end"),
                edit_fix("to change the view's columns, recreate the view; repeat its grants below this statement, "
                         "and add above this statement",
                         "DROP VIEW IF EXISTS " + sql_name(view.creation.object) + ";")}};
}

Diagnostic loses_columns(const Object& view, const ViewChange& change, Stage stage) {
  const std::string columns = (change.lost.size() == 1 ? "column " : "columns ") + join_text(change.lost, ", ");
  const std::string reads = "if old code reads " + columns;
  const std::string unread = "if old code never reads " + columns + ", change the view before the deployment";
  return {.problem = "recreates " + view.description() + " without " + columns,
          .question = "Does old code read " + columns + " of " + view.description() + "?",
          .fixes = {change.gained.empty()
                        ? staging(reads + ", change the view once old code has stopped", Stage::kPostDeploy)
                        : edit_fix(reads + ", keep the view's old columns beside the new ones until the next release"),
                    stage == Stage::kUnknown ? staging(unread, Stage::kPreDeploy) : acceptance(unread, change.lost)}};
}

Diagnostic cannot_replace_routine(const Object& old) {
  const Action& creation = old.creation;
  return {.problem = "PostgreSQL will refuse to replace " + old.description() +
                     ", because the new definition changes its result, renames a parameter or removes a default",
          .fixes = {
              edit_fix(
                  "if old code needs the previous definition, keep that one, and give the new definition another name"),
              edit_fix("if old code works with the new definition, recreate the function; repeat its grants below this "
                       "statement, and add above this statement",
                       "DROP ROUTINE IF EXISTS " + sql_name(creation.object) + signature_of(creation) + ";")}};
}

Diagnostic loses_calls(const Object& old) {
  const std::string what = old.description() + signature_of(old.creation);
  return {
      .problem = "changes the parameters of " + what +
                 " before the deployment, because the file still has the pre_deploy marker of an earlier edit",
      .question = "Does old code call " + what + "?",
      .fixes = {
          edit_fix("if old code calls the function, keep its parameters, and add new ones at the end with a DEFAULT"),
          {Fix::Kind::kIgnore,
           "if old code makes no call that the new definition rejects, change the function before the deployment; add "
           "above the statement",
           "-- syzygy:ignore " + std::string(kIgnoreName) + " because " + sql_name(old.creation.object.name) + ": " +
               std::string(kReasonPlaceholder)}}};
}

Diagnostic added_late(const std::string& what, const std::vector<std::string>& names) {
  return {
      .problem = "adds " + what +
                 " only after the deployment, because the file still has the post_deploy marker of an earlier edit",
      .question = "Does new code use " + what + "?",
      .fixes = {staging("if new code uses " + what + ", run this edit before the deployment", Stage::kPreDeploy),
                acceptance("if new code works without " + what + ", run this edit once old code has stopped", names)}};
}

Diagnostic names_removed(const Object& object, const std::string& what) {
  return {.file = object.file->up.path,
          .problem = object.description() + " still names " + what + ", which this branch renames or drops, so " +
                     (object.creation.is<op::CreateRoutine>() ? "the function" : "this file") +
                     " will fail on a new database",
          .fixes = {edit_fix("update the definition of " + object.description() + " in this file")}};
}

Diagnostic must_follow(Dialect dialect, const Migration& repeatable, const std::string& earlier) {
  const std::string other = file_name(earlier);
  Diagnostic question{
      .file = repeatable.up.path,
      .problem = "this file would run before the deployment, but must follow the post-deploy part of " + other,
      .question = "Does new code work with the previous definitions in " + file_name(repeatable) +
                  "? A view keeps working when a column or table that it reads is renamed.",
      .fixes = {
          staging("if new code works with the previous definitions, run this edit once old code has stopped",
                  Stage::kPostDeploy),
          edit_fix("if new code needs the new definitions, ship them first, written for today's tables, and move " +
                   other + " to the next release")}};
  const auto has = [&](std::string_view word) {
    return find_keyword(dialect, repeatable.up.text, word) != std::string::npos;
  };
  if (has("FUNCTION") || has("PROCEDURE")) {
    question.notes.push_back(
        "A function's body does not follow a rename or a drop. Also copy each affected function to the end of " +
        other + ", so that both change in one transaction.");
  }
  return question;
}

Diagnostic runs_in_other_order(const Migration& edited, const Migration& first, const Migration& second) {
  const std::string early = file_name(first);
  const std::string late = file_name(second);
  return {
      .file = edited.up.path,
      .place = Place{1, 1},
      .problem = "Syzygy runs " + early + " before " + late + ", but Flyway runs them in the opposite order",
      .question = "Does " + early + " need " + late + " to run first, as on a new database?",
      .fixes = {edit_fix("if Flyway's order is needed, give " + early + " a name that both tools sort later, such as",
                         "R__" + second.name + "_then_" + first.name + ".sql"),
                acceptance("if Syzygy's order works, keep the names", {kOrdering})}};
}

Diagnostic rerun_at_startup(const Migration& repeatable) {
  return {
      .file = repeatable.up.path,
      .place = Place{1, 1},
      .problem =
          "this repeatable migration changes while migrates_at_startup is true, so each instance that starts "
          "will run its own release's text again, in any stage",
      .question = "Does Flyway run repeatable migrations when the application starts in production?",
      .fixes = {edit_fix("if Flyway runs them, first ship a release that leaves them to Syzygy, with these Flyway "
                         "settings in production",
                         "repeatableSqlMigrationPrefix=OFF\nignoreMigrationPatterns=*:missing,*:future"),
                acceptance("if every running release has those settings, let only Syzygy run this file", {kStartup})}};
}

}  // namespace syzygy::migration::repeatables
