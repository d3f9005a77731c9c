// The text of each ActionDetail that appears in messages.
#include <pg_query.h>

#include "migration/sql/analysis.h"

namespace syzygy::migration {

std::string describe_detail(const Action& action) {
  switch (action.detail) {
    case ActionDetail::kOtherObject:
    case ActionDetail::kTransactionControl:
    case ActionDetail::kNotParsed:
      return action.detail_text;
    case ActionDetail::kOwnedBy:
      return "everything owned by";
    case ActionDetail::kColumn:
      return "column";
    case ActionDetail::kConstraint:
      return "constraint";
    case ActionDetail::kAttribute:
      return "attribute";
    case ActionDetail::kEnumValue:
      return "value";
    case ActionDetail::kSetLogged:
      return "SET LOGGED";
    case ActionDetail::kSetUnlogged:
      return "SET UNLOGGED";
    case ActionDetail::kRevoke:
      return "revokes privileges";
    case ActionDetail::kRevokeGrantOption:
      return "revokes the grant option for privileges";
    case ActionDetail::kEnableRowSecurity:
      return "enables row-level security";
    case ActionDetail::kRestrictivePolicy:
      return "adds a restrictive policy";
    case ActionDetail::kTwoPhaseCommit:
      return "a two-phase commit";
    case ActionDetail::kCallsFunction:
      return "calls the function " + action.object.name + ", whose effects are unknown";
    case ActionDetail::kCallsProcedure:
      return "calls " + action.object.name + ", whose effects are unknown";
    case ActionDetail::kRunsBlock:
      return "runs a block of code whose effects are unknown";
    case ActionDetail::kDynamicSql:
      return "runs dynamic SQL (EXECUTE), whose effects are unknown";
    case ActionDetail::kUnparsedBody:
      return "runs a block of code that is not understood";
    case ActionDetail::kUnparsedStatementInBody:
      return "runs a block of code with a statement that is not understood";
    case ActionDetail::kBodyTooDeep:
      return "runs a block of code that is nested too deeply to analyse";
    case ActionDetail::kOtherLanguage:
      return "runs code in a language other than SQL or PL/pgSQL, whose effects are unknown";
    case ActionDetail::kTogglesTriggers:
      return "enables or disables triggers or rules, which old or new code may depend on";
    case ActionDetail::kChangesEventTrigger:
      return "changes an event trigger, whose effects are unknown";
    case ActionDetail::kAddsRule:
      return "adds a rewrite rule, whose effect on running code is unknown";
    case ActionDetail::kAltersPolicy:
      return "alters a policy, which may widen or narrow access";
    case ActionDetail::kWritableSchema:
      return "makes the schema table writable, so the effects of later writes are unknown";
    case ActionDetail::kEmptyStatement:
      return "holds no statement";
    case ActionDetail::kUnclassified:
      return "is a kind of statement that is not classified";
    case ActionDetail::kSyntaxError:
      return "is not understood by PostgreSQL " PG_MAJORVERSION "'s grammar (" + action.detail_text +
             "): fix it, unless it is newer syntax";
    case ActionDetail::kNewerSyntax:
      return "is parsed with PostgreSQL " PG_MAJORVERSION "'s grammar, and looks like " + action.type +
             ", which came with " + action.new_name + " (" + action.detail_text + "): it cannot be analysed";
    case ActionDetail::kMysqlSyntax:
      return "is written for MySQL or MariaDB (" + action.detail_text +
             "), but Syzygy applies SQL only to PostgreSQL and SQLite. To coordinate another migration tool across "
             "clusters, run it with syzygy exec";
    case ActionDetail::kSqliteSyntax:
      return "is not understood as a statement of SQLite";
    default:
      return {};
  }
}

}  // namespace syzygy::migration
