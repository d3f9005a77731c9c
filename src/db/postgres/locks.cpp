#include "db/postgres/locks.h"

#include <cstdlib>
#include <string_view>

#include "base/name.h"
#include "db/quote.h"

namespace syzygy::migration {
namespace {

constexpr LockMode kAllModes[] = {
    LockMode::kAccessShare, LockMode::kRowShare,          LockMode::kRowExclusive, LockMode::kShareUpdateExclusive,
    LockMode::kShare,       LockMode::kShareRowExclusive, LockMode::kExclusive,    LockMode::kAccessExclusive,
};

std::string_view name_in_pg_locks(LockMode mode) {
  switch (mode) {
    case LockMode::kAccessShare:
      return "AccessShareLock";
    case LockMode::kRowShare:
      return "RowShareLock";
    case LockMode::kRowExclusive:
      return "RowExclusiveLock";
    case LockMode::kShareUpdateExclusive:
      return "ShareUpdateExclusiveLock";
    case LockMode::kShare:
      return "ShareLock";
    case LockMode::kShareRowExclusive:
      return "ShareRowExclusiveLock";
    case LockMode::kExclusive:
      return "ExclusiveLock";
    case LockMode::kAccessExclusive:
    case LockMode::kNone:
      break;
  }
  return "AccessExclusiveLock";
}

// PostgreSQL's table of conflicts: each mode conflicts with all from a certain one on; Share
// alone lets itself through.
bool conflict(LockMode wanted, LockMode held) {
  switch (wanted) {
    case LockMode::kShareUpdateExclusive:
      return held >= LockMode::kShareUpdateExclusive;
    case LockMode::kShare:
      return held >= LockMode::kRowExclusive && held != LockMode::kShare;
    case LockMode::kShareRowExclusive:
      return held >= LockMode::kRowExclusive;
    case LockMode::kExclusive:
      return held >= LockMode::kRowShare;
    case LockMode::kAccessExclusive:
      return held >= LockMode::kAccessShare;
    default:
      return false;
  }
}

std::string conflicting(LockMode wanted) {
  std::string names;
  for (const LockMode held : kAllModes) {
    if (conflict(wanted, held)) names.append(names.empty() ? "" : ",").append(name_in_pg_locks(held));
  }
  return names;
}

std::string_view word(TableLock::Partners partners) {
  switch (partners) {
    case TableLock::Partners::kNone:
      return "none";
    case TableLock::Partners::kAll:
      return "all";
    case TableLock::Partners::kOfConstraint:
      return "constraint";
    case TableLock::Partners::kOfColumn:
      return "column";
  }
  return "none";
}

std::string_view truth_of(bool value) { return value ? "true" : "false"; }

}  // namespace

bool conflict_in_pg_locks(std::string_view one, std::string_view other) {
  LockMode modes[2] = {LockMode::kNone, LockMode::kNone};
  for (const LockMode mode : kAllModes) {
    if (name_in_pg_locks(mode) == one) modes[0] = mode;
    if (name_in_pg_locks(mode) == other) modes[1] = mode;
  }
  return conflict(modes[0], modes[1]) || conflict(modes[1], modes[0]);
}

Blocker postgres_blocker(const Row& row) {
  Blocker blocker;
  blocker.pid = std::atoi(row[0].c_str());
  blocker.session = "session " + row[0] + " (" + (row[1].empty() ? "no application_name" : printable(row[1], 63)) +
                    (row[2].empty() ? "" : ", " + row[2]) + (row[3].empty() ? "" : ", for " + row[3] + " s") + ")";
  return blocker;
}

Sql<std::vector<FoundLock>> find_postgres_locks(Driver& db, const std::vector<TableLock>& locks) {
  std::string wanted;
  for (const TableLock& lock : locks) {
    wanted.append(wanted.empty() ? "(" : ", (").append(quoted_literal(lock.table)).append("::text, ");
    wanted.append(std::to_string(static_cast<int>(lock.mode))).append(", ").append(quoted_literal(word(lock.partners)));
    wanted.append("::text, ")
        .append(quoted_literal(lock.part))
        .append("::text, ")
        .append(truth_of(lock.with_partitions));
    wanted.append(", ").append(truth_of(lock.with_default_one)).append(")");
  }
  if (wanted.empty()) return std::vector<FoundLock>{};
  auto rows = db.query(
      "with recursive wanted as (select coalesce(i.indrelid, r.oid) as oid, w.* from (values " + wanted +
      ") w (name, mode, partners, part, partitions, default_one) "
      "cross join lateral (select pg_catalog.to_regclass(w.name)::pg_catalog.oid as oid) r "
      "left join pg_catalog.pg_index i on i.indexrelid = r.oid where r.oid is not null), "
      "found (oid, mode, partitions) as (select oid, mode, partitions from wanted "
      "union all select case when c.conrelid = w.oid then c.confrelid else c.conrelid end, w.mode, true from wanted w "
      "join pg_catalog.pg_constraint c on c.contype = 'f' and case w.partners "
      "when 'all' then w.oid in (c.conrelid, c.confrelid) "
      "when 'constraint' then w.oid = c.conrelid and c.conname = w.part "
      "when 'column' then exists (select from pg_catalog.pg_attribute a where a.attrelid = w.oid and a.attname = "
      "w.part "
      "and ((w.oid = c.conrelid and a.attnum = any (c.conkey)) or (w.oid = c.confrelid and a.attnum = any "
      "(c.confkey)))) "
      "else false end "
      "union all select p.partdefid, " +
      std::to_string(static_cast<int>(LockMode::kAccessExclusive)) +
      ", true from wanted w join pg_catalog.pg_partitioned_table p on p.partrelid = w.oid and p.partdefid <> 0 "
      "where w.default_one), "
      "every (oid, mode, partitions) as (select * from found union "
      "select h.inhrelid, e.mode, true from every e join pg_catalog.pg_inherits h on h.inhparent = e.oid "
      "where e.partitions) select oid, pg_catalog.max(mode) from every group by oid");
  if (!rows) return std::unexpected(rows.error());
  std::vector<FoundLock> found;
  found.reserve(rows->size());
  for (const Row& row : *rows) found.push_back({row[0], static_cast<LockMode>(std::atoi(row[1].c_str()))});
  return found;
}

Sql<std::vector<LockHolder>> postgres_holders(Driver& db, const std::vector<FoundLock>& locks) {
  std::string wanted;
  for (const FoundLock& lock : locks) {
    wanted.append(wanted.empty() ? "(" : ", (").append(lock.table).append("::pg_catalog.oid, '{");
    wanted.append(conflicting(lock.mode)).append("}'::text[])");
  }
  if (wanted.empty()) return std::vector<LockHolder>{};
  auto rows = db.query(
      "select l.virtualtransaction, coalesce(l.pid, 0), coalesce(a.application_name, ''), coalesce(a.state, ''), "
      "coalesce(extract(epoch from pg_catalog.clock_timestamp() - coalesce(a.xact_start, p.prepared))::bigint::text, "
      "''), "
      "w.oid::pg_catalog.regclass::text, coalesce(p.gid, ''), coalesce(a.backend_type = 'autovacuum worker', false), "
      "coalesce(a.query like '%(to prevent wraparound)%', false) from (values " +
      wanted +
      ") w (oid, modes) join pg_catalog.pg_locks l on l.relation = w.oid and l.mode = any (w.modes) "
      "and l.locktype = 'relation' and l.granted and l.pid is distinct from pg_catalog.pg_backend_pid() "
      "and l.database = (select oid from pg_catalog.pg_database where datname = pg_catalog.current_database()) "
      "left join pg_catalog.pg_stat_activity a on a.pid = l.pid "
      "left join lateral (select x.* from pg_catalog.pg_locks t join pg_catalog.pg_prepared_xacts x "
      "on x.transaction = t.transactionid where l.pid is null and t.pid is null and t.locktype = 'transactionid' "
      "and t.virtualtransaction = l.virtualtransaction) p on true "
      "order by coalesce(a.xact_start, p.prepared), l.virtualtransaction");
  if (!rows) return std::unexpected(rows.error());
  std::vector<LockHolder> holders;
  for (const Row& row : *rows) {
    if (!holders.empty() && holders.back().transaction == row[0]) continue;
    LockHolder holder;
    holder.transaction = row[0];
    holder.table = printable(row[5], 130);
    const bool autovacuum = row[7] == "t";
    holder.gives_way = autovacuum && row[8] != "t";
    if (row[1] == "0") {
      holder.blocker.session = "the prepared transaction " + printable(row[6], 200) +
                               (row[4].empty() ? "" : " (for " + row[4] + " s)") +
                               ", which stays until somebody says COMMIT PREPARED or ROLLBACK PREPARED,";
    } else if (autovacuum) {
      holder.blocker =
          postgres_blocker({row[1], "autovacuum", holder.gives_way ? "" : "to prevent wraparound", row[4]});
    } else {
      holder.blocker = postgres_blocker({row[1], row[2], row[3], row[4]});
    }
    holders.push_back(std::move(holder));
  }
  return holders;
}

}  // namespace syzygy::migration
