// stored_steps.h - keeps `split` from changing steps that may have run, unless the author's own edit changes them.
//
// `split` writes what today's recipes give, and a steps file may have been written with others. Its later steps rely on
// the helper objects of its earlier ones, so two results are never joined. Pure.
#pragma once

#include <optional>
#include <string>

#include "migration/rules/diagnostics/diagnostic.h"
#include "migration/source/steps_file.h"
#include "workflow/edit/split_drafts.h"

namespace syzygy::workflow {

// Whether writing the draft would change or remove one of the stored steps.
bool changes_stored_steps(const migration::StepsFile& stored, const Draft& draft);

// `unedited` is what `split` writes today for the text and the answers that `stored` was written for. Nullopt if the
// first step that `draft` changes is one that the edit changes too. `split_command` has every answer of `draft`.
std::optional<migration::Diagnostic> refusal_to_rewrite(const migration::StepsFile& stored, const Draft& draft,
                                                        const Draft& unedited, const std::string& split_command);

}  // namespace syzygy::workflow
