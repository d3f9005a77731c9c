#include "migration/stage/transaction.h"

#include <algorithm>
#include <array>
#include <string>

#include "base/text.h"
#include "migration/sql/editing/batched_statement.h"
#include "migration/sql/text/keywords.h"

namespace syzygy::migration {
namespace {

bool ends_or_begins(const Action& action) { return action.is<op::Begin, op::Commit, op::Rollback>(); }

// A setting for the session, which means the same inside a transaction.
bool is_plain_set(const Statement& statement, const Analysis& analysis) {
  if (!analysis.actions.front().is<op::Session>()) return false;
  return has_keyword_at(Dialect::kPostgres, statement.text, 0, {"SET"}) &&
         !has_keyword_at(Dialect::kPostgres, statement.text, 1, {"LOCAL", "TRANSACTION", "CONSTRAINTS"});
}

// Follows the transaction control of a file, as the server does.
class Pairing {
 public:
  explicit Pairing(bool open) : open_(open) {}

  void follow(const Analysis& analysis) {
    const Action& first = analysis.actions.front();
    if (std::ranges::none_of(analysis.actions, ends_or_begins)) {
      can_run_ = can_run_ && !(open_ && analysis.in_transaction == InTransaction::kRefused);
    } else if (first.is<op::Begin>() || (first.is<op::Commit>() && analysis.plain_wrapper)) {
      any_ = true;
      stray_ = stray_ || open_ == first.is<op::Begin>();
      open_ = first.is<op::Begin>();
    } else {
      can_run_ = false;
    }
  }

  [[nodiscard]] bool is_open() const { return open_; }
  // It has transaction control, all of it BEGIN or a plain COMMIT, and nothing in a transaction that is refused there.
  [[nodiscard]] bool can_run() const { return any_ && can_run_; }
  // A BEGIN within a transaction, or a COMMIT outside one.
  [[nodiscard]] bool has_stray() const { return stray_; }
  [[nodiscard]] bool pairs_up() const { return !stray_ && !open_; }

 private:
  bool open_;
  bool any_ = false;
  bool can_run_ = true;
  bool stray_ = false;
};

Pairing pairing_of(std::span<const Analysis> analyses, bool open) {
  Pairing pairing(open);
  for (const Analysis& analysis : analyses) pairing.follow(analysis);
  return pairing;
}

bool runs_own_transactions(Dialect dialect, std::span<const Analysis> analyses) {
  const Pairing as_written = pairing_of(analyses, false);
  if (as_written.pairs_up()) return as_written.can_run();
  // PostgreSQL only warns of a stray BEGIN or COMMIT, but SQLite fails.
  const Pairing in_tool = pairing_of(analyses, !analyses.front().actions.front().is<op::Begin>());
  return in_tool.can_run() && (dialect == Dialect::kPostgres || !in_tool.has_stray());
}

bool may_control_transaction(Dialect dialect, const Statement& statement) {
  return has_keyword_at(dialect, statement.text, 0, {"BEGIN", "START", "COMMIT", "END"});
}

Statement implied(std::string text, const Statement& beside) {
  return {.text = std::move(text), .offset = beside.offset, .place = beside.place, .comments = {}, .implied = true};
}

}  // namespace

// A backfill stores the first four settings for all of its batches, which have their own timeouts.
bool may_precede_backfill(Dialect dialect, const Statement& statement) {
  constexpr auto kSettings =
      std::to_array<std::string_view>({"timezone", "datestyle", "intervalstyle", "search_path", "lock_timeout",
                                       "statement_timeout", "transaction_timeout"});
  if (dialect != Dialect::kPostgres || !has_keyword_at(dialect, statement.text, 0, {"SET"})) return false;
  const Analysis analysis = analyze_statement(dialect, statement.text);
  const Action& action = analysis.actions.front();
  return action.is<op::Set>() && std::ranges::count(kSettings, to_lower(action.get<op::Set>().name)) > 0;
}

Result<std::vector<Statement>> statements_to_run(Dialect dialect, const Script& script) {
  auto statements = statements_of(dialect, script);
  if (!statements || script.no_transaction || script.backfill || script.captured.tool_reason) return statements;
  Pairing pairing(false);
  for (const Statement& statement : *statements) {
    if (may_control_transaction(dialect, statement)) pairing.follow(analyze_statement(dialect, statement.text));
  }
  if (pairing.pairs_up() || !pairing.can_run()) return statements;
  if (pairing.is_open()) statements->push_back(implied("COMMIT", statements->back()));
  if (!analyze_statement(dialect, statements->front().text).actions.front().is<op::Begin>())
    statements->insert(statements->begin(), implied("BEGIN", statements->front()));
  return statements;
}

Result<void> check_backfill(Dialect dialect, const Script& script, const std::vector<Statement>& statements) {
  if (!script.backfill) return {};
  std::string why =
      "-- syzygy:backfill needs exactly one statement, an UPDATE or DELETE. Move any others to another migration";
  const auto first =
      std::ranges::find_if_not(statements, [&](const Statement& one) { return may_precede_backfill(dialect, one); });
  if (!statements.empty() && first >= statements.end() - 1) {
    const auto batched = read_batched(dialect, statements.back().text);
    if (batched) return {};
    why = "this statement cannot run as a backfill: " + batched.error();
  } else if (first != statements.end() && has_keyword_at(dialect, first->text, 0, {"SET"})) {
    why += ". A SET above it may change only TimeZone, DateStyle, IntervalStyle or search_path";
  }
  const Place place{statements.empty() ? script.first_line : statements.back().place.line, 1};
  return failure(ErrorCode::kFailedPrecondition, "BACKFILL_REFUSED", at(script.path, place) + ": " + why,
                 {{"file", script.path}, {"line", std::to_string(place.line)}});
}

Result<TransactionMode> transaction_mode(Dialect dialect, const Script& script,
                                         const std::vector<Statement>& statements,
                                         const std::vector<Analysis>& analyses) {
  const auto refuse_at = [&](const Statement& statement, std::string reason, std::string why) {
    return failure(ErrorCode::kFailedPrecondition, std::move(reason),
                   at(script.path, statement.place) + ": " + std::move(why),
                   {{"file", script.path}, {"line", std::to_string(statement.place.line)}});
  };
  SYZYGY_TRY(check_backfill(dialect, script, statements));
  if (script.backfill) return TransactionMode{false, false};
  std::size_t first = 0;
  std::size_t last = statements.size();
  std::size_t begin = 0;
  while (dialect == Dialect::kPostgres && begin < last && is_plain_set(statements[begin], analyses[begin])) ++begin;
  const bool wrapped =
      last >= begin + 2 && !statements[begin].implied && !statements.back().implied && analyses[begin].plain_wrapper &&
      analyses.back().plain_wrapper && analyses[begin].actions.front().is<op::Begin>() &&
      analyses.back().actions.front().is<op::Commit>() &&
      std::none_of(analyses.begin() + static_cast<std::ptrdiff_t>(begin) + 1, analyses.end() - 1,
                   [](const Analysis& one) { return std::ranges::any_of(one.actions, ends_or_begins); });
  if (script.no_transaction || (!wrapped && runs_own_transactions(dialect, analyses))) {
    for (std::size_t i = 0; i < statements.size(); ++i) {
      if (!analyses[i].frees_session_locks) continue;
      return refuse_at(
          statements[i], "FREES_LOCKS",
          "this statement releases all session locks, including the one that keeps out a second applier while a "
          "migration runs without a transaction; release your own locks by key instead (pg_advisory_unlock)");
    }
    return TransactionMode{false, false};
  }
  if (wrapped) {
    first = begin + 1;
    --last;
  }
  for (std::size_t i = first; i < last; ++i) {
    const auto refuse = [&](std::string reason, std::string why) {
      return refuse_at(statements[i], std::move(reason), std::move(why));
    };
    for (const Action& action : analyses[i].actions) {
      if (!ends_or_begins(action) || statements[i].implied) continue;
      return refuse("TRANSACTION_CONTROL", describe_detail(action) +
                                               " in a migration that runs in one transaction; remove it (each "
                                               "migration already runs in its own transaction), or write " +
                                               std::string(kNoTransactionAdvice) + " to run it without one");
    }
    if (analyses[i].in_transaction == InTransaction::kRefused) {
      return refuse("NOT_IN_TRANSACTION", analyses[i].transaction_note + " cannot run in a transaction; write " +
                                              std::string(kNoTransactionAdvice) +
                                              ", preferably with this statement alone in it");
    }
    if (analyses[i].in_transaction == InTransaction::kIgnored) {
      return refuse("NOT_IN_TRANSACTION", analyses[i].transaction_note +
                                              " is silently ignored by SQLite in a transaction; write " +
                                              std::string(kNoTransactionAdvice) +
                                              ", with BEGIN and COMMIT around the statements that must be atomic");
    }
  }
  return TransactionMode{true, wrapped, wrapped ? begin : 0};
}

std::vector<std::size_t> transactions_of(std::span<const Analysis> migration, bool as_written) {
  std::vector<std::size_t> numbers;
  numbers.reserve(migration.size());
  std::size_t transaction = 0;
  bool open = false;
  for (const Analysis& analysis : migration) {
    if (as_written && !open) ++transaction;
    numbers.push_back(transaction);
    const Action& first = analysis.actions.front();
    if (first.is<op::Begin>()) open = true;
    if (first.is<op::Commit, op::Rollback>()) open = false;
  }
  return numbers;
}

}  // namespace syzygy::migration
