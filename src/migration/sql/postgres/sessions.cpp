// Transactions, and what does not outlive the session.
#include <algorithm>
#include <iterator>

#include "migration/sql/postgres/families.h"
#include "migration/sql/text/lexer.h"

namespace syzygy::migration::postgres {
namespace {

void read_transaction(const JsonValue& node, Reading& analysis) {
  const std::string kind = text(node, "kind");
  const auto is = [&](std::string_view what) { return kind == what; };
  if (is("TRANS_STMT_BEGIN") || is("TRANS_STMT_START")) {
    analysis.plain_wrapper = list(node, "options").empty();
    add(analysis, op::Begin{});
  } else if (is("TRANS_STMT_COMMIT")) {
    analysis.plain_wrapper = !flag(node, "chain");
    add(analysis, op::Commit{});
  } else if (is("TRANS_STMT_SAVEPOINT") || is("TRANS_STMT_RELEASE") || is("TRANS_STMT_ROLLBACK_TO")) {
    add(analysis, op::Savepoint{});
  } else if (is("TRANS_STMT_ROLLBACK")) {
    add(analysis, op::Rollback{});
  } else {
    add(analysis, op::Commit{.two_phase = true});  // PREPARE, COMMIT/ROLLBACK PREPARED
  }
}

void read_set(const JsonValue& node, Reading& analysis) {
  if (view(node, "kind") == "VAR_RESET_ALL") return plain<op::ResetAll>(node, analysis);
  op::Set set;
  set.name = text(node, "name");
  set.local = flag(node, "is_local");
  for (const auto& argument : list(node, "args")) {
    const auto& constant = child(argument, "A_Const");
    set.value = constant.contains("ival") ? std::to_string(number(child(constant, "ival"), "ival"))
                                          : text(child(constant, "sval"), "sval");
    if (set.name == "search_path") set.search_path.push_back(set.value);
  }
  add(analysis, std::move(set));
}

void read_lock(const JsonValue& node, Reading& analysis) {
  const auto mode = std::min(static_cast<LockMode>(number(node, "mode")), LockMode::kAccessExclusive);
  for (const auto& item : list(node, "relations")) {
    Action& action = add(analysis, op::Lock{{}, mode}, relation(child(item, "RangeVar")));
    action.only = is_only(child(item, "RangeVar"));
    action.position = analysis.actions.size() - 1;
  }
}

void read_discard(const JsonValue& node, Reading& analysis) {
  add(analysis, op::OtherSession{});
  if (text(node, "target") != "DISCARD_ALL") return;
  refused_in_transaction(analysis, "DISCARD ALL");
  analysis.frees_session_locks = true;
}

}  // namespace

void add_setting(const JsonValue& call, Reading& analysis) {
  const JsonValue& given = list(call, "args");
  if (given.size() != 3 || qualified(list(call, "funcname"), ObjectKind::kFunction).name != "set_config") return;
  const auto& name = child(given.front(), "A_Const");
  const auto& value = child(*std::next(given.begin()), "A_Const");
  if (!name.contains("sval") || !value.contains("sval")) return;
  op::Set set;
  set.name = text(child(name, "sval"), "sval");
  set.value = text(child(value, "sval"), "sval");
  set.local = flag(child(child(given.back(), "A_Const"), "boolval"), "boolval");
  if (set.name == "search_path") {
    Lexer lexer(Dialect::kPostgres, set.value);
    while (const auto token = lexer.next_visible()) {
      if (token->kind != LexemeKind::kWord && token->kind != LexemeKind::kQuotedName) continue;
      set.search_path.push_back(name_of(Dialect::kPostgres, *token));
    }
  }
  add(analysis, std::move(set));
}

Family sessions() {
  return {
      {"TransactionStmt", read_transaction},          {"VariableSetStmt", read_set},
      {"VariableShowStmt", plain<op::OtherSession>},  {"LockStmt", read_lock},
      {"ListenStmt", plain<op::OtherSession>},        {"UnlistenStmt", plain<op::OtherSession>},
      {"NotifyStmt", plain<op::OtherSession>},        {"DiscardStmt", read_discard},
      {"LoadStmt", plain<op::OtherSession>},          {"ConstraintsSetStmt", plain<op::OtherSession>},
      {"PrepareStmt", plain<op::OtherSession>},       {"DeallocateStmt", plain<op::OtherSession>},
      {"DeclareCursorStmt", plain<op::OtherSession>}, {"FetchStmt", plain<op::OtherSession>},
      {"ClosePortalStmt", plain<op::OtherSession>},
  };
}

}  // namespace syzygy::migration::postgres
