#include "migration/rules/drops/lint_forms.h"

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

#include "migration/rules/linter/enabled_rules.h"

namespace syzygy::migration::drop_rule {

LintForms::LintForms(const std::vector<Migration>& migrations, const LintOptions& options, const Schema& schema,
                     const SqliteReplay* sqlite)
    : migrations_(migrations), options_(options), schema_(schema) {
  const EnabledRules rules(options);
  const auto is_wanted = [&](const Rule* rule) { return is_form(*rule) && rules.severity_of(*rule) != Severity::kOff; };
  if (std::ranges::any_of(all_rules(), is_wanted)) tracer_ = make_tracer(schema, sqlite, trace_, state_);
}

void LintForms::begin(std::size_t index, bool is_selected, std::span<const Statement> statements,
                      std::span<const Analysis> analyses) {
  if (!tracer_) return;
  const auto may_drop = [](const Analysis& analysis) {
    return std::ranges::any_of(analysis.actions, [](const Action& action) {
      // Unlike runs_unknown_code(), this counts only a call, because the tracer can follow the drops of its routine.
      return action.of_rebuild || action.is<op::Drop, op::DropColumn, op::Call>();
    });
  };
  const Script& script = migrations_[index].up;
  const bool in_release = is_selected && (options_.one_plan || std::ranges::any_of(analyses, may_drop));
  tracer_->begin_migration(script, false);
  tracer_->begin_run({&script, index, in_release}, statements, analyses);
}

// No form is about literal rows, or about the writes of an earlier release.
void LintForms::see(const Action& action, std::size_t statement, bool in_body) {
  if (!tracer_ || (action.is<op::Write>() && !trace_.runs.back().in_release)) return;
  if (!action.is<op::Insert>() || reads_rows(action)) tracer_->see(action, statement, in_body);
}

void LintForms::end(std::optional<Stage> stage) {
  if (tracer_) tracer_->end_run(stage);
}

std::map<std::size_t, std::vector<LintForms::Found>> LintForms::end_release() {
  std::map<std::size_t, std::vector<Found>> found;
  if (!tracer_) return found;
  Judge judge(trace_);
  const Forms forms(trace_, {options_.dialect, schema_, options_.catalogue, options_.one_phase});
  std::set<std::tuple<std::size_t, Place, std::string>> seen;
  for (const Removal& drop : trace_.removals) {
    const auto doubt = drop.kind == Removal::Kind::kDrop ? judge.doubt_about(drop) : std::nullopt;
    if (!doubt) continue;
    for (Form& form : forms.of(drop, *doubt, orm_of(migrations_[trace_.runs[drop.site.run].migration]))) {
      const std::size_t migration = trace_.runs[form.site.run].migration;
      form.copy = nullptr;
      if (seen.emplace(migration, form.site.place, form.message).second)
        found[migration].push_back({std::move(form), drop.action});
    }
  }
  tracer_->end_release();
  return found;
}

}  // namespace syzygy::migration::drop_rule
