#include "migration/rules/repeatables/repeatables.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/join.h"
#include "migration/effects/operation_traits.h"
#include "migration/rules/common/messages.h"
#include "migration/rules/repeatables/questions.h"
#include "migration/schema/replay.h"
#include "migration/source/steps.h"
#include "migration/sql/generated/split_output.h"
#include "migration/sql/text/keywords.h"

namespace syzygy::migration::repeatables {
namespace {

constexpr std::size_t kQuotedBytesMax = 160;

// A migration without a stage stays behind all that precede it.
std::vector<Pending> in_running_order(std::span<const Pending> pending) {
  std::vector<Pending> before;
  std::vector<Pending> after;
  for (const Pending& one : pending) {
    const bool is_late = one.stage == Stage::kUnknown ? !after.empty() : one.stage == Stage::kPostDeploy;
    (is_late ? after : before).push_back(one);
  }
  before.insert(before.end(), after.begin(), after.end());
  return before;
}

std::vector<std::string> lacking_in(const std::vector<std::string>& others, std::vector<std::string> columns) {
  std::erase_if(columns, [&](const std::string& one) { return std::ranges::count(others, one) > 0; });
  return columns;
}

// Without type modifiers, which the server discards. Empty if the same result has other spellings.
std::string comparable_result(std::string result) {
  for (std::size_t at = result.find('('); at != std::string::npos; at = result.find('('))
    result.erase(at, std::min(result.find(')', at), result.size()) + 1 - at);
  const auto outputs = std::ranges::count(result, ',');
  if (result.contains('.') || outputs == 1) return "";
  return outputs == 0 ? result : result.substr(result.find(','));
}

bool keeps_calls(Routine routine, const Routine& old, bool compares_results) {
  const std::string is = comparable_result(routine.returns);
  const std::string was = comparable_result(old.returns);
  if (!compares_results || is.empty() || was.empty() || is == was) routine.returns = old.returns;
  return routine.accepts_calls_of(old);
}

bool body_names(const Object& object, const std::string& name) {
  const auto* routine = object.creation.as<op::CreateRoutine>();
  return routine != nullptr && has_any_name(routine->body, {&name, 1});
}

class BranchJudge {
 public:
  BranchJudge(Dialect dialect, std::span<const Migration> earlier, std::span<const Pending> pending)
      : dialect_(dialect), earlier_(earlier), pending_(pending) {}

  std::vector<Diagnostic> judge(std::span<const Migration> directory) && {
    for (const Migration& one : directory) {
      if (!one.repeatable && !runs(one) && one.step <= 1) follow(original_of(one), schema_, objects_);
    }
    Schema afresh = schema_;
    for (const Migration& one : directory) {
      if (one.repeatable) follow(one, afresh, wanted_);
    }
    for (const Migration& one : earlier_) follow(one, schema_, objects_);
    initial_schema_ = schema_;
    initial_ = objects_;
    for (const Pending& one : in_running_order(pending_)) follow(*one.migration, schema_, objects_, one.stage);
    check_removed();
    check_signatures();
    if (found_.empty()) check_unchanged_files();
    return std::move(found_);
  }

 private:
  [[nodiscard]] bool runs(const Migration& migration) const {
    return std::ranges::count(pending_, &migration, &Pending::migration) > 0;
  }

  // With a stage, the migration is also judged.
  void follow(const Migration& migration, Schema& schema, Objects& objects, std::optional<Stage> stage = {}) {
    const auto statements = statements_of(dialect_, migration.up).value_or(std::vector<Statement>{});
    schema.begin_migration();
    const std::vector<Analysis> analyses = analyses_of(dialect_, statements, schema, migration.schema);
    for (std::size_t i = 0; i < analyses.size(); ++i) {
      const Site site{&migration, statements[i]};
      schema.for_each_effect(analyses[i], [&](const Action& action, const Action&) {
        if (stage) look(action, analyses[i], site, *stage);
        objects.apply(action, analyses[i], site, schema);
      });
      if (dialect_ == Dialect::kPostgres) {
        schema.apply(statements[i].text, analyses[i]);
      } else {
        schema.apply(analyses[i]);
      }
    }
  }

  void look(const Action& action, const Analysis& analysis, const Site& site, Stage stage) {
    if (runs_unknown_code(action) && !is_split_block(site.statement.text)) opaque_.insert(site.migration);
    if (action.is<op::DropColumn, op::RenameColumn>()) column_changes_.push_back(action);
    has_renames_ = has_renames_ || action.is<op::RenameObject>();
    const bool may_be_skipped = analysis.is_block && !is_split_block(site.statement.text);
    const bool is_certain = dialect_ == Dialect::kPostgres && !may_be_skipped && !opaque_.contains(site.migration);
    if (is_certain) check_dependents(action, analysis, site);
    if (!creates_lasting(action)) return;
    const Object* old = objects_.find(action);
    if (old == nullptr) {
      if (!schema_.exists(action.object)) check_addition(describe(action.object), {action.object.name}, site, stage);
      return;
    }
    if (old->removed_by) check_gap(*old, *site.migration);
    if (is_certain && !old->removed_by && replaces(action)) check_routine(action, *old, site);
    if (!action.is<op::View>()) return;
    if (is_certain && !old->removed_by && replaces(action) && !check_replacement(action, *old, site)) return;
    if (old->removed_by || replaces(action)) check_columns(action, *old, site, stage);
  }

  void check_dependents(const Action& action, const Analysis& analysis, const Site& site) {
    for (const Object* object : objects_.blocking(action, analysis, schema_)) {
      const bool is_temporary_name =
          site.migration->step > 1 &&
          (action.part.empty() ? !initial_schema_.exists(action.object)
                               : initial_schema_.column(action.object, action.part) == nullptr);
      if (is_temporary_name && runs(*object->file)) {
        add(must_follow(dialect_, *object->file, original_of(*site.migration).up.path));
      } else {
        add(blocked(action, *object, wanted_), site, {object->creation.object.name});
      }
    }
  }

  void check_gap(const Object& object, const Migration& recreates) {
    const Site& drop = object.removed_by.value();
    const bool only_slows =
        object.creation.is<op::CreateIndex>() && constraint_kind(object.creation) == ConstraintKind::kNone;
    if (only_slows || !runs(*drop.migration) || opaque_.contains(drop.migration)) return;
    if (original_of(*drop.migration).up.path != original_of(recreates).up.path)
      add(missing_until(object, recreates, wanted_), drop, {object.creation.object.name});
  }

  void check_routine(const Action& action, const Object& old, const Site& site) {
    const auto* is = action.as<op::CreateRoutine>();
    const auto* was = old.creation.as<op::CreateRoutine>();
    if (is == nullptr || was == nullptr || was->signature.empty() || !opaque_.empty()) return;
    if (!keeps_calls(Routine(*is), Routine(*was), !has_renames_))
      add(cannot_replace_routine(old), site, {action.object.name});
  }

  // The rules ask about a routine that is only dropped.
  void check_signatures() {
    for (const auto& [key, old] : initial_.all()) {
      const auto* was = old.creation.as<op::CreateRoutine>();
      const std::optional<Site>& drop = objects_.all().at(key).removed_by;
      if (was == nullptr || old.removed_by || !drop) continue;
      if (drop->migration->up.stage != Stage::kPreDeploy || !has_earlier_marker(*drop->migration)) continue;
      const auto& overloads = schema_.overloads_of(old.creation.object);
      const auto serves = [&](const auto& one) { return keeps_calls(one.second, Routine(*was), false); };
      if (!overloads.empty() && std::ranges::none_of(overloads, serves))
        add(loses_calls(old), *drop, {old.creation.object.name});
    }
  }

  // False if the server refuses it.
  bool check_replacement(const Action& action, const Object& old, const Site& site) {
    const std::vector<std::string>& columns = action.get<op::View>().columns;
    const auto moved = std::ranges::mismatch(old.columns, columns).in1;
    if (columns.empty() || moved == old.columns.end()) return true;
    add(cannot_replace(old, *moved, std::ranges::count(columns, *moved) == 0), site, {action.object.name});
    return false;
  }

  void check_columns(const Action& action, const Object& old, const Site& site, Stage stage) {
    const std::vector<std::string>& columns = action.get<op::View>().columns;
    const ViewChange change = columns.empty() || old.columns.empty()
                                  ? schema_.view_change(action).value_or(ViewChange{})
                                  : ViewChange{lacking_in(old.columns, columns), lacking_in(columns, old.columns)};
    if (!change.gained.empty())
      check_addition("column " + join_text(change.gained, ", ") + " of " + old.description(), change.gained, site,
                     stage);
    const Migration& migration = *site.migration;
    const bool is_answered = migration.up.stage && !has_earlier_marker(migration);
    // The verdict asks for the stage of a versioned migration, which `split` may divide.
    const bool may_be_early = stage == Stage::kPreDeploy || (stage == Stage::kUnknown && migration.repeatable);
    if (!change.lost.empty() && may_be_early && !is_answered) add(loses_columns(old, change, stage), site, change.lost);
  }

  void check_addition(const std::string& what, const std::vector<std::string>& names, const Site& site, Stage stage) {
    if (stage == Stage::kPostDeploy && has_earlier_marker(*site.migration)) add(added_late(what, names), site, names);
  }

  // Such a marker was the answer for another edit.
  [[nodiscard]] bool has_earlier_marker(const Migration& migration) const {
    return migration.repeatable && migration.up.stage && std::ranges::any_of(earlier_, [&](const Migration& one) {
             return one.name == migration.name && one.up.stage == migration.up.stage;
           });
  }

  void check_removed() {
    for (const auto& [key, object] : objects_.all()) {
      const Object* wanted = wanted_.find(object.creation);
      if (!object.removed_by || wanted == nullptr || wanted->removed_by) continue;
      if (runs(*object.removed_by->migration))
        add(never_recreated(*wanted, runs(*wanted->file), wanted_), *object.removed_by, {object.creation.object.name});
    }
  }

  // The database keeps their objects, but a new one runs their text after the branch.
  void check_unchanged_files() {
    const auto check = [&](const Object& object, const std::string& name, const std::string& what) {
      const Object* wanted = wanted_.find(object.creation);
      if (wanted != nullptr && !runs(*wanted->file) &&
          has_any_name(wanted->file->up.text, {&name, 1}, object.creation.is<op::CreateRoutine>() ? 1 : 0))
        add(names_removed(*wanted, what));
    };
    for (const Action& change : column_changes_) {
      if (schema_.column(change.object, change.part) != nullptr) continue;
      for (const Object* user : initial_.users_of(change, initial_schema_)) check(*user, change.part, part_of(change));
      // A word in a function's body may mean anything, unless the branch has had to replace it.
      for (const auto& [key, old] : initial_.all()) {
        if (body_names(old, change.part) && !body_names(objects_.all().at(key), change.part))
          check(old, change.part, part_of(change));
      }
    }
    for (const auto& [key, object] : initial_.all()) {
      for (const ObjectName& need : object.needs) {
        if (initial_schema_.exists(need) && schema_.was_dropped(need)) check(object, need.name, describe(need));
      }
    }
  }

  void add(Diagnostic diagnostic, const Site& site, const std::vector<std::string>& names) {
    if (is_accepted(dialect_, *site.migration, names)) return;
    const Script& written = original_of(*site.migration).up;
    diagnostic.file = written.path;
    diagnostic.statement = excerpt(dialect_, site.statement.text, kQuotedBytesMax);
    diagnostic.place = site.statement.place;
    if (site.migration->step > 0) {
      const auto statements = statements_of(dialect_, written).value_or(std::vector<Statement>{});
      const auto same = std::ranges::find(statements, site.statement.text, &Statement::text);
      diagnostic.place = same != statements.end() ? same->place : Place{written.first_line, 1};
    }
    add(std::move(diagnostic));
  }

  void add(Diagnostic diagnostic) {
    const auto is_same = [&](const Diagnostic& one) {
      return one.file == diagnostic.file && one.problem == diagnostic.problem;
    };
    if (std::ranges::none_of(found_, is_same)) found_.push_back(std::move(diagnostic));
  }

  Dialect dialect_;
  std::span<const Migration> earlier_;
  std::span<const Pending> pending_;
  Schema schema_;
  Objects objects_;
  Schema initial_schema_;  // before the branch
  Objects initial_;
  Objects wanted_;                     // as the branch's repeatable migrations define them
  std::set<const Migration*> opaque_;  // their code may have dropped or created anything
  std::vector<Action> column_changes_;
  bool has_renames_ = false;  // a result's type may then have two names
  std::vector<Diagnostic> found_;
};

}  // namespace

std::vector<Diagnostic> judge(Dialect dialect, std::span<const Migration> directory, std::span<const Migration> earlier,
                              std::span<const Pending> pending) {
  return BranchJudge(dialect, earlier, pending).judge(directory);
}

}  // namespace syzygy::migration::repeatables
