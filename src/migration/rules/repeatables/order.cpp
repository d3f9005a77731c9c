#include "migration/rules/repeatables/order.h"

#include <algorithm>
#include <set>
#include <string>

#include "migration/effects/operation_traits.h"
#include "migration/rules/repeatables/questions.h"
#include "migration/schema/replay.h"

namespace syzygy::migration::repeatables {
namespace {

std::string flyway_description(const Migration* repeatable) {
  std::string description = repeatable->name;
  std::ranges::replace(description, '_', ' ');
  return description;
}

// Names are compared without their schemas and kinds, which a reference need not show.
struct OrderedFile {
  const Migration* migration = nullptr;
  std::string description;
  std::set<std::string> names = {};
  std::set<std::string> changed = {};  // the objects that it creates, alters, drops or writes
  bool may_use_anything = false;
  bool writes_rows = false;
  bool is_accepted = false;
};

bool reaches_unnamed_objects(const Action& action) {
  const bool is_for_many = action.object.name.empty() || action.object.kind == ObjectKind::kSchema;
  return runs_unknown_code(action) || action.cascade || (action.is<op::Grant, op::Revoke>() && is_for_many);
}

OrderedFile read_ordered(Dialect dialect, const Migration& migration) {
  OrderedFile file{.migration = &migration,
                   .description = flyway_description(&migration),
                   .is_accepted = is_accepted(dialect, migration, {kOrdering})};
  const auto statements = statements_of(dialect, migration.up).value_or(std::vector<Statement>{});
  for (const Analysis& analysis : analyses_of(dialect, statements, Schema{})) {
    for (const ObjectName& object : analysis.names) file.names.insert(object.name);
    for (const Action& action : analysis.actions) {
      file.may_use_anything = file.may_use_anything || reaches_unnamed_objects(action);
      if (action.object.name.empty()) continue;
      file.names.insert(action.object.name);
      if (analysis.alters_table || action.is<op::Create, op::Drop, op::Write, op::Truncate>())
        file.changed.insert(action.object.name);
      file.writes_rows = file.writes_rows || action.is<op::Write>();
    }
  }
  return file;
}

// If only `second` needs `first`, Syzygy's order is the one that works.
bool may_need(const OrderedFile& first, const OrderedFile& second) {
  const bool may_share_foreign_key = first.writes_rows && second.writes_rows;
  return first.may_use_anything || may_share_foreign_key ||
         std::ranges::any_of(second.changed, [&](const std::string& name) { return first.names.contains(name); });
}

}  // namespace

std::vector<Diagnostic> judge_order(Dialect dialect, std::span<const Migration> directory,
                                    std::span<const Pending> pending) {
  std::vector<const Migration*> repeatables;
  for (const Migration& migration : directory) {
    if (migration.repeatable) repeatables.push_back(&migration);
  }
  if (std::ranges::is_sorted(repeatables, {}, flyway_description)) return {};
  std::vector<OrderedFile> files;
  for (const Migration* migration : repeatables) files.push_back(read_ordered(dialect, *migration));

  std::vector<Diagnostic> questions;
  std::set<const Migration*> reported;
  for (const Pending& edited : pending) {
    const auto own = std::ranges::find(files, edited.migration, &OrderedFile::migration);
    if (own == files.end() || own->is_accepted || reported.contains(own->migration)) continue;
    for (auto other = files.begin(); other != files.end(); ++other) {
      const OrderedFile& first = *std::min(own, other);
      const OrderedFile& second = *std::max(own, other);
      if (first.description <= second.description || other->is_accepted || !may_need(first, second)) continue;
      questions.push_back(runs_in_other_order(*own->migration, *first.migration, *second.migration));
      reported.insert(other->migration);
      break;
    }
  }
  return questions;
}

}  // namespace syzygy::migration::repeatables
