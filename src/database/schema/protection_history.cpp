#include "schema/protection_history.h"

#include <cstdint>

#include "migration/schema/known_table.h"

namespace syzygy::schema {
namespace {

using migration::Protection;

enum Field : std::uint8_t { kId, kType, kName, kFlags, kTableOid, kSchema, kTable, kColumnNumber, kColumn };

// `type` is as in pg_constraint.contype, or one of the query's own letters.
Protection::Family family_of(char type) {
  switch (type) {
    case 'u':
      return Protection::Family::kKey;
    case 'f':
      return Protection::Family::kReference;
    case 'D':
      return Protection::Family::kDefault;
    case 'T':
      return Protection::Family::kTrigger;
    case 'P':
      return Protection::Family::kPolicy;
    default:
      return Protection::Family::kCondition;
  }
}

Protection protection_in(const std::vector<std::string>& row) {
  const char type = row[kType].front();
  const bool is_constraint = type == 'u' || type == 'f' || type == 'c';
  const std::string& flags = row[kFlags];
  return {.family = family_of(type),
          .name = row[kName],
          .kind = is_constraint ? migration::constraint_kind_of(type) : migration::ConstraintKind::kNone,
          .events = {flags.contains('i'), flags.contains('u'), flags.contains('d')},
          .accepts_null = flags.contains('n')};
}

}  // namespace

// A key is identified by its index, which a constraint may take over. pg_depend has the columns of its expressions.
const char* const kProtectionsQuery = R"(
with found (id, type, name, flags, relation, numbers) as (
  select 'k' || indexrelid, 'u', relname::text, '', indrelid,
      (indkey::int2[])[0:indnkeyatts - 1] || array(select refobjsubid::int2 from pg_catalog.pg_depend
        where indexprs is not null and classid = 'pg_catalog.pg_class'::regclass and objid = indexrelid and refobjid = indrelid)
    from pg_catalog.pg_index join pg_catalog.pg_class on oid = indexrelid where (indisunique or indisexclusion) and indisready
  union all select 'c' || oid, contype::text, conname,
      case when cardinality(conkey) = 1 and pg_get_constraintdef(oid) !~ 'IS NOT NULL' then 'n' else '' end, conrelid, conkey
    from pg_catalog.pg_constraint where contype in ('c', 'f')
  union all select 'n' || attrelid || '.' || attnum, 'N', '', '', attrelid, array[attnum]
    from pg_catalog.pg_attribute where attnotnull and attnum > 0 and not attisdropped
  union all select 'd' || attrelid || '.' || attnum, 'D', '', '', attrelid, array[attnum]
    from pg_catalog.pg_attribute where (atthasdef and attgenerated = '' or attidentity <> '') and not attisdropped
  union all select 't' || oid, 'T', tgname,
      concat(case when tgtype & 4 > 0 then 'i' end, case when tgtype & 8 > 0 then 'd' end, case when tgtype & 16 > 0 then 'u' end), tgrelid, null
    from pg_catalog.pg_trigger where not tgisinternal and tgenabled in ('O', 'A')
  union all select 'p' || oid, 'P', polname, '', polrelid, null from pg_catalog.pg_policy)
select id, type, name, flags, relation::text, nspname, relname, coalesce(attnum::text, ''), coalesce(attname, '')
  from found join pg_catalog.pg_class on pg_class.oid = relation join pg_catalog.pg_namespace on pg_namespace.oid = relnamespace
    left join pg_catalog.pg_attribute on attrelid = relation and attnum = any(numbers)
  where relkind in ('r', 'p') and relpersistence <> 't' and nspname not in ('pg_catalog', 'information_schema'))";

std::map<std::string, ProtectionHistory::Entry> ProtectionHistory::read(const ProtectionRows& rows) {
  std::map<std::string, Entry> entries;
  for (const std::vector<std::string>& row : rows) {
    Entry& entry = entries.try_emplace(row[kId], Entry{protection_in(row), row[kTableOid]}).first->second;
    tables_[row[kTableOid]] = {migration::ObjectKind::kTable, row[kSchema] == "public" ? "" : row[kSchema],
                               row[kTable]};
    if (row[kColumnNumber].empty()) continue;
    entry.column_numbers.push_back(row[kColumnNumber]);
    columns_[{row[kTableOid], row[kColumnNumber]}] = row[kColumn];
  }
  return entries;
}

void ProtectionHistory::record(std::size_t step, const ProtectionRows& before, const ProtectionRows& after) {
  const std::map<std::string, Entry> earlier = read(before);
  const std::map<std::string, Entry> now = read(after);
  for (const auto& [id, entry] : earlier) {
    if (now.contains(id)) continue;
    if (const auto own = added_.extract(id)) {
      lifetimes_[own.mapped()].removed = step;
    } else {
      lifetimes_.push_back({{}, std::nullopt, step});
      entries_.push_back(entry);
    }
  }
  for (const auto& [id, entry] : now) {
    if (const auto own = added_.find(id); own != added_.end()) {
      entries_[own->second] = entry;  // it may have got its final name
    } else if (!earlier.contains(id)) {
      added_.emplace(id, lifetimes_.size());
      lifetimes_.push_back({{}, step});
      entries_.push_back(entry);
    }
  }
}

std::vector<migration::Gap> ProtectionHistory::gaps() const {
  std::vector<migration::Lifetime> lifetimes = lifetimes_;
  for (std::size_t i = 0; i < lifetimes.size(); ++i) {
    const Entry& entry = entries_[i];
    Protection& protection = lifetimes[i].protection = entry.protection;
    protection.table = tables_.at(entry.table_oid);
    for (const std::string& number : entry.column_numbers)
      protection.columns.push_back(columns_.at({entry.table_oid, number}));
  }
  return migration::gaps_in(lifetimes);
}

}  // namespace syzygy::schema
