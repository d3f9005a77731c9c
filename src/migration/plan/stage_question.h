// stage_question.h - the error of a single-stage plan with ambiguous migrations. It lists them all.
//
// For pending migrations, the workflows replace its advice with that of the verdict, which knows what each stage
// breaks.
#pragma once

#include <string>
#include <vector>

#include "base/plan.h"
#include "base/result.h"
#include "migration/plan/suggestion.h"
#include "migration/source/source.h"
#include "migration/stage/stage.h"

namespace syzygy::migration {

struct StageQuestion {
  struct About {
    const Migration* migration = nullptr;
    const StageDecision* decision = nullptr;  // with a question
  };

  PlanStage asked = PlanStage::kPreDeploy;
  std::vector<About> about = {};
  StepId settled_after = {};  // a value of stages_after that would fix the plan; empty if none would

  // REQUIRES: `about` is not empty. The reason and metadata come from its first element, except for "stages_after".
  [[nodiscard]] Error ask(const CommandFlags& flags) const;
  // The variant for the author of the files: each migration separately, with the change to make in it.
  [[nodiscard]] Error ask_author() const;
  // A suffix that suggests stages_after, for errors that it could fix; otherwise empty.
  [[nodiscard]] std::string or_old() const;
};

// As StageQuestion::or_old().
std::string stages_after_advice(const std::string& id);

std::string flag_of(PlanStage asked);  // "--pre-deploy", "--post-deploy"

}  // namespace syzygy::migration
