#include "dropped/overwritten.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <chrono>

#include "base/join.h"
#include "db/postgres/keeping.h"
#include "db/quote.h"
#include "db/shared_sql.h"
#include "dropped/copies.h"

namespace syzygy::dropped {
namespace {

// The same plan as for a conversion of the column, which chooses the key. Returns the copy's name as SQL.
db::Sql<std::string> create_empty_copy(CopySession& session, const Copy& restored, const LiveTable& table,
                                       const LiveColumn& column) {
  namespace json = boost::json;
  const json::object loss{
      {"kind", "convert"}, {"schema", table.described.schema}, {"name", table.described.table}, {"part", column.name}};
  json::object losses{{"is_readable", true}};
  losses["losses"] = json::array(1, loss);
  const auto planned = SYZYGY_TRY(session.db().query(db::expanded_sql("plan copies"), {json::serialize(losses)}));
  json::object request{{"relation", table.oid}};
  const json::value plan = json::parse(planned.front().front());
  for (const json::value& copy : plan.at("copies").as_array()) {
    if (copy.at("relation") == json::value_from(table.oid)) request["key"] = copy.at("key");
  }
  request["lost"] = json::array(1, json::value(column.number));
  request["loss"] = "overwrite";
  request["application"] = restored.application;
  request["migration"] = restored.migration;
  request["direction"] = restored.by_revert ? "down" : "up";
  request["seconds"] = std::chrono::ceil<std::chrono::seconds>(session.options().keep.time).count();
  request["limit"] = session.options().keep.bytes_max;
  SYZYGY_TRY(db::set_request(session.db(), json::serialize(request)));
  SYZYGY_TRY(session.execute(db::shared_block("take copy")));
  const auto taken = SYZYGY_TRY(session.db().query(db::kBlockResultQuery));
  return json::value_to<std::string>(json::parse(taken.front().front()).at("name"));
}

}  // namespace

Result<Copy> open_overwritten(CopySession& session, const std::vector<Copy>& copies, const Copy& restored,
                              const LiveTable& table, const LiveColumn& column, bool resumes) {
  // That of a finished run has its number of rows.
  const auto is_unfinished = [&](const Copy& copy) {
    const KeptColumn* const kept = copy.column(column.name);
    return copy.is_of_overwrite() && copy.rows == 0 && table.is_original(copy) && kept != nullptr && kept->is_lost &&
           kept->type == column.type;
  };
  const auto earlier = std::ranges::find_if(copies.rbegin(), copies.rend(), is_unfinished);
  if (resumes && earlier != copies.rend()) return *earlier;

  std::string name;
  const auto create = [&]() -> db::Sql<void> {
    name = SYZYGY_TRY(create_empty_copy(session, restored, table, column));
    return {};
  };
  SYZYGY_TRY(session.write("keep the values that are overwritten", create));
  const auto all = SYZYGY_TRY(list_copies(session, restored.application));
  const auto created = std::ranges::find(all, name, &Copy::sql);
  if (created == all.end()) return refusal("COPY_BUSY", "another process has removed " + name + "; rerun the command");
  return *created;
}

std::string overwritten_values(const Copy& overwritten) {
  return join_text(overwritten.columns, ", ", [](const KeptColumn& column) {
    const std::string name = db::quoted_identifier(column.name);
    if (!column.is_text) return "live." + name;
    return fmt::format(
        "case when pg_catalog.num_nonnulls(live.{0}) = 1 then pg_catalog.format('%s', live.{0}) end as {0}", name);
  });
}

Result<std::uint64_t> close_overwritten(CopySession& session, const Copy& overwritten) {
  const std::uint64_t rows = SYZYGY_TRY(
      session.count("count the overwritten values", "select /* syzygy */ count(*) from " + overwritten.sql()));
  const auto record = [&] { return write_row_count(session, overwritten, rows); };
  SYZYGY_TRY(rows == 0 ? purge(session, overwritten) : session.write("count the overwritten values", record));
  return rows;
}

}  // namespace syzygy::dropped
