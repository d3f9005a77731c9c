#include "migration/rules/drops/drop_rule.h"

#include <algorithm>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "base/join.h"
#include "migration/effects/operation_traits.h"
#include "migration/rules/drops/advice.h"
#include "migration/rules/drops/declarations.h"
#include "migration/rules/drops/forms.h"
#include "migration/rules/drops/history.h"
#include "migration/rules/linter/step_origins.h"
#include "migration/source/steps.h"
#include "migration/sql/analysis/deduplication.h"

namespace syzygy::migration {
namespace drop_rule {
namespace {

bool may_remove_values(const Action& action) {
  const ObjectKind kind = action.object.kind;
  return runs_unknown_code(action) ||
         action.is<op::DropColumn, op::DropOwned, op::ChangeRows, op::Truncate, op::AlterColumnType>() ||
         (action.is<op::RenameObject, op::SetSchema>() &&
          (kind == ObjectKind::kTable || kind == ObjectKind::kSchema)) ||
         (action.is<op::Drop>() && (kind == ObjectKind::kTable || action.cascade));
}

// Most releases cannot, and then the directory need not be traced.
bool may_remove_values(Dialect dialect, const Migration& migration) {
  auto statements = statements_of(dialect, migration.up).value_or(std::vector<Statement>{});
  return std::ranges::any_of(read_statements(dialect, std::move(statements)).analyses, [](const Analysis& analysis) {
    return std::ranges::any_of(analysis.actions, [](const Action& action) { return may_remove_values(action); });
  });
}

// A comment that accepts the loss of writes does not cover whatever else dynamic SQL drops, or a spoiled copy.
bool is_about_writes(const Doubt& doubt) { return doubt.kind != Doubt::Kind::kUnknownObject && !doubt.spoils_copy(); }

// Collects the doubts about each statement of an author, and leaves out those that a comment answers.
class Questions {
 public:
  Questions(const std::vector<Migration>& migrations, const std::vector<bool>& pending, const VerdictOptions& options,
            const History& history)
      : migrations_(migrations), pending_(pending), options_(options), history_(history) {}

  void add(const Removal& drop) {
    std::optional<Doubt> doubt = judge_.doubt_about(drop);
    if (doubt && doubt->is_declared && is_about_writes(*doubt)) doubt.reset();
    if (!doubt && !drop.action.is<op::Drop, op::DropColumn>()) return;
    const Run& run = trace_.runs[drop.site.run];
    AuthorsFile& file = files_.try_emplace(run.first_step, options_.dialect, *run.original).first->second;
    const Statement* statement = run.script != run.original ? file.source_of(drop.action) : file.at(drop.site.place);
    const Place place = statement != nullptr ? statement->place : Place{0, drop.site.order};
    Dropping& dropping = statements_.try_emplace({run.first_step, place}, Dropping{&file, statement}).first->second;
    ++dropping.objects;
    if (doubt) dropping.doubts.emplace_back(&drop, std::move(*doubt));
  }

  std::vector<DropQuestion> take() && {
    for (auto& [place, dropping] : statements_) {
      remove_answered(dropping);
      ask_about(dropping);
    }
    return std::move(questions_);
  }

 private:
  struct Dropping {
    const AuthorsFile* file = nullptr;
    const Statement* statement = nullptr;
    std::size_t objects = 0;
    std::vector<std::pair<const Removal*, Doubt>> doubts = {};
    std::string names = {};   // as in DropQuestion
    std::string remark = {};  // why its comment is no answer
  };

  [[nodiscard]] std::size_t migration_at(const Site& site) const { return trace_.runs[site.run].migration; }

  [[nodiscard]] std::string name_of(const Removal& drop) const {
    if (drop.kind == Removal::Kind::kDynamicDrop) return {};
    const Holder& holder = trace_.holders[drop.holder];
    return holder.table == drop.holder ? holder.name.name : holder.column;
  }

  // An unrelated addition may have forced a comment that the values may go, so that does not accept a lossy copy.
  void remove_answered(Dropping& dropping) const {
    const std::vector<Declaration> declarations = dropping.file->declarations_for(dropping.statement);
    for (auto& [drop, doubt] : std::exchange(dropping.doubts, {})) {
      const std::string name = dropping.objects > 1 ? name_of(*drop) : "";
      bool may_discard = false;
      bool may_lose_writes = doubt.is_declared;
      for (const Declaration& one : declarations) {
        if (name.empty() || mentions(one.reason, name)) (one.is_about_copy ? may_lose_writes : may_discard) = true;
      }
      if (may_discard && (doubt.kind == Doubt::Kind::kPartlyCopied || doubt.spoils_copy()))
        doubt.kind = Doubt::Kind::kCopied;
      if ((may_lose_writes && is_about_writes(doubt)) || (may_discard && doubt.lossy_copy == nullptr)) continue;
      if (!name.empty()) append_item(dropping.names, ", ", name);
      if (!declarations.empty() && is_about_writes(doubt)) {
        dropping.remark = may_discard ? ". The drop's ignore comment accepts only that the source is discarded"
                                      : ". The reason of the ignore comment does not name " + dropping.names;
      }
      dropping.doubts.emplace_back(drop, std::move(doubt));
    }
  }

  // One question for each form. Of the doubts without one, a statement needs only the worst.
  void ask_about(const Dropping& dropping) {
    std::optional<DropQuestion> plain;
    bool is_asked = false;
    bool is_refused = false;
    for (const auto& [drop, doubt] : dropping.doubts) {
      DropQuestion question = question_at(drop->site, dropping, *drop, doubt);
      const bool is_judged = pending_[question.migration];
      for (const Form& form : forms_.of(*drop, doubt, orm_of(migrations_[question.migration]))) {
        if (form.copy == nullptr && !dropping.remark.empty() && doubt.lossy_copy != nullptr) continue;
        question.is_certain = question.is_certain || form.is_certain;
        if ((is_judged && question.is_specific) || !pending_[migration_at(form.site)] || is_off(*form.rule)) continue;
        is_asked = true;
        is_refused = is_refused || question.is_loss();
        if (asked_.emplace(form.site.run, form.site.place, form.message).second)
          questions_.push_back(question_of(form, dropping, *drop, doubt));
      }
      if (is_judged && (!plain || (question.is_loss() && !plain->is_loss()))) plain = std::move(question);
    }
    if (plain && (!is_asked || (plain->is_loss() && !is_refused))) questions_.push_back(std::move(*plain));
  }

  [[nodiscard]] bool is_off(const Rule& rule) const {
    const auto severity = options_.severities.find(std::string(rule.id));
    return severity != options_.severities.end() && severity->second == Severity::kOff;
  }

  [[nodiscard]] DropQuestion question_at(const Site& site, const Dropping& dropping, const Removal& drop,
                                         const Doubt& doubt) const {
    DropQuestion question{.migration = migration_at(site), .place = site.place, .drop = migration_at(drop.site)};
    advise(options_.dialect, migrations_, history_, forms_.successors(), drop, doubt, question);
    question.problem += dropping.remark;
    if (doubt.lossy_copy != nullptr && !drop.is_guess) question.lossy_copy = migration_at(doubt.lossy_copy->site);
    const Migration& migration = migrations_[question.migration];
    if (site.order == drop.site.order) {
      question.names = dropping.names;
      if (migration.step > 0 && dropping.statement != nullptr)
        question.origin = {dropping.statement->place, dropping.statement->text};
    } else if (migration.step > 0) {
      question.origin = StepOrigins(options_.dialect, original_of(migration)).origin_at(migration, site.place);
    }
    return question;
  }

  [[nodiscard]] DropQuestion question_of(const Form& form, const Dropping& dropping, const Removal& drop,
                                         Doubt doubt) const {
    if (form.copy != nullptr) {
      doubt.kind = Doubt::Kind::kCopied;
      if (!form.copy->flow->by_trigger) doubt.copies.insert(doubt.copies.begin(), *form.copy);
    }
    DropQuestion question = question_at(form.site, dropping, drop, doubt);
    question.answer = form.rule;
    question.problem = form.message + form.consequence + dropping.remark;
    question.question = question_about(form.rule->ruling, trace_.named(drop.holder));
    question.has_form = true;
    question.is_certain = form.is_certain;
    if (form.copy == nullptr) {
      question.instead = edit_fix(form.way_to_keep);
      question.split_has_recipe = false;
      question.archive.reset();
    }
    return question;
  }

  const std::vector<Migration>& migrations_;
  const std::vector<bool>& pending_;
  const VerdictOptions& options_;
  const History& history_;
  const Trace& trace_ = history_.trace;
  Judge judge_{trace_};
  Forms forms_{trace_, {options_.dialect, history_.schema}};
  std::map<std::size_t, AuthorsFile> files_;                      // by Run::first_step
  std::map<std::pair<std::size_t, Place>, Dropping> statements_;  // by that, and by their place in the file
  std::set<std::tuple<std::size_t, Place, std::string>> asked_;   // one copy may serve several drops
  std::vector<DropQuestion> questions_;
};

// About the drops of the migrations[i] with dropping[i].
std::vector<DropQuestion> questions_about(const std::vector<bool>& dropping, const std::vector<Migration>& migrations,
                                          const std::vector<bool>& release, const std::vector<bool>& pending,
                                          const VerdictOptions& options) {
  bool may_drop = false;
  for (std::size_t i = 0; i < migrations.size() && !may_drop; ++i)
    may_drop = dropping[i] && may_remove_values(options.dialect, migrations[i]);
  if (!may_drop) return {};
  const History history = history_of(migrations, release, pending, options);
  const Trace& trace = history.trace;
  Questions questions(migrations, pending, options, history);
  for (const Removal& drop : trace.removals) {
    if (dropping[trace.runs[drop.site.run].migration]) questions.add(drop);
  }
  return std::move(questions).take();
}

}  // namespace
}  // namespace drop_rule

bool explains_drops(const Rule& rule) { return drop_rule::is_form(rule); }

std::vector<DropQuestion> questions_about_drops(const std::vector<Migration>& migrations,
                                                const std::vector<bool>& pending, const VerdictOptions& options) {
  std::vector<bool> release = pending;
  for (std::size_t i = 0; i < migrations.size(); ++i)
    release[i] = pending[i] || options.released_with.contains(original_of(migrations[i]).up.path);
  std::vector<DropQuestion> questions = drop_rule::questions_about(pending, migrations, release, pending, options);

  // `split` judges one file, and a later one may drop the source of its copy.
  std::vector<bool> later(migrations.size());
  for (std::size_t i = migrations.size(); i > 0 && !pending[i - 1]; --i) later[i - 1] = release[i - 1] = true;
  for (DropQuestion& question : drop_rule::questions_about(later, migrations, release, pending, options))
    questions.push_back(std::move(question));
  return questions;
}

}  // namespace syzygy::migration
