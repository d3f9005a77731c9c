// An index that is dropped before a type change and created again after it, as PostgreSQL requires
// if its predicate or expression does not suit the new type.
//
// The table would lack it in between. The type change builds the new index on its copy of the column instead:
//
//   DROP INDEX open_orders;                                        -- removed; the old column takes it along
//   ALTER TABLE orders ALTER state TYPE mood USING state::mood;    -- builds open_orders on the converted copy
//   CREATE INDEX open_orders ON orders (id) WHERE state = 'open';  -- removed
#include <algorithm>
#include <iterator>
#include <optional>
#include <ranges>
#include <set>
#include <span>
#include <utility>

#include "migration/effects/operation_traits.h"
#include "migration/rewrite/patterns/patterns.h"
#include "migration/rules/common/messages.h"
#include "migration/schema/types.h"

namespace syzygy::migration {
namespace {

// Pairs each dropped index with the CREATE INDEX that replaces it.
class IndexPairs {
 public:
  IndexPairs(const SplitDraft& draft, std::span<const Restated> statements)
      : before_(draft.schema), after_(draft.schema), statements_(statements) {
    for (const Restated& one : statements) after_.apply(one.analysis);
  }

  // Adds the statement's indexes to `replaced`, if each has a replacement. DROP INDEX a, b is removed whole or not at
  // all.
  void pair_drops(std::size_t position, std::vector<ReplacedIndex>& replaced) {
    const Analysis& drops = statements_[position].analysis;
    std::set<std::size_t> taken = taken_;
    std::vector<ReplacedIndex> found;
    for (const Action& drop : drops.actions) {
      const KnownIndex* known = drop.is<op::Drop>() && !drop.cascade ? before_.index(drop.object) : nullptr;
      const auto old = known != nullptr ? before_.dependent(known->table, known->name.name) : std::nullopt;
      auto replacement = old && !drops.is_block ? replacement_of(*old, position, taken) : std::nullopt;
      if (!replacement) return;
      found.push_back({drop.object.name, std::move(*replacement)});
    }
    taken_ = std::move(taken);
    taken_.insert(position);
    std::ranges::move(found, std::back_inserter(replaced));
  }

  // The positions of the paired statements.
  [[nodiscard]] const std::set<std::size_t>& taken() const { return taken_; }

 private:
  // The first suitable index that is created below the drop, and that replaces no other. Adds its statement to `taken`.
  // An index of a partitioned table cannot follow a type change.
  std::optional<Dependent> replacement_of(const Dependent& old, std::size_t drop, std::set<std::size_t>& taken) const {
    const KnownTable* table = before_.table(old.table);
    if (table == nullptr || table->partitioned) return std::nullopt;
    for (std::size_t i = drop + 1; i < statements_.size() && !may_need_absence(statements_[i].analysis); ++i) {
      const Action& create = statements_[i].analysis.actions.front();
      if (!create.is<op::CreateIndex>() || statements_[i].analysis.is_block || taken.contains(i)) continue;
      auto made = same_object(create.on, old.table) ? after_.dependent(old.table, create.object.name) : std::nullopt;
      if (!made || !stands_for(*made, old) || !share_one_conversion(old, *made, drop, i)) continue;
      taken.insert(i);
      return made;
    }
    return std::nullopt;
  }

  // The old index now stays until the swap. That could break a statement between the two, such as an UPDATE that writes
  // duplicates while a unique index is gone, or a DROP COLUMN that would take the index along.
  static bool may_need_absence(const Analysis& analysis) {
    return std::ranges::any_of(analysis.actions, [](const Action& action) {
      return may_change_rows(action) || has_unknown_effects(action) || action.is<op::DropColumn>();
    });
  }

  // The new index has the old one's name, or an unused name and the same key: open_orders_v2 on (id) can stand for
  // open_orders on (id). It is built before the deployment, so both must be unique or neither, and it cannot use a
  // column that the migration has yet to add.
  [[nodiscard]] bool stands_for(const Dependent& made, const Dependent& old) const {
    const bool is_name_free = !before_.exists({ObjectKind::kIndex, old.table.schema, made.name});
    const bool is_successor = made.name == old.name || (is_name_free && made.key == old.key);
    const auto exists_already = [&](const std::string& name) { return before_.column(old.table, name) != nullptr; };
    return made.kind == old.kind && is_successor && std::ranges::all_of(made.columns, exists_already);
  }

  // Whether only one of their columns changes its type, by way of a copy, and that between the two statements.
  // With two conversions, as of both columns of (state, kind), neither copy could have the whole index. A change in
  // place, as from varchar(20) to text, has no copy to build it on.
  [[nodiscard]] bool share_one_conversion(const Dependent& old, const Dependent& made, std::size_t drop,
                                          std::size_t create) const {
    std::size_t shared = 0;
    for (std::size_t i = 0; i < statements_.size(); ++i) {
      for (const Action& change : statements_[i].analysis.actions) {
        const bool of_old = old.uses(change.object, change.part);
        const bool of_made = made.uses(change.object, change.part);
        if (!change.is<op::AlterColumnType>() || (!of_old && !of_made)) continue;
        const bool is_between = drop < i && i < create;
        const bool has_copy = type_work(before_, change, false) == TypeWork::kRewrite;
        if (!of_old || !of_made || !is_between || !has_copy) return false;
        ++shared;
      }
    }
    return shared == 1;
  }

  const Schema& before_;
  Schema after_;
  std::span<const Restated> statements_;
  std::set<std::size_t> taken_;
};

template <class Kind>
bool any_statement_does(std::span<const Restated> statements) {
  return std::ranges::any_of(statements, [](const Restated& one) {
    return !one.piece && std::ranges::any_of(one.analysis.actions, &Action::is<Kind>);
  });
}

Result<bool> take_replaced_indexes(const SplitDraft& draft, std::vector<Restated>& statements, PatternReport& report) {
  if (!any_statement_does<op::AlterColumnType>(statements) || !any_statement_does<op::CreateIndex>(statements))
    return false;
  // The pairs compare the schemas before and after the whole file, in which a name must mean the same.
  const bool renames = any_statement_does<op::Rename>(statements);
  IndexPairs pairs(draft, statements);
  for (std::size_t i = 0; i < statements.size(); ++i) {
    if (!renames) pairs.pair_drops(i, report.indexes);
    if (pairs.taken().contains(i) || !drops(statements[i].analysis.actions.front(), ObjectKind::kIndex)) continue;
    report.decline(statements[i],
                   renames ? "the migration also has a rename" : "it is not recreated directly around one type change");
  }
  for (const std::size_t i : pairs.taken() | std::views::reverse)
    statements.erase(statements.begin() + static_cast<std::ptrdiff_t>(i));
  return !report.indexes.empty();
}

}  // namespace

const Pattern kReplacedIndexes{.purpose = "build the index on the converted column",
                               .apply = take_replaced_indexes,
                               .removes = true,
                               .is_last_resort = true};

}  // namespace syzygy::migration
