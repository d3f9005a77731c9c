// stage_answers.h - applies --stage only to the statements that split asks about, so that it neither moves another
// statement nor answers a question that the author has not seen. Pure.
//
// Split is tried without the answers, and each question that it asks gets the answer for its line, or else the one
// without a line. That one serves either the recipes' questions or the verdict's, which are never asked together. If
// there is no question, it holds for the whole file.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "migration/rewrite/questions/further_questions.h"
#include "migration/rewrite/split.h"

namespace syzygy::migration {

// Sets SplitOptions::unclear, both and answers from the values of --stage, each [LINE=]STAGE. Errors:
// kInvalidArgument.
Result<void> read_answers(const std::vector<std::string>& values, SplitOptions& options);

// `given` is as read_answers() left it. Refuses an answer for a line on which no statement begins.
Result<SplitOptions> with_scoped_answers(const Migration& migration, const SplitOptions& given,
                                         const SplitAttempt& attempt);

// Names the lines that --stage without a line has answered, if there are several, or else an answered line with
// several statements.
std::optional<std::string> note_on_shared_answer(const Migration& migration, const SplitOptions& given,
                                                 const SplitOptions& scoped);

}  // namespace syzygy::migration
