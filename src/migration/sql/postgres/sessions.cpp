// Transactions, and what does not outlive the session.
#include <array>
#include <iterator>

#include "migration/sql/lexer.h"
#include "migration/sql/postgres/families.h"
#include "migration/sql/readers.h"

namespace syzygy::migration::postgres {
namespace {

void read_transaction(const JsonValue& node, Analysis& analysis) {
  const std::string kind = text(node, "kind");
  const auto is = [&](std::string_view what) { return kind == what; };
  if (is("TRANS_STMT_BEGIN") || is("TRANS_STMT_START")) {
    analysis.plain_wrapper = list(node, "options").empty();
    analysis.actions.push_back(act(ActionKind::kBegin, {}, ActionDetail::kTransactionControl, "BEGIN"));
  } else if (is("TRANS_STMT_COMMIT")) {
    analysis.plain_wrapper = !flag(node, "chain");
    analysis.actions.push_back(act(ActionKind::kCommit, {}, ActionDetail::kTransactionControl, "COMMIT"));
  } else if (is("TRANS_STMT_SAVEPOINT") || is("TRANS_STMT_RELEASE") || is("TRANS_STMT_ROLLBACK_TO")) {
    analysis.actions.push_back(act(ActionKind::kSavepoint));
  } else if (is("TRANS_STMT_ROLLBACK")) {
    analysis.actions.push_back(act(ActionKind::kRollback, {}, ActionDetail::kTransactionControl, "ROLLBACK"));
  } else {
    analysis.actions.push_back(
        act(ActionKind::kCommit, {}, ActionDetail::kTwoPhaseCommit));  // PREPARE, COMMIT/ROLLBACK PREPARED
  }
}

void read_set(const JsonValue& node, Analysis& analysis) {
  Action action = act(ActionKind::kSession);
  action.setting = text(node, "name");
  if (view(node, "kind") == "VAR_RESET_ALL") action.detail = ActionDetail::kResetAll;
  if (flag(node, "is_local")) action.part = kSetLocal;
  for (const auto& argument : list(node, "args")) {
    const auto& constant = child(argument, "A_Const");
    action.new_name = constant.contains("ival") ? std::to_string(number(child(constant, "ival"), "ival"))
                                                : text(child(constant, "sval"), "sval");
    if (action.setting == "search_path") action.columns.push_back(action.new_name);
  }
  analysis.actions.push_back(std::move(action));
}

void read_lock(const JsonValue& node, Analysis& analysis) {
  static constexpr std::array kModes = {
      "",      "ACCESS SHARE",        "ROW SHARE", "ROW EXCLUSIVE",   "SHARE UPDATE EXCLUSIVE",
      "SHARE", "SHARE ROW EXCLUSIVE", "EXCLUSIVE", "ACCESS EXCLUSIVE"};
  const auto mode = static_cast<std::size_t>(number(node, "mode"));
  for (const auto& item : list(node, "relations")) {
    Action action = act(ActionKind::kSession, relation(child(item, "RangeVar")), ActionDetail::kLock);
    action.new_name = mode < kModes.size() ? kModes[mode] : "";
    action.position = analysis.actions.size();
    analysis.actions.push_back(std::move(action));
  }
}

void read_discard(const JsonValue& node, Analysis& analysis) {
  analysis.actions.push_back(act(ActionKind::kSession));
  if (text(node, "target") != "DISCARD_ALL") return;
  refused_in_transaction(analysis, "DISCARD ALL");
  analysis.frees_session_locks = true;
}

}  // namespace

void add_setting(const JsonValue& call, Analysis& analysis) {
  const JsonValue& given = list(call, "args");
  if (given.size() != 3 || qualified(list(call, "funcname"), ObjectKind::kFunction).name != "set_config") return;
  const auto& name = child(given.front(), "A_Const");
  const auto& value = child(*std::next(given.begin()), "A_Const");
  if (!name.contains("sval") || !value.contains("sval")) return;
  Action action = act(ActionKind::kSession);
  action.setting = text(child(name, "sval"), "sval");
  action.new_name = text(child(value, "sval"), "sval");
  if (flag(child(child(given.back(), "A_Const"), "boolval"), "boolval")) action.part = kSetLocal;
  if (action.setting == "search_path") {
    Lexer lexer(Dialect::kPostgres, action.new_name);
    while (const auto token = lexer.next_visible()) {
      if (token->kind != LexemeKind::kWord && token->kind != LexemeKind::kQuotedName) continue;
      action.columns.push_back(name_of(Dialect::kPostgres, *token));
    }
  }
  analysis.actions.push_back(std::move(action));
}

Family sessions() {
  using A = ActionKind;
  return {
      {"TransactionStmt", read_transaction},     {"VariableSetStmt", read_set},
      {"VariableShowStmt", plain<A::kSession>},  {"LockStmt", read_lock},
      {"ListenStmt", plain<A::kSession>},        {"UnlistenStmt", plain<A::kSession>},
      {"NotifyStmt", plain<A::kSession>},        {"DiscardStmt", read_discard},
      {"LoadStmt", plain<A::kSession>},          {"ConstraintsSetStmt", plain<A::kSession>},
      {"PrepareStmt", plain<A::kSession>},       {"DeallocateStmt", plain<A::kSession>},
      {"DeclareCursorStmt", plain<A::kSession>}, {"FetchStmt", plain<A::kSession>},
      {"ClosePortalStmt", plain<A::kSession>},
  };
}

}  // namespace syzygy::migration::postgres
