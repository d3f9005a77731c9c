#include "migration/rules/drops/flows.h"

#include <algorithm>
#include <utility>

namespace syzygy::migration::drop_rule {
namespace {

bool fires_on(const Trigger& trigger, const Flow& cause) {
  const CodeDefinition& events = trigger.definition;
  switch (cause.kind) {
    case RowWrite::Kind::kInsert:
      return events.on_insert;
    case RowWrite::Kind::kUpsert:
      return events.on_insert || events.on_update;
    case RowWrite::Kind::kUpdate:
      return events.on_update && (trigger.update_of.empty() || trigger.update_of.contains(cause.target));
    case RowWrite::Kind::kDelete:
      return events.on_delete;
    case RowWrite::Kind::kConvert:
      break;
  }
  return false;
}

}  // namespace

void Flows::begin_migration(const std::vector<RowWrite>& fills) {
  authors_fills_.clear();
  for (const RowWrite& fill : fills) authors_fills_.emplace(fill.column, fill);
}

void Flows::end_run(const Site& site) {
  skips_triggers_ = false;
  for (const HolderId table : std::exchange(toggled_, {})) {
    for (const auto& [name, live] : live_[table]) {
      std::optional<Site>& ended = trace_.triggers[table][live.index].ended;
      if (live.is_disabled && !ended) ended = site;
    }
  }
}

// The condition of a constant is its input, as in SET state = 'paid' WHERE is_paid. A key never is.
void Flows::note_condition(const std::set<std::string>& condition, const NamesRead& value, Flow& flow) {
  const auto is_column = [&](HolderId id) { return trace_.holders[id].table != id; };
  const Reading inputs = holders_.resolve(value, std::nullopt, flow.site.order);
  const bool is_constant = inputs.whole.empty() && std::ranges::none_of(inputs.named, is_column);
  const Reading named = holders_.resolve({value.relations, condition}, std::nullopt, flow.site.order);
  for (const HolderId id : named.named) {
    const bool is_input = !trace_.holders[id].is_key && (is_constant || trace_.reads(inputs, id));
    if (is_column(id) && id != flow.target && !is_input) flow.filters.insert(id);
  }
  flow.is_bounded = flow.is_bounded && !is_constant;
}

Flow Flows::flow_of(const RowWrite& write, const NamesRead& shared, std::optional<HolderId> own, HolderId table,
                    const Site& site) {
  Flow flow{.site = site, .kind = write.kind, .is_bounded = write.is_bounded};
  flow.target = write.column.empty() ? table : holders_.column(table, write.column);
  NamesRead names = write.value;
  names.add(shared);
  flow.value = holders_.resolve(names, own, site.order);
  names.columns.insert(write.condition.begin(), write.condition.end());
  flow.all = holders_.resolve(names, own, site.order);
  return flow;
}

void Flows::add(Flow flow) {
  for (const HolderId id : flow.all.named) {
    if (trace_.holders[id].table == id) trace_.readers[id].push_back(trace_.flows.size());
  }
  trace_.flows.push_back(std::move(flow));
}

HolderId Flows::add(const RowWrite& write, const RowWrites& code, HolderId table, const Site& site, bool of_split) {
  // The variables and the condition of split's backfill only select a batch. The author's condition is in its value.
  Flow flow = flow_of(write, of_split ? NamesRead{} : code.shared, std::nullopt, table, site);
  if (of_split) {
    flow.all = flow.value;
    flow.is_bounded = false;
    for (auto [fill, end] = authors_fills_.equal_range(write.column); fill != end; ++fill) {
      if (fill->second.table.name != write.table.name) continue;
      flow.is_bounded = flow.is_bounded || fill->second.is_bounded;
      note_condition(fill->second.condition, fill->second.value, flow);
    }
  } else {
    note_condition(write.condition, write.value, flow);
    flow.is_uncertain = !code.shared.relations.empty();
  }
  add(flow);
  if (of_split && write.is_touch) fill_through_triggers(table, site);
  if (!skips_triggers_) fire(write, flow);
  return flow.target;
}

// The backfill of a move to another table only touches the rows, and split's own trigger copies each of them.
void Flows::fill_through_triggers(HolderId table, const Site& site) {
  for (const auto& [name, live] : live_[table]) {
    if (!live.of_split) continue;
    for (Flow flow : trace_.triggers[table][live.index].flows) {
      flow.site = site;
      flow.is_uncertain = false;
      if (trace_.holders[flow.target].table != table) add(std::move(flow));
    }
  }
}

// What a trigger writes can fire others.
void Flows::fire(const RowWrite& write, const Flow& cause) {
  const Site site = cause.site;
  std::set<std::pair<HolderId, std::string>> fired;
  for (std::vector<Flow> causes{cause}; !causes.empty();) {
    const bool is_direct = fired.empty();
    const Flow next = std::move(causes.back());
    causes.pop_back();
    const HolderId table = trace_.holders[next.target].table;
    for (const auto& [name, live] : live_[table]) {
      const Trigger& trigger = trace_.triggers[table][live.index];
      if (live.is_disabled || live.of_split || !fires_on(trigger, next) || !fired.emplace(table, name).second) continue;
      const std::string& function = trigger.definition.function;
      if (trace_.in_release(site) && !function.empty() && !routines_.is_understood(function))
        trace_.unread.push_back(site);
      for (Flow& flow : flows_of(trigger.definition, table, site, false)) {
        flow.is_bounded = write.is_bounded;
        flow.is_uncertain = flow.is_uncertain || cause.is_uncertain || !is_direct || write.column.empty();
        for (const HolderId id : holders_.resolve({write.value.relations, write.condition}, table, site.order).named) {
          const Holder& holder = trace_.holders[id];
          if (holder.table != id && id != flow.target && (holder.is_key || !trace_.reads(flow.value, id)))
            flow.filters.insert(id);
        }
        if (trace_.holders[flow.target].table != table) causes.push_back(flow);
        add(std::move(flow));
      }
    }
  }
}

// The functions of split copy whole rows into variables, but pass on only the columns that they name.
RowWrites Flows::code_of(const CodeDefinition& trigger, bool of_split) {
  RowWrites code = routines_.expanded(row_writes_of_body(dialect_, trigger.body));
  if (!of_split) return code;
  const auto forget_rows = [](NamesRead& names) { names = {names.relations, names.columns, names.functions}; };
  forget_rows(code.shared);
  for (RowWrite& write : code.writes) forget_rows(write.value);
  return code;
}

std::vector<Flow> Flows::flows_of(const CodeDefinition& trigger, HolderId table, const Site& site, bool of_split) {
  const RowWrites code = code_of(trigger, of_split);
  const RowWrites when = row_writes_of_body(dialect_, of_split ? "" : trigger.when);
  std::vector<Flow> flows;
  for (const RowWrite& write : code.writes) {
    const bool writes_row = write.table.name.empty();
    if (writes_row && !trigger.is_before) continue;
    Flow flow = flow_of(write, code.shared, table, writes_row ? table : holders_.candidates(write.table).front(), site);
    for (const HolderId id : holders_.resolve(when.shared, table, site.order).named) {
      if (trace_.holders[id].table != id && id != flow.target) flow.filters.insert(id);
    }
    flow.is_bounded = false;
    // A write that depends on an old value may run only if that has changed.
    const auto is_value = [&](const std::string& field) {
      return !trace_.holders[holders_.column(table, field)].is_key;
    };
    flow.is_uncertain = std::ranges::any_of(write.old_fields, is_value) || !when.old_fields.empty();
    flow.by_trigger = true;
    flows.push_back(std::move(flow));
  }
  return flows;
}

Reading Flows::read_by(const RowWrites& code, const Analysis& analysis, std::size_t order) {
  const auto all_of = [](const RowWrites& one) {
    NamesRead names = one.shared;
    for (const RowWrite& write : one.writes) {
      names.add(write.value);
      names.columns.insert(write.condition.begin(), write.condition.end());
    }
    return names;
  };
  NamesRead names = all_of(code);
  for (const Action& action : analysis.actions) {
    if (!action.is<op::CreateTrigger>()) continue;
    names.relations.insert(action.on);
    for (const auto& [name, definition] : code.definitions)
      names.columns.merge(all_of(code_of(definition, true)).columns);
  }
  return holders_.resolve(names, std::nullopt, order);
}

void Flows::start(HolderId table, const std::string& name, Trigger trigger, bool of_split) {
  end(table, name, trigger.created);
  trigger.flows = flows_of(trigger.definition, table, trigger.created, of_split);
  if (trace_.in_release(trigger.created)) {  // the application's writes fire it
    for (Flow flow : trigger.flows) {
      flow.is_uncertain = true;
      add(std::move(flow));
    }
    const std::string& function = trigger.definition.function;
    if (!of_split && !function.empty() && routines_.is_defined(function) && !routines_.is_understood(function))
      trace_.unread.push_back(trigger.created);
  }
  callers_[trigger.definition.function].emplace(table, name);
  live_[table][name] = {.index = trace_.triggers[table].size(), .of_split = of_split};
  trace_.triggers[table].push_back(std::move(trigger));
}

void Flows::end(HolderId table, const std::string& name, const Site& site) {
  const auto live = live_[table].extract(name);
  if (!live) return;
  std::optional<Site>& ended = trace_.triggers[table][live.mapped().index].ended;
  if (!ended) ended = site;
}

void Flows::create_trigger(const Action& created, const CodeDefinition& definition, const Site& site, std::size_t since,
                           bool of_split) {
  const HolderId table = holders_.table(created.on);
  Trigger trigger{definition, {}, {}, site, since, std::nullopt};
  if (const auto& columns = created.get<op::CreateTrigger>().fires_on_update) {
    for (const std::string& column : *columns) trigger.update_of.insert(holders_.column(table, column));
  }
  start(table, created.object.name, std::move(trigger), of_split);
}

void Flows::change_trigger(const Action& action, const Site& site) {
  if (const auto* const toggle = action.as<op::ToggleTriggers>()) {
    const HolderId table = holders_.table(action.table());
    for (auto& [name, live] : live_[table]) {
      if (action.part == name || action.part == "ALL" || action.part == "USER") live.is_disabled = !toggle->enable;
    }
    toggled_.insert(table);
  } else if (action.is<op::Rename>()) {
    const HolderId table = holders_.table(action.on);
    auto live = live_[table].extract(action.object.name);
    if (!live) return;
    callers_[trace_.triggers[table][live.mapped().index].definition.function].emplace(table, new_name_of(action));
    live_[table][new_name_of(action)] = live.mapped();
  } else if (!action.on.name.empty()) {
    end(holders_.table(action.on), action.object.name, site);
  } else {  // SQLite does not name the table
    for (const auto& [table, triggers] : live_) end(table, action.object.name, site);
  }
}

void Flows::change_function(const Action& action, const Site& site) {
  for (const auto& [table, name] : std::set(callers_[action.object.name])) {
    const auto found = live_[table].find(name);
    if (found == live_[table].end() || trace_.holders[table].dropped) continue;
    const Live live = found->second;
    Trigger trigger = trace_.triggers[table][live.index];
    if (trigger.definition.function != action.object.name) continue;
    end(table, name, site);
    if (action.is<op::Drop>() || live.is_disabled) continue;
    trigger.definition.function = name_after(action).name;
    if (action.is<op::Rename>()) trigger.definition.body = sql_name(trigger.definition.function) + "()";
    trigger.created = site;
    trigger.since = site.order;
    start(table, name, std::move(trigger), live.of_split);
  }
}

}  // namespace syzygy::migration::drop_rule
