#include "workflow/tenants/lead_table.h"

#include <cstdlib>

#include "db/backfilling.h"
#include "history/ledger.h"

namespace syzygy::workflow {
namespace {

// `after_seq` is the last row of the lead's history at the time of the announcement.
constexpr const char* kLeadLayout = R"(create table if not exists {schema}lead (
  application text primary key,
  step text not null default '',
  key text not null default '',
  direction text not null default '',
  content text not null default '',
  is_final boolean not null default false,
  after_seq bigint not null default 0,
  directory_index text not null default '',
  directory text not null default ''))";

}  // namespace

db::Sql<bool> LeadTable::exists() { return db_.has_table(db_.table("lead")); }

std::string LeadTable::last_change() const {
  // Without "+ 0", the server would search all tenants' rows backwards by their primary key.
  return "(select coalesce(max(seq + 0), 0) from " + db_.table("history") + " where application = $1)";
}

db::Sql<LeadPosition> LeadTable::position() {
  LeadPosition position;
  // The announcement comes first. If it has lapsed, the revision then includes the reason.
  if (SYZYGY_TRY(exists())) {
    const db::Rows announced = SYZYGY_TRY(db_.query(
        "select step, direction, content, is_final from " + db_.table("lead") +
            " l where application = $1 and step <> '' and not exists (select from " + db_.table("history") +
            " h where h.application = $1 and h.seq + 0 > l.after_seq and (h.direction = 'down' or h.key = l.key))",
        {application_}));
    for (const db::Row& row : announced) {
      const Direction direction = row[1] == "down" ? Direction::kDown : Direction::kUp;
      position.announced = Announcement{{StepId{row[0]}, direction, Stage::kPreDeploy, row[2], true}, row[3] == "t"};
    }
  }
  const db::Rows fence = SYZYGY_TRY(
      db_.query("select token, incarnation, " + last_change() +
                    ", (select pg_catalog.string_agg(key || incarnation, ' ' order by key) from " + db_.table("begun") +
                    " where application = $1) from " + db_.table("fence") + " where application = $1",
                {application_}));
  for (const db::Row& row : fence) {
    position.token = Token{std::strtoull(row[0].c_str(), nullptr, 10)};
    position.incarnation = IncarnationId{row[1]};
    position.revision = row[2] + " " + row[3];
  }
  return position;
}

db::Sql<std::string> LeadTable::read_column(const std::string& name) {
  if (!SYZYGY_TRY(exists())) return "";
  db::Rows rows = SYZYGY_TRY(
      db_.query("select " + name + " from " + db_.table("lead") + " where application = $1", {application_}));
  return rows.empty() ? std::string() : std::move(rows[0][0]);
}

db::Sql<void> LeadTable::prepare() {
  if (!SYZYGY_TRY(exists())) {
    if (!SYZYGY_TRY(db_.lock_for_prepare())) {
      return std::unexpected(
          db::SqlError{db::SqlError::Kind::kLockTimeout, "another process is creating Syzygy's tables", "", 0});
    }
    SYZYGY_TRY(db_.write({db_.ddl(kLeadLayout)}));
    SYZYGY_TRY(db_.backfilling().copy_privileges(db_.table("begun"), db_.table("lead")));
  }
  return db_.write(
      {"insert into " + db_.table("lead") + " (application) values ($1) on conflict do nothing", {application_}});
}

db::Sql<void> LeadTable::write_announcement(const std::optional<Announcement>& announced) {
  const auto [step, is_final] = announced.value_or(Announcement{});
  return db_.write({"update " + db_.table("lead") +
                        " set step = $2, key = $3, direction = $4, content = $5, is_final = $6, after_seq = " +
                        last_change() + " where application = $1",
                    {application_, step.id.value, history::step_key(step.id), std::string(to_string(step.direction)),
                     step.content, is_final ? "true" : "false"}});
}

db::Sql<void> LeadTable::write_directory(const std::string& index, const std::string& directory,
                                         const std::optional<std::string>& replaced_index) {
  db::Query update{"update " + db_.table("lead") + " set directory_index = $2, directory = $3 where application = $1",
                   {application_, index, directory}};
  if (replaced_index) {
    update.sql += " and directory_index = $4";
    update.params.push_back(*replaced_index);
  }
  return db_.write(update);
}

}  // namespace syzygy::workflow
