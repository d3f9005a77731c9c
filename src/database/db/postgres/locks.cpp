#include "db/postgres/locks.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cstdlib>
#include <set>
#include <string_view>

#include "base/join.h"
#include "base/name.h"
#include "db/postgres/dependents.h"
#include "db/postgres/keeping.h"
#include "db/postgres/transactions.h"
#include "db/quote.h"
#include "db/shared_sql.h"

namespace syzygy::db {
namespace {

// A vacuum that has not yielded is asked again after this, in case the server was only overloaded.
constexpr Duration kInterruptAgain{30'000};

constexpr migration::LockMode kAllModes[] = {
    migration::LockMode::kAccessShare,  migration::LockMode::kRowShare,
    migration::LockMode::kRowExclusive, migration::LockMode::kShareUpdateExclusive,
    migration::LockMode::kShare,        migration::LockMode::kShareRowExclusive,
    migration::LockMode::kExclusive,    migration::LockMode::kAccessExclusive,
};

std::string_view name_in_pg_locks(migration::LockMode mode) {
  switch (mode) {
    case migration::LockMode::kAccessShare:
      return "AccessShareLock";
    case migration::LockMode::kRowShare:
      return "RowShareLock";
    case migration::LockMode::kRowExclusive:
      return "RowExclusiveLock";
    case migration::LockMode::kShareUpdateExclusive:
      return "ShareUpdateExclusiveLock";
    case migration::LockMode::kShare:
      return "ShareLock";
    case migration::LockMode::kShareRowExclusive:
      return "ShareRowExclusiveLock";
    case migration::LockMode::kExclusive:
      return "ExclusiveLock";
    case migration::LockMode::kAccessExclusive:
    case migration::LockMode::kNone:
      break;
  }
  return "AccessExclusiveLock";
}

// PostgreSQL's conflict table: each mode conflicts with all modes from a certain strength on, except that SHARE does
// not conflict with itself.
bool conflict(migration::LockMode wanted, migration::LockMode held) {
  switch (wanted) {
    case migration::LockMode::kAccessShare:
      return held == migration::LockMode::kAccessExclusive;
    case migration::LockMode::kShareUpdateExclusive:
      return held >= migration::LockMode::kShareUpdateExclusive;
    case migration::LockMode::kShare:
      return held >= migration::LockMode::kRowExclusive && held != migration::LockMode::kShare;
    case migration::LockMode::kShareRowExclusive:
      return held >= migration::LockMode::kRowExclusive;
    case migration::LockMode::kExclusive:
      return held >= migration::LockMode::kRowShare;
    case migration::LockMode::kAccessExclusive:
      return held >= migration::LockMode::kAccessShare;
    default:
      return false;
  }
}

std::string conflicting(migration::LockMode wanted) {
  std::string names;
  for (const migration::LockMode held : kAllModes) {
    if (conflict(wanted, held)) append_item(names, ",", name_in_pg_locks(held));
  }
  return names;
}

std::string_view word(migration::TableLock::Partners partners) {
  switch (partners) {
    case migration::TableLock::Partners::kNone:
      return "none";
    case migration::TableLock::Partners::kAll:
      return "all";
    case migration::TableLock::Partners::kReferencing:
      return "referencing";
    case migration::TableLock::Partners::kOfConstraint:
      return "constraint";
    case migration::TableLock::Partners::kOfColumn:
      return "column";
  }
  return "none";
}

// Defines `found`: the existing tables that the locks apply to, with their partitions and the tables at the other end
// of foreign keys. An index stands for its table. `depth` orders parents before partitions. The planner overestimates a
// recursive query, so a join with pg_class or pg_inherits would read all of it; OFFSET 0 keeps a lookup for each row.
constexpr std::string_view kFound = R"(with recursive wanted as (
  select coalesce((select indrelid from pg_catalog.pg_index where indexrelid = w.relation), w.relation) as oid, w.*
  from ({}) w (n, relation, mode, partners, part, partitions, default_one, certain, certain_below, certain_partners)
  where w.relation is not null),
tree (n, oid, mode, partitions, certain, certain_below, depth) as (
  (select n, oid, mode, partitions, certain, certain_below, 0 from wanted
  union all select n, case when c.conrelid = w.oid then c.confrelid else c.conrelid end, mode, true, certain_partners, false, 1
  from wanted w join pg_catalog.pg_constraint c on {}
  union all select n, p.partdefid, {}, true, false, false, 1
  from wanted w join pg_catalog.pg_partitioned_table p on p.partrelid = w.oid and p.partdefid <> 0 where default_one)
  union select n, h.inhrelid, mode, true, certain_below and c.relispartition, certain_below, depth + 1
  from tree t cross join lateral (select inhrelid from pg_catalog.pg_inherits where inhparent = t.oid offset 0) h
  cross join lateral (select relispartition from pg_catalog.pg_class where oid = h.inhrelid offset 0) c
  where partitions),
found as (
  select n, t.oid, pg_catalog.max(mode) as mode, pg_catalog.bool_or(certain and c.relkind in ('r', 'p')) as certain,
    pg_catalog.bool_or(c.relkind in ('r', 'p')) as lockable, pg_catalog.min(depth) as depth
  from tree t cross join lateral (select relkind from pg_catalog.pg_class where oid = t.oid offset 0) c
  group by n, t.oid)
)";

// Continues a WITH clause that has defined `found`.
constexpr std::string_view kHolders = R"(,
tables (oid, conflicts) as (select oid, conflicts from found join (values {}) m (mode, conflicts) using (mode)),
locks as (select * from pg_catalog.pg_locks)
select l.virtualtransaction, coalesce(l.pid, 0), coalesce(a.application_name, ''), coalesce(a.state, ''),
  coalesce(extract(epoch from pg_catalog.clock_timestamp() - coalesce(a.xact_start, p.prepared))::bigint::text, ''),
  t.oid::pg_catalog.regclass::text, coalesce(p.gid, ''), {}
{})";

// Times are in milliseconds, and three settings carry the state from one block to the next.
//
// A waiting session checks for a deadlock once, after deadlock_timeout, and is aborted if it finds one. So while this
// transaction holds a lock, it waits for another only until half of that time after `clear`, the last moment at which
// no session waited for it.
//
// It never waits to upgrade a lock that blocks writes: the server would at once abort a session that has read the table
// and then writes it. The next attempt takes the stronger lock first.
//
// A table that this role may not LOCK, or that an earlier statement has dropped, is left to the statement.
constexpr std::string_view kAcquire = R"(declare
  own text := pg_catalog.current_setting('lock_timeout');
  budget float8 := {budget};
  spent float8 := coalesce(nullif(pg_catalog.current_setting('syzygy.lock_spent', true), ''), '0');
  clear float8 := coalesce(nullif(pg_catalog.current_setting('syzygy.lock_clear', true), '')::float8,
                           extract(epoch from pg_catalog.now()) * 1000);
  safe float8 := extract(epoch from pg_catalog.current_setting('deadlock_timeout')::interval) * 500;
  holds boolean := {holds};
  readable pg_catalog.oid[] := nullif(pg_catalog.current_setting('syzygy.lock_readable', true), '');
  asked float8;
  allowed float8;
  relation pg_catalog.oid;
begin
  foreach relation in array '{{{tables}}}'::pg_catalog.oid[] loop
    continue when not exists (select from pg_catalog.pg_class where oid = relation
      and pg_catalog.has_table_privilege(oid, 'update, delete, truncate') and pg_catalog.has_schema_privilege(relnamespace, 'usage'));
    asked := extract(epoch from pg_catalog.clock_timestamp()) * 1000;
    if not holds then
      clear := asked;
    elsif asked - clear > safe / 2 then
      if not ({blocks_others}) then
        clear := asked;
      end if;
    end if;
    allowed := least(budget - spent, case when holds then clear + safe - asked end, case when relation = any (readable) then 0 end);
    perform pg_catalog.set_config('lock_timeout', greatest(1, allowed)::int::text, true);
    execute pg_catalog.format('lock table only %s in {mode} mode %s', relation::pg_catalog.regclass,
                              case when allowed < 1 then 'nowait' end);
    spent := spent + pg_catalog.floor(extract(epoch from pg_catalog.clock_timestamp()) * 1000 - asked);
    holds := true;
  end loop;
  if {permits_reads} then
    perform pg_catalog.set_config('syzygy.lock_readable', (readable || '{{{tables}}}'::pg_catalog.oid[])::text, true);
  end if;
  perform pg_catalog.set_config('lock_timeout', own, true), pg_catalog.set_config('syzygy.lock_spent', spent::text, true),
    pg_catalog.set_config('syzygy.lock_clear', clear::bigint::text, true);
end)";

// The columns of `w` in kFound. `relation` is an expression.
std::string wanted_row(std::size_t n, const std::string& relation, const migration::TableLock& lock) {
  return fmt::format("{}, {}::pg_catalog.oid, {}, '{}'::text, {}::text, {}, {}, {}, {}, {}", n, relation,
                     static_cast<int>(lock.with_indexes ? migration::LockMode::kAccessExclusive : lock.mode),
                     word(lock.partners), quoted_literal(lock.part), lock.with_partitions, lock.with_default_one,
                     lock.certain.table, lock.certain.partitions, lock.certain.partners);
}

std::string holders_in_found() {
  std::vector<std::string> modes;
  for (const migration::LockMode mode : kAllModes) {
    modes.push_back(fmt::format("({}, '{{{}}}'::text[])", static_cast<int>(mode), conflicting(mode)));
  }
  return fmt::format(kHolders, fmt::join(modes, ", "), shared_sql("is autovacuum"), shared_sql("conflicting locks"));
}

}  // namespace

bool conflict_in_pg_locks(std::string_view one, std::string_view other) {
  migration::LockMode modes[2] = {migration::LockMode::kNone, migration::LockMode::kNone};
  for (const migration::LockMode mode : kAllModes) {
    if (name_in_pg_locks(mode) == one) modes[0] = mode;
    if (name_in_pg_locks(mode) == other) modes[1] = mode;
  }
  return conflict(modes[0], modes[1]) || conflict(modes[1], modes[0]);
}

Blocker postgres_blocker(const Row& row) {
  Blocker blocker;
  blocker.pid = std::atoi(row[0].c_str());
  blocker.session = "session " + row[0] + " (" + (row[1].empty() ? "no application_name" : ascii_excerpt(row[1], 63)) +
                    (row[2].empty() ? "" : ", " + row[2]) + (row[3].empty() ? "" : ", for " + row[3] + " s") + ")";
  return blocker;
}

Blocker autovacuum_blocker(const std::string& pid, bool prevents_wraparound) {
  return postgres_blocker({pid, "autovacuum", prevents_wraparound ? "to prevent wraparound" : "", ""});
}

void PostgresLocks::append_holders(const Rows& rows, std::vector<LockHolder>& holders) const {
  std::set<std::string> seen;
  for (const LockHolder& holder : holders) seen.insert(holder.transaction);
  for (const Row& row : rows) {
    if (!seen.insert(row[0]).second) continue;
    LockHolder holder;
    holder.transaction = row[0];
    holder.table = ascii_excerpt(row[5], 130);
    if (row[1] == "0") {
      holder.blocker.session = "the prepared transaction " + ascii_excerpt(row[6], 200) +
                               (row[4].empty() ? "" : " (for " + row[4] + " s)") +
                               ", which needs COMMIT PREPARED or ROLLBACK PREPARED";
    } else if (row[7] == "t") {
      // An ordinary role cannot see why a worker runs, but only one that prevents wraparound refuses to yield.
      const auto asked = interrupted_.find(holder.transaction);
      holder.prevents_wraparound = asked != interrupted_.end();
      holder.cancellable = !holder.prevents_wraparound || since(asked->second) >= kInterruptAgain;
      holder.blocker = autovacuum_blocker(row[1], holder.prevents_wraparound);
    } else {
      holder.blocker = postgres_blocker({row[1], row[2], row[3], row[4]});
    }
    holders.push_back(std::move(holder));
  }
}

Sql<LockSurvey> PostgresLocks::survey(const LockRequest& request) {
  std::vector<Query> queries;
  std::vector<std::size_t> found_at;  // in `queries`; the holders follow each
  std::size_t settings = 0;
  for (std::size_t n = 0; n < request.wanted.size();) {
    for (; settings < request.wanted[n].settings; ++settings) queries.push_back({request.settings[settings]});
    std::vector<std::string> values;
    std::vector<std::string> selects;
    for (; n < request.wanted.size() && request.wanted[n].settings == settings; ++n) {
      const migration::TableLock& lock = request.wanted[n].lock;
      if (!lock.on_dependents) {
        values.push_back(
            "(" + wanted_row(n, "pg_catalog.to_regclass(" + quoted_literal(quoted_name(lock.table)) + ")", lock) + ")");
      } else {
        selects.push_back("select " + wanted_row(n, "oid", lock) + " from (" + dependents_query(lock) + ") dependents");
      }
    }
    if (!values.empty()) selects.push_back(fmt::format("values {}", fmt::join(values, ", ")));
    const std::string found = fmt::format(kFound, fmt::join(selects, " union all "), shared_sql("partner keys"),
                                          static_cast<int>(migration::LockMode::kAccessExclusive));
    found_at.push_back(queries.size());
    queries.push_back({found + "select n, oid, mode, certain, lockable from found order by n, depth, oid"});
    queries.push_back({found + holders_in_found()});
  }

  SYZYGY_TRY(db_.begin_read());
  SYZYGY_TRY(db_.write({"set local jit = off"}));  // the planner overestimates a recursive query
  const auto all = SYZYGY_TRY(db_.query_and_roll_back(std::move(queries)));  // which undoes the settings
  LockSurvey survey;
  for (const std::size_t at : found_at) {
    for (const Row& row : all[at]) {
      survey.found.push_back({std::strtoull(row[0].c_str(), nullptr, 10), row[1],
                              static_cast<migration::LockMode>(std::atoi(row[2].c_str())), row[3] == "t",
                              row[4] == "t"});
    }
    append_holders(all[at + 1], survey.holders);
  }
  return survey;
}

Sql<std::vector<LockHolder>> PostgresLocks::holders(const std::vector<FoundLock>& locks) {
  std::vector<LockHolder> holders;
  if (locks.empty()) return holders;
  std::vector<std::string> values;
  for (const FoundLock& lock : locks) {
    values.push_back(fmt::format("({}::pg_catalog.oid, {})", lock.table, static_cast<int>(lock.mode)));
  }
  const auto rows = SYZYGY_TRY(
      db_.query(fmt::format("with found (oid, mode) as (values {}) {}", fmt::join(values, ", "), holders_in_found())));
  append_holders(rows, holders);
  return holders;
}

Sql<std::optional<Blocker>> PostgresLocks::holder_of(const migration::Analysis& analysis) {
  std::string names;
  for (const migration::Action& action : analysis.actions) {
    for (const migration::ObjectName* object : {&action.object, &action.on}) {
      if (!object->name.empty()) append_item(names, "\n", quoted_name(*object));
    }
  }
  if (names.empty()) return std::nullopt;
  auto rows = SYZYGY_TRY(db_.query(
      "select l.pid, coalesce(a.application_name, ''), coalesce(a.state, ''), "
      "coalesce(extract(epoch from pg_catalog.clock_timestamp() - a.xact_start)::bigint::text, ''), "
      "l.virtualtransaction, " +
          shared_sql("is autovacuum") +
          " from pg_catalog.pg_locks l join pg_catalog.pg_stat_activity a on a.pid = l.pid "
          "where l.locktype = 'relation' and l.granted and l.pid <> pg_catalog.pg_backend_pid() and l.relation in "
          "(select pg_catalog.to_regclass(name) from pg_catalog.unnest(pg_catalog.string_to_array($1, E'\\n')) name) "
          "order by a.xact_start limit 1",
      {names}));
  if (rows.empty()) return std::nullopt;
  const Row& row = rows.front();
  return row[5] == "t" ? autovacuum_blocker(row[0], interrupted_.contains(row[4])) : postgres_blocker(row);
}

Sql<Duration> PostgresLocks::interrupt_autovacuum(const std::vector<FoundLock>& tables,
                                                  const std::vector<LockHolder>& workers, const std::stop_token& stop) {
  std::set<std::string> oids;
  for (const FoundLock& found : tables) {
    if (conflict(found.mode, migration::LockMode::kShareUpdateExclusive)) oids.insert(found.table);
  }
  const auto interrupt = [&]() -> Sql<Rows> {
    SYZYGY_TRY(db_.begin_write());
    SYZYGY_TRY(set_request(db_, fmt::format(R"({{"relations": [{}]}})", fmt::join(oids, ", "))));
    RunOptions options;
    options.stop = stop;
    SYZYGY_TRY(db_.run(shared_block("interrupt autovacuum"), options));
    return db_.query(kBlockResultQuery);
  };
  const auto answer = interrupt();
  db_.rollback();
  if (!answer) return std::unexpected(answer.error());
  for (const LockHolder& worker : workers) interrupted_[worker.transaction] = Steady::now();
  return Duration{std::strtoll(answer->front().front().c_str(), nullptr, 10)};
}

Sql<void> PostgresLocks::acquire(const std::vector<FoundLock>& tables, const LockBudget& budget, const Origin& origin) {
  if (tables.empty()) return {};
  std::vector<std::string> oids;
  for (const FoundLock& found : tables) oids.push_back(found.table);
  const std::string total =
      budget.wait.count() == 0
          ? "coalesce(nullif(extract(epoch from own::interval) * 1000, 0), 2147483647)"
          : fmt::format(
                "case when pg_catalog.clock_timestamp() - pg_catalog.now() < interval '{1} ms' then {0} else {1} end",
                budget.wait.count(), budget.after_work.count());
  return db_.defer(
      as_do_block(fmt::format(kAcquire, fmt::arg("budget", total), fmt::arg("holds", budget.holds_locks),
                              fmt::arg("blocks_others", shared_sql("blocks others")),
                              fmt::arg("tables", fmt::format("{}", fmt::join(oids, ","))),
                              fmt::arg("permits_reads", tables.front().mode != migration::LockMode::kAccessExclusive),
                              fmt::arg("mode", to_string(tables.front().mode)))),
      origin);
}

Sql<void> PostgresLocks::limit_lock_wait(Duration max) {
  return db_.defer("set local lock_timeout = " + std::to_string(max.count()), {Origin::Part::kBegin});
}

}  // namespace syzygy::db
