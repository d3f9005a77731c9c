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
      return trigger.sees_update_of(cause.target);
    case RowWrite::Kind::kDelete:
      return events.on_delete;
    case RowWrite::Kind::kConvert:
      break;
  }
  return false;
}

}  // namespace

void Flows::set_authors_fills(const std::vector<RowWrite>& fills) {
  authors_fills_.clear();
  for (const RowWrite& fill : fills) authors_fills_.emplace(fill.column, fill);
}

void Flows::end_run(const Site& site) {
  skips_triggers_ = false;
  for (const KnownTriggers::Id id : std::exchange(changed_, {})) {
    if (!known_.history()[id].fires_for_application() && !period_of(id).ended) period_of(id).ended = site;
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
  flow.keys = names.keys;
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
  for (const Trigger& trigger : trace_.triggers[table]) {
    if (!trigger.of_split || trigger.ended) continue;
    for (Flow flow : trigger.flows) {
      flow.site = site;
      flow.is_uncertain = false;
      flow.by_touch = true;
      if (trace_.holders[flow.target].table != table) add(std::move(flow));
    }
  }
}

// What a trigger writes can fire others.
void Flows::fire(const RowWrite& write, const Flow& cause) {
  const Site site = cause.site;
  std::set<KnownTriggers::Id> fired;
  for (std::vector<Flow> causes{cause}; !causes.empty();) {
    const bool is_direct = fired.empty();
    const Flow next = std::move(causes.back());
    causes.pop_back();
    const HolderId table = trace_.holders[next.target].table;
    for (const auto& [known, period] : index_.periods[table]) {
      const Trigger& trigger = trace_.triggers[table][period];
      const bool is_enabled = !trigger.ended && known_.history()[known].fires_for_application();
      if (!is_enabled || trigger.of_split || !fires_on(trigger, next) || !fired.insert(known).second) continue;
      const CodeDefinition definition = with_current_function(known, trigger.definition);
      const std::string& function = definition.function;
      if (trace_.in_release(site) && !function.empty() && !routines_.is_understood(function))
        trace_.unread.push_back(site);
      for (Flow& flow : flows_of(definition, table, site, false)) {
        flow.is_bounded = write.is_bounded;
        flow.by_touch = write.is_touch;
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
  RowWrites code = routines_.expanded(dialect_, row_writes_of_body(dialect_, trigger.body));
  if (!of_split) return code;
  const auto forget_rows = [](NamesRead& names) {
    names = {names.relations, names.columns, names.functions, {}, names.keys};
  };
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

CodeDefinition Flows::with_current_function(KnownTriggers::Id id, CodeDefinition definition) const {
  const std::string& function = known_.history()[id].definition.function.name;
  if (std::exchange(definition.function, function) != function) definition.body = sql_name(function) + "()";
  return definition;
}

Trigger& Flows::period_of(KnownTriggers::Id id) {
  const HolderId table = index_.tables.at(id);
  return trace_.triggers[table][index_.periods[table].at(id)];
}

void Flows::start(KnownTriggers::Id id, Trigger trigger) {
  const HolderId table = index_.tables.at(id);
  trigger.definition = with_current_function(id, trigger.definition);
  const std::string& function = trigger.definition.function;
  trigger.name = known_.history()[id].name;
  trigger.code = function.empty() ? trigger.definition.body : known_.history()[id].code;
  trigger.has_hidden_code = !trigger.of_split && routines_.is_defined(function) && !routines_.is_understood(function);
  trigger.flows = flows_of(trigger.definition, table, trigger.created, trigger.of_split);
  if (trace_.in_release(trigger.created)) {  // the application's writes fire it
    for (Flow flow : trigger.flows) {
      flow.is_uncertain = true;
      add(std::move(flow));
    }
    if (trigger.has_hidden_code) trace_.unread.push_back(trigger.created);
  }
  index_.periods[table][id] = trace_.triggers[table].size();
  trace_.triggers[table].push_back(std::move(trigger));
}

void Flows::create_trigger(KnownTriggers::Id id, const CodeDefinition& definition, const Site& site, std::size_t since,
                           bool of_split) {
  const KnownTrigger& known = known_.history()[id];
  const HolderId table = index_.tables[id] = holders_.table(known.table);
  Trigger trigger{definition, {}, {}, site, since, std::nullopt};
  trigger.of_split = of_split;
  if (const auto& columns = known.definition.fires_on_update) {
    for (const std::string& column : *columns) trigger.update_of.insert(holders_.column(table, column));
  }
  start(id, std::move(trigger));
}

// A trigger that one run disables and enables again has missed no write of the application.
bool Flows::change_trigger(KnownTriggers::Id id, const Site& site) {
  if (!index_.tables.contains(id)) return false;
  const KnownTrigger& known = known_.history()[id];
  Trigger& period = period_of(id);
  changed_.insert(id);
  if (!period.ended && (known.is_dropped || known.code != period.code)) period.ended = site;
  if (!period.ended || known.is_dropped || !known.fires_for_application()) return true;
  Trigger next = period;
  next.created = site;
  next.since = site.order;
  next.ended.reset();
  start(id, std::move(next));
  return true;
}

}  // namespace syzygy::migration::drop_rule
