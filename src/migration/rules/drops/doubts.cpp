#include "migration/rules/drops/doubts.h"

#include <algorithm>
#include <span>
#include <utility>

#include "migration/rules/drops/programs.h"
#include "migration/sql/uses/write_targets.h"

namespace syzygy::migration::drop_rule {
namespace {

using Kind = RowWrite::Kind;

constexpr int kForeignKeysMax = 2;  // between a drop and an addition that could take its place

template <class Map>
const typename Map::mapped_type& entries_of(const Map& map, HolderId id) {
  static const typename Map::mapped_type kNone;
  const auto found = map.find(id);
  return found != map.end() ? found->second : kNone;
}

bool is_active(const Trigger& trigger, const Site& site) {
  return trigger.since <= site.order && (!trigger.ended || trigger.ended->order > site.order);
}

bool skips_rows(const Flow& flow, HolderId source) {
  return flow.is_bounded || flow.filters.size() > flow.filters.count(source);
}

bool spares_copied_rows(const Removal& drop, HolderId table, const Copy& copy) {
  const auto read = copy.flow->rows.find(table);
  return drop.rows && read != copy.flow->rows.end() && are_disjoint(*drop.rows, read->second);
}

// In whichever rows it selects.
bool discards_copied_values(const Sweep& sweep, const Copy& copy) {
  const Flow& flow = *copy.flow;
  if (!copy.has_values || (flow.by_trigger && !flow.by_touch)) return false;
  const auto is_copied_key = [&](const std::string& key) { return flow.keys.contains(key); };
  return sweep.keys.empty() || std::ranges::any_of(sweep.keys, is_copied_key);
}

}  // namespace

std::optional<Doubt> Judge::doubt_about(const Removal& drop) {
  if (drop.kind == Removal::Kind::kDynamicDrop) return Doubt{Doubt::Kind::kUnknownObject, drop.site};
  const bool is_handed_over = drop.kind == Removal::Kind::kDrop && trace_.handovers.contains(drop.holder);
  // Where the renamed table is dropped too, that statement has the question.
  if (drop.action.is<op::Rename, op::SetSchema>() && (!is_handed_over || holder(drop.holder).dropped))
    return std::nullopt;

  // Removed: nothing reads it to write elsewhere, and nothing could take its place. Of values that are only deleted or
  // overwritten, the rule covers those that have been copied.
  std::optional<Doubt> doubt = copy_by_release(drop);
  // The question about dynamic SQL covers the dropped values, but not what their copy misses.
  if (drop.action.is<op::HiddenCode>() && !doubt) {
    doubt = earlier_copy(drop);
  } else if (is_handed_over) {
    if (!doubt) doubt.emplace().site = drop.site;
    doubt->kind = Doubt::Kind::kHandedOver;
  } else if (drop.kind == Removal::Kind::kDrop) {
    if (!doubt) doubt = earlier_copy(drop);
    if (!doubt) doubt = copy_by_program(trace_, drop);
    if (!doubt) doubt = replacement(drop);
    if (!doubt) doubt = incoming_trigger(drop);
    if (!doubt) doubt = unread_code(drop);
  } else if (!doubt || !doubt->spoils_copy()) {
    if (std::optional<Doubt> erased = erased_earlier_copy(drop)) doubt = std::move(erased);
    if (!doubt) doubt = earlier_copy(drop);
  }
  if (!doubt) return std::nullopt;

  if (!is_handed_over && !doubt->spoils_copy() && !drop.parts.empty()) {
    std::vector<HolderId> left = drop.parts;
    const bool carries_some = std::erase_if(left, [&](HolderId part) { return is_carried(part, drop); }) > 0;
    if (left.empty()) return std::nullopt;
    const auto is_copied = [&](HolderId part) { return !copies_of(part).empty(); };
    if (carries_some && doubt->lossy_copy == nullptr && std::ranges::none_of(left, is_copied)) {
      doubt->kind = Doubt::Kind::kColumnsLeft;
      doubt->left = std::move(left);
    }
  }

  doubt->is_declared = is_declared(drop.holder, [&](std::size_t migration) { return release_.contains(migration); });
  return doubt;
}

Judge::Judge(const Trace& trace) : trace_(trace) {
  for (const Run& run : std::span(trace.runs).subspan(trace.first_run)) {
    if (run.in_release) release_.insert(run.first_step);
  }
  for (HolderId id = trace.first_holder; id < trace.holders.size(); ++id) {
    const Holder& one = holder(id);
    const bool is_added = one.added && trace.in_release(*one.added) && outlasts_release(id);
    if (!is_added || one.is_generated || one.is_partition || (one.table != id && trace.is_new(one.table))) continue;
    additions_[one.table].push_back(id);
    if (one.table == id) added_tables_.push_back(id);
  }
}

// ---- where values go

bool Judge::outlasts_release(HolderId id) const {
  const Holder& table = holder(holder(id).table);
  return !holder(id).dropped && !table.dropped && !table.is_temporary;
}

// Values may pass through a table or column that is dropped too, or through what would otherwise be an archive.
std::optional<HolderId> Judge::destination_of(const Flow& flow, HolderId source, std::set<HolderId>& seen) const {
  const HolderId target = holder(flow.target).became.value_or(flow.target);
  if (target == source || holder(target).table == source || !seen.insert(target).second) return std::nullopt;
  const std::optional<Site>& created = holder(holder(target).table).added;
  const bool lasts = outlasts_release(target);
  if (lasts && (!created || created->transaction != flow.site.transaction)) return target;
  for (const std::size_t index : entries_of(trace_.readers, holder(target).table)) {
    const Flow& next = trace_.flows[index];
    if (lasts && (next.by_trigger || next.site.transaction != flow.site.transaction)) continue;
    if (next.site.order < flow.site.order || next.kind == Kind::kDelete || !trace_.reads(next.all, target)) continue;
    if (const auto destination = destination_of(next, source, seen)) return destination;
  }
  return lasts ? std::optional(target) : std::nullopt;
}

const std::vector<Copy>& Judge::copies_of(HolderId source) {
  const auto [entry, is_first_use] = copies_.try_emplace(source);
  if (!is_first_use) return entry->second;
  const HolderId table = holder(source).table;
  const auto is_value = [&](HolderId id) {
    return id != table && holder(id).table == table && !holder(id).is_key && (source == table || source == id);
  };
  for (const std::size_t index : entries_of(trace_.readers, table)) {
    const Flow& flow = trace_.flows[index];
    std::set<HolderId> seen;
    const auto destination = trace_.reads(flow.all, source) ? destination_of(flow, source, seen) : std::nullopt;
    if (!destination) continue;
    const bool has_values = flow.value.whole.contains(table) || std::ranges::any_of(flow.value.named, is_value);
    entry->second.push_back({&flow, *destination, has_values && flow.kind != Kind::kDelete});
  }
  return entry->second;
}

bool Judge::writes_into(const Trigger& trigger, HolderId id) const {
  const Holder& written = holder(id);
  return std::ranges::any_of(trigger.flows, [&](const Flow& flow) {
    if (flow.kind == Kind::kDelete || holder(flow.target).table != written.table) return false;
    if (written.table == id || flow.target == id) return true;
    const auto may_set_it = [&](const WriteTarget& target) {
      return target.table.name == holder(written.table).name.name &&
             (target.inserts_by_position || target.names(written.column));
    };
    return flow.target == written.table &&
           std::ranges::any_of(write_targets(Dialect::kPostgres, trigger.code), may_set_it);
  });
}

// Outside the table of the source, a table also stands for each of its columns.
bool Judge::is_same_place(HolderId target, HolderId destination, HolderId source) const {
  const HolderId table = holder(destination).table;
  return target == destination ||
         (table != holder(source).table && (target == table || holder(target).table == destination));
}

// New code does not name what its release drops, but may reach it in these ways.
bool Judge::is_written_after_deployment(const Removal& drop, const Flow& copy) const {
  const Holder& source = holder(drop.holder);
  const auto old_name = trace_.old_names.find(drop.holder);
  const auto takes_name = [&](HolderId id) {
    return id != drop.holder && holder(id).table == source.table &&
           holder(id).column == (old_name != trace_.old_names.end() ? old_name->second : source.column);
  };
  if (drop.kind != Removal::Kind::kDrop || source.is_partition || trace_.handovers.contains(drop.holder) ||
      std::ranges::any_of(entries_of(additions_, source.table), takes_name) ||
      std::ranges::any_of(trace_.old_names, [&](const auto& renamed) { return takes_name(renamed.first); }) ||
      trace_.reads(copy.behind_views, drop.holder))
    return true;
  for (const auto& [table, triggers] : trace_.triggers) {
    const bool is_own_table = table == source.table;
    const auto may_write = [&](const Trigger& one) {
      return is_active(one, copy.site) &&
             (one.has_hidden_code || (is_own_table && one.code.empty()) || writes_into(one, drop.holder));
    };
    if (table != drop.holder && std::ranges::any_of(triggers, may_write)) return true;
  }
  return false;
}

// No release can have written the copy, and none can write the source between the copy and the drop. A weaker lock
// would deadlock with a transaction that reads and then writes. The drop of a type takes the copy's column too.
bool Judge::is_archive(const Copy& copy, const Removal& drop) const {
  const Flow& flow = *copy.flow;
  const std::optional<Site>& created = holder(holder(copy.destination).table).added;
  const bool takes_type = drop.action.cascade && drop.action.is<op::Drop>() && holder(drop.holder).table != drop.holder;
  const bool is_atomic =
      created && created->transaction == drop.site.transaction && flow.site.transaction == drop.site.transaction;
  if (takes_type || !is_atomic || !trace_.is_late(drop.site) || trace_.handovers.contains(drop.holder)) return false;
  return flow.locked.contains(holder(drop.holder).table) || !is_written_after_deployment(drop, flow);
}

bool Judge::counts_against(const Copy& copy, const Removal& drop) const {
  const Flow& flow = *copy.flow;
  if (!trace_.in_release(flow.site) || is_archive(copy, drop)) return false;
  // After the deployment, a DELETE has seen every write of old code, and overwrites none of new code.
  if (drop.kind == Removal::Kind::kDrop) return flow.kind != Kind::kDelete || !trace_.is_late(flow.site);
  if (!copy.has_values || flow.site.order > drop.site.order) return false;
  if (spares_copied_rows(drop, holder(drop.holder).table, copy)) return false;
  // A trigger of the base that stays copies on every write, as for an audit log.
  const auto is_routine = [&](const Trigger& trigger) {
    return !trace_.in_release(trigger.created) && is_active(trigger, drop.site) &&
           std::ranges::count(trigger.flows, flow.target, &Flow::target) > 0;
  };
  return !flow.by_trigger || std::ranges::none_of(entries_of(trace_.triggers, holder(drop.holder).table), is_routine);
}

// Whether the statement ends the move that an earlier release began with this copy. After a correction or a purge, the
// source is still in use.
bool Judge::retires_source(const Copy& copy, const Removal& drop) const {
  if (drop.kind == Removal::Kind::kDrop) return true;
  if (spares_copied_rows(drop, holder(drop.holder).table, copy)) return false;
  return std::ranges::any_of(drop.sweeps, [&](const Sweep& sweep) {
    if (sweep.picks_values || !discards_copied_values(sweep, copy)) return false;
    // A range of the copied values, such as of dates, selects the rows of a purge.
    const bool may_test_values = drop.kind == Removal::Kind::kDelete && !sweep.is_bounded;
    return std::ranges::all_of(sweep.named, [&](HolderId id) {
      return holder(id).table == id || holder(id).is_key || id == drop.holder ||
             is_same_place(id, copy.destination, drop.holder) ||
             (may_test_values && trace_.reads(copy.flow->value, id));
    });
  });
}

// The plan lets a pre-deploy migration overtake a post-deploy one that does not name its table, although that one may
// read the table through a trigger or a view.
bool Judge::is_overtaken(const Copy& copy, const Removal& drop) const {
  const Flow& flow = *copy.flow;
  return copy.has_values && flow.writer && flow.site.order < drop.site.order && trace_.is_late(flow.site) &&
         trace_.runs[drop.site.run].stage == Stage::kPreDeploy;
}

// An earlier migration may drop the trigger only after the deployment.
bool Judge::exists_during(const Trigger& trigger, const Removal& drop) const {
  const bool is_early = trace_.runs[drop.site.run].stage == Stage::kPreDeploy;
  return is_active(trigger, drop.site) ||
         (is_early && trigger.since <= drop.site.order && lasts_through_rollout(trigger));
}

// A trigger that inserts the deleted row keeps an archive.
const Trigger* Judge::eraser_of(const Copy& copy, const Removal& drop) const {
  if (drop.kind == Removal::Kind::kDrop || drop.action.is<op::Truncate, op::AlterColumnType>()) return nullptr;
  const bool deletes = drop.kind == Removal::Kind::kDelete;
  const auto erases = [&](const Flow& flow) {
    if (flow.kind == Kind::kInsert || !is_same_place(flow.target, copy.destination, drop.holder)) return false;
    return deletes ? flow.kind != Kind::kUpsert : trace_.reads(flow.all, drop.holder);
  };
  for (const Trigger& trigger : entries_of(trace_.triggers, holder(drop.holder).table)) {
    const bool fires = deletes ? trigger.definition.on_delete : trigger.sees_update_of(drop.holder);
    if (fires && exists_during(trigger, drop) && std::ranges::any_of(trigger.flows, erases)) return &trigger;
  }
  return nullptr;
}

// ---- carried, and declared

// Whether the triggers that count copy every INSERT and every UPDATE.
bool Judge::passes_on(HolderId from, HolderId to, bool with_deletes, const TriggerFilter& counts) const {
  const bool is_table = holder(from).table == from;
  bool inserts = false;
  bool updates = false;
  bool deletes = !with_deletes;
  for (const Trigger& trigger : entries_of(trace_.triggers, holder(from).table)) {
    if (!counts(trigger)) continue;
    const CodeDefinition& events = trigger.definition;
    const bool on_update = is_table ? events.on_update : trigger.sees_update_of(from);
    for (const Flow& flow : trigger.flows) {
      if (!is_same_place(flow.target, to, from)) continue;
      deletes = deletes || events.on_delete;
      if (flow.kind == Kind::kDelete || !trace_.reads(flow.all, from) || (!is_table && skips_rows(flow, from)))
        continue;
      inserts = inserts || events.on_insert;
      updates = updates || (on_update && flow.kind != Kind::kInsert);
    }
  }
  return inserts && updates && deletes;
}

bool Judge::lasts_through_rollout(const Trigger& trigger) const {
  const bool is_there = !trace_.in_release(trigger.created) || !trace_.is_late(trigger.created);
  return is_there && (!trigger.ended || (trace_.in_release(*trigger.ended) && trace_.is_late(*trigger.ended)));
}

// Every existing row is copied, and triggers copy both ways until the drop.
bool Judge::is_carried(HolderId part, const Removal& drop) {
  const bool with_deletes = part != drop.holder;  // of a whole table
  const auto lasting = [&](const Trigger& trigger) { return lasts_through_rollout(trigger); };
  bool is_filled = false;
  for (const Copy& copy : copies_of(part)) {
    const Flow& flow = *copy.flow;
    if (flow.kind == Kind::kDelete || is_archive(copy, drop)) continue;
    const bool is_current = passes_on(part, copy.destination, with_deletes, [&](const Trigger& trigger) {
      return lasting(trigger) && is_active(trigger, flow.site);
    });
    if (!is_current && !flow.by_trigger && trace_.in_release(flow.site)) return false;
    if (!is_current || flow.is_uncertain || skips_rows(flow, part) || flow.target != copy.destination) continue;
    // While the triggers exist, they would also erase the copy.
    const bool erases_copy =
        drop.kind != Removal::Kind::kDrop &&
        passes_on(part, copy.destination, false, [&](const Trigger& trigger) { return is_active(trigger, drop.site); });
    is_filled = is_filled || (!erases_copy && passes_on(copy.destination, part, false, lasting));
  }
  return is_filled;
}

bool Judge::is_declared(HolderId source, const std::function<bool(std::size_t)>& by_migration) const {
  return std::ranges::any_of(trace_.declared_copies, [&](const DeclaredCopy& declared) {
    return by_migration(declared.first_step) && trace_.reads(declared.reading, source);
  });
}

// ---- why it is not simply removed

// A condition alone moves values only into something new, as in SET state = 'paid' WHERE is_paid. What a trigger of the
// base reads, as for an audit log, is no evident move either.
bool Judge::loses_writes(const Copy& copy, const Removal& drop) const {
  const Flow& flow = *copy.flow;
  const bool is_new = trace_.is_new(copy.destination);
  const bool moves = flow.writer && flow.kind != Kind::kDelete && (is_new || (copy.has_values && !flow.by_trigger));
  const bool is_alone = trace_.has_one_writer && is_new && flow.site.transaction == drop.site.transaction &&
                        trace_.handovers.contains(drop.holder);
  return drop.kind == Removal::Kind::kDrop && moves && !is_alone && !(copy.is_forwarded && copy.is_copied_back);
}

// If its function is replaced, the trigger ends and begins again under the same name.
void Judge::note_eraser(const Trigger& eraser, const Removal& drop, Doubt& doubt) const {
  const auto stays = [&](const Trigger& one) { return one.name == eraser.name && !one.ended; };
  doubt.kind = Doubt::Kind::kErasesCopy;
  doubt.trigger = eraser.name;
  doubt.trigger_ends = std::ranges::none_of(entries_of(trace_.triggers, holder(drop.holder).table), stays);
}

void Judge::note_spoiled_copy(const Removal& drop, Doubt& doubt) const {
  for (Copy& copy : doubt.copies) {
    if (is_overtaken(copy, drop)) {
      doubt.kind = Doubt::Kind::kRemovedFirst;
    } else if (const Trigger* eraser = eraser_of(copy, drop)) {
      note_eraser(*eraser, drop, doubt);
    } else {
      continue;
    }
    doubt.site = copy.flow->site;
    doubt.other = copy.destination;
    return std::swap(doubt.copies.front(), copy);
  }
}

std::optional<Doubt> Judge::copy_by_release(const Removal& drop) {
  std::vector<const Copy*> copies;
  for (const Copy& copy : copies_of(drop.holder)) {
    if (counts_against(copy, drop)) copies.push_back(&copy);
  }
  if (copies.empty()) return std::nullopt;
  // A statement explains more than a trigger, and a value more than a condition.
  const auto vagueness = [](const Copy* one) { return std::pair(one->flow->by_trigger, !one->has_values); };
  std::iter_swap(copies.begin(), std::ranges::min_element(copies, {}, vagueness));
  const Copy& first = *copies.front();
  const auto has_all_rows = [&](const Copy* one) {
    return !one->flow->by_trigger && !skips_rows(*one->flow, drop.holder);
  };
  const bool is_in_row =
      first.destination != holder(drop.holder).table && holder(first.destination).table == holder(drop.holder).table;
  const bool is_partial = drop.kind == Removal::Kind::kDrop && is_in_row && first.has_values &&
                          !first.flow->by_trigger && std::ranges::none_of(copies, has_all_rows);
  Doubt doubt{is_partial ? Doubt::Kind::kPartlyCopied : Doubt::Kind::kCopied, first.flow->site, first.destination};
  doubt.archive_needs_lock = !trace_.has_one_writer && is_written_after_deployment(drop, *first.flow);
  const auto lasting = [&](const Trigger& trigger) { return lasts_through_rollout(trigger); };
  for (const Copy* one : copies) {
    Copy& copy = doubt.copies.emplace_back(*one);
    copy.is_forwarded = passes_on(drop.holder, copy.destination, false, [&](const Trigger& trigger) {
      return lasting(trigger) && is_active(trigger, copy.flow->site);
    });
    copy.is_copied_back = passes_on(copy.destination, drop.holder, false, lasting);
    if (doubt.lossy_copy == nullptr && loses_writes(copy, drop)) doubt.lossy_copy = copy.flow;
  }
  note_spoiled_copy(drop, doubt);
  return doubt;
}

// A copy after the deployment, without triggers, belongs to a release whose code writes both places. With triggers,
// nothing shows that the code switched before they ended.
std::optional<Doubt> Judge::earlier_copy(const Removal& drop) {
  const auto remains = [&](const Trigger& trigger) {
    return !trace_.in_release(trigger.created) && (!trigger.ended || trace_.in_release(*trigger.ended));
  };
  for (const Copy& copy : copies_of(drop.holder)) {
    const Flow& flow = *copy.flow;
    const Site& site = flow.site;
    const auto is_its_migration = [&](std::size_t migration) { return migration == trace_.runs[site.run].first_step; };
    if (trace_.in_release(site) || !retires_source(copy, drop) || is_declared(drop.holder, is_its_migration)) continue;
    const auto is_followed = [&](const TriggerFilter& counts) {
      return passes_on(drop.holder, flow.target, false, counts);
    };
    const auto since_copy = [&](const Trigger& trigger) { return is_active(trigger, site); };
    if (is_followed(since_copy)) {
      if (!is_followed(
              [&](const Trigger& trigger) { return remains(trigger) && (flow.by_trigger || since_copy(trigger)); }))
        return Doubt{Doubt::Kind::kCopyEnded, site, copy.destination};
    } else if (copy.has_values && !flow.by_trigger && !trace_.is_late(site)) {
      return Doubt{Doubt::Kind::kCopiedEarlier, site, copy.destination};
    }
  }
  return std::nullopt;
}

// No condition tells a correction from the end of a move: WHERE key = 'theme' may select all that was copied.
std::optional<Doubt> Judge::erased_earlier_copy(const Removal& drop) {
  for (const Copy& copy : copies_of(drop.holder)) {
    const auto discards = [&](const Sweep& sweep) { return discards_copied_values(sweep, copy); };
    if (trace_.in_release(copy.flow->site) || std::ranges::none_of(drop.sweeps, discards)) continue;
    if (const Trigger* eraser = eraser_of(copy, drop)) {
      Doubt doubt{.site = copy.flow->site, .other = copy.destination};
      note_eraser(*eraser, drop, doubt);
      return doubt;
    }
  }
  return std::nullopt;
}

// Such a trigger is one half of a move.
std::optional<Doubt> Judge::incoming_trigger(const Removal& drop) const {
  for (const auto& [table, triggers] : trace_.triggers) {
    for (const Trigger& trigger : triggers) {
      if (trace_.in_release(trigger.created) && !trigger.of_split && table != drop.holder &&
          writes_into(trigger, drop.holder))
        return Doubt{
            .kind = Doubt::Kind::kWrittenInto, .site = trigger.created, .other = table, .trigger = trigger.name};
    }
  }
  return std::nullopt;
}

std::optional<Doubt> Judge::unread_code(const Removal& drop) const {
  for (const Site& site : trace_.unread) {
    const bool is_same_statement = site.run == drop.site.run && site.place == drop.site.place;
    if (site.order < drop.site.order || is_same_statement || (!trace_.is_late(site) && site.run != drop.site.run))
      return Doubt{Doubt::Kind::kUnreadCode, site};
  }
  return std::nullopt;
}

std::optional<Doubt> Judge::replacement(const Removal& drop) {
  const Holder& dropped = holder(drop.holder);
  const bool is_table = dropped.table == drop.holder;
  std::set<HolderId> archives;
  for (const Copy& copy : copies_of(drop.holder)) {
    if (is_archive(copy, drop)) archives.insert(holder(copy.destination).table);
  }
  // Nearest first.
  std::vector<HolderId> tables{dropped.table};
  if (is_table) tables.insert(tables.end(), added_tables_.begin(), added_tables_.end());
  std::set<HolderId> seen{dropped.table};
  std::vector<HolderId> ring{dropped.table};
  for (int keys = 0; keys < kForeignKeysMax; ++keys) {
    for (const HolderId table : std::exchange(ring, {})) {
      for (const HolderId next : entries_of(trace_.neighbours, table)) {
        if (seen.insert(next).second) ring.push_back(next);
      }
    }
    tables.insert(tables.end(), ring.begin(), ring.end());
  }
  std::optional<HolderId> found;
  for (const HolderId table : tables) {
    if (archives.contains(table)) continue;
    for (const HolderId id : entries_of(additions_, table)) {
      const Holder& added = holder(id);
      const bool has_its_name =
          is_table ? added.name == dropped.name : table == dropped.table && added.column == dropped.column;
      if (!found || has_its_name) found = id;
    }
  }
  if (!found) return std::nullopt;
  return Doubt{Doubt::Kind::kReplaced, *holder(*found).added, *found};
}

}  // namespace syzygy::migration::drop_rule
