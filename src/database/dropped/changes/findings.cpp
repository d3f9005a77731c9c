#include "dropped/changes/findings.h"

#include <cstdlib>

#include "db/postgres/message.h"
#include "dropped/changes/blocks.h"

namespace syzygy::dropped {
namespace {

constexpr std::string_view kInsertedQuery = R"sql(select /* syzygy */ table_name, count(*)
from {work}_insertions join {work}_forms using (form) group by 1 order by 1)sql";

constexpr std::string_view kLostQuery = R"sql(select /* syzygy */ object, copy, is_present, addition, is_unkept
from {work}_lost
where source in (select source from {work}_derived join {work}_forms using (relation) join {work}_jobs using (form)
  where job in (select job from {work}_outcomes where outcome = 'source_dropped'))
order by source)sql";

constexpr std::string_view kMissingSourcesQuery = R"sql(select /* syzygy */ source_object,
  string_agg(distinct object, ', ' order by object), copy, max(missing), bool_and(is_in_row), bool_and(needs_partial is true)
from {work}_moves where missing > 0 group by copy, source_object order by length(copy) desc, copy desc, 1)sql";

constexpr std::string_view kConflictsQuery = R"sql(select /* syzygy */ table_name, index_name, count(*),
  min(key) || ' ' || array_to_string((array_agg(value order by length(value), value))[:10], ', ') || case when count(*) > 10 then ', ...' else '' end
from (select distinct table_name, index_name, holder, key, holder ->> identity[1] as value
      from {work}_conflicts join {work}_forms using (form) left join (select distinct form, key from {work}_spares) shown using (form)) holders
group by 1, 2 order by 1, 2)sql";

constexpr std::string_view kRemovalsQuery = "select /* syzygy */ statement from {work}_removals order by place";

constexpr std::string_view kDetachableQuery =
    "select /* syzygy */ exists (select from {work}_outcomes where is_detachable)";

}  // namespace

db::Sql<Findings> read_findings(CopySession& session, const std::string& work) {
  SYZYGY_TRY(session.execute(db::as_do_block(expand_block(kConflictsSql, work))));
  const auto rows_of = [&](std::string_view query) { return session.db().query(expand_block(query, work)); };
  const db::Rows inserted = SYZYGY_TRY(rows_of(kInsertedQuery));
  const db::Rows lost = SYZYGY_TRY(rows_of(kLostQuery));
  const db::Rows missing = SYZYGY_TRY(rows_of(kMissingSourcesQuery));
  const db::Rows conflicts = SYZYGY_TRY(rows_of(kConflictsQuery));
  const db::Rows removals = SYZYGY_TRY(rows_of(kRemovalsQuery));
  const db::Rows detachable = SYZYGY_TRY(rows_of(kDetachableQuery));
  Findings found;
  for (const db::Row& row : inserted) found.inserted.push_back({row[0], count_in(row[1])});
  for (const db::Row& row : lost) found.lost.push_back({row[0], row[1], row[2] == "t", row[3], row[4] == "t"});
  for (const db::Row& row : missing)
    found.missing.push_back({row[0], row[1], row[2], count_in(row[3]), row[4] == "t", row[5] == "t"});
  for (const db::Row& row : conflicts) found.conflicts.push_back({row[0], row[1], count_in(row[2]), row[3]});
  for (const db::Row& row : removals) found.removals.push_back(row[0]);
  found.can_detach = detachable.front().front() == "t";
  return found;
}

std::uint64_t count_in(const std::string& text) { return std::strtoull(text.c_str(), nullptr, 10); }

}  // namespace syzygy::dropped
