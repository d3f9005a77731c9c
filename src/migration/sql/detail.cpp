// How messages describe the operations that need more than their object's name.
#include <pg_query.h>

#include "migration/sql/action.h"

namespace syzygy::migration {
namespace {

std::string detail_of(const op::HiddenCode& code) {
  using enum op::HiddenCode::Reason;
  switch (code.reason) {
    case kRunsBlock:
      return "runs a block of code whose effects are unknown";
    case kDynamicSql:
      return "runs dynamic SQL (EXECUTE), whose effects are unknown";
    case kUnparsedBody:
      return "runs a block of code that is not understood";
    case kUnparsedStatement:
      return "runs a block of code with a statement that is not understood";
    case kTooDeep:
      return "runs a block of code that is nested too deeply to analyse";
    case kOtherLanguage:
      return "runs code in a language other than SQL or PL/pgSQL, whose effects are unknown";
    case kWritableSchema:
      break;
  }
  return "makes the schema table writable, so the effects of later writes are unknown";
}

std::string detail_of(const op::Unknown& unknown) {
  using enum op::Unknown::Reason;
  switch (unknown.reason) {
    case kEmpty:
      return "holds no statement";
    case kUnclassified:
      return "is a kind of statement that is not classified";
    case kNotParsed:
      return unknown.evidence;
    case kSyntaxError:
      return "is not understood by PostgreSQL " PG_MAJORVERSION "'s grammar (" + unknown.evidence +
             "): fix it, unless it is newer syntax";
    case kNewerSyntax:
      return "is parsed with PostgreSQL " PG_MAJORVERSION "'s grammar, and looks like " + unknown.feature +
             ", which came with PostgreSQL " + std::to_string(unknown.since) + " (" + unknown.evidence +
             "): it cannot be analysed";
    case kMysqlSyntax:
      return "is written for MySQL or MariaDB (" + unknown.evidence +
             "), but Syzygy applies SQL only to PostgreSQL and SQLite. To coordinate another migration tool across "
             "clusters, run it with syzygy exec";
    case kSqliteSyntax:
      break;
  }
  return "is not understood as a statement of SQLite";
}

std::string opaque_detail(const Action& action) {
  if (const auto* const code = action.as<op::HiddenCode>()) return detail_of(*code);
  if (const auto* const call = action.as<op::Call>()) {
    return (call->is_procedure ? "calls " : "calls the function ") + action.object.name + ", whose effects are unknown";
  }
  if (action.is<op::ToggleTriggers>()) {
    return "enables or disables triggers or rules, which old or new code may depend on";
  }
  if (action.is<op::CreateRule>()) return "adds a rewrite rule, whose effect on running code is unknown";
  if (action.is<op::AlterPolicy>()) return "alters a policy, which may widen or narrow access";
  return "changes an event trigger, whose effects are unknown";
}

std::string restriction_detail(const Action& action) {
  if (const auto* const revoke = action.as<op::Revoke>()) {
    return revoke->only_grant_option ? "revokes the grant option for privileges" : "revokes privileges";
  }
  return action.is<op::EnableRowSecurity>() ? "enables row-level security" : "adds a restrictive policy";
}

}  // namespace

std::string describe_detail(const Action& action) {
  if (const auto* const unknown = action.as<op::Unknown>()) return detail_of(*unknown);
  if (action.is<op::Opaque>()) return opaque_detail(action);
  if (action.is<op::Restrict>()) return restriction_detail(action);
  if (action.is<op::DropOwned>()) return "everything owned by";
  if (const auto* const drop = action.as<op::Drop>()) return drop->kind_name;
  if (action.is<op::RenameColumn>()) return "column";
  if (action.is<op::RenameConstraint>()) return "constraint";
  if (action.is<op::RenameAttribute>()) return "attribute";
  if (action.is<op::RenameEnumValue>()) return "value";
  if (action.is<op::Begin>()) return "BEGIN";
  if (action.is<op::Rollback>()) return "ROLLBACK";
  if (const auto* const commit = action.as<op::Commit>()) {
    return commit->two_phase ? "a two-phase commit" : commit->keyword;
  }
  return {};
}

}  // namespace syzygy::migration
