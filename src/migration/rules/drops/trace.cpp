#include "migration/rules/drops/trace.h"

namespace syzygy::migration::drop_rule {

bool Trace::is_new(HolderId id) const {
  const auto is_added = [&](const Holder& holder) { return holder.added && in_release(*holder.added); };
  return is_added(holders[id]) || is_added(holders[holders[id].table]);
}

bool Trace::reads(const Reading& reading, HolderId id) const {
  const Holder& holder = holders[id];
  const bool existed = (!holder.added || holder.added->order <= reading.order) &&
                       (!holder.dropped || holder.dropped->order >= reading.order);
  return reading.named.contains(id) || (existed && reading.whole.contains(holder.table));
}

std::string Trace::described(HolderId id) const {
  const std::string table = describe(holders[holders[id].table].name);
  return holders[id].table == id ? table : "column " + holders[id].column + " of " + table;
}

std::string Trace::named(HolderId id) const {
  const Holder& holder = holders[id];
  return holder.table == id ? described(id) : holders[holder.table].name.name + "." + holder.column;
}

}  // namespace syzygy::migration::drop_rule
