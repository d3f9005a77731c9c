#include "db/postgres/row_guard.h"

#include <fmt/format.h>

#include <string_view>

#include "base/join.h"
#include "db/postgres/session.h"
#include "db/quote.h"

namespace syzygy::db {
namespace {

// `reached` follows views, triggers and functions by name. Its commands are those of pg_policy, with x for a call and ?
// for dynamic SQL. Every word of a function counts as a name. A policy never filters an INSERT: it rejects the row.
// The trigger of a rename executes only its column's default.
//
// pg_get_expr() is given no table, because it would lock it.
constexpr std::string_view kPoliciesQuery = R"sql(with recursive reached (name, command) as (
  select pg_catalog.unnest(array[{names}]::name[]), pg_catalog.unnest(array[{commands}]::text[])
  union select pg_catalog.unnest({validated}::name[]), 'r'
  union select more.* from reached r cross join lateral (
    select coalesce(t.relname, p.proname), case when p.oid is null then r.command else 'x' end
    from pg_catalog.pg_class v join pg_catalog.pg_rewrite w on w.ev_class = v.oid
      join pg_catalog.pg_depend d on d.classid = 'pg_catalog.pg_rewrite'::pg_catalog.regclass and d.objid = w.oid
      left join pg_catalog.pg_class t on d.refclassid = t.tableoid and t.oid = d.refobjid
      left join pg_catalog.pg_proc p on d.refclassid = p.tableoid and p.oid = d.refobjid
    where v.relname = r.name and r.command <> 'x' and (v.relkind = 'v' or r.command <> 'r')
    union all select p.proname, 'x'
    from pg_catalog.pg_class t join pg_catalog.pg_trigger g on g.tgrelid = t.oid and g.tgenabled <> 'D'
      join pg_catalog.pg_proc p on p.oid = g.tgfoid
    where t.relname = r.name and not g.tgisinternal and g.tgname !~ '^~syzygy_keep_'
      and g.tgtype & case r.command when 'a' then 4 when 'd' then 8 when 'w' then 16 else 0 end <> 0
    union all select coalesce(word[1], pg_catalog.lower(word[2]))::name, used.command
    from pg_catalog.pg_proc p join pg_catalog.pg_roles o on o.oid = p.proowner
      cross join lateral (select case p.prosrc when '' then pg_catalog.pg_get_functiondef(p.oid) else p.prosrc end) code (body)
      join (values ('r', ''), ('x', ''), ('a', 'insert'), ('w', 'update'), ('d', 'delete'), ('?', 'execute')) used (command, sign)
        on pg_catalog.strpos(pg_catalog.lower(body), sign) > 0 and (used.command <> '?' or p.proname !~ '^syzygy_')
      cross join pg_catalog.regexp_matches(body, '"([^"]+)"|([[:alnum:]_$]+)', 'g') word
    where p.proname = r.name and r.command = 'x' and p.oid >= 16384 and not (p.prosecdef and (o.rolsuper or o.rolbypassrls))
  ) more where r.command <> '?'),
secured as (
  select c.relname, needed.command, (c.relname, needed.command) in (select * from reached)
      and (pg_catalog.pg_table_is_visible(c.oid) or n.nspname in (select name from reached)) as is_reached,
    needed.command = 'a' or (
      select coalesce(pg_catalog.bool_or(polpermissive and is_true) and pg_catalog.bool_and(polpermissive or is_true), false)
      from pg_catalog.pg_policy cross join lateral (select case when polqual::text like '{{CONST %'
        then pg_catalog.pg_get_expr(polqual, 0) = 'true' else false end) plain (is_true)
      where polrelid = c.oid and polcmd::text in ('*', needed.command) and polqual is not null and exists (
        select from pg_catalog.unnest(polroles) named (id)
        where case id when 0 then true else pg_catalog.pg_has_role(id, 'usage') end)) as allows_all
  from pg_catalog.pg_class c join pg_catalog.pg_namespace n on n.oid = c.relnamespace
    cross join (values ('r'), ('a'), ('w'), ('d')) needed (command)
  where c.relrowsecurity and pg_catalog.row_security_active(c.oid))
select coalesce(pg_catalog.bool_and(allows_all), false), pg_catalog.min(relname::text) filter (where is_reached and not allows_all),
  pg_catalog.bool_or(is_reached and allows_all and relname = any (array[{names}]::name[]))
from secured where is_reached or exists (select from reached where command = '?'))sql";

// Most roles are subject to no policy, and are spared the query. Compiling it would take longer than running it.
// If the statement also names a table whose rows are all allowed, the server might blame that one.
constexpr std::string_view kRowGuardBlock = R"(declare
  all_allowed boolean := false; filtered text; names_allowed boolean;
  saved_jit text := pg_catalog.current_setting('jit');
begin
  if exists (select from pg_catalog.{precondition}) then
    perform pg_catalog.set_config('jit', 'off', true);
    {query} into all_allowed, filtered, names_allowed;
    perform pg_catalog.set_config('jit', saved_jit, true);
  end if;
  if ({raises} or names_allowed) and filtered is not null then
    raise insufficient_privilege using constraint = '{name}',
      message = 'query would be affected by row-level security policy for table "' || filtered || '"';
  end if;
  if not all_allowed and pg_catalog.current_setting('row_security') = 'on' then
    perform pg_catalog.set_config('row_security', 'off', {local}), pg_catalog.set_config('syzygy.row_guard', 'on', {local});
  end if;
end)";

// Only the referring table counts: a hidden parent fails the validation, and an empty table has no orphan. A
// partitioned table is validated by partition, under the policies of each.
constexpr std::string_view kValidationGuardBlock = R"(declare
  validated name[] := array(
    select c.relname from (values {tables}) given (spelled, constraint_name)
      cross join pg_catalog.to_regclass(spelled) root
      join pg_catalog.pg_class c on c.oid = any (root || array(select relid from pg_catalog.pg_partition_tree(root)))
    where c.relrowsecurity and pg_catalog.row_security_active(c.oid) and pg_catalog.pg_relation_size(c.oid) > 0
      and not exists (select from pg_catalog.pg_constraint
        where conrelid = root and conname = constraint_name and (contype <> 'f' or convalidated)));
begin
  if {has_more} or validated <> '{{}}' then
    {guard};
  end if;
end)";

// `validated` is an SQL array of further tables that are read.
std::string policies_query_with(const RowAccess& access, std::string_view validated) {
  std::string names;
  std::string commands;
  const auto add = [&](const std::set<std::string>& given, std::string_view command) {
    for (const std::string& name : given) {
      append_item(names, ", ", quoted_literal(name));
      append_item(commands, ", ", quoted_literal(command));
    }
  };
  add(access.read, "r");
  add(access.updated, "w");
  add(access.deleted, "d");
  add(access.inserted, "a");
  add(access.functions, "x");
  add(access.schemas, "x");
  if (access.unknown) add({""}, "?");
  return fmt::format(kPoliciesQuery, fmt::arg("names", names), fmt::arg("commands", commands),
                     fmt::arg("validated", validated));
}

}  // namespace

std::string policies_query(const RowAccess& access) { return policies_query_with(access, "null"); }

std::string row_guard_block(const RowAccess& access, SettingScope scope) {
  const bool raises = scope == SettingScope::kNone || access.catches_errors;
  const std::string_view precondition = raises ? "pg_class where relrowsecurity and pg_catalog.row_security_active(oid)"
                                               : "pg_policy where pg_catalog.row_security_active(polrelid)";
  const std::string query = policies_query_with(access, access.validated.empty() ? "null" : "validated");
  std::string guard = fmt::format(kRowGuardBlock, fmt::arg("precondition", precondition), fmt::arg("query", query),
                                  fmt::arg("raises", raises), fmt::arg("name", kRowGuardName),
                                  fmt::arg("local", scope != SettingScope::kSession));
  if (access.validated.empty()) return guard;
  const std::string tables = join_text(access.validated, ", ", [](const auto& key) {
    return fmt::format("({}, {})", quoted_literal(key.first), quoted_literal(key.second));
  });
  const bool has_more = access.unknown || !access.read.empty() || !access.updated.empty() || !access.deleted.empty() ||
                        !access.inserted.empty() || !access.functions.empty();
  return fmt::format(kValidationGuardBlock, fmt::arg("tables", tables), fmt::arg("has_more", has_more),
                     fmt::arg("guard", guard));
}

std::string row_guard_end(SettingScope scope) {
  return fmt::format(
      "select pg_catalog.set_config('row_security', 'on', {0}), pg_catalog.set_config('syzygy.row_guard', '', {0}) "
      "where pg_catalog.current_setting('syzygy.row_guard', true) = 'on'",
      scope != SettingScope::kSession);
}

}  // namespace syzygy::db
