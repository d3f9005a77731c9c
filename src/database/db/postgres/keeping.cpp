#include "db/postgres/keeping.h"

#include <boost/json.hpp>
#include <chrono>
#include <utility>

#include "db/copy_schema.h"
#include "db/postgres/message.h"
#include "db/postgres/shared_json.h"
#include "db/shared_sql.h"

namespace syzygy::db {
namespace {

namespace json = boost::json;

const char* word_for(Loss::Kind kind) {
  switch (kind) {
    case Loss::Kind::kDrop:
      return "drop";
    case Loss::Kind::kTruncate:
      return "truncate";
    case Loss::Kind::kConvert:
      return "convert";
    case Loss::Kind::kRewrite:
      return "rewrite";
    case Loss::Kind::kMove:
      return "move";
    case Loss::Kind::kRekey:
      break;
  }
  return "rekey";
}

json::object json_of(const Loss& loss) {
  using migration::ObjectKind;
  const ObjectKind kind = loss.object.kind;
  json::object one{{"kind", word_for(loss.kind)}, {"name", loss.object.name}};
  if (kind == ObjectKind::kType || kind == ObjectKind::kDomain) one["class"] = "type";
  if (kind == ObjectKind::kSchema) one["class"] = "schema";
  if (kind == ObjectKind::kExtension) one["class"] = "extension";
  if (!loss.object.schema.empty()) one["schema"] = loss.object.schema;
  if (loss.search_path) one["path"] = json::value_from(*loss.search_path);
  if (!loss.part.empty()) one["part"] = loss.part;
  if (!loss.casts.empty()) one["types"] = json::value_from(loss.casts);
  if (loss.kind == Loss::Kind::kMove)
    one["move"] = {{"into", loss.into}, {"value", loss.value}, {"reverse", loss.reverse}, {"is_cast", loss.is_cast}};
  one["only"] = loss.only;
  one["cascade"] = loss.cascade;
  return one;
}

std::string schema_remedy(bool has_schema, const std::string& role) {
  const std::string schema(kDroppedSchema);
  return has_schema ? "GRANT CREATE ON SCHEMA " + schema + " TO " + role
                    : "CREATE SCHEMA " + schema + " AUTHORIZATION " + role;
}

PlannedCopy planned_copy_of(const json::object& copy) {
  using Obstacle = PlannedCopy::Obstacle;
  const auto text = [&](const char* key) { return json::value_to<std::string>(copy.at(key)); };
  PlannedCopy planned{.objects = json::value_to<std::vector<std::string>>(copy.at("objects")),
                      .bytes = json::value_to<std::uint64_t>(copy.at("bytes")),
                      .remedy = {},
                      .request = json::serialize(copy)};
  if (const json::value& obstacle = copy.at("obstacle"); obstacle == "privilege") {
    planned.obstacle = Obstacle::kPrivilege;
    planned.remedy = "GRANT SELECT ON " + text("table") + " TO " + text("role");
  } else if (obstacle == "row security") {
    planned.obstacle = Obstacle::kRowSecurity;
    planned.remedy = "ALTER ROLE " + text("role") + " BYPASSRLS";
  } else if (obstacle == "schema") {
    planned.obstacle = Obstacle::kSchema;
    planned.remedy = schema_remedy(copy.at("has_schema").as_bool(), text("role"));
  }
  return planned;
}

}  // namespace

Sql<std::string> read_schema_remedy(Connection& db) {
  SYZYGY_TRY(db.begin_read());
  const auto rows =
      db.query("select (pg_catalog.to_regnamespace($1) is not null)::int, pg_catalog.quote_ident(current_user)",
               {std::string(kDroppedSchema)});
  db.rollback();
  if (!rows) return std::unexpected(rows.error());
  return schema_remedy(rows->at(0).at(0) == "1", rows->at(0).at(1));
}

Sql<void> set_request(Connection& db, const std::string& json) {
  return db.write({"select pg_catalog.set_config('syzygy.request', $1, true)", {json}});
}

std::string request_of(const std::string& application) {
  return json::serialize(json::object{{"application", application}});
}

std::string shared_block(const std::string& name) { return as_do_block(expanded_sql(name)); }

Sql<void> PostgresKeeping::prepare() { return db_.write({expanded_sql("copy settings")}); }

Sql<CopyPlan> PostgresKeeping::plan_copies(const std::vector<Loss>& losses, bool runs_code, const std::string& unkept) {
  json::array listed;
  for (const Loss& loss : losses) listed.push_back(json_of(loss));
  const json::object request{{"losses", std::move(listed)},
                             {"is_readable", !runs_code},
                             {"found", parse_shared_json(unkept.empty() ? "[]" : unkept)},
                             {"discard", json::value_from(options_.keep.discard)}};
  const auto rows = SYZYGY_TRY(db_.query(expanded_sql("plan copies"), {json::serialize(request)}));
  const json::value answer = parse_shared_json(rows.front().front());
  CopyPlan plan{.copies = {},
                .covered = json::serialize(answer.at("covered")),
                .undeclared = json::value_to<std::vector<std::string>>(answer.at("undeclared"))};
  for (const json::value& copy : answer.at("copies").as_array()) {
    PlannedCopy& planned = plan.copies.emplace_back(planned_copy_of(copy.as_object()));
    if (copy.at("has_large_values") != true) continue;
    SYZYGY_TRY(set_request(db_, planned.request));
    SYZYGY_TRY(db_.write({shared_block("measure copy")}));
    const auto measured = SYZYGY_TRY(db_.query(kBlockResultQuery));
    planned.bytes = json::value_to<std::uint64_t>(parse_shared_json(measured.front().front()));
  }
  return plan;
}

Sql<std::optional<TakenCopy>> PostgresKeeping::take_copy(const PlannedCopy& copy, const Step& step,
                                                         const RunOptions& options) {
  json::object request = parse_shared_json(copy.request).as_object();
  request["application"] = options_.application;
  request["migration"] = step.id.value;
  request["direction"] = step.direction == Direction::kUp ? "up" : "down";
  request["seconds"] = std::chrono::ceil<std::chrono::seconds>(options_.keep.time).count();
  request["limit"] = options_.keep.bytes_max;
  SYZYGY_TRY(set_request(db_, json::serialize(request)));
  SYZYGY_TRY(db_.run(shared_block("take copy"), options));
  const auto rows = SYZYGY_TRY(db_.query(kBlockResultQuery));
  const json::value taken = parse_shared_json(rows.front().front());
  if (taken.as_object().empty()) return std::nullopt;
  return TakenCopy{json::value_to<std::string>(taken.at("name")), json::value_to<std::uint64_t>(taken.at("rows")),
                   json::value_to<std::string>(taken.at("expires_at"))};
}

Sql<void> PostgresKeeping::remove_unused_copies() {
  SYZYGY_TRY(set_request(db_, request_of(options_.application)));
  return db_.write({shared_block("remove unused copies")});
}

Query PostgresKeeping::are_whole(const std::vector<TakenCopy>& copies) const {
  json::array names;
  for (const TakenCopy& copy : copies) names.emplace_back(copy.name);
  return {expanded_sql("copies are whole"), {json::serialize(names)}};
}

Sql<void> PostgresKeeping::watch_losses() { return db_.write({expanded_sql("watch losses")}); }

Sql<void> PostgresKeeping::check_losses(const std::string& covered) {
  SYZYGY_TRY(set_request(db_, covered));
  return db_.write({shared_block("check losses")});
}

}  // namespace syzygy::db
