// ddl_guard.cpp - the event trigger, as text.
#include "db/postgres/ddl_guard.h"

#include "base/join.h"
#include "db/quote.h"

namespace syzygy::db {
namespace {

constexpr std::string_view kCommentStart = "Syzygy refuses DDL with a stale token; mode ";
constexpr std::string_view kRolesStart = ", roles ";

// {schema}, {require} and {roles} are filled in. The function takes no lock, so it never delays a claim; a transaction
// whose snapshot predates the claim (REPEATABLE READ) does not see that claim.
//
// Reading a table can run its owner's code, so the fence is read only with privileges that the session already has. The
// script of a trusted extension has more, but its CREATE EXTENSION has been checked. Every role may read the token,
// because a migration may SET ROLE.
constexpr std::string_view kFunction = R"sql(create function {schema}.guard() returns event_trigger
language plpgsql set search_path = pg_catalog, pg_temp as $guard$
declare
  presented text := coalesce(current_setting('syzygy.token', true), '');
  owner text := coalesce(nullif(current_setting('syzygy.application', true), ''), 'default');
  bearer text := coalesce(current_setting('syzygy.incarnation', true), '');
  reason text := coalesce(current_setting('syzygy.reason', true), '');
  held_token text;
  held_bearer text;
begin
  if presented <> '' then
    if not pg_has_role(session_user, current_user, 'member') then
      return;
    end if;
    select f.token::text, f.incarnation into held_token, held_bearer from {schema}.fence f where f.application = owner;
    if held_token is distinct from presented or held_bearer is distinct from bearer then
      raise exception 'Syzygy refuses %: this session presents token % of the application %, and the fence holds %',
          tg_tag, presented, owner, coalesce(held_token, 'no such application')
        using errcode = 'object_not_in_prerequisite_state',
          hint = 'Another run has claimed this target. Stop this one; syzygy status shows the current applier.';
    end if;
    return;
  end if;
  if not {require} or session_user = any ({roles}) then
    return;
  end if;
  if reason <> '' then
    raise log 'Syzygy allowed % by % without a token; reason: %', tg_tag, session_user, reason;
    return;
  end if;
  raise exception 'Syzygy refuses %: in this database DDL needs a token, and this session presents none', tg_tag
    using errcode = 'object_not_in_prerequisite_state',
      hint = 'Use syzygy migrate or syzygy exec; or give a reason: SET syzygy.reason = ''...''; (it is written to the server log).';
end
$guard$;
revoke all on function {schema}.guard() from public;
grant usage on schema {schema} to public;
grant select (application, token, incarnation) on {schema}.fence to public;
)sql";

std::string filled(std::string text, std::string_view what, std::string_view with) {
  for (std::size_t at = text.find(what); at != std::string::npos; at = text.find(what, at + with.size())) {
    text.replace(at, what.size(), with);
  }
  return text;
}

std::string trigger_of(const std::string& schema) { return quoted_identifier(schema + "_guard"); }

// An existing guard may require a reason for its own removal. A function that was only replaced would keep its owner.
std::string dropping(const std::string& schema) {
  return "set local syzygy.reason = 'syzygy guard';\ndrop event trigger if exists " + trigger_of(schema) +
         ";\ndrop function if exists " + quoted_identifier(schema) + ".guard();\n";
}

}  // namespace

std::string postgres_ddl_guard(const std::string& schema, const DdlGuard& guard) {
  const bool require = guard.mode == DdlGuard::Mode::kRequire;
  std::string roles = "array[";
  std::string named;
  for (const std::string& role : guard.roles) {
    roles += (roles.ends_with('[') ? "" : ", ") + quoted_literal(role);
    append_item(named, ",", role);
  }
  std::string comment(kCommentStart);
  comment.append(to_string(guard.mode));
  if (!named.empty()) comment.append(kRolesStart).append(named);
  std::string function = filled(std::string(kFunction), "{schema}", quoted_identifier(schema));
  function = filled(function, "{require}", require ? "true" : "false");
  function = filled(function, "{roles}", roles + "]::text[]");
  const std::string trigger = trigger_of(schema);
  return dropping(schema) + function + "create event trigger " + trigger + " on ddl_command_start execute function " +
         quoted_identifier(schema) + ".guard();\ncomment on event trigger " + trigger + " is " +
         quoted_literal(comment) + ";\n";
}

std::string postgres_ddl_guard_removal(const std::string& schema) {
  return dropping(schema) + "revoke select (application, token, incarnation) on " + quoted_identifier(schema) +
         ".fence from public;\n";
}

DdlGuard read_ddl_guard_comment(std::string_view comment, bool enabled) {
  DdlGuard guard{DdlGuard::Mode::kReject, {}, enabled};
  if (!comment.starts_with(kCommentStart)) return guard;
  comment.remove_prefix(kCommentStart.size());
  if (comment.starts_with(to_string(DdlGuard::Mode::kRequire))) guard.mode = DdlGuard::Mode::kRequire;
  const std::size_t roles = comment.find(kRolesStart);
  if (roles == std::string_view::npos) return guard;
  comment.remove_prefix(roles + kRolesStart.size());
  while (!comment.empty()) {
    const std::size_t comma = comment.find(',');
    guard.roles.emplace_back(comment.substr(0, comma));
    comment = comma == std::string_view::npos ? "" : comment.substr(comma + 1);
  }
  return guard;
}

}  // namespace syzygy::db
