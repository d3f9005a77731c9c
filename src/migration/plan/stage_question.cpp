#include "migration/plan/stage_question.h"

#include <algorithm>

#include "migration/stage/unparsed_blocks.h"

namespace syzygy::migration {
namespace {

constexpr std::size_t kMigrationsNamedMax = 20;  // migrations listed in one error

std::string unparsed_lines(const Script& script) {
  std::string lines;
  for (const std::string& line : unparsed_blocks(script)) lines += "\n  " + line;
  return lines;
}

}  // namespace

std::string flag_of(PlanStage asked) { return asked == PlanStage::kPreDeploy ? "--pre-deploy" : "--post-deploy"; }

Error StageQuestion::ask(const CommandFlags& flags) const {
  const bool one = about.size() == 1;
  const StepId& first = about.front().migration->id;
  Error error = *about.front().decision->question;
  error.message = flag_of(asked) + " cannot infer the stage of " +
                  (one ? "a pending migration:" : std::to_string(about.size()) + " pending migrations:");
  for (std::size_t i = 0; i < std::min(about.size(), kMigrationsNamedMax); ++i) {
    const auto& [migration, decision] = about[i];
    error.message += "\n  " + migration->id.value + " " + decision->why + unparsed_lines(migration->up);
  }
  if (about.size() > kMigrationsNamedMax)
    error.message += "\n  and " + std::to_string(about.size() - kMigrationsNamedMax) + " more";
  error.message +=
      "\nSet the stage in syzygy.toml, under [stages.override]: \"" + first.value +
      "\" = \"pre_deploy\" (or post_deploy). Or ignore the stages: " + suggest(suggested::kMigrate, flags) + or_old();
  if (!settled_after.empty()) error.metadata["stages_after"] = settled_after.value;
  return error;
}

Error StageQuestion::ask_author() const {
  Error error = *about.front().decision->question;
  error.message += unparsed_lines(about.front().migration->up);
  for (std::size_t i = 1; i < std::min(about.size(), kMigrationsNamedMax); ++i) {
    error.message += "\n" + about[i].decision->question->message + unparsed_lines(about[i].migration->up);
  }
  if (about.size() > kMigrationsNamedMax)
    error.message += "\nand " + std::to_string(about.size() - kMigrationsNamedMax) + " more";
  return error;
}

std::string StageQuestion::or_old() const { return stages_after_advice(settled_after.value); }

std::string stages_after_advice(const std::string& id) {
  if (id.empty()) return "";
  return "\nIf these migrations predate your use of stages, add as the first line of syzygy.toml: stages_after = \"" +
         id + "\" (the next run then applies everything up to it, including drops)";
}

}  // namespace syzygy::migration
