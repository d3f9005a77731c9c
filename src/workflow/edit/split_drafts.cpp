#include "workflow/edit/split_drafts.h"

#include <algorithm>
#include <set>
#include <utility>

#include "migration/rewrite/questions/further_questions.h"
#include "migration/rewrite/questions/stage_answers.h"
#include "migration/rewrite/write/steps_binding.h"
#include "migration/rewrite/write/steps_layout.h"
#include "migration/rules/rules.h"
#include "migration/rules/verdict/client_rules.h"
#include "migration/source/project_orm.h"
#include "migration/source/text.h"
#include "migration/sql/text/white_space.h"
#include "workflow/edit/branch_migrations.h"
#include "workflow/pending/steps_checks.h"
#include "workflow/project.h"

namespace syzygy::workflow {
namespace {

Draft refused(std::string reason, std::vector<migration::Diagnostic> refusals) {
  return {.verdict = {.refusals = std::move(refusals), .notes = {}, .only_asks = false, .questions = {}},
          .reason = std::move(reason)};
}

Draft refused(const Error& error) { return refused(error.reason, {migration::diagnostic_of(error)}); }

// After a failure, the author may add a WHERE that makes the change small. Only batches can continue at the cursor.
std::set<std::pair<Stage, std::string>> batched_tables(const migration::StepsFile& file) {
  std::set<std::pair<Stage, std::string>> tables;
  for (const migration::GeneratedStep& step : file.steps) {
    if (!step.up.backfill || !step.up.stage) continue;
    const auto statements = statements_of(migration::Dialect::kPostgres, step.up);
    if (!statements || statements->empty()) continue;
    const migration::Analysis change = analyze_statement(migration::Dialect::kPostgres, statements->back().text);
    migration::ObjectName table = change.actions.front().object;
    if (table.schema.empty()) table.schema = file.original.schema;
    tables.emplace(*step.up.stage, key_of(table));
  }
  return tables;
}

}  // namespace

SplitDrafts::SplitDrafts(SplitSubject subject) : of_(std::move(subject)), input_(of_.migration) {
  // Steps without trailing blanks survive a commit hook.
  if (writes_steps_) input_.up.text = migration::without_trailing_blanks(dialect_of(of_.config), input_.up.text);
  if (writes_steps_) input_.down.reset();  // it stays whole, and reverts all of the steps
  unreleased_ = of_.directory.unreleased_before(of_.migration, of_.unreleased);
}

Draft SplitDrafts::with(const SplitAnswers& answers) const {
  auto options = options_with(answers);
  if (!options) return refused(options.error());
  if (auto losses = losses_of(of_.migration, written_, *options, of_.project); !losses.empty())
    return refused("NEEDS_DECISION", std::move(losses));
  const bool may_stay_whole =
      answers.empty() && !of_.migration.steps_file && !deletes_nulls_late(of_.config, of_.migration.up);
  if (may_stay_whole && is_meant_to_run_unsplit(of_.migration, written_, *options, of_.project))
    return Draft{
        {.parts = {}, .why_not = "it has a stage marker and accepts its locks, so it runs as written", .notes = {}}};
  Draft draft = draft_of(*options, answers);
  if (draft.files.empty() && draft.is_refused() && draft.verdict.only_asks) {
    options->record_stage = true;  // --stage, if given, is the answer
    draft = draft_of(*options, answers);
  }
  if (draft.split.parts.empty() && !draft.is_refused() && of_.migration.steps_file) {
    options->keeps_single_step = true;
    if (Draft single = draft_of(*options, answers); keeps_first_step(single)) return single;
  }
  return draft;
}

Result<migration::SplitOptions> SplitDrafts::options_with(const SplitAnswers& answers) const {
  auto options = SYZYGY_TRY(split_options_of(of_.config, answers));
  SYZYGY_TRY(check_recorded_reverses(of_.migration, options));
  options.writes_steps = writes_steps_;
  options.unreleased = unreleased_;
  if (of_.migration.steps_file) options.batched = batched_tables(*of_.migration.steps_file);
  options.orm = orm_of(of_.migration, migration::orm_of_project(of_.config.dir, written_));
  options.rejects_null = migration::declared_harm(migration::kNullInRequiredColumn, of_.project.severities);
  options.effects = of_.schema.effects;
  options.proposed_reverses = of_.proposed_reverses;
  // The catalog qualifies each name with the lead's schema, and the steps must run in every tenant's.
  if (of_.schema.database && of_.config.tenants.empty()) options.catalogue = &*of_.schema.database;
  options.earlier = {written_.data(), &of_.migration};
  options.later = {&of_.migration + 1, written_.data() + written_.size()};
  return options;
}

Draft SplitDrafts::draft_of(const migration::SplitOptions& options, const SplitAnswers& answers) const {
  const auto attempt = [&](migration::SplitOptions assumed) -> Result<migration::SplitVerdict> {
    assumed.record_stage = true;
    auto split = SYZYGY_TRY(split_migration(input_, of_.schema.directory, assumed));
    auto draft = SYZYGY_TRY(laid_out(std::move(split), assumed, answers));
    return with_batches(std::move(draft), assumed, answers).verdict;
  };
  const auto scoped = migration::with_scoped_answers(input_, options, attempt);
  if (!scoped) return refused(scoped.error());
  auto split = split_migration(input_, of_.schema.directory, *scoped);
  if (!split) {
    const auto as_typed = [&](const migration::SplitOptions& typed) -> Result<migration::SplitVerdict> {
      const auto assumed = SYZYGY_TRY(migration::with_scoped_answers(input_, typed, attempt));
      return attempt(assumed);
    };
    auto questions = migration::with_later_questions(split.error(), options, as_typed);
    for (migration::Diagnostic& one : questions)
      offer_unsplit_stages(one, of_.migration, written_, options, of_.project);
    return refused(split.error().reason, std::move(questions));
  }
  auto whole = laid_out(std::move(*split), *scoped, answers);
  if (!whole) return refused(whole.error());
  Draft draft = with_batches(std::move(*whole), *scoped, answers);
  if (auto note = note_on_shared_answer(input_, options, *scoped)) draft.split.notes.push_back(*note);
  return draft;
}

// The verdict decides which statements are too large, so the project's severities and ignore comments count. Separate
// files get no batches, because another tool may run them.
Draft SplitDrafts::with_batches(Draft whole, migration::SplitOptions options, const SplitAnswers& answers) const {
  if (!writes_steps_ || options.dialect != migration::Dialect::kPostgres || whole.verdict.oversized.empty())
    return whole;
  options.oversized = whole.verdict.oversized;
  auto split = split_migration(input_, of_.schema.directory, options);
  if (!split) return whole;
  auto batched = laid_out(std::move(*split), options, answers);
  if (!batched || batched->verdict.refusals.size() > whole.verdict.refusals.size()) return whole;
  return std::move(*batched);
}

Result<Draft> SplitDrafts::laid_out(migration::SplitResult split, const migration::SplitOptions& options,
                                    const SplitAnswers& answers) const {
  std::set<std::string> paths{of_.migration.up.path};
  const std::vector<migration::SplitSource> sources = std::move(split.sources);
  if (split.parts.empty())
    return Draft{std::move(split), {}, judge_split(of_.migration, written_, paths, sources, options, of_.project)};
  auto laid = SYZYGY_TRY(writes_steps_ ? steps_file_of(split, options, answers)
                                       : lay_out(of_.directory.listing(), of_.directory.format().name, options.dialect,
                                                 written_, of_.migration, split));
  if (laid.empty() && writes_steps_) return Draft{std::move(split)};
  for (const migration::LaidFile& one : laid) paths.insert((of_.directory.listing().path / one.name).string());
  const auto after = SYZYGY_TRY(of_.directory.after_split(of_.migration, laid));
  return Draft{std::move(split), std::move(laid),
               judge_split(of_.migration, after, paths, sources, options, of_.project)};
}

// None if the file is there already. A new binding alone is no reason to write it, unless the old one is stale.
Result<std::vector<migration::LaidFile>> SplitDrafts::steps_file_of(const migration::SplitResult& split,
                                                                    const migration::SplitOptions& options,
                                                                    const SplitAnswers& answers) const {
  const std::string flags = flags_to_record(options, split);
  auto file = SYZYGY_TRY(lay_out_steps(of_.directory.listing(), of_.directory.format(), of_.migration, split, flags,
                                       static_cast<migration::StepsFormat>(of_.config.steps_format)));
  if (!of_.is_stale && has_current_steps(of_.migration) &&
      file.bytes == migration::without_binding_and_digests(file.was))
    return std::vector<migration::LaidFile>{};
  migration::StepsBinding binding = of_.directory.binding_of(of_.migration, split.released_with);
  binding.used_database = options.catalogue != nullptr;
  file.bytes = with_digests(with_binding(std::move(file.bytes), binding), options.dialect, of_.migration,
                            stages_to_record(answers, options.dialect, of_.migration));
  return std::vector{std::move(file)};
}

// A correction may leave only the first step. A database that has run it recognises it only as a step, so the steps
// file must stay.
bool SplitDrafts::keeps_first_step(const Draft& draft) const {
  const migration::StepsFile& old = *of_.migration.steps_file;
  if (draft.split.parts.empty() || old.steps.empty() || draft.is_refused()) return false;
  if (draft.files.empty()) return true;
  const auto now =
      migration::read_steps_file(dialect_of(of_.config), draft.files.front().bytes, old.path, of_.migration);
  return !now.steps.empty() && migration::same_file(now.steps.front().up.content, old.steps.front().up.content);
}

}  // namespace syzygy::workflow
