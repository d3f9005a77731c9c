#include "migration/plan/stage_question.h"

#include <algorithm>

namespace syzygy::migration {
namespace {

constexpr std::size_t kNamedMax = 20;  // migrations listed in one error

}  // namespace

std::string flag_of(PlanStage asked) { return asked == PlanStage::kPreDeploy ? "--pre-deploy" : "--post-deploy"; }

Error StageQuestion::ask(const CommandFlags& flags) const {
  const bool one = about.size() == 1;
  const StepId& first = about.front().migration->id;
  Error error = *about.front().decision->question;
  error.message = flag_of(asked) + " cannot infer the stage of " +
                  (one ? "a pending migration:" : std::to_string(about.size()) + " pending migrations:");
  std::string halves;  // a file that syzygy split can divide
  for (std::size_t i = 0; i < std::min(about.size(), kNamedMax); ++i) {
    const auto& [migration, decision] = about[i];
    error.message += "\n  " + migration->id.value + " " + decision->why;
    const auto& sides = decision->question->metadata;
    if (halves.empty() && sides.contains("pre_deploy") && sides.contains("post_deploy")) halves = migration->up.path;
  }
  if (about.size() > kNamedMax) error.message += "\n  and " + std::to_string(about.size() - kNamedMax) + " more";
  error.message += "\nUse any of these:";
  if (!settled_after.empty()) {
    error.message += "\n  stages_after = \"" + settled_after.value +
                     "\"\n      for an existing project, as the first line of syzygy.toml: migrations up to " +
                     settled_after.value +
                     " need no stage, and the next run applies all of them, including drops (or --stages-after " +
                     settled_after.value + ")";
  }
  error.message +=
      "\n  -- syzygy:stage pre_deploy\n      in the file (or post_deploy); or in syzygy.toml, under [stages.override]: "
      "\"" +
      first.value + "\" = \"pre_deploy\"";
  if (!halves.empty())
    error.message += "\n  syzygy split " + halves + "\n      splits the file by stage, or explains why it cannot";
  error.message += "\n  " + suggest(suggested::kMigrate, flags) + "\n      without " + flag_of(asked) +
                   ": applies all pending migrations in order, regardless of stage";
  return error;
}

Error StageQuestion::ask_author() const {
  Error error = *about.front().decision->question;
  for (std::size_t i = 1; i < std::min(about.size(), kNamedMax); ++i) {
    error.message += "\n" + about[i].decision->question->message;
  }
  if (about.size() > kNamedMax) error.message += "\nand " + std::to_string(about.size() - kNamedMax) + " more";
  return error;
}

std::string StageQuestion::or_old() const {
  if (settled_after.empty()) return "";
  return "\nIf these migrations predate your use of stages, add as the first line of syzygy.toml: stages_after = \"" +
         settled_after.value + "\" (the next run then applies everything up to it, including drops)";
}

}  // namespace syzygy::migration
