#include "migration/rules/verdict.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <map>
#include <optional>
#include <span>

#include "base/escaping.h"
#include "base/shell.h"
#include "migration/rules/broad_cleanup.h"
#include "migration/rules/linter.h"
#include "migration/rules/rules.h"
#include "migration/sql/split_output.h"

namespace syzygy::migration {
namespace {

// What a rule's finding means for a release.
struct Hazard {
  const Rule* rule = nullptr;
  std::string_view question = {};  // what only the author can know; empty if the statement breaks a release
  std::string_view instead = {};   // the fix, where split has no recipe; if neither, the finding's safe form
  std::optional<std::string_view> split_flags = {};  // set if it has one
  bool only_before_deployment = false;               // lint reports it in both stages, for the rows that exist
};

constexpr std::string_view kMoveLater = "move the statement to a post_deploy migration";
constexpr std::string_view kKeepBothNames =
    "keep the name, or add the new one in a pre_deploy migration and drop the old one in a post_deploy migration";
constexpr std::string_view kUseNewColumn = "add a column of the new type under a new name";
constexpr std::string_view kOldCodeObeys = "Does everything that old code writes satisfy it?";
constexpr std::string_view kIsUnaffected = "Is it certain that no running code is affected?";

constexpr auto kHazards = std::to_array<Hazard>({
    {.rule = &kAddNotNullColumn, .split_flags = ""},
    {.rule = &kDefaultDroppedAtOnce, .split_flags = ""},
    {.rule = &kDropNotNullColumn, .split_flags = ""},
    {.rule = &kSetNotNull, .split_flags = ""},
    {.rule = &kRenameColumn, .instead = kKeepBothNames, .split_flags = " --bridge-renames"},
    {.rule = &kRenameTable, .instead = kKeepBothNames, .split_flags = " --bridge-renames"},
    {.rule = &kRenameView, .instead = kKeepBothNames},
    {.rule = &kRenameRoutineOrType, .instead = kKeepBothNames},
    {.rule = &kMoveOrRenameSchema, .instead = kKeepBothNames},
    {.rule = &kRenameEnumValue, .instead = "add the new value with ADD VALUE, and leave the old one unused"},
    {.rule = &kDropColumn, .instead = kMoveLater},
    {.rule = &kDropDefault, .instead = kMoveLater},
    {.rule = &kDropRoutineOrType, .instead = kMoveLater},
    {.rule = &kDropSchema, .instead = kMoveLater, .only_before_deployment = true},
    {.rule = &kDropTable, .instead = kMoveLater},
    {.rule = &kDropView, .instead = kMoveLater},
    {.rule = &kLateAddition, .instead = "move the statement to a pre_deploy migration"},
    {.rule = &kMissingBetweenCommits, .instead = "remove and create the object in one transaction"},

    {.rule = &kReplacedColumn, .question = "May they be discarded?"},
    {.rule = &kNewCheck, .question = kOldCodeObeys, .instead = kMoveLater},
    {.rule = &kNewForeignKey, .question = kOldCodeObeys, .instead = kMoveLater},
    {.rule = &kNewUnique, .question = kOldCodeObeys, .instead = kMoveLater},
    {.rule = &kRequiredGeneratedColumn,
     .question = kOldCodeObeys,
     .instead = "add the column without NOT NULL, and set NOT NULL in a post_deploy migration"},
    {.rule = &kDomainConstraint, .question = kOldCodeObeys, .instead = kMoveLater, .only_before_deployment = true},
    {.rule = &kNarrowType,
     .question = "Does the new type hold everything that old code writes?",
     .instead = kUseNewColumn,
     .only_before_deployment = true},
    {.rule = &kDropUnique, .question = "Does old code work without it?", .instead = kMoveLater},
    {.rule = &kRevoke, .question = "Does old code work without them?", .instead = kMoveLater},
    {.rule = &kRowSecurity, .question = "Do the policies allow everything that old code does?", .instead = kMoveLater},
    {.rule = &kViewLosesGrants,
     .question = "Does the application work without them?",
     .instead = "repeat the GRANT in the same transaction"},
    {.rule = &kChangeType, .question = "Does old code work with the new type?", .instead = kUseNewColumn},
    {.rule = &kLateTypeChange, .question = "Does new code work with the old type?", .instead = kUseNewColumn},
    {.rule = &kLateSwap,
     .question = "Does everything that new code writes to the old column reach the new one?",
     .instead = "let the new column keep its own name"},
    {.rule = &kDropCheckedColumn, .question = "Does new code work while the constraint is still enforced?"},
    {.rule = &kLateUnique,
     .question = "Does new code work without the key?",
     .instead = "make sure that old code writes no duplicates, and add the key in a migration with -- syzygy:stage "
                "pre_deploy"},
    {.rule = &kLateForeignKeyDrop,
     .question = "Does new code work while it is still enforced?",
     .instead = "make sure that old code does not rely on its actions, and drop it in a migration with -- syzygy:stage "
                "pre_deploy"},
    {.rule = &kLateUniqueDrop,
     .question = "Does new code work while it is still enforced?",
     .instead = "drop it in an earlier release than the code that writes duplicates"},
    {.rule = &kLateCheckDrop,
     .question = "Does new code work while it is still enforced?",
     .instead = "first replace it with a CHECK that accepts the values of both releases"},
    {.rule = &kChangedKeyAction,
     .question = "Do both releases work with either action?",
     .instead = "first release code that changes the referring rows itself before it deletes"},
    {.rule = &kBroadCleanup, .question = "May it change what new code writes?", .instead = kNarrowCleanup},
    {.rule = &kStaleFill, .question = "May those writes be missed?", .split_flags = ""},
    {.rule = &kStaleCopy,
     .question = "May those writes be missed?",
     .instead = "copy the rows in a post_deploy migration, or keep the copy current with a trigger"},
});

const Hazard* hazard_of(const Rule* rule) {
  const auto* const found = std::ranges::find(kHazards, rule, &Hazard::rule);
  return found != kHazards.end() ? found : nullptr;
}

// What the way in which a migration got its stage settles.
enum class Waiver : std::uint8_t {
  kNone,
  kQuestions,      // split --stage, in the files of that stage; split has checked that each question was answered
  kDataQuestions,  // [stages] data
  kAuthorsStage,   // a marker or the configuration
};

Waiver waiver_of(const Migration& migration, const StageDecision& decision, const VerdictOptions& options) {
  switch (decision.source) {
    case StageSource::kMarker: {
      if (origin_of(options.dialect, migration.up.text) == FileOrigin::kAuthor) return Waiver::kAuthorsStage;
      return split_answer_of(options.dialect, migration.up.text) == decision.stage ? Waiver::kQuestions : Waiver::kNone;
    }
    case StageSource::kOverride:
    case StageSource::kFallback:
    case StageSource::kBeforeStages:
      return Waiver::kAuthorsStage;
    case StageSource::kSetting:
    case StageSource::kContext:
      return options.stages.data ? Waiver::kDataQuestions : Waiver::kNone;
    case StageSource::kStatements:
    case StageSource::kInverse:
    case StageSource::kNoStatements:
    case StageSource::kUnknown:
      break;
  }
  return Waiver::kNone;
}

bool is_answered(const Rule* rule, Waiver waiver, const StageRules& stages) {
  if (rule == &kReplacedColumn) return false;
  if (rule == &kLateUnique && stages.new_constraint_given && stages.new_constraint == Stage::kPostDeploy) return true;
  if (waiver == Waiver::kDataQuestions) return rule == &kStaleFill || rule == &kStaleCopy || rule == &kBroadCleanup;
  return waiver != Waiver::kNone;
}

// A marker answers every question of its file, so it is offered only if the file has no other kind of objection. A file
// that split wrote has one already.
std::string fix_for(const Objection& objection, const StageDecision& decision, bool is_sole) {
  const Hazard& hazard = *hazard_of(find_rule(objection.rule));
  std::string change = objection.split_has_recipe ? "run syzygy split " + for_shell(objection.file) +
                                                        std::string(hazard.split_flags.value_or(""))
                                                  : objection.alternative;
  if (objection.answer == ReleaseAnswer::kBreaksRelease) {
    change.front() = static_cast<char>(change.front() - 'a' + 'A');
    return change + ", or, if no running code is affected, " + ignore_advice(objection);
  }
  const std::string confirm = decision.source == StageSource::kMarker || objection.loses_data || !is_sole
                                  ? ignore_advice(objection)
                                  : "add to the file: -- syzygy:stage " + std::string(to_string(decision.stage));
  const char* for_all = hazard.rule == &kLateUnique
                            ? " (or, for every key, set new_constraint = \"post_deploy\" under [stages] in syzygy.toml)"
                            : "";
  return if_not(change) + "If so, " + confirm + for_all;
}

std::optional<Objection> objection_to(const Finding& finding, const StageDecision& decision, Waiver waiver,
                                      const VerdictOptions& options) {
  const Hazard& hazard = *hazard_of(finding.rule);
  const bool asks = !hazard.question.empty() || finding.assumed;
  const bool loses_data = finding.rule == &kReplacedColumn;
  const bool answered = asks && is_answered(finding.rule, waiver, options.stages);
  const bool listed = options.list_answered && waiver == Waiver::kQuestions &&
                      !is_answered(finding.rule, Waiver::kNone, options.stages);
  if (finding.ignored_because || (answered && !listed)) return std::nullopt;
  if (hazard.only_before_deployment && decision.stage != Stage::kPreDeploy) return std::nullopt;
  // Without a stage, only what does harm in either stage is certain.
  if (decision.question && !loses_data && (asks || finding.rule->when != When::kAlways)) return std::nullopt;
  Objection objection;
  objection.answer = asks ? ReleaseAnswer::kNeedsDecision : ReleaseAnswer::kBreaksRelease;
  objection.rule = finding.rule->id;
  objection.id = finding.id;
  objection.file = finding.file;
  objection.place = finding.place;
  objection.problem = finding.message;
  if (asks) objection.question = hazard.question.empty() ? kIsUnaffected : hazard.question;
  // The recipes that have an alternative need PostgreSQL.
  objection.split_has_recipe = hazard.split_flags && (options.dialect == Dialect::kPostgres || hazard.instead.empty());
  objection.staged_by_author = waiver == Waiver::kAuthorsStage;
  objection.loses_data = loses_data;
  // Migrations that predate the use of stages have run elsewhere, so they can no longer be corrected.
  objection.stops_migrate = loses_data ? !finding.assumed && decision.source != StageSource::kBeforeStages
                                       : !asks && !objection.staged_by_author;
  objection.alternative = hazard.instead.empty() && !hazard.split_flags ? finding.safe : std::string(hazard.instead);
  objection.stage = decision.stage;
  objection.answered_in_header = answered;
  return objection;
}

// Sets Objection::statement from the place of each objection to the migration.
void quote_statements(Dialect dialect, const Migration& migration, std::span<Objection> objections) {
  if (objections.empty()) return;
  const auto statements = statements_of(dialect, migration.up);
  if (!statements) return;
  for (Objection& objection : objections) {
    const auto next = std::ranges::upper_bound(*statements, objection.place, {}, &Statement::place);
    if (next != statements->begin())
      objection.statement = excerpt(dialect, std::prev(next)->text, kObjectionStatementBytesMax);
  }
}

LintOptions hazards_only(const VerdictOptions& options) {
  LintOptions lint_options;
  lint_options.dialect = options.dialect;
  lint_options.stages = options.stages;
  lint_options.quit = options.quit;
  lint_options.one_plan = true;
  lint_options.assume_required = true;
  lint_options.deduplicate = true;
  lint_options.fingerprints = false;
  for (const Rule* rule : all_rules()) {
    if (hazard_of(rule) == nullptr) lint_options.severities.emplace(rule->id, Severity::kOff);
  }
  return lint_options;
}

struct Judged {
  StageDecision decision;
  std::vector<Objection> objections;  // without their fixes
};

// The readable pending migrations, by index. Those in `unwaived` are judged as if their stage had been inferred.
std::map<std::size_t, Judged> judge_each(const std::vector<Migration>& migrations, const std::vector<bool>& pending,
                                         const VerdictOptions& options, std::span<const std::size_t> unwaived = {}) {
  std::map<std::size_t, Judged> all;
  const LintReport report = lint(migrations, pending, hazards_only(options));
  auto finding = report.findings.begin();
  for (const auto& [index, decision] : report.decisions) {
    const Migration& migration = migrations[index];
    const Waiver waiver =
        std::ranges::binary_search(unwaived, index) ? Waiver::kNone : waiver_of(migration, decision, options);
    std::vector<Objection> objections;
    // The steps of a migration share a file.
    for (; finding != report.findings.end() && finding->file == migration.up.path && finding->id == migration.id;
         ++finding) {
      if (auto objection = objection_to(*finding, decision, waiver, options))
        objections.push_back(std::move(*objection));
    }
    if (std::ranges::any_of(objections, &Objection::loses_data))
      std::erase_if(objections, [](const Objection& one) { return !one.loses_data; });
    all.emplace(index, Judged{decision, std::move(objections)});
  }
  return all;
}

// What a migration's objections would be in each stage.
using ByStage = std::map<Stage, std::vector<Objection>>;

// REQUIRES: `indexes` are ascending, and pending.
std::map<std::size_t, ByStage> try_stages(const std::vector<Migration>& migrations, const std::vector<bool>& pending,
                                          std::span<const std::size_t> indexes, VerdictOptions options) {
  std::map<std::size_t, ByStage> outcomes;
  if (indexes.empty()) return outcomes;
  for (const Stage stage : {Stage::kPreDeploy, Stage::kPostDeploy}) {
    for (const std::size_t index : indexes) options.stages.overrides[migrations[index].id.value] = stage;
    auto judged = judge_each(migrations, pending, options, indexes);
    for (const std::size_t index : indexes) outcomes[index][stage] = std::move(judged[index].objections);
  }
  return outcomes;
}

bool breaks_release(const Objection& objection) { return objection.answer == ReleaseAnswer::kBreaksRelease; }

// A stage that breaks a release is ruled out, so its questions are left out if `only_decisive`.
std::string consequences(const ByStage& outcomes, bool only_decisive) {
  constexpr std::size_t kLinesMax = 20;  // for each stage
  std::string text;
  for (const auto& [stage, objections] : outcomes) {
    const bool only_breaks = only_decisive && std::ranges::any_of(objections, breaks_release);
    const std::string with = "\nWith " + std::string(to_string(stage)) + ": ";
    std::size_t lines = 0;
    for (const Objection& one : objections) {
      if ((only_breaks && !breaks_release(one)) || ++lines > kLinesMax) continue;
      text += with + shown(at(one.file, one.place) + ": " + one.problem);
      if (!one.question.empty()) text += ". " + one.question;
    }
    if (lines > kLinesMax) text += with + std::to_string(lines - kLinesMax) + " more";
  }
  return text;
}

// Offers the stages that break no release; empty if there is none.
std::string marker_advice(const StepId& id, const ByStage& outcomes) {
  std::string markers;
  std::string last;
  bool asks = false;
  for (const auto& [stage, objections] : outcomes) {
    if (std::ranges::any_of(objections, breaks_release)) continue;
    last = to_string(stage);
    markers += (markers.empty() ? "-- syzygy:stage " : " or -- syzygy:stage ") + last;
    asks = asks || !objections.empty();
  }
  if (markers.empty()) return markers;
  return "add " + markers + " to the file, or set it in syzygy.toml ([stages.override] \"" + id.value + "\" = \"" +
         last + "\")" + (asks ? ". That also answers yes to the stage's questions below" : "");
}

// REQUIRES: `unknown` is the question of the migration's stage decision, and `why` that decision's reason.
Objection stage_objection(const Migration& migration, const Error& unknown, const std::string& why,
                          const ByStage& outcomes) {
  Objection objection;
  objection.answer = ReleaseAnswer::kNeedsDecision;
  objection.rule = kStageAmbiguous.id;
  objection.id = migration.id;
  objection.file = migration.up.path;
  objection.place = {
      metadata_of(unknown, "line").empty() ? migration.up.first_line : std::stoul(metadata_of(unknown, "line")), 1};
  objection.problem = unknown.message;
  const bool pre = !metadata_of(unknown, "pre_deploy").empty();
  const bool post = !metadata_of(unknown, "post_deploy").empty();
  if (!pre && !post && metadata_of(unknown, "ambiguous").empty()) return objection;  // no statement causes it

  objection.problem = (pre && post ? "migration " : "the stage of migration ") + migration.id.value + " " + why;
  const std::string markers = marker_advice(migration.id, outcomes);
  const std::string split = "syzygy split " + for_shell(migration.up.path);
  objection.alternative = markers.empty() ? "Neither stage suits the whole file, so divide it into several migrations"
                                          : "Set its stage: " + markers;
  objection.fix = markers.empty() ? "Neither stage suits the whole file, so run " + split
                  : pre || post   ? "Run " + split + ", or " + markers
                                  : objection.alternative;
  if (!metadata_of(unknown, "setting").empty())
    objection.fix += ". To decide for all such statements, set " + metadata_of(unknown, "setting") + " to a stage";
  objection.consequences = consequences(outcomes, true);
  return objection;
}

}  // namespace

ReleaseAnswer ReleaseVerdict::answer() const {
  ReleaseAnswer worst = ReleaseAnswer::kShips;
  for (const Objection& objection : objections) worst = std::max(worst, objection.answer);
  return worst;
}

ReleaseVerdict judge_release(const std::vector<Migration>& migrations, const std::vector<bool>& pending,
                             const VerdictOptions& options) {
  ReleaseVerdict verdict;
  if (std::ranges::count(pending, true) == 0) return verdict;
  auto all = judge_each(migrations, pending, options);
  // Neither stage would remove another objection, so the stage is asked for last.
  std::vector<std::size_t> unstaged;
  for (const auto& [index, judged] : all) {
    if (judged.decision.question && judged.objections.empty()) unstaged.push_back(index);
  }
  const auto outcomes = try_stages(migrations, pending, unstaged, options);
  for (auto& [index, judged] : all) {
    std::vector<Objection>& objections = judged.objections;
    const bool one_rule =
        std::ranges::adjacent_find(objections, std::not_equal_to(), &Objection::rule) == objections.end();
    for (Objection& one : objections) one.fix = fix_for(one, judged.decision, one_rule);
    quote_statements(options.dialect, migrations[index], objections);
    if (const std::optional<Error>& unknown = judged.decision.question; unknown && objections.empty())
      objections.push_back(stage_objection(migrations[index], *unknown, judged.decision.why, outcomes.at(index)));
    std::ranges::move(objections, std::back_inserter(verdict.objections));
  }
  return verdict;
}

bool is_release_hazard(const Rule& rule) { return hazard_of(&rule) != nullptr; }

std::string consequences_of_markers(const std::vector<Migration>& migrations, std::size_t index,
                                    const VerdictOptions& options) {
  if (migrations[index].up.stage) return {};
  std::vector<bool> pending(migrations.size());
  pending[index] = true;
  return consequences(try_stages(migrations, pending, {&index, 1}, options).at(index), false);
}

std::string ignore_advice(const Objection& objection) {
  return "add above the statement: -- syzygy:ignore " + std::string(objection.rule) + " because REASON";
}

std::string if_not(const std::string& change) { return "If not, " + change + (change.ends_with(';') ? " " : ". "); }

std::string describe(const Objection& objection) {
  if (objection.fix.empty()) return shown(objection.problem);
  const std::string question = objection.question.empty() ? "" : objection.question + " ";
  const std::string statement = objection.statement.empty() ? "" : "\nThe statement: " + shown(objection.statement);
  return shown(at(objection.file, objection.place) + ": " + objection.problem + ". " + question + objection.fix) +
         statement + objection.consequences;
}

}  // namespace syzygy::migration
