// repeatable_text.h - what `migrate` says about a text of a repeatable migration that it does not run. Pure.
#pragma once

#include <string>
#include <vector>

#include "migration/plan/repeatable_texts.h"
#include "migration/plan/suggestion.h"

namespace syzygy::workflow {

struct DecidedText {
  const migration::Migration* file = nullptr;
  migration::TextDecision decision;
};

std::string skipped_repeatable_text(const DecidedText& text);

// Asks about the first text, with commands that keep the answers given so far. REQUIRES: `open` is not empty.
std::string repeatable_question(const std::vector<DecidedText>& open, const migration::TextRequest& request,
                                const migration::CommandFlags& flags);

}  // namespace syzygy::workflow
