#include "history/ledger.h"

#include <algorithm>
#include <cstdlib>
#include <map>
#include <utility>

#include "db/pacing.h"
#include "history/ledger_sql.h"

namespace syzygy::migration {
namespace {

static_assert(kRecentMax == 256);  // as "recent" in ledger.sql

// The statements of ledger.sql by name, without its comments. One that is missing is a fault of the program.
std::string named_sql(const std::string& name) {
  static const std::map<std::string, std::string> all = [] {
    std::map<std::string, std::string> read;
    std::string* into = nullptr;
    for (std::size_t from = 0; from < kLedgerSql.size();) {
      const std::size_t end = std::min(kLedgerSql.find('\n', from), kLedgerSql.size());
      const std::string_view line = kLedgerSql.substr(from, end - from);
      from = end + 1;
      if (line.starts_with("--- ")) {
        into = &read[std::string(line.substr(4))];
      } else if (into != nullptr) {
        into->append(line.substr(0, line.find("--"))).push_back('\n');
      }
    }
    return read;
  }();
  return all.at(name);
}

void fill_in(std::string& sql, std::string_view what, std::string_view with) {
  for (std::size_t at = sql.find(what); at != std::string::npos; at = sql.find(what, at + with.size())) {
    sql.replace(at, what.size(), with);
  }
}

std::string ledger_sql(const Driver& db, const std::string& name) {
  std::string sql = db.ddl(named_sql(name));
  fill_in(sql, "{now}", db.now());
  fill_in(sql, "{ms}", db.millis("at"));
  sql.erase(sql.find_last_not_of(" \n") + 1);
  return sql;
}

// What takes a target from the layout before `version` to it.
std::vector<std::string> layout_sql(const Driver& db, int version) {
  std::vector<std::string> statements;
  std::string text = ledger_sql(db, "layout " + std::to_string(version));
  for (std::size_t end = text.find(';'); end != std::string::npos; end = text.find(';')) {
    statements.push_back(text.substr(0, end));
    text.erase(0, end + 1);
  }
  return statements;
}

constexpr std::string_view kFirstDeployment = "first deployment";  // in audit.what: read again, so never changed

bool truth(const std::string& text) { return text == "t" || text == "1" || text == "true"; }
const char* text_of(bool value) { return value ? "1" : "0"; }
Token token_of(const std::string& text) { return Token{std::strtoull(text.c_str(), nullptr, 10)}; }
Instant instant_of(const std::string& text) { return Instant{std::atoll(text.c_str())}; }
Duration duration_of(const std::string& text) { return Duration{std::atoll(text.c_str())}; }
std::string text_of(Token token) { return std::to_string(token.value); }
Direction direction_of(const std::string& text) { return text == "down" ? Direction::kDown : Direction::kUp; }

std::optional<Stage> stage_of(const std::string& text) {
  if (text == to_string(Stage::kPreDeploy)) return Stage::kPreDeploy;
  if (text == to_string(Stage::kPostDeploy)) return Stage::kPostDeploy;
  if (text == to_string(Stage::kUnknown)) return Stage::kUnknown;
  return std::nullopt;
}

OutcomeRow outcome_row(const Row& row) {
  return {RoundId{row[0]}, token_of(row[1]), row[2] == "succeeded" ? Outcome::kSucceeded : Outcome::kFailed};
}

}  // namespace

std::string step_key(const StepId& id) {
  std::string key;
  const std::string& text = id.value;
  const auto digit = [&](std::size_t i) { return i < text.size() && text[i] >= '0' && text[i] <= '9'; };
  for (std::size_t i = 0; i < text.size(); ++i) {
    const bool starts_number = digit(i) && (i == 0 || !digit(i - 1));
    if (starts_number) {
      while (text[i] == '0' && digit(i + 1)) ++i;
    }
    key += text[i];
  }
  return key;
}

bool is_copied(const std::string& id, const Identity& here) {
  const auto at = id.find('@');
  return here.place_is_its_own && at != std::string::npos && id.substr(at + 1) != here.place;
}

Sql<void> Ledger::write(std::string_view sql, const std::vector<std::string>& params) {
  auto rows = db_.query(sql, params);
  if (!rows) return std::unexpected(std::move(rows.error()));
  return {};
}

Sql<int> Ledger::version() {
  if (!found_) {
    auto found = db_.find_ours();
    if (!found) return std::unexpected(found.error());
    if (!found->schema) return 0;
    if (!found->readable) return std::unexpected(SqlError{SqlError::Kind::kRights, found->words, "", 0});
  }
  auto rows = db_.query(ledger_sql(db_, "version"));
  found_ = rows.has_value();
  if (!rows) return std::unexpected(rows.error());
  const int version = rows->empty() ? 0 : std::atoi((*rows)[0][0].c_str());
  stands_ = version;
  if (version > kLedgerVersion) {
    return std::unexpected(SqlError{SqlError::Kind::kRefused,
                                    "the tables that Syzygy keeps there have version " + std::to_string(version) +
                                        ", and this program knows versions up to " + std::to_string(kLedgerVersion) +
                                        ": a newer syzygy has been here, use that one",
                                    "", 0});
  }
  return version;
}

Sql<std::optional<std::string>> Ledger::id() {
  auto rows = db_.query(ledger_sql(db_, "id"), {application_});
  if (!rows) return std::unexpected(rows.error());
  if (rows->empty()) return std::nullopt;
  return rows->front()[0];
}

Sql<bool> Ledger::prepare(const Identity& here) {
  const std::string minted = random_hex(32) + (here.place.empty() ? "" : "@" + here.place);
  const auto attempt = [&]() -> Sql<bool> {
    if (auto begun = db_.begin_write(); !begun) return std::unexpected(begun.error());
    auto mine = db_.lock_for_prepare();
    if (!mine) return std::unexpected(mine.error());
    if (!*mine) return false;
    auto stands = version();
    if (!stands) return std::unexpected(stands.error());
    if (*stands == 0) {
      if (auto created = db_.create_schema(); !created) return std::unexpected(created.error());
    }
    for (int next = *stands + 1; next <= kLedgerVersion; ++next) {
      for (const std::string& statement : layout_sql(db_, next)) {
        if (auto done = write(statement); !done) return std::unexpected(done.error());
      }
    }
    if (*stands != kLedgerVersion) {
      auto done = write(ledger_sql(db_, "write version"), {std::to_string(kLedgerVersion)});
      if (!done) return std::unexpected(done.error());
    }
    auto row = write(ledger_sql(db_, "write row"), {application_, minted});
    if (!row) return std::unexpected(row.error());
    stands_ = kLedgerVersion;
    auto fence = lock_fence(true);
    if (!fence) return std::unexpected(fence.error());
    if (fence->has_value() && is_copied((*fence)->id, here)) {
      if (auto done = begin_anew(**fence, minted); !done) return std::unexpected(done.error());
    }
    if (auto done = db_.commit(); !done) return std::unexpected(done.error());
    return true;
  };
  auto done = attempt();
  if (!done || !*done) db_.rollback();
  return done;
}

Sql<void> Ledger::begin_anew(const Fence& copied, const std::string& minted) {
  auto done = write(ledger_sql(db_, "begin anew"), {application_, minted});
  if (done) done = forget_claims();
  if (!done) return done;
  return write_audit({"copied", StepId{},
                      "a copy, a restored dump, or moved to another server: of the target " +
                          (copied.target.empty() ? "without a name" : copied.target) + ", id " + copied.id +
                          "; from now on id " + minted,
                      "syzygy", "found when it was prepared", Instant{}, copied.claim.token});
}

Sql<std::optional<Ledger::Fence>> Ledger::read_fence(const std::string& suffix) {
  std::string sql = ledger_sql(db_, "fence");
  fill_in(sql, "{target}", stands_ < 2 ? "''" : "target");
  auto rows = db_.query(sql + suffix, {application_});
  if (!rows) return std::unexpected(rows.error());
  if (rows->empty()) return std::nullopt;
  const Row& row = rows->front();
  const auto claim_at = [&](std::size_t i) {
    return ClaimRow{token_of(row[i]), IncarnationId{row[i + 1]}, RoundId{row[i + 2]}, truth(row[i + 3]),
                    truth(row[i + 4])};
  };
  return Fence{row[0], claim_at(1), claim_at(6), truth(row[11]), row[12], row[13]};
}

Sql<std::optional<Ledger::Fence>> Ledger::fence() { return read_fence(""); }

Sql<std::optional<Ledger::Fence>> Ledger::lock_fence(bool nowait) { return read_fence(db_.row_lock(nowait)); }

Sql<std::vector<AppliedRow>> Ledger::applied() {
  auto rows = db_.query(ledger_sql(db_, "applied"), {application_});
  if (!rows) return std::unexpected(rows.error());
  std::vector<AppliedRow> applied;
  applied.reserve(rows->size());
  for (const Row& row : *rows) {
    AppliedRow one;
    one.step.id = StepId{row[0]};
    one.step.content = row[2];
    one.step.stage = truth(row[8]) ? std::nullopt : stage_of(row[1]);
    one.who = row[3];
    one.at = instant_of(row[4]);
    one.took = duration_of(row[5]);
    one.round = RoundId{row[6]};
    one.token = token_of(row[7]);
    applied.push_back(std::move(one));
  }
  return applied;
}

Sql<std::vector<Step>> Ledger::recent() {
  auto rows = db_.query(ledger_sql(db_, "recent"), {application_});
  if (!rows) return std::unexpected(rows.error());
  std::vector<Step> steps;
  steps.reserve(rows->size());
  for (const Row& row : *rows) {
    // Whether it ran in a transaction is not recorded, and nobody asks.
    steps.push_back({StepId{row[0]}, direction_of(row[1]), stage_of(row[2]).value_or(Stage::kPreDeploy), row[3], true});
  }
  return steps;
}

Sql<std::vector<StepId>> Ledger::applied_ids() {
  auto rows = db_.query("select step from " + t("history") +
                            " where application = $1 and direction = 'up' and reverted_by is null order by seq",
                        {application_});
  if (!rows) return std::unexpected(rows.error());
  std::vector<StepId> ids;
  ids.reserve(rows->size());
  for (const Row& row : *rows) ids.emplace_back(row[0]);
  return ids;
}

Sql<bool> Ledger::is_applied(const StepId& id) {
  auto rows = db_.query(ledger_sql(db_, "is applied"), {application_, step_key(id)});
  if (!rows) return std::unexpected(rows.error());
  return !rows->empty();
}

Sql<std::vector<BegunStep>> Ledger::read_begun(const std::string& name, const std::vector<std::string>& params) {
  auto rows = db_.query(ledger_sql(db_, name), params);
  if (!rows) return std::unexpected(rows.error());
  std::vector<BegunStep> begun;
  for (const Row& row : *rows) {
    const std::size_t line = row[6].find('\n');
    begun.push_back({StepId{row[0]}, direction_of(row[1]), RoundId{row[2]}, token_of(row[3]), instant_of(row[4]),
                     row[5], line == std::string::npos ? "" : row[6].substr(line + 1)});
  }
  return begun;
}

Sql<std::vector<BegunStep>> Ledger::begun() { return read_begun("begun", {application_}); }

Sql<std::optional<BegunStep>> Ledger::begun(const StepId& id) {
  auto marks = read_begun("begun step", {application_, step_key(id)});
  if (!marks) return std::unexpected(marks.error());
  if (marks->empty()) return std::nullopt;
  return std::move(marks->front());
}

Sql<std::optional<OutcomeRow>> Ledger::last_outcome() {
  auto rows = db_.query(ledger_sql(db_, "last outcome"), {application_});
  if (!rows) return std::unexpected(rows.error());
  if (rows->empty()) return std::nullopt;
  return outcome_row(rows->front());
}

Sql<std::optional<OutcomeRow>> Ledger::outcome_of(const RoundId& round) {
  auto rows = db_.query(ledger_sql(db_, "outcome"), {application_, round.value});
  if (!rows) return std::unexpected(rows.error());
  if (rows->empty()) return std::nullopt;
  return outcome_row(rows->front());
}

Sql<std::vector<HistoryEntry>> Ledger::history() {
  auto rows = db_.query("select step, direction, stage, content, who, " + db_.millis("at") +
                            ", took_ms, round, token, reverted_by is not null, adopted from " + t("history") +
                            " where application = $1 order by seq",
                        {application_});
  if (!rows) return std::unexpected(rows.error());
  std::vector<HistoryEntry> entries;
  entries.reserve(rows->size());
  for (const Row& row : *rows) {
    entries.push_back({StepId{row[0]}, direction_of(row[1]), stage_of(row[2]), row[3], row[4], instant_of(row[5]),
                       duration_of(row[6]), RoundId{row[7]}, token_of(row[8]), truth(row[9]), truth(row[10])});
  }
  return entries;
}

Sql<std::vector<AuditEntry>> Ledger::audit() {
  auto rows = db_.query("select what, step, detail, who, reason, " + db_.millis("at") + ", token from " + t("audit") +
                            " where application = $1 order by seq",
                        {application_});
  if (!rows) return std::unexpected(rows.error());
  std::vector<AuditEntry> entries;
  for (const Row& row : *rows) {
    entries.push_back({row[0], StepId{row[1]}, row[2], row[3], row[4], instant_of(row[5]), token_of(row[6])});
  }
  return entries;
}

Sql<void> Ledger::write_claim(const ClaimRow& claim, const ClaimRow& previous) {
  return write(ledger_sql(db_, "claim"),
               {application_, text_of(claim.token), claim.incarnation.value, claim.round.value, text_of(claim.fenced),
                text_of(claim.ended), text_of(previous.token), previous.incarnation.value, previous.round.value,
                text_of(previous.fenced), text_of(previous.ended)});
}

Sql<void> Ledger::write_ended() { return write(ledger_sql(db_, "end"), {application_}); }

Sql<void> Ledger::write_target(std::string_view name) {
  return write(ledger_sql(db_, "name target"), {application_, std::string(name)});
}

Sql<void> Ledger::forget_claims() {
  if (auto done = write_claim(ClaimRow{}, ClaimRow{}); !done) return done;
  // The outcomes stay; but the newest is found by its token, and the next one will be low.
  return write(ledger_sql(db_, "forget tokens"), {application_});
}

Sql<void> Ledger::write_begun(const RunInfo& run, const Step& step) {
  if (auto gone = forget_begun(step.id); !gone) return gone;
  return write(ledger_sql(db_, "begin step"),
               {application_, step_key(step.id), step.id.value, std::string(to_string(step.direction)), run.round.value,
                text_of(run.token), run.incarnation.value});
}

Sql<void> Ledger::forget_begun(const StepId& id) {
  return write(ledger_sql(db_, "forget begun"), {application_, step_key(id)});
}

Sql<void> Ledger::write_begun_ended(const StepId& id, std::string_view words) {
  return write(ledger_sql(db_, "begun ended"), {application_, step_key(id), std::string(words)});
}

Sql<void> Ledger::write_reached(const RunInfo& run, const StepId& id, std::string_view reached) {
  return write(ledger_sql(db_, "begun reached"),
               {application_, step_key(id), run.incarnation.value + "\n" + std::string(reached)});
}

Sql<void> Ledger::write_history(const RunInfo& run, const Step& step, Duration took) {
  auto rows = db_.query(ledger_sql(db_, "history"),
                        {application_, step.id.value, step_key(step.id), std::string(to_string(step.direction)),
                         std::string(to_string(step.stage)), step.content, run.who, std::to_string(took.count()),
                         run.round.value, text_of(run.token), text_of(false)});
  if (!rows) return std::unexpected(rows.error());
  const std::string& seq = rows->front()[0];
  if (step.direction == Direction::kUp) {
    // "R__views@5d41402abc4b": what stood of R__views until now does not any more.
    const auto at = step.id.value.find('@');
    if (!step.id.value.starts_with("R__") || at == std::string::npos) return {};
    const std::string key = step_key(step.id);
    return write("update " + t("history") +
                     " set reverted_by = $4 where application = $1 and direction = 'up' and reverted_by is null and "
                     "key <> $2 and substr(key, 1, length($3)) = $3",
                 {application_, key, key.substr(0, key.find('@') + 1), seq});
  }
  return write(ledger_sql(db_, "revert"), {application_, step_key(step.id), seq});
}

Sql<void> Ledger::write_outcome(const RunInfo& run, Outcome outcome) {
  return write(ledger_sql(db_, "write outcome"), {application_, run.round.value, text_of(run.token),
                                                  outcome == Outcome::kSucceeded ? "succeeded" : "failed"});
}

Sql<void> Ledger::write_adopted(const KnownStep& step, std::string_view who) {
  if (auto gone = forget_begun(step.id); !gone) return gone;
  return write("insert into " + t("history") +
                   " (application, step, key, direction, stage, content, who, at, took_ms, round, token, adopted) "
                   "values ($1, $2, $3, 'up', '', $4, $5, " +
                   db_.now() + ", 0, '', 0, true)",
               {application_, step.id.value, step_key(step.id), step.content, std::string(who)});
}

Sql<void> Ledger::write_adopted_revert(const StepId& id, std::string_view who) {
  if (auto gone = forget_begun(id); !gone) return gone;
  auto rows = db_.query("insert into " + t("history") +
                            " (application, step, key, direction, stage, content, who, at, took_ms, round, token, "
                            "adopted) values ($1, $2, $3, 'down', '', '', $4, " +
                            db_.now() + ", 0, '', 0, true) returning seq",
                        {application_, id.value, step_key(id), std::string(who)});
  if (!rows) return std::unexpected(rows.error());
  return write(ledger_sql(db_, "revert"), {application_, step_key(id), rows->front()[0]});
}

Sql<void> Ledger::write_adoption(const std::string& kept_table) {
  return write("update " + t("fence") + " set adopted = true, kept_table = $2 where application = $1",
               {application_, kept_table});
}

Sql<void> Ledger::write_content(const StepId& id, const std::string& content) {
  return write("update " + t("history") +
                   " set content = $3 where application = $1 and key = $2 and direction = 'up' and reverted_by is null",
               {application_, step_key(id), content});
}

Sql<bool> Ledger::first_deployment_goes_on() {
  auto rows =
      db_.query("select 1 from " + t("audit") + " where application = $1 and what = $2 and not exists (select 1 from " +
                    t("outcome") + " where application = $1 and outcome = 'succeeded') limit 1",
                {application_, std::string(kFirstDeployment)});
  if (!rows) return std::unexpected(rows.error());
  return !rows->empty();
}

Sql<void> Ledger::mark_first_deployment(const RunInfo& run) {
  auto marked = first_deployment_goes_on();
  if (!marked) return std::unexpected(marked.error());
  if (*marked) return {};
  return write_audit({std::string(kFirstDeployment), StepId{}, "applies everything, whatever its stage", run.who,
                      "no code of this application could run here before", Instant{}, run.token});
}

Sql<void> Ledger::write_audit(const AuditEntry& entry) {
  return write(ledger_sql(db_, "audit"), {application_, entry.what, entry.step.value, entry.detail, entry.who,
                                          entry.reason, text_of(entry.token)});
}

}  // namespace syzygy::migration
