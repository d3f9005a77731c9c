// split.h - `syzygy split`: splits migrations in memory. The caller shows or writes the files.
#pragma once

#include <filesystem>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "migration/rewrite/write/layout.h"
#include "workflow/check/problem.h"
#include "workflow/edit/split_answers.h"
#include "workflow/failure.h"

namespace syzygy::workflow {

struct SplitFiles {
  std::filesystem::path directory;
  std::vector<migration::LaidFile> files = {};
  std::vector<std::string> obsolete = {};  // the steps files of migrations that no longer need any
  std::vector<CheckProblem> refusals = {};
  std::set<std::string> split_again = {};  // the branch's migrations whose steps --database has put to the test
};

// Answers that were given for one migration, by its path.
using AnswersByFile = std::map<std::string, SplitAnswers>;

// Splits `args.file`, or the migrations that were added since `args.since`. A migration that is refused stays as it is,
// and does not hold back the others. Warns of each answer in `args` that no migration uses.
Attempt<SplitFiles> split_files(const Context& context, const SplitRequest& args,
                                const AnswersByFile& own_answers = {});

}  // namespace syzygy::workflow
