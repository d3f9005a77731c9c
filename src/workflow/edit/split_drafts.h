// split_drafts.h - what `split` would write for one migration, with a given set of answers. Writes and reports nothing.
#pragma once

#include <vector>

#include "migration/rewrite/questions/split_verdict.h"
#include "migration/rewrite/write/layout.h"
#include "workflow/check/problem.h"
#include "workflow/edit/schema_before.h"
#include "workflow/edit/split_answers.h"
#include "workflow/edit/split_directory.h"

namespace syzygy::workflow {

struct Draft {
  migration::SplitResult split = {};
  std::vector<migration::LaidFile> files = {};  // that differ from the directory's
  migration::SplitVerdict verdict = {};         // its refusals include those of the recipes
  std::string reason = "SPLIT_REFUSED";         // of the first refusal

  [[nodiscard]] bool is_refused() const { return !verdict.refusals.empty(); }
};

// The migration, and the directory around it.
struct SplitSubject {
  const Config& config;
  SplitDirectory& directory;
  const migration::Migration& migration;  // one of directory.written()
  const SchemaBefore& schema;
  const migration::ProjectVerdict& project;
  std::vector<migration::Reverse> proposed_reverses;
  bool is_stale;
  std::size_t unreleased;  // the number of migrations directly before it that ship with it
};

class SplitDrafts {
 public:
  explicit SplitDrafts(SplitSubject subject);

  [[nodiscard]] Draft with(const SplitAnswers& answers) const;

 private:
  [[nodiscard]] Result<migration::SplitOptions> options_with(const SplitAnswers& answers) const;
  [[nodiscard]] Draft draft_of(const migration::SplitOptions& options, const SplitAnswers& answers) const;
  [[nodiscard]] Draft with_batches(Draft whole, migration::SplitOptions options, const SplitAnswers& answers) const;
  [[nodiscard]] Result<Draft> laid_out(migration::SplitResult split, const migration::SplitOptions& options,
                                       const SplitAnswers& answers) const;
  [[nodiscard]] Result<std::vector<migration::LaidFile>> steps_file_of(const migration::SplitResult& split,
                                                                       const migration::SplitOptions& options,
                                                                       const SplitAnswers& answers) const;
  [[nodiscard]] bool keeps_first_step(const Draft& draft) const;

  SplitSubject of_;
  const std::vector<migration::Migration>& written_ = of_.directory.written();
  bool writes_steps_ = of_.directory.writes_steps();
  migration::Migration input_;  // of the recipes
  migration::Unreleased unreleased_;
};

}  // namespace syzygy::workflow
