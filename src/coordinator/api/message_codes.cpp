#include "api/message_codes.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <optional>
#include <string_view>

#include "api/statement_head.h"
#include "api/validation.h"
#include "base/database_errors.h"
#include "base/duration.h"
#include "base/phrase.h"

namespace syzygy::api {
namespace {

struct Sentence {
  std::string_view code;
  // {name} is an argument. A part in [brackets] is left out unless all its arguments are present.
  std::string_view text;
};

// A code keeps its meaning once it is released. Its sentence may change, and it may get further optional arguments.
// clang-format off
constexpr Sentence kSentences[] = {
    // A step has failed
    {"STATEMENT_FAILED", "{error}[ ({attempts} in {waited}, the limit set by --lock-patience; the lock is held by {session})]"},
    {"MIGRATION_RAISED", "{step} failed with {exception}[ at {source}][: {error}]"},
    {"LOCK_WAIT_EXPIRED", "timed out after {waited} (--lock-patience) waiting for a lock[ on {table}][, held by {session}]"},
    {"DJANGO_LOCK_WAIT_EXPIRED", "timed out after {waited} (SYZYGY_LOCK_PATIENCE) waiting for a lock[ on {table}][, held by {session}]"},
    {"DEADLOCK_WITH_HOLDER", "deadlock: the migration needs a lock on {table}, but {session} holds one and is waiting for the migration"},
    {"LOCK_WAIT_BLOCKED_OTHERS", "the statement blocked other sessions for longer than --lock-timeout while waiting for a lock"
                                 "[ ({attempts} in {waited}, the limit set by --lock-patience; the lock is held by {session})]"},
    {"YIELDED_EVERY_ATTEMPT", "every attempt was cancelled because it blocked other sessions for longer than --yield-after {limit}"},
    {"INDEX_WAIT_EXPIRED", "{session} is still building this index after {waited} (--lock-patience)"},
    {"STEP_LOCK_HELD", "another run holds the step lock"},
    {"TRANSACTION_CONTROL", "transaction control is not allowed in a transactional migration"},
    {"TRANSACTION_ENDED", "the migration ended its own transaction, or ran CLOSE ALL"},
    {"COPY_FAILED", "could not keep a copy[ of {object}][: {cause}][: {error}]"},
    {"DROP_UNDECLARED", "the migration drops {objects}, which its text does not show, and its pre-deploy stage was only inferred"},
    {"BACKFILL_REFUSED", "the backfill cannot run; see the applier's output"},
    // A run has ended
    {"APPLY_TIMEOUT", "stopped after --apply-timeout {limit}, rolled back"},
    {"STEP_NOT_PENDING", "step {step} is no longer pending in this database, and was not run"},
    {"STEP_IN_USE", "step {step} was held by --unused-for, and was not run"},
    {"TENANTS_FAILED", "the lead did not run step {step}, because {count} of its tenants failed[, beginning with {object}]"},
    {"TENANTS_NOT_READY", "the lead did not run step {step}, because its tenants are not ready; see the applier's output"},
    {"STEP_PARTLY_APPLIED", "step {step} may be partly applied: it runs outside a transaction, and its connection was lost"},
    {"CONNECTION_UNSTABLE", "the connection was lost {count} times during step {step}, and the step was rolled back each time"},
    {"PLAN_DIFFERS", "the pending migrations differ from the round's remaining steps; nothing was run"},
    {"HISTORY_CHANGED", "the history changed during the run"},
    {"GRANT_LOST", "the applier no longer held the round, and did not start the next step"},
    {"FENCED_OUT", "fenced out by token {token}"},
    // syzygy exec
    {"COMMAND_RUNNING", "running {command}"},
    {"COMMAND_SUCCEEDED", "{command} succeeded"},
    {"COMMAND_FAILED", "{command} exited with code {exit_code}"},
    {"COMMAND_NOT_FOUND", "the command {command} was not found; nothing was run"},
    {"COMMAND_NOT_EXECUTABLE", "the command {command} cannot be executed; nothing was run"},
    {"COMMAND_NOT_STARTED", "the command was not started ({reason}); see the applier's output"},
    {"SESSIONS_UNVERIFIED", "{cause}: the command was stopped, but the end of its database sessions cannot be verified[ without {option}]"},
    // A tool step
    {"TOOL_STEP_RUNNING", "the migration tool is running this step"},
    {"TOOL_STEP_NOT_RECORDED", "the migration tool exited with code {exit_code}, and has not recorded the migration"},
    // An election is declined
    {"DATABASE_ERROR", "[{database}: ][could not {operation}: ]{error}"},
    {"DATABASE_UNREACHABLE", "{database} cannot be reached"},
    {"DATABASE_REFUSED", "{database} rejected the connection"},
    {"CLAIM_BLOCKED", "blocked while claiming the fence"},
    {"CLAIM_STOPPED", "stopped while claiming the fence"},
    {"PLAN_FAILED", "could not recompute the plan ({reason}); see the applier's output"},
    {"APPLIER_FAILED", "the applier failed with {reason}; see its output"},
    // Lock waits. A daemon that shares the store may know them only by the words that lock_wait.cpp looks for.
    {"LOCK_AWAITED", "waiting for a lock on {table}, held by {session}[ and {count} more]"},
    {"LOCK_AWAITED_OUTSIDE_QUEUE", "waiting for a lock on {table}, held by {session}[ and {count} more]; no queries are blocked"
                                   "[; giving up in {remaining} (--lock-patience)]"},
    {"RETRY_AFTER_LOCK_TIMEOUT", "timed out after {timeout} waiting for a lock[, held by {session}][: {statement}]; attempt {attempt} in {delay}"
                                 "[; giving up in {remaining} (--lock-patience)]"},
    {"RETRY_AFTER_DEADLOCK", "rolled back after a deadlock[, held by {session}][: {statement}]; attempt {attempt} in {delay}"
                             "[; giving up in {remaining} (--lock-patience)]"},
    {"RETRY_AFTER_CONFLICT", "the transaction conflicted with a concurrent one[: {statement}]; attempt {attempt} in {delay}"
                             "[; giving up in {remaining} (--lock-patience)]"},
    {"RETRY_AFTER_YIELD", "yielded to the sessions that it blocked[: {statement}]; attempt {attempt} in {delay}"
                          "[; giving up in {remaining} (--lock-patience)]"},
    {"BLOCKED", "blocked by {session}"},
    {"BLOCKED_BY_APPLIER", "blocked by the old applier: {session}"},
    {"BLOCKED_BY_BREAK_GLASS", "blocked by a break-glass run: {session}"},
    {"SESSION_TERMINATED", "terminated: {session}"},
    {"SESSION_ALREADY_ENDED", "already ended: {session}"},
    {"SESSION_NOT_TERMINATED", "could not terminate {session}"},
    {"OLD_SESSION_AWAITED", "waiting for the old session to end: {session}"},
    {"INDEX_BUILD_AWAITED", "waiting for another session to finish building this index: {session}"},
    {"MIGRATION_AWAITED", "waiting for another process to finish migrating"},
    // Progress
    {"STATEMENT_STARTED", "{statement}"},
    {"STATEMENT_RUNNING", "still running[ after {elapsed}][: {statement}][; {percent} % done][, about {remaining} left][ ({phase})]"
                          "[; blocked by {session}][; blocking {sessions} for {waited}: {blocked_session}]"},
    {"DATABASE_SILENT", "{database} has not answered for {waited} and accepts no new connections"},
    {"RECONNECTING", "the connection to the database was lost; reconnecting"},
    {"REPLICA_AWAITED", "waiting for replica {database}"},
    {"STEP_RESUMED", "resuming at statement {position} of {count}; an earlier run applied the preceding ones"},
    {"STATEMENT_RESUMED", "completing a statement that an earlier run left unfinished[: {statement}]"},
    {"INDEX_DROPPED", "dropped the INVALID index {index} left by an earlier build; rebuilding it"},
    {"BACKFILL_RESUMED", "resuming at {unit} {position} of {count}"},
    {"BACKFILL_EMPTY", "the table is empty, so the backfill is complete"},
    {"BACKFILL_FIRES_TRIGGERS", "warning: the backfill of {table} fires these triggers for every row: {triggers}"},
    {"BACKFILL_ROWS_MATCH", "warning: rows of {table} that match the backfill's condition again: {count}"},
    {"BACKFILL_SKIPS_ROWS", "warning: the backfill of {table} skips the rows that row-level security hides from this role"},
    {"NOTICE", "(see the applier's output)"},
};
// clang-format on

// The rules: what is kept of an argument's value. nullopt: nothing.
using Kept = std::optional<std::string>;

std::optional<std::int64_t> parse_count(std::string_view value) {
  constexpr std::int64_t kMax = std::int64_t{1} << 62;  // leaves room for rounding
  std::int64_t number = 0;
  const auto [end, error] = std::from_chars(value.data(), value.data() + value.size(), number);
  if (error != std::errc{} || end != value.data() + value.size() || number < 0 || number > kMax) return std::nullopt;
  return number;
}

Kept with_unit(std::string_view value, const char* one, const char* many) {
  const auto count = parse_count(value);
  return count ? Kept(std::to_string(*count) + (*count == 1 ? one : many)) : std::nullopt;
}

Kept as_number(std::string_view value) { return with_unit(value, "", ""); }
Kept as_milliseconds(std::string_view value) { return with_unit(value, " ms", " ms"); }
Kept as_attempts(std::string_view value) { return with_unit(value, " attempt", " attempts"); }
Kept as_sessions(std::string_view value) { return with_unit(value, " session", " sessions"); }

Kept as_duration(std::string_view value) {
  const auto count = parse_count(value);
  return count ? Kept(readable_duration(Duration{*count})) : std::nullopt;
}

// The name of an object, or a short text that the client wrote itself.
Kept as_name(std::string_view value) { return clean_text(value, kPlaceholderBytesMax); }

Kept as_statement(std::string_view value) {
  std::string head = statement_head(value.substr(0, kPlaceholderBytesMax));
  return head.empty() ? std::nullopt : Kept(clean_text(head, kPlaceholderBytesMax));
}

struct Rule {
  std::string_view argument;
  Kept (*keep)(std::string_view);
};

// Any message may also have error, sql_state, file, line, leftover, applied_steps and hint, which Rendering handles.
constexpr Rule kRules[] = {
    {"step", as_name},           {"source", as_name},          {"exception", as_name},     {"reason", as_name},
    {"command", as_name},        {"option", as_name},          {"cause", as_name},         {"database", as_name},
    {"operation", as_name},      {"table", as_name},           {"index", as_name},         {"triggers", as_name},
    {"session", as_name},        {"blocked_session", as_name}, {"phase", as_name},         {"unit", as_name},
    {"statement", as_statement}, {"count", as_number},         {"position", as_number},    {"percent", as_number},
    {"attempt", as_number},      {"token", as_number},         {"exit_code", as_number},   {"attempts", as_attempts},
    {"sessions", as_sessions},   {"timeout", as_milliseconds}, {"delay", as_milliseconds}, {"limit", as_duration},
    {"elapsed", as_duration},    {"waited", as_duration},      {"remaining", as_duration}, {"object", as_name},
    {"objects", as_name},
};

// By the value of `leftover`: what a failed step has left in the database.
constexpr Sentence kLeftovers[] = {
    {"NOTHING", "The migration was rolled back."},
    {"SOME", "The migration is partly applied."},
    {"NOT_REVERTED", "The attempt to revert the migration was rolled back."},
    {"UNKNOWN", "The statement committed an unknown part of its work."},
};

// By the class of its SQLSTATE, for an error for which the applier has no advice of its own.
constexpr Sentence kHints[] = {
    {"22", "A value does not fit its type. Correct the rows, or the migration."},
    {"23", "Some rows violate a constraint. Correct them, or the migration."},
    {"40", "It conflicted with another transaction, and may succeed if you run it again."},
    {"42",
     "The statement does not fit this database. Look for manual changes with syzygy drift, or correct the migration."},
    {"53", "The database lacks disk space, memory or connections."},
};

bool is_code(std::string_view code) {
  constexpr std::size_t kCodeBytesMax = 64;
  return !code.empty() && code.size() <= kCodeBytesMax &&
         code.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_") == std::string_view::npos;
}

class Rendering {
 public:
  explicit Rendering(const CodedMessage& message) : message_(message) {
    if (is_sql_state(given("sql_state"))) sql_state_ = given("sql_state");
    if (!given("error").empty()) error_ = filter_database_error(given("error"), sql_state_);
    if (error_ && sql_state_.empty()) sql_state_ = error_->sql_state;
  }

  [[nodiscard]] std::string text() const {
    const auto* sentence = std::ranges::find(kSentences, message_.code, &Sentence::code);
    std::string text = location() + (sentence != std::end(kSentences) ? fill(sentence->text) : unknown_code());
    if (!sql_state_.empty()) text.append(" (SQLSTATE ").append(sql_state_).append(")");
    const auto* leftover = std::ranges::find(kLeftovers, given("leftover"), &Sentence::code);
    if (leftover != std::end(kLeftovers)) text.append("\n").append(leftover->text);
    text.append(applied_steps());
    if (const std::string advice = hint(); !advice.empty()) text.append("\nhint: ").append(advice);
    if (error_ && error_->kept != given("error")) text.append("\n").append(kSeeFullError);
    return text;
  }

 private:
  [[nodiscard]] std::string_view given(std::string_view argument) const {
    const auto found = message_.arguments.find(argument);
    return found == message_.arguments.end() ? std::string_view() : found->second;
  }

  [[nodiscard]] Kept kept(std::string_view argument) const {
    if (given(argument).empty()) return std::nullopt;
    if (argument == "error") return error_ ? error_->kept : std::string(kErrorOmitted);
    const auto* rule = std::ranges::find(kRules, argument, &Rule::argument);
    return rule == std::end(kRules) ? std::nullopt : rule->keep(given(argument));
  }

  // The steps of the failed step's migration that have committed before it.
  [[nodiscard]] std::string applied_steps() const {
    const std::int64_t count = parse_count(given("applied_steps")).value_or(0);
    if (count == 0) return {};
    return count == 1 ? "\nStep 1 of the migration stays applied."
                      : "\nSteps 1 to " + std::to_string(count) + " of the migration stay applied.";
  }

  [[nodiscard]] std::string hint() const {
    if (!given("hint").empty()) return clean_text(given("hint"), kPlaceholderBytesMax);
    const auto* general = std::ranges::find(kHints, sql_state_.substr(0, 2), &Sentence::code);
    const bool is_failed_step = !given("leftover").empty();
    return general != std::end(kHints) && is_failed_step ? std::string(general->text) : "";
  }

  [[nodiscard]] std::string location() const {
    if (given("file").empty()) return {};
    const Kept line = as_number(given("line"));
    return *as_name(given("file")) + (line ? ":" + *line : "") + ": ";
  }

  // A missing argument empties an optional part, and is shown as "..." elsewhere.
  [[nodiscard]] std::string substitute(std::string_view part, bool optional) const {
    std::string text;
    for (std::size_t open = part.find('{'); open != std::string_view::npos; open = part.find('{')) {
      const std::size_t close = part.find('}', open);
      const Kept value = kept(part.substr(open + 1, close - open - 1));
      if (!value && optional) return {};
      text.append(part.substr(0, open)).append(value.value_or("..."));
      part.remove_prefix(close + 1);
    }
    return text.append(part);
  }

  [[nodiscard]] std::string fill(std::string_view sentence) const {
    std::string text;
    for (std::size_t open = sentence.find('['); open != std::string_view::npos; open = sentence.find('[')) {
      const std::size_t close = sentence.find(']', open);
      text += substitute(sentence.substr(0, open), false);
      text += substitute(sentence.substr(open + 1, close - open - 1), true);
      sentence.remove_prefix(close + 1);
    }
    return text + substitute(sentence, false);
  }

  // "DISK_FULL, table orders (see the applier's output)"
  [[nodiscard]] std::string unknown_code() const {
    std::string text = is_code(message_.code) ? message_.code : "an invalid message code";
    for (const Rule& rule : kRules) {
      if (const Kept value = kept(rule.argument)) text.append(", ").append(rule.argument).append(" ").append(*value);
    }
    return text + fill(" (see the applier's output)[: {error}]");
  }

  const CodedMessage& message_;
  std::string_view sql_state_;
  std::optional<FilteredError> error_;  // nullopt: absent, or not recognised
};

}  // namespace

std::string describe(const CodedMessage& message) { return Rendering(message).text(); }

}  // namespace syzygy::api
