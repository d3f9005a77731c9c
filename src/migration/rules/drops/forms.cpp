#include "migration/rules/drops/forms.h"

#include <algorithm>
#include <set>

#include "base/join.h"
#include "base/text.h"
#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"
#include "migration/sql/generated/split_output.h"

namespace syzygy::migration::drop_rule {
namespace {

constexpr std::size_t kSuccessorsNamedMax = 3;
// Split installs the trigger of a computed column in one block with the column that holds each row's state.
constexpr const char* kStateSuffix = "_syzygy_state";

}  // namespace

bool is_form(const Rule& rule) {
  return &rule == &kReplacedColumn || &rule == &kCopyLosesWrites || &rule == &kFillLosesWrites ||
         &rule == &kOverwrittenWrites || &rule == &kOneWayCopy;
}

Forms::Forms(const Trace& trace, Setting setting) : trace_(trace), setting_(setting) {
  std::set<std::pair<HolderId, std::string>> dropped;
  for (const Removal& drop : trace.removals) {
    if (drop.action.is<op::DropColumn>()) dropped.emplace(holder(drop.holder).table, folded(drop.action.part));
  }
  std::set<HolderId> derived;
  for (auto flow = trace.flows.rbegin(); flow != trace.flows.rend() && flow->site.run >= trace.first_run; ++flow) {
    const auto is_dropped = [&](HolderId id) {
      return holder(id).dropped && holder(id).table == holder(flow->target).table;
    };
    if (std::ranges::any_of(flow->all.named, is_dropped)) derived.insert(flow->target);
    const auto is_elsewhere = [&](HolderId id) { return holder(id).table != holder(flow->target).table; };
    if (std::ranges::any_of(flow->all.named, is_elsewhere)) joined_.insert(flow->target);
  }
  for (HolderId id = trace.first_holder; id < trace.holders.size(); ++id) {
    const Holder& one = holder(id);
    if (!one.addition) continue;
    additions_[{one.table, migration_of(*one.added)}].push_back({id, type_key(one.addition->get<op::AddColumn>().type),
                                                                 one.is_generated || derived.contains(id),
                                                                 dropped.contains({one.table, folded(one.column)})});
  }
  for (auto& [key, columns] : additions_)
    std::ranges::sort(columns, {}, [&](const Addition& one) { return folded(holder(one.id).column); });
}

std::string Forms::folded(const std::string& name) const {
  return setting_.dialect == Dialect::kSqlite ? to_lower(name) : name;
}

std::string Forms::type_key(const std::string& type) const {
  if (setting_.dialect == Dialect::kSqlite) return to_lower(type.substr(0, type.find('(')));
  return key_of(type_named(type_sql(type))) + (type.ends_with("[]") ? "[]" : "");
}

std::span<const Forms::Addition> Forms::additions_to(HolderId table, const Site& site) const {
  const auto found = additions_.find({table, migration_of(site)});
  return found != additions_.end() ? std::span(found->second) : std::span<const Addition>();
}

std::vector<Form> Forms::of(const Removal& drop, const Doubt& doubt, Orm orm) const {
  std::vector<Form> forms;
  // The author of a drop before the deployment has said that old code no longer uses the object.
  if (setting_.dialect == Dialect::kPostgres && drop.action.is<op::Drop, op::DropColumn>() &&
      trace_.runs[drop.site.run].stage != Stage::kPreDeploy) {
    for (const Copy& copy : doubt.copies) {
      if (auto form = copy.flow->by_trigger ? of_trigger(drop, copy) : of_statement(drop, copy)) forms.push_back(*form);
    }
  }
  if (auto form = of_replacement(drop, doubt, orm)) forms.push_back(*form);
  return forms;
}

std::optional<Form> Forms::of_statement(const Removal& drop, const Copy& copy) const {
  const Flow& flow = *copy.flow;
  const Holder& source = holder(drop.holder);
  if (!flow.writer || flow.writer->of_split || copy.is_forwarded) return std::nullopt;
  const Action& action = flow.writer->action;
  const bool is_in_table = holder(flow.target).table == source.table;
  if (!is_in_table && !flow.writer->tables.contains(source.table)) return std::nullopt;
  const std::string target = describe(action.object);
  const std::string table = is_in_table ? target : describe(flow.writer->tables.at(source.table));
  const std::string dropped = source.table == drop.holder ? table : "column " + source.column + " of " + table;
  const auto* const update = action.as<op::Update>();
  if (trace_.is_late(flow.site) && !setting_.one_phase) {
    // New code cannot have written a column that the same run adds.
    const Holder& column = holder(flow.target);
    if (update == nullptr || !column.addition || !trace_.is_new(flow.target) || column.added->run == flow.site.run ||
        std::ranges::count(update->inputs, column.column) > 0)
      return std::nullopt;
    return Form{&kOverwrittenWrites, flow.site,
                "overwrites the new column " + column.column + " of " + target + " after the deployment",
                " from " + dropped + ", which the release drops, so what new code has written is lost", &copy};
  }
  // Only a copy into a new table has no other stage to which split could move it.
  const bool fills_new_table = update == nullptr && trace_.is_new(flow.target) && !action.temporary;
  if (!trace_.runs[flow.site.run].stage && !fills_new_table) return std::nullopt;
  const std::string loss =
      ", and the release then drops " + dropped + ", so what old code writes there after the copy is lost";
  if (is_in_table && update != nullptr && !update->assigned.empty())
    return Form{&kFillLosesWrites, flow.site,
                "fills column " + update->assigned.front() + " of " + target + " before the deployment", loss, &copy};
  if (is_in_table || !flow.writer->is_plain || !action.is<op::Insert, op::Update, op::CreateTable>())
    return std::nullopt;
  return Form{&kCopyLosesWrites, flow.site, "copies from " + table + " into " + target + " before the deployment", loss,
              &copy};
}

std::optional<Form> Forms::of_trigger(const Removal& drop, const Copy& copy) const {
  const Holder& input = holder(drop.holder);
  const std::string& computed = holder(copy.destination).column;
  for (const Addition& addition : additions_to(input.table, copy.flow->site)) {
    const Holder& state = holder(addition.id);
    if (copy.is_copied_back || state.column != computed + kStateSuffix) continue;
    return Form{&kOneWayCopy, *state.added, "computes column " + computed + " of " + describe(state.addition->object),
                " from " + input.column +
                    ", which the release drops, and copies nothing back: once new code has changed a row, old code "
                    "reads the outdated " +
                    input.column + ", and a write of old code that sets that value again is lost",
                &copy};
  }
  return std::nullopt;
}

// That is how Prisma writes a rename, and TypeORM a type change.
std::optional<Form> Forms::of_replacement(const Removal& drop, const Doubt& doubt, Orm orm) const {
  const Action& action = drop.action;
  Form form{.rule = &kReplacedColumn,
            .site = drop.site,
            .message = "drops " + part_of(action) + " and adds ",
            .is_certain = true};
  if (drop.is_uncopied) {
    form.message = "rebuilds the table without copying " + part_of(action) + ", so all its values will be lost";
    form.way_to_keep = "rebuild the table once, and name " + sql_name(action.part) + " in its INSERT ... SELECT";
    return form;
  }
  // The first versions of split wrote files without asking.
  if (!action.is<op::DropColumn>() ||
      origin_of(setting_.dialect, trace_.runs[drop.site.run].original->text) != FileOrigin::kAuthor)
    return std::nullopt;
  const HolderId table = holder(drop.holder).table;
  const auto reaches_new_column = [&](const Copy& copy) {
    return copy.destination == table || (holder(copy.destination).table == table && trace_.is_new(copy.destination));
  };
  // A new column may also refer to the table that has taken the values.
  const auto refers_to_copy = [&](const Addition& one) { return !doubt.copies.empty() && joined_.contains(one.id); };
  if (std::ranges::any_of(doubt.copies, reaches_new_column) ||
      std::ranges::any_of(additions_to(table, drop.site), refers_to_copy))
    return std::nullopt;
  const std::optional<std::string> old_type = successors_.type_of(drop);
  const std::string name =
      folded(trace_.old_names.contains(drop.holder) ? trace_.old_names.at(drop.holder) : action.part);
  const std::string type = old_type ? type_key(*old_type) : "";
  std::vector<const Holder*> successors;
  for (const Addition& addition : additions_to(table, drop.site)) {
    const Holder& added = holder(addition.id);
    if (added.dropped) continue;
    if (folded(added.column) == name) {
      form.message += "it again, so all its values will be lost, even those that new code has written by then";
      form.way_to_keep = successors_.way_to_retype(drop, added, orm);
      return addition.is_derived ? std::nullopt : std::optional(form);
    }
    if (!addition.is_derived && !addition.takes_name && (!old_type || addition.type == type))
      successors.push_back(&added);
  }
  if (successors.empty()) return std::nullopt;
  const bool has_others = successors.size() > kSuccessorsNamedMax;
  if (has_others) successors.resize(kSuccessorsNamedMax);
  form.message += join_text(successors, ", ", &Holder::column) + (has_others ? " and others" : "") +
                  (old_type ? " of the same type" : "") + ": if that is meant as a rename, all its values will be lost";
  form.way_to_keep = successors_.way_to_rename(drop, successors);
  form.is_certain = old_type.has_value();
  return form;
}

}  // namespace syzygy::migration::drop_rule
