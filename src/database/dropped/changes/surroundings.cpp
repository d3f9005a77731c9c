#include "dropped/changes/surroundings.h"

#include <algorithm>
#include <boost/json.hpp>

#include "dropped/copies.h"
#include "dropped/lookup.h"

namespace syzygy::dropped {
namespace {

// The columns by which a row of the copy is found in the table.
boost::json::array identity_json(const Copy& copy) {
  boost::json::array names;
  for (const KeptColumn& column : copy.columns) {
    if (!copy.key || std::ranges::count(copy.key->columns, column.number) > 0) names.emplace_back(column.name);
  }
  return names;
}

// Without a column, of the whole table. `split` drops a column to change its type.
boost::json::object loss_json(const Copy& copy, const KeptColumn* column) {
  const std::string name = column == nullptr ? "" : column->name;
  const bool is_restored = std::ranges::any_of(copy.completed, [&](const CompletedRestore& completed) {
    return completed.column == name && completed.name == (column == nullptr ? copy.table : name);
  });
  return {{"relation", copy.relation},
          {"number", column == nullptr ? 0 : column->number},
          {"name", name},
          {"table_sql", copy.original_sql()},
          {"object", copy.name_of(name)},
          {"copy", copy.name},
          {"copy_sql", copy.sql()},
          {"identity", identity_json(copy)},
          {"loss", copy.casts.empty() ? copy.loss : "convert"},
          {"is_restored", is_restored}};
}

void add_losses(const Copy& copy, boost::json::array& losses) {
  if (!copy.has_lost_columns()) losses.emplace_back(loss_json(copy, nullptr));
  for (const KeptColumn& column : copy.columns) {
    if (column.is_lost) losses.emplace_back(loss_json(copy, &column));
  }
}

}  // namespace

boost::json::object surroundings_of(const std::vector<Copy>& copies, const std::vector<Copy>& logs) {
  const auto first = std::ranges::find(copies, logs.front().name, &Copy::name);
  const auto last = std::ranges::find(copies, logs.back().name, &Copy::name);
  boost::json::array losses;
  boost::json::array newer;
  for (auto copy = copies.begin(); copy != copies.end(); ++copy) {
    if (copy->application != first->application || !copy->has_original_oids || copy->state == Copy::State::kUnused)
      continue;
    if (!copy->is_change_log()) {
      if (copy > first || is_of_same_migration(*copy, *first)) add_losses(*copy, losses);
    } else if (copy > last) {
      newer.emplace_back(
          boost::json::object{{"name", copy->name}, {"log", copy->sql()}, {"journal", staging_table(*copy)}});
    }
  }
  boost::json::array unfinished;
  for (const Copy& log : logs) {
    if (log.is_finished) continue;
    unfinished.emplace_back(boost::json::object{
        {"application", log.application}, {"migration", log.migration}, {"direction", log.by_revert ? "down" : "up"}});
  }
  return {{"losses", losses}, {"newer", newer}, {"unfinished", unfinished}};
}

}  // namespace syzygy::dropped
