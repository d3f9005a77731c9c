#include "workload/removals.h"

#include <optional>
#include <tuple>

#include "migration/effects/effects.h"
#include "migration/sql/graph/code.h"
#include "workload/mentions.h"

namespace syzygy::workload {
namespace {

std::optional<NameKind> name_kind(migration::ObjectKind kind) {
  switch (kind) {
    case migration::ObjectKind::kTable:
    case migration::ObjectKind::kView:
    case migration::ObjectKind::kMaterializedView:
    case migration::ObjectKind::kSequence:
    case migration::ObjectKind::kType:
    case migration::ObjectKind::kDomain:
      return NameKind::kRelation;
    case migration::ObjectKind::kFunction:
      return NameKind::kRoutine;
    case migration::ObjectKind::kSchema:
      return NameKind::kSchema;
    case migration::ObjectKind::kExtension:
      return NameKind::kExtension;
    default:
      return std::nullopt;  // statements do not name it
  }
}

// Why the action may remove something that it does not name; empty if it cannot.
std::string why_uncheckable(const migration::Action& action, std::string_view statement) {
  if (action.is<migration::op::Drop>()) {
    const migration::ObjectKind kind = action.object.kind;
    const bool of_columns = kind == migration::ObjectKind::kType || kind == migration::ObjectKind::kDomain ||
                            kind == migration::ObjectKind::kExtension;
    if (of_columns && action.cascade) return "CASCADE may drop columns. Drop them by name, and remove CASCADE";
    return action.is<migration::op::DropOwned>() ? "DROP OWNED names no objects. Drop them by name" : "";
  }
  using enum migration::op::HiddenCode::Reason;
  const auto* const code = action.as<migration::op::HiddenCode>();
  const bool dynamic = code != nullptr && code->reason == kDynamicSql;
  const bool unread = action.is<migration::op::Unknown>() ||
                      (code != nullptr && (code->reason == kUnparsedBody || code->reason == kUnparsedStatement ||
                                           code->reason == kOtherLanguage));
  if ((dynamic || unread) && migration::graph::hides_removal(statement, unread)) {
    return "it contains DROP or RENAME in SQL that cannot be analysed. Write that as a plain statement";
  }
  return "";
}

// Follows the names that exist through a plan.
class NameTracker {
 public:
  explicit NameTracker(const std::set<std::string>& ignored) : ignored_(ignored) {}

  // `statement` is the action's text, or empty if that also contains other actions.
  void apply(const migration::Action& action, const std::string& statement) {
    if (action.is<migration::op::Create>()) redefine(action, statement);
    if (action.is<migration::op::Drop>()) redefine(action, "");
    // why_uncheckable() has refused the unknown effects that may remove a name.
    const migration::Effects its = at_least(effects(action, migration::Dialect::kPostgres));
    for (const migration::Effects::Removed& removed : its.removes) disappear(removed);
    for (const migration::Effects::Created& created : its.creates) appear(created);
  }

  // What the actions since the last call have removed.
  std::vector<Removal> end_step() {
    std::vector<Removal> removals;
    for (auto& [key, removal] : gone_) removals.push_back(std::move(removal));
    gone_.clear();
    return removals;
  }

  [[nodiscard]] const Redefinitions& redefined() const { return redefined_; }

 private:
  using Key = std::tuple<NameKind, std::string, std::string, std::string>;  // schema, name, column

  static std::optional<Key> key_of(const migration::ObjectName& object, const std::string& column) {
    const auto kind = name_kind(object.kind);
    if (!kind) return std::nullopt;
    return Key{column.empty() ? *kind : NameKind::kColumn, object.schema == "public" ? "" : object.schema, object.name,
               column};
  }

  void redefine(const migration::Action& action, const std::string& statement) {
    const migration::ObjectName& object = action.object;
    if (object.kind == migration::ObjectKind::kTrigger && action.is<migration::op::Drop>()) {
      redefined_[{NameKind::kTrigger, trigger_name(action.on.name, object.name)}] = "";
    } else if (object.kind == migration::ObjectKind::kFunction) {
      redefined_[{NameKind::kRoutine, object.name}] = statement;
    } else if (object.kind == migration::ObjectKind::kView || object.kind == migration::ObjectKind::kMaterializedView) {
      redefined_[{NameKind::kRelation, object.name}] = "";
    }
  }

  void appear(const migration::Effects::Created& created) {
    const migration::ObjectName& object = created.object;
    const auto key = key_of(object, created.column);
    if (!key) return;
    // A new table or column has none of the data of an earlier one.
    const bool empty = !created.renamed && (object.kind == migration::ObjectKind::kTable || !created.column.empty());
    if (const auto gone = gone_.find(*key); gone != gone_.end()) {
      if (gone->second.renamed || !empty) gone_.erase(gone);
    } else if (!created.may_exist && object.kind != migration::ObjectKind::kFunction) {  // other overloads may exist
      created_.insert(*key);
    }
  }

  void disappear(const migration::Effects::Removed& removed) {
    const migration::ObjectName& object = removed.object;
    const std::string& column = removed.column;
    const auto key = key_of(object, column);
    if (!key || created_.erase(*key) > 0 || created_.contains(*key_of(object, ""))) return;
    // The helper columns and functions of `split` are not the application's.
    const bool helper = column.contains("_syzygy_") ||
                        (object.kind == migration::ObjectKind::kFunction && object.name.starts_with("syzygy_"));
    if (helper || ignored_.contains(object.name)) return;

    const std::string qualified = (object.schema.empty() ? "" : object.schema + ".") + object.name;
    gone_.insert({*key, Removal{std::get<0>(*key), object.name, column, removed.renamed,
                                column.empty() ? migration::describe(object) : "column " + qualified + "." + column,
                                removed.cascade}});
  }

  const std::set<std::string>& ignored_;
  std::set<Key> created_;
  std::map<Key, Removal> gone_;
  Redefinitions redefined_;
};

}  // namespace

std::string trigger_name(const std::string& table, const std::string& trigger) { return trigger + " on " + table; }

Result<PlanRemovals> removals_of(std::span<const migration::PlannedStep> steps, const std::set<std::string>& ignored) {
  PlanRemovals plan;
  NameTracker names(ignored);
  for (const migration::PlannedStep& step : steps) {
    for (std::size_t i = 0; i < step.statements.size(); ++i) {
      const migration::Statement& statement = step.statements[i];
      plan.shapes.insert(shape_of(statement.text));
      const std::string definition = step.analyses[i].actions.size() == 1 ? statement.text : "";
      for (const migration::Action* action : migration::in_order(step.analyses[i])) {
        if (const std::string why = why_uncheckable(*action, statement.text); !why.empty()) {
          return failure(ErrorCode::kFailedPrecondition, "USAGE_UNCHECKABLE",
                         migration::at(step.file, statement.place) +
                             ": --unused-for cannot tell what this statement removes: " + why +
                             ", or apply migration " + step.step.id.value + " with --unused-for 0",
                         {{"id", step.step.id.value}, {"file", step.file}});
        }
        names.apply(*action, definition);
      }
    }
    if (auto removals = names.end_step(); !removals.empty()) {
      plan.steps.push_back({step.step.id, step.name, std::move(removals), names.redefined()});
    }
  }
  return plan;
}

}  // namespace syzygy::workload
