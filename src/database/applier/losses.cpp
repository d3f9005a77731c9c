#include "applier/losses.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "migration/effects/operation_traits.h"
#include "migration/sql/generated/split_output.h"

namespace syzygy::applier {
namespace {

using migration::Action;
using migration::ObjectKind;
using migration::ObjectName;
using LossKind = db::Loss::Kind;
using SearchPath = std::optional<std::vector<std::string>>;

// Whether dropping it can take a table or a column along.
bool can_hold_data(const Action& drop) {
  const ObjectKind kind = drop.object.kind;
  if (kind == ObjectKind::kTable || kind == ObjectKind::kExtension) return true;
  return drop.cascade && (kind == ObjectKind::kSchema || kind == ObjectKind::kType || kind == ObjectKind::kDomain ||
                          kind == ObjectKind::kView || kind == ObjectKind::kMaterializedView);
}

bool rewrites_unchanged(const Action& action) {
  using migration::DefaultKind;
  using Property = migration::op::AlterRelation::Property;
  if (const auto* const column = action.as<migration::op::AddColumn>()) {
    return column->default_kind == DefaultKind::kVolatile || column->default_kind == DefaultKind::kFunction ||
           (column->generated && !column->is_virtual) || column->identity || column->serial;
  }
  if (const auto* const change = action.as<migration::op::AlterRelation>()) {
    return change->property == Property::kTablespace || change->property == Property::kLogged ||
           change->property == Property::kUnlogged || change->property == Property::kAccessMethod;
  }
  return action.is<migration::op::Cluster, migration::op::SetExpression>();
}

// Follows the renames of a step, to find what a name meant before it.
class EarlierNames {
 public:
  // A name and the search path on which it is resolved; the path is unset if the name has a schema.
  struct Place {
    std::string schema;
    std::string name;
    SearchPath path;

    friend auto operator<=>(const Place&, const Place&) = default;
  };

  [[nodiscard]] std::set<Place> of_object(const Place& place) const {
    std::set<Place> found;
    bool is_bound = false;
    if (const auto same_name = objects_.find(place.name); same_name != objects_.end()) {
      for (const auto& [bound, origins] : same_name->second) {
        is_bound = is_bound || bound == place;
        if (bound.schema == place.schema || bound.schema.empty() || place.schema.empty())
          found.insert(origins.begin(), origins.end());
      }
    }
    if (!is_bound) found.insert(place);
    return found;
  }

  // Columns are followed by the name of their table alone, which may add a name but never loses one.
  [[nodiscard]] std::set<std::string> of_column(const Place& table, const std::string& column) const {
    std::set<std::string> found;
    bool is_bound = false;
    if (const auto same_name = columns_.find({table.name, column}); same_name != columns_.end()) {
      for (const auto& [bound, origins] : same_name->second) {
        is_bound = is_bound || bound == table;
        found.insert(origins.begin(), origins.end());
      }
    }
    if (!is_bound) found.insert(column);
    return found;
  }

  // `certain`: the statement runs, and the old name is then free.
  void rename_object(const Place& from, const Place& to, bool certain) {
    std::set<Place> origins = of_object(from);
    if (!certain) origins.merge(of_object(to));
    if (certain) objects_[from.name][from] = {};
    objects_[to.name][to] = std::move(origins);
  }

  void rename_column(const Place& table, const std::string& from, const std::string& to, bool certain) {
    std::set<std::string> origins = of_column(table, from);
    if (!certain) origins.merge(of_column(table, to));
    if (certain) columns_[{table.name, from}][table] = {};
    columns_[{table.name, to}][table] = std::move(origins);
  }

 private:
  std::map<std::string, std::map<Place, std::set<Place>>> objects_;  // by name
  std::map<std::pair<std::string, std::string>, std::map<Place, std::set<std::string>>> columns_;
};

class LossReader {
 public:
  using Place = EarlierNames::Place;

  explicit LossReader(bool atomic) : atomic_(atomic) {}

  // A setting in a block may be skipped, and SET LOCAL outside a transaction ends at an unknown statement.
  void follow_settings(const Action& action, bool in_block) {
    if (!action.is<migration::op::ResetAll>() && !migration::sets(action, "search_path")) return;
    const auto* const set = action.as<migration::op::Set>();
    if (!in_block && (atomic_ || !migration::is_set_local(action))) paths_.clear();
    paths_.insert(set == nullptr || set->search_path.empty() ? SearchPath() : SearchPath(set->search_path));
    moves_ = true;
  }

  void read(const Action& action, bool in_block) {
    if (action.is<migration::op::Rename, migration::op::SetSchema>())
      return follow_rename(action, !in_block && !action.if_exists && paths_.size() == 1);
    if (action.is<migration::op::Drop>() && can_hold_data(action) && !action.of_rebuild) {
      add(LossKind::kDrop, action, "");
    } else if (action.is<migration::op::DropColumn>()) {
      add(LossKind::kDrop, action, action.part);
    } else if (action.is<migration::op::Truncate>()) {
      add(LossKind::kTruncate, action, "");
    } else if (const auto* const change = action.as<migration::op::AlterColumnType>()) {
      std::vector<std::string> casts = change->casts;
      casts.push_back(change->type);
      add(LossKind::kConvert, action, action.part, change->converts ? std::vector<std::string>() : casts);
    } else {
      return read_circumstance(action);
    }
    destroys_ = true;
  }

  StepLosses finish() && {
    return {.listed = {losses_.begin(), losses_.end()}, .destroys = destroys_, .may_hide = destroys_ && moves_};
  }

 private:
  // What loses no data itself, but decides how a loss is kept or recognised.
  void read_circumstance(const Action& action) {
    if (rewrites_unchanged(action)) add(LossKind::kRewrite, action, "");
    if (action.is<migration::op::DropConstraint>()) add(LossKind::kRekey, action, action.part);
    if (action.is<migration::op::Drop>() && action.object.kind == ObjectKind::kIndex) add(LossKind::kDrop, action, "");
    if (const auto* const update = action.as<migration::op::Update>()) {
      for (const std::string& column : update->assigned) add(LossKind::kRekey, action, column);
    }
    moves_ = moves_ || action.is<migration::op::Attach, migration::op::Detach>() || migration::sets(action, "role");
  }

  static Place place_of(const ObjectName& object, const SearchPath& path) {
    return {object.schema, object.name, object.schema.empty() ? path : std::nullopt};
  }

  void follow_rename(const Action& action, bool certain) {
    moves_ = true;
    for (const SearchPath& path : paths_) {
      const Place place = place_of(action.object, path);
      if (action.is<migration::op::RenameColumn>()) {
        for (const Place& table : names_.of_object(place))
          names_.rename_column(table, action.part, migration::new_name_of(action), certain);
      } else if (action.is<migration::op::RenameObject, migration::op::SetSchema>() && action.on.name.empty()) {
        // Only relations share a namespace with tables.
        names_.rename_object(place, place_of(migration::name_after(action), path),
                             certain && action.object.kind == ObjectKind::kTable);
      }
    }
  }

  void add(LossKind kind, const Action& action, const std::string& part, const std::vector<std::string>& casts = {}) {
    for (const SearchPath& path : paths_) {
      for (const Place& earlier : names_.of_object(place_of(action.object, path))) {
        for (const std::string& name : names_.of_column(earlier, part)) {
          losses_.insert({.kind = kind,
                          .object = {action.object.kind, earlier.schema, earlier.name},
                          .search_path = earlier.path,
                          .part = name,
                          .casts = casts,
                          .only = action.only,
                          .cascade = action.cascade});
        }
      }
    }
  }

  const bool atomic_;
  std::set<SearchPath> paths_ = {std::nullopt};  // those that may apply
  EarlierNames names_;
  std::set<db::Loss> losses_;
  bool destroys_ = false;
  bool moves_ = false;  // a name may mean something else than before the step
};

// A function or a collation can take a column along, but is not looked up beforehand.
bool has_unseen_code(const migration::Analysis& analysis) {
  return std::ranges::any_of(analysis.actions, [](const Action& action) {
    const ObjectKind kind = action.object.kind;
    return runs_unknown_code(action) || action.is<migration::op::DropOwned>() ||
           (action.cascade && (kind == ObjectKind::kFunction || kind == ObjectKind::kOther));
  });
}

}  // namespace

StepLosses losses_of(const migration::PlannedStep& step, std::size_t first) {
  LossReader reader(step.step.atomic);
  bool may_hide = false;
  bool runs_code = false;
  for (std::size_t i = 0; i < step.analyses.size(); ++i) {
    const migration::Analysis& analysis = step.analyses[i];
    for (const Action& action : analysis.actions) {
      reader.follow_settings(action, analysis.is_block);
      if (i >= first) reader.read(action, analysis.is_block);
    }
    if (i < first) continue;
    const bool is_unseen = has_unseen_code(analysis);
    may_hide = may_hide || is_unseen || analysis.is_block || std::ranges::any_of(analysis.actions, &Action::cascade);
    runs_code = runs_code || (is_unseen && !migration::is_split_block(step.statements[i].text));
  }
  StepLosses losses = std::move(reader).finish();
  losses.may_hide = losses.may_hide || may_hide;
  losses.runs_code = runs_code;
  return losses;
}

}  // namespace syzygy::applier
