#include "migration/stage/context.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "base/escaping.h"
#include "migration/schema/names.h"

namespace syzygy::migration {
namespace {

Verdict verdict_of(Stage stage) { return stage == Stage::kPreDeploy ? Verdict::kPreDeploy : Verdict::kPostDeploy; }

bool is_unexplained_call(const Action& action, const ClassifiedAction& classified) {
  return action.is<op::Opaque>() && action.object.kind == ObjectKind::kFunction &&
         classified.classification.verdict == Verdict::kAmbiguous;
}

std::string row_change(const Action& action) {
  const char* verb = action.is<op::Insert>()   ? "inserts rows into "
                     : action.is<op::Update>() ? "updates rows of "
                                               : "deletes rows of ";
  return verb + describe(action.object);
}

std::string part_key(const ObjectName& table, const std::string& part) { return key_of(table) + '\n' + part; }

// Reads the actions from last to first, because it is the later ones that explain an earlier one.
class ContextReader {
 public:
  ContextReader(const std::vector<Analysis>& migration, const std::vector<ClassifiedStatement>& classified,
                const StageRules& rules)
      : migration_(migration), classified_(classified), rules_(rules) {}

  std::optional<InContext> read() && {
    for (std::size_t i = migration_.size(); i-- > 0;) {
      const std::vector<const Action*> actions = in_order(migration_[i]);
      for (std::size_t k = actions.size(); k-- > 0;) {
        look({i, static_cast<std::size_t>(actions[k] - migration_[i].actions.data())});
      }
    }
    for (const std::size_t i : changed_) result_.classified[i].whole = combined(result_.classified[i].actions);
    return changed_.empty() ? std::nullopt : std::optional(std::move(result_));
  }

 private:
  struct At {
    std::size_t statement = 0;
    std::size_t action = 0;
  };

  [[nodiscard]] const Action& action_at(At at) const { return migration_[at.statement].actions[at.action]; }
  [[nodiscard]] const ClassifiedAction& alone(At at) const { return classified_[at.statement].actions[at.action]; }

  ClassifiedAction& edit(At at) {
    if (changed_.empty()) result_.classified = classified_;
    changed_.insert(at.statement);
    return result_.classified[at.statement].actions[at.action];
  }
  void settle(At at, Verdict verdict, const std::string& why) {
    edit(at).classification = {verdict, sanitize_line(why)};
  }
  void settle_by_setting(At at, Stage stage, const std::string& what, const char* setting) {
    result_.by_setting = true;
    settle(at, verdict_of(stage), what + ", whose stage is set by " + setting);
  }

  void look(At at) {
    const Action& action = action_at(at);
    const ClassifiedAction& classified = alone(at);
    const Verdict verdict = classified.classification.verdict;
    if (classified.restricts) note_restriction(at);
    if (classified.view_change) {
      recreated_views_.insert_or_assign(key_of(action.object), &*classified.view_change);
    } else if (action.is<op::Drop>() && recreated_views_.contains(key_of(action.object))) {
      look_at_dropped_view(at);
    } else if (classified.given_back && action.is<op::Drop>()) {
      settle(at, Verdict::kPreDeploy, "replaces " + describe(action.object) + " with one that accepts the same calls");
    } else if (classified.given_back) {
      settle(at, Verdict::kNeutral, "revokes privileges that its transaction grants again");
    } else if (classified.changes_rows) {
      look_at_row_change(at);
    } else if (is_unexplained_call(action, classified)) {
      look_at_call(at);
    } else if (action.is<op::Insert>() && reads_rows(action) && verdict == Verdict::kPreDeploy) {
      // A work table must be filled at the same time as the data change that reads it.
      if (rules_.data && read_by_data_.contains(key_of(action.object))) settle_as_data(at);
    } else if (action.is<op::Select>() && verdict == Verdict::kPreDeploy) {
      // So must a check that reads it.
      if (rules_.data) settle(at, Verdict::kNeutral, "only reads " + describe(action.object));
    } else if (action.object.kind == ObjectKind::kFunction && is_temporary(action) && verdict != Verdict::kNeutral) {
      settle(at, Verdict::kNeutral, "creates a temporary function");
    } else if (action.is<op::AddConstraint>() && constraint_kind(action) == ConstraintKind::kForeignKey) {
      if (verdict == Verdict::kPreDeploy) added_keys_.insert_or_assign(part_key(action.object, action.part), at);
    } else if (action.is<op::DropConstraint>() && verdict == Verdict::kPostDeploy) {
      // Old code may rely on the old key's ON DELETE action, and the new key needs its name.
      const auto added = added_keys_.find(part_key(action.object, action.part));
      if (added == added_keys_.end()) return;
      settle(added->second, verdict, "replaces foreign key " + action.part + " of " + describe(action.object));
    }
  }

  void note_restriction(At at) {
    const Action& action = action_at(at);
    const ObjectName& table = action.table();
    if (action.is<op::SetNotNull>()) restricted_[part_key(table, action.part)].push_back(at);
    const auto* const constraint = action.as<op::Constraint>();
    if (constraint == nullptr) return;
    for (const auto* columns : {&constraint->columns, &constraint->computed_from}) {
      for (const std::string& column : *columns) restricted_[part_key(table, column)].push_back(at);
    }
  }

  // A cleanup finds its rows by a column that a later statement restricts, and removes them or changes that column.
  // Until the restriction applies, code can write such rows again, so both belong to the same stage.
  void look_at_row_change(At at) {
    const Action& action = action_at(at);
    std::optional<Verdict> verdict;
    const auto* const change = action.as<op::ChangeRows>();
    for (const std::string& column :
         change != nullptr ? std::span(change->filtered_by) : std::span<const std::string>()) {
      if (action.is<op::Update>() && std::ranges::count(columns_of(action), column) == 0) continue;
      const auto restrictions = restricted_.find(part_key(action.object, column));
      if (restrictions == restricted_.end()) continue;
      std::vector<At>& later = restrictions->second;
      for (const At one : later) edit(one).prepared = true;
      later.erase(later.begin(), later.end() - 1);  // the nearest one stands for all
      if (verdict != Verdict::kPreDeploy) verdict = alone(later.back()).classification.verdict;
    }
    if (verdict) {
      settle(at, *verdict, row_change(action) + " for the constraint that follows");
    } else if (rules_.data) {
      settle_as_data(at);
    } else if (alone(at).is_seed) {
      settle(at, Verdict::kPreDeploy, "adds constant rows to " + describe(action.object));
    }
  }

  void settle_as_data(At at) {
    const Action& action = action_at(at);
    settle_by_setting(at, *rules_.data, row_change(action), "[stages] data");
    edit(at).changes_rows = true;
    if (named_statement_ == at.statement) return;
    named_statement_ = at.statement;
    for (const ObjectName& name : migration_[at.statement].names) read_by_data_.insert(key_of(name));
  }

  // Each release needs its own columns, so the view with more of them serves both.
  void look_at_dropped_view(At at) {
    const ObjectName& view = action_at(at).object;
    const ViewChange& change = *recreated_views_.extract(key_of(view)).mapped();
    const std::string recreates = "recreates " + describe(view);
    if (change.gained.empty() && change.lost.empty()) {
      settle(at, Verdict::kNeutral, recreates + " with the same columns");
    } else if (change.lost.empty()) {
      settle(at, Verdict::kPreDeploy, recreates + " with the new column " + change.gained.front());
    } else if (change.gained.empty()) {
      settle(at, Verdict::kPostDeploy, recreates + " without column " + change.lost.front());
    }
  }

  void look_at_call(At at) {
    const ObjectName& function = action_at(at).object;
    const auto given = rules_.functions.find(function_key(function));
    if (given == rules_.functions.end()) return;
    settle_by_setting(at, given->second, "calls " + describe(function), "[stages.function]");
  }

  const std::vector<Analysis>& migration_;
  const std::vector<ClassifiedStatement>& classified_;
  const StageRules& rules_;
  InContext result_;
  std::set<std::size_t> changed_;  // statements
  // What the later actions do.
  std::map<std::string, std::vector<At>> restricted_;  // by table and column, the nearest last
  std::map<std::string, At> added_keys_;               // foreign keys that old code satisfies, by table and name
  std::map<std::string, const ViewChange*> recreated_views_;
  std::set<std::string> read_by_data_;          // the objects that data changes name
  std::optional<std::size_t> named_statement_;  // the last one whose names were added
};

}  // namespace

std::optional<InContext> read_in_context(const std::vector<Analysis>& migration,
                                         const std::vector<ClassifiedStatement>& classified, const StageRules& rules) {
  const auto has = [&](Verdict verdict) {
    return std::ranges::any_of(classified,
                               [&](const ClassifiedStatement& one) { return one.whole.verdict == verdict; });
  };
  const auto extends_view = [](const ClassifiedStatement& one) {
    return std::ranges::any_of(one.actions, [](const ClassifiedAction& action) {
      return action.view_change && !action.view_change->gained.empty();
    });
  };
  const bool has_both =
      has(Verdict::kPostDeploy) && (has(Verdict::kPreDeploy) || std::ranges::any_of(classified, extends_view));
  if (!has(Verdict::kAmbiguous) && !has_both) return std::nullopt;
  return ContextReader(migration, classified, rules).read();
}

std::string setting_for(const Analysis& statement, const ClassifiedStatement& classified) {
  for (std::size_t i = 0; i < classified.actions.size(); ++i) {
    const ClassifiedAction& one = classified.actions[i];
    if (one.classification.verdict != Verdict::kAmbiguous) continue;
    if (one.changes_rows) return "[stages] data";
    if (!is_unexplained_call(statement.actions[i], one)) break;
    return "[stages.function] \"" + sanitize_line(function_key(statement.actions[i].object)) + "\"";
  }
  return {};
}

}  // namespace syzygy::migration
