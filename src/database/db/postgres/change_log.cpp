#include "db/change_log.h"

#include <array>
#include <boost/json.hpp>
#include <chrono>
#include <utility>

#include "db/postgres/keeping.h"
#include "db/postgres/shared_json.h"
#include "db/quote.h"
#include "db/shared_sql.h"

namespace syzygy::db {
namespace {

namespace json = boost::json;

constexpr std::string_view kStateDiscarded = "SY006";
constexpr std::string_view kQueuedOptions = "'syzygy.keep_changed'";

std::string member_text(const json::value& object, const char* key) {
  const json::value* const member = object.as_object().if_contains(key);
  return member != nullptr && member->is_string() ? json::value_to<std::string>(*member) : "";
}

json::value null_if_empty(const std::string& text) { return text.empty() ? json::value() : json::value_from(text); }

ChangedTable changed_table_of(const json::value& table) {
  return {member_text(table, "relation"),
          {migration::ObjectKind::kTable, member_text(table, "schema"), member_text(table, "name")}};
}

std::vector<ChangedTable> changed_tables_of(const json::value& listed) {
  std::vector<ChangedTable> tables;
  if (!listed.is_array()) return tables;
  for (const json::value& table : listed.as_array()) tables.push_back(changed_table_of(table));
  return tables;
}

json::array fresh_as_json(const std::vector<FreshColumn>& columns) {
  json::array listed;
  for (const FreshColumn& fresh : columns)
    listed.push_back(json::object{{"table", fresh.table}, {"column", fresh.column}});
  return listed;
}

const char* excuse_for(const SqlError& error) {
  if (error.state == kStateDiscarded) return "discarded";
  if (error.kind == SqlError::Kind::kLockTimeout) return "lock";
  return error.kind == SqlError::Kind::kPermissionDenied ? "privilege" : "refused";
}

std::vector<ChangeGap> change_gaps_of(const json::value& listed) {
  std::vector<ChangeGap> gaps;
  for (const json::value& entry : listed.as_array()) {
    ChangeGap& gap = gaps.emplace_back(ChangeGap{member_text(entry, "table"), member_text(entry, "reason")});
    const std::string cause = member_text(entry, "cause");
    if (cause == "lock") gap.cause = ChangeGap::Cause::kLock;
    if (cause == "limit") gap.cause = ChangeGap::Cause::kLimit;
  }
  return gaps;
}

std::vector<KeepingTrigger> keeping_triggers_of(const json::value& listed) {
  std::vector<KeepingTrigger> triggers;
  for (const json::value& trigger : listed.as_array())
    triggers.push_back({changed_table_of(trigger), member_text(trigger, "trigger"), trigger.at("may_drop").as_bool()});
  return triggers;
}

std::vector<OpenChangeLog> open_logs_of(const json::value& listed) {
  std::vector<OpenChangeLog> logs;
  for (const json::value& entry : listed.as_array()) {
    OpenChangeLog& log = logs.emplace_back();
    log.name = member_text(entry, "log");
    log.step.id = StepId{member_text(entry, "migration")};
    log.step.direction = member_text(entry, "direction") == "up" ? Direction::kUp : Direction::kDown;
    log.is_in_use = entry.at("is_in_use").as_bool();
  }
  return logs;
}

Query shared_query(const std::string& name, const json::object& request) {
  return {expanded_sql(name), {json::serialize(request)}};
}

Query triggers_query(const std::string& log, const TargetOptions& options) {
  return shared_query("keeping triggers",
                      json::object{{"log", null_if_empty(log)}, {"replicas", options.replicas.size()}});
}

// Rolls the transaction back.
Sql<json::value> answer_of_query(Connection& db, const Query& query) {
  SYZYGY_TRY(db.write({"set local jit = off"}));
  const auto all = SYZYGY_TRY(db.query_and_roll_back({query}));
  return parse_shared_json(all.front().front().front());
}

Sql<void> queue_block(Connection& db, const std::string& name, const json::object& request) {
  SYZYGY_TRY(set_request(db, json::serialize(request)));
  return db.write({shared_block(name)});
}

Sql<json::value> answer_of_block(Connection& db, const std::string& name, const json::object& request) {
  SYZYGY_TRY(queue_block(db, name, request));
  const Rows rows = SYZYGY_TRY(db.query(kBlockResultQuery));
  return parse_shared_json(rows.front().front());
}

}  // namespace

Sql<ChangeForecast> ChangeLog::forecast(const std::set<TableWrite>& writes, const std::vector<std::string>& code) {
  json::array listed;
  for (const TableWrite& write : writes) {
    listed.push_back(json::object{
        {"table", write.table}, {"event", std::string(write.event)}, {"columns", json::value_from(write.columns)}});
  }
  const json::object request{
      {"writes", std::move(listed)}, {"code", json::value_from(code)}, {"schema", options_.schema}};
  const json::value answer = SYZYGY_TRY(answer_of_query(db_, shared_query("forecast changes", request)));
  return ChangeForecast{changed_tables_of(answer.at("tables")), answer.at("runs_code").as_bool()};
}

std::vector<ChangedTable> ChangeLog::tables_in(const std::string& unkept) {
  return changed_tables_of(parse_shared_json(unkept));
}

RefusedGaps ChangeLog::gaps_in(const std::string& unkept) {
  const json::value detail = parse_shared_json(unkept);
  if (!detail.is_object()) return {};
  return {change_gaps_of(detail.at("gaps")), json::value_to<std::uint64_t>(detail.at("bytes"))};
}

Sql<std::string> ChangeLog::open(const Step& step, const ChangeOptions& keep, bool resumes,
                                 const std::vector<ChangedTable>& tables) {
  json::array relations;
  for (const ChangedTable& table : tables) relations.emplace_back(table.oid);
  const json::object request{{"application", options_.application},
                             {"migration", step.id.value},
                             {"direction", step.direction == Direction::kUp ? "up" : "down"},
                             {"seconds", std::chrono::ceil<std::chrono::seconds>(keep.time).count()},
                             {"limit", keep.bytes_max},
                             {"resume", resumes},
                             {"relations", std::move(relations)}};
  const json::value answer = SYZYGY_TRY(answer_of_block(db_, "open change log", request));
  return member_text(answer, "log");
}

Sql<void> ChangeLog::note_reads(const std::string& log, const std::vector<std::string_view>& statements) {
  constexpr std::size_t kTextBytesMax = 256 << 10;  // without the note, a restore judges by the values alone
  json::array texts;
  for (std::size_t bytes = 0; const std::string_view text : statements) {
    bytes += text.size();
    if (bytes > kTextBytesMax) return {};
    texts.emplace_back(json::string_view(text.data(), text.size()));
  }
  return queue_block(db_, "note reads", json::object{{"log", log}, {"statements", texts}});
}

Sql<void> ChangeLog::prepare(const std::string& log, const ChangedTable& table, const std::vector<FreshColumn>& fresh) {
  return queue_block(db_, "prepare trigger",
                     json::object{{"log", log},
                                  {"relation", table.oid},
                                  {"fresh", fresh_as_json(fresh)},
                                  {"discard", json::value_from(options_.keep.discard)}});
}

Sql<void> ChangeLog::arm(const std::string& log, const ChangedTable& table) {
  return queue_block(db_, "add trigger", json::object{{"log", log}, {"relation", table.oid}});
}

Sql<void> ChangeLog::watch(ChangeWatch::Phase phase, const ChangeWatch& watched) {
  static constexpr std::array kPhaseNames{"begin", "checkpoint", "end"};
  json::object excused;
  for (const auto& [oid, error] : watched.excused) excused[oid] = excuse_for(error);
  json::object request{{"phase", kPhaseNames.at(std::to_underlying(phase))},
                       {"log", null_if_empty(watched.log)},
                       {"schema", options_.schema},
                       {"excused", std::move(excused)},
                       {"require", watched.refuses_gaps},
                       {"may_rerun", watched.may_rerun},
                       {"is_batch", watched.is_batch}};
  if (watched.sample) request["sample"] = {{"scale", watched.sample->scale}, {"limit", watched.sample->bytes_max}};
  if (watched.log.empty()) return queue_block(db_, "watch changes", request);
  SYZYGY_TRY(set_request(db_, json::serialize(request)));
  return db_.write({"select " + std::string(kDroppedSchema) + "." + quoted_identifier(watched.log + "_watch") + "()"});
}

Sql<void> ChangeLog::record_gaps(const std::string& log, const std::vector<ChangeGap>& gaps) {
  json::array listed;
  for (const ChangeGap& gap : gaps) {
    json::object entry{{"reason", gap.reason}};
    if (!gap.table.empty()) entry["table"] = gap.table;
    listed.push_back(std::move(entry));
  }
  return queue_block(db_, "record gaps", json::object{{"log", log}, {"gaps", std::move(listed)}});
}

Sql<std::vector<KeepingTrigger>> ChangeLog::triggers_of(const std::string& log) {
  const json::value answer = SYZYGY_TRY(answer_of_query(db_, triggers_query(log, options_)));
  return keeping_triggers_of(answer);
}

Sql<void> ChangeLog::disarm(const KeepingTrigger& trigger, bool drops) {
  return queue_block(db_, "disarm table",
                     json::object{{"relation", trigger.table.oid}, {"trigger", trigger.name}, {"drop", drops}});
}

Sql<void> ChangeLog::drop_idle_triggers() { return db_.write({shared_block("drop idle triggers")}); }

Sql<KeptChanges> ChangeLog::close(const std::string& log, bool is_finished) {
  const json::object request{{"log", log}, {"finished", is_finished}};
  const json::value answer = SYZYGY_TRY(answer_of_block(db_, "close change log", request));
  KeptChanges kept;
  if (answer.as_object().empty()) return kept;
  kept.rows = json::value_to<std::uint64_t>(answer.at("rows"));
  kept.tables = json::value_to<std::vector<std::string>>(answer.at("tables"));
  kept.expires = member_text(answer, "expires_at");
  kept.gaps = change_gaps_of(answer.at("gaps"));
  return kept;
}

Sql<Leftovers> ChangeLog::leftovers() {
  SYZYGY_TRY(db_.write({"set local jit = off"}));
  SYZYGY_TRY(set_request(db_, request_of(options_.application)));
  const Query logs = shared_query("open change logs", json::object{{"application", options_.application}});
  const Query copies{"select /* syzygy */ exists " + expanded_sql("likely own copies") + ", exists " +
                     expanded_sql("expired copies")};
  const auto all = SYZYGY_TRY(
      db_.query_and_roll_back({logs, triggers_query("", options_), Query{expanded_sql("copy settings")}, copies}));
  return Leftovers{.open_logs = open_logs_of(parse_shared_json(all[0][0][0])),
                   .idle_triggers = keeping_triggers_of(parse_shared_json(all[1][0][0])),
                   .has_copies = all[3][0][0] == "t",
                   .has_expired_copies = all[3][0][1] == "t"};
}

Sql<void> ChangeLog::review_readers() {
  return queue_block(db_, "review readers", json::object{{"application", options_.application}});
}

// The last value of a setting applies, so an edited backfill replaces what it was queued with.
std::string with_change_options(std::string settings, const ChangeOptions& keep) {
  const bool is_off = keep.mode == KeepChanged::kOff;
  if (is_off && !settings.contains(kQueuedOptions)) return settings;
  const json::object stored{{"require", keep.mode == KeepChanged::kRequire},
                            {"milliseconds", keep.time.count()},
                            {"limit", keep.bytes_max},
                            {"fresh", fresh_as_json(keep.fresh)}};
  return settings + ", pg_catalog.set_config(" + std::string(kQueuedOptions) + ", " +
         quoted_literal(is_off ? "" : json::serialize(stored)) + ", true)";
}

Sql<ChangeOptions> change_options_in(Connection& db, const std::string& settings) {
  ChangeOptions keep;
  if (!settings.contains(kQueuedOptions)) return keep;
  const std::vector<Query> queries{Query{settings},
                                   Query{"select pg_catalog.current_setting(" + std::string(kQueuedOptions) + ")"}};
  const auto rows = SYZYGY_TRY(db.query_all(queries));
  const json::value stored = parse_shared_json(rows.back().front().front());
  if (!stored.is_object()) return keep;
  keep.mode = stored.at("require").as_bool() ? KeepChanged::kRequire : KeepChanged::kTry;
  keep.time = Duration{json::value_to<Duration::rep>(stored.at("milliseconds"))};
  keep.bytes_max = json::value_to<std::uint64_t>(stored.at("limit"));
  for (const json::value& fresh : stored.at("fresh").as_array())
    keep.fresh.push_back({member_text(fresh, "table"), member_text(fresh, "column")});
  return keep;
}

}  // namespace syzygy::db
