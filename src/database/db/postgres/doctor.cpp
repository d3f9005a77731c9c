#include "db/postgres/doctor.h"

#include <chrono>
#include <cstdlib>
#include <utility>

#include "base/join.h"
#include "base/name.h"
#include "base/postgres_support.h"
#include "db/postgres/advice.h"

namespace syzygy::db {
namespace {

constexpr std::chrono::seconds kClockMax{30};
constexpr int kFailsBelowVersion = 12;  // a later unsupported one is only noted, because pipelines test the exit code

class Diagnostics {
 public:
  Diagnostics(Driver& db, const std::string& schema) : db_(db), schema_(schema) {}

  std::vector<Finding> check_all(int server_version, bool pooled) {
    const int major = server_version / 10000;
    const std::string unsupported = ": Syzygy supports " + std::to_string(kOldestSupportedPostgres) + " and later";
    found("server version", major >= kFailsBelowVersion,
          "PostgreSQL " + std::to_string(major) + (major >= kOldestSupportedPostgres ? "" : unsupported));
    if (pooled) {
      found("pooler", false,
            "the connection goes through a pooler: non-transactional steps (CREATE INDEX CONCURRENTLY) run unfenced, "
            "and wrapped tools get no session settings",
            "set --database to the server's own address instead of the pooler's; if it keeps each session, as Neon's "
            "direct endpoint does, add keeps_session=true to the URL");
    } else {
      found("pooler", true, "none: this is a direct connection");
    }
    check_standby();
    check_replication();
    check_own_tables();
    check_schemas();
    check_role();
    check_sequences();
    check_clock();
    return std::move(findings_);
  }

 private:
  void found(std::string name, bool ok, std::string cause, std::string next = "") {
    findings_.push_back({std::move(name), ok, std::move(cause), std::move(next)});
  }

  void check_standby() {
    auto rows = db_.query("select pg_catalog.pg_is_in_recovery(), pg_catalog.current_setting('transaction_read_only')");
    if (!rows) return;
    if ((*rows)[0][0] == "t") {
      found("writable", false, "this server is a read-only standby",
            "set --database to the primary's address (or add target_session_attrs=read-write to the URL)");
    } else if ((*rows)[0][1] == "on") {
      found("writable", true,
            "sessions of this role or database are read-only by default; migrations override that, but a tool under "
            "syzygy exec must do so itself");
    } else {
      found("writable", true, "transactions may write");
    }
  }

  void check_replication() {
    const auto standbys = db_.query(
        "select coalesce(nullif(application_name, ''), 'unnamed') || coalesce(' (' || sync_state || ')', '') "
        "from pg_catalog.pg_stat_replication r where not exists (select from pg_catalog.pg_replication_slots "
        "where active_pid = r.pid and slot_type = 'logical') order by 1");
    if (standbys && !standbys->empty()) {
      found("standbys", true,
            listed(*standbys) +
                ". A query on a standby can delay a schema change there and block other queries; pass --replica URL to "
                "migrate for each standby that serves queries");
    }
    const auto publications = db_.query(
        "select pubname || case when puballtables then ' (all tables)' else '' end from pg_catalog.pg_publication "
        "order by 1");
    if (publications && !publications->empty()) {
      found("publications", true,
            listed(*publications) +
                ". Logical replication does not copy schema changes: add a column on each subscriber first. A "
                "subscriber to all tables also needs those in the schema " +
                schema_);
    }
  }

  static std::string listed(const Rows& rows) {
    std::string list;
    for (const Row& row : rows) append_item(list, ", ", ascii_excerpt(row[0], 100));
    return list;
  }

  void check_own_tables() {
    auto rows = db_.query("select current_user, pg_catalog.current_database()");
    auto ours = db_.find_own_tables(true);
    auto missing = missing_grants(db_, schema_);
    if (!rows || !ours || !missing) {
      return found("rights on the fence", false, !rows ? rows.error().message : "the privileges could not be read");
    }
    const std::string role = "role " + (*rows)[0][0];
    if (ours->schema) {
      found("rights on the fence", missing->empty(),
            role + (missing->empty() ? " may read and write the schema " : " may not write the tables of the schema ") +
                schema_,
            joined(*missing));
    } else {
      found("rights to create the fence", missing->empty(),
            role + (missing->empty() ? " may create the schema " : " may not create the schema ") + schema_ +
                (missing->empty() ? "" : " in the database " + (*rows)[0][1]),
            joined(*missing));
    }
  }

  void check_schemas() {
    auto rows = db_.query(
        "select pg_catalog.quote_ident(current_user), pg_catalog.quote_ident(pg_catalog.current_database()), "
        "coalesce(pg_catalog.quote_ident(pg_catalog.current_schema()), ''), "
        "coalesce(pg_catalog.has_schema_privilege(pg_catalog.current_schema(), 'create'), false), "
        "pg_catalog.current_setting('search_path')");
    if (!rows) return found("rights to migrate", false, rows.error().message);
    const Row& row = rows->front();
    if (row[2].empty()) {
      return found("rights to migrate", false,
                   "search_path (" + row[4] + ") has no existing schema that role " + row[0] + " may use",
                   "ALTER ROLE " + row[0] + " IN DATABASE " + row[1] +
                       " SET search_path = public   -- or CREATE SCHEMA, or GRANT USAGE ON SCHEMA");
    }
    const bool may = row[3] == "t";
    found("rights to migrate", may,
          "role " + row[0] + (may ? " may" : " may not") + " create tables in the schema " + row[2],
          may ? "" : "GRANT CREATE ON SCHEMA " + row[2] + " TO " + row[0]);
  }

  // A role owns what it creates, so an expiring role leaves tables that its successor cannot alter.
  void check_role() {
    auto rows = db_.query(
        "select pg_catalog.quote_ident(r.rolname), r.rolvaliduntil::text, coalesce((select pg_catalog.quote_ident("
        "o.rolname) from pg_catalog.pg_auth_members m join pg_catalog.pg_roles o on o.oid = m.roleid "
        "where m.member = r.oid and not o.rolsuper and o.rolname not like 'pg\\_%' order by o.rolname limit 1), '') "
        "from pg_catalog.pg_roles r where r.rolname = current_user and r.rolvaliduntil < 'infinity'");
    if (!rows || rows->empty()) return;
    const Row& row = rows->front();
    found("role", true,
          "role " + row[0] + " expires at " + row[1] +
              ", and owns the objects that it creates. Use a permanent owner instead: " +
              (row[2].empty() ? "GRANT the owner role to it, and append ?role=OWNER to the --database URL"
                              : "append ?role=" + row[2] + " to the --database URL"));
  }

  // The limit is the sequence's own or that of its column, whichever comes first. Those that the role may not read have
  // no last_value.
  void check_sequences() {
    const auto rows = db_.query(R"sql(
select s.name, floor(100 * used)::text, bound::text, a.attrelid::regclass::text, pg_catalog.quote_ident(a.attname),
       coalesce(a.atttypid in ('int2'::regtype, 'int4'::regtype), false), s.data_type <> 'int8'::regtype
from (select *, pg_catalog.format('%I.%I', schemaname, sequencename) as name from pg_catalog.pg_sequences
      where last_value is not null and not cycle) s
join pg_catalog.pg_class c on c.relname = s.sequencename and c.relkind = 'S'
join pg_catalog.pg_namespace n on n.oid = c.relnamespace and n.nspname = s.schemaname
left join pg_catalog.pg_depend d on d.classid = 'pg_catalog.pg_class'::regclass and d.objid = c.oid
  and d.refclassid = d.classid and d.deptype in ('a', 'i')
left join pg_catalog.pg_attribute a on a.attrelid = d.refobjid and a.attnum = d.refobjsubid,
lateral (select case a.atttypid when 'int2'::regtype then 32767 when 'int4'::regtype then 2147483647 end) t (width),
lateral (select case when increment_by > 0 then least(max_value, width) else greatest(min_value, -width - 1) end) b (bound),
lateral (select case when increment_by > 0 then least(start_value, greatest(min_value, 0))
                     else greatest(start_value, least(max_value, 0)) end::numeric) o (origin),
lateral (select (last_value - origin) / nullif(bound - origin, 0)) u (used)
where used >= 0.5 order by used desc, 1 limit 20)sql");
    if (!rows) return;
    if (rows->empty()) return found("sequences", true, "none that this role may read has used half of its range");
    for (const Row& row : *rows) {
      const std::string sequence = "ALTER SEQUENCE " + row[0];
      const std::string next = row[5] == "t" ? "ALTER TABLE " + row[3] + " ALTER COLUMN " + row[4] +
                                                   " TYPE bigint   -- in a new migration; syzygy split applies it "
                                                   "without blocking, and widens the sequence"
                                             : sequence + (row[6] == "t" ? " AS bigint" : "") +
                                                   (row[2].starts_with('-') ? " NO MINVALUE" : " NO MAXVALUE");
      found("sequence " + ascii_excerpt(row[0], 200), false,
            "it has used " + row[1] + "% of its range, and inserts fail after " + row[2], next);
    }
  }

  void check_clock() {
    const auto before = std::chrono::system_clock::now();
    auto clock = db_.query("select (extract(epoch from pg_catalog.clock_timestamp()) * 1000)::bigint");
    if (!clock) return;
    const auto ours = std::chrono::duration_cast<Duration>(before.time_since_epoch());
    const Duration off{std::llabs(std::atoll((*clock)[0][0].c_str()) - ours.count())};
    const bool ok = off < kClockMax;
    found("server clock", ok,
          "the server's clock and this machine's differ by " + std::to_string(off.count()) + " ms" +
              (ok ? "" : ": the history uses the server's clock, so its times will look wrong here"),
          ok ? "" : "timedatectl status   # here, and on the server");
  }

  Driver& db_;
  const std::string& schema_;
  std::vector<Finding> findings_;
};

}  // namespace

std::vector<Finding> diagnose_postgres(Driver& db, const std::string& schema, int server_version, bool pooled) {
  return Diagnostics(db, schema).check_all(server_version, pooled);
}

}  // namespace syzygy::db
