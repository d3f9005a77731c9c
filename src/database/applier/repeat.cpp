#include "applier/repeat.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <cstdlib>
#include <utility>
#include <vector>

#include "base/text.h"
#include "migration/effects/operation_traits.h"
#include "migration/source/step_identity.h"
#include "migration/sql/generated/split_output.h"
#include "migration/sql/generated/validation.h"

namespace syzygy::applier {
namespace {

constexpr std::string_view kStatements = "statements ";
constexpr std::size_t kFingerprint = 32;  // digits

std::vector<std::string> first_words(std::string_view text, std::size_t count) {
  std::vector<std::string> words;
  std::string word;
  for (const char c : text) {
    if (std::isalpha(static_cast<unsigned char>(c)) != 0) {
      word += to_lower(c);
      continue;
    }
    if (!word.empty()) words.push_back(std::exchange(word, ""));
    if (words.size() == count || (c != ' ' && c != '\n' && c != '\t' && c != '\r')) break;
  }
  if (!word.empty() && words.size() < count) words.push_back(word);
  return words;
}

bool any_action(const migration::PlannedStep& step, std::size_t index, bool (*holds)(const migration::Action&)) {
  return index < step.analyses.size() && std::ranges::any_of(step.analyses[index].actions, holds);
}

// One past the last statement that may need what statement `index` leaves in its session.
std::size_t session_needed_until(const migration::PlannedStep& step, std::size_t index) {
  if (step.analyses[index].actions.front().is<migration::op::Unknown>()) return step.statements.size();
  std::size_t end = 0;
  for (const migration::Action& action : step.analyses[index].actions) {
    if (!action.temporary) continue;
    const std::string name = to_lower(action.object.name);
    const auto may_use = [&](std::size_t i) {
      return to_lower(step.statements[i].text).contains(name) || any_action(step, i, migration::has_unknown_effects);
    };
    std::size_t last = step.statements.size() - 1;
    while (last > index && !may_use(last)) --last;
    end = std::max(end, last + 1);
  }
  return end;
}

}  // namespace

Bracket bracket_of(std::string_view statement) {
  const std::vector<std::string> words = first_words(statement, 3);
  if (words.empty()) return Bracket::kNone;
  if (words[0] == "begin" || words[0] == "start") return Bracket::kOpens;
  if (words[0] == "rollback" && std::ranges::find(words, "to") != words.end()) return Bracket::kNone;
  if (words[0] == "prepare") return words.size() > 1 && words[1] == "transaction" ? Bracket::kCloses : Bracket::kNone;
  constexpr std::array kWords = {"commit", "end", "abort", "rollback"};
  return std::ranges::find(kWords, words[0]) == kWords.end() ? Bracket::kNone : Bracket::kCloses;
}

bool builds_concurrently(const migration::PlannedStep& step, std::size_t index) {
  return any_action(step, index, [](const migration::Action& action) { return action.concurrently; });
}

bool is_one_change(const migration::PlannedStep& step, std::size_t index) {
  return index < step.analyses.size() &&
         !any_action(
             step, index,
             [](const migration::Action& action) {
               return action.concurrently || has_unknown_effects(action) ||
                      action.is<migration::op::Reindex, migration::op::Maintenance, migration::op::Select>();
             });
}

bool fails_whole(const migration::PlannedStep& step, std::size_t index) {
  return index < step.analyses.size() && step.analyses[index].in_transaction == migration::InTransaction::kAllowed &&
         !step.analyses[index].actions.front().is<migration::op::Unknown>();
}

Commits commits_itself(const migration::PlannedStep& step, std::size_t index) {
  const std::string& text = step.statements[index].text;
  const std::vector<std::string> words = first_words(text, 1);
  const std::string word = words.empty() ? "" : words[0];
  if (word == "call") return Commits::kLikely;
  if (word != "do") {
    const bool unread =
        any_action(step, index, [](const migration::Action& one) { return one.is<migration::op::Unknown>(); });
    return unread ? Commits::kPerhaps : Commits::kNever;
  }
  const std::string lower = to_lower(text);
  const bool mentioned = lower.contains("commit") || lower.contains("rollback") || lower.contains("call");
  return mentioned ? Commits::kLikely : Commits::kPerhaps;
}

bool leaves_unnamed_index(const migration::PlannedStep& step, std::size_t index) {
  return any_action(step, index, [](const migration::Action& action) {
    const bool builds = (action.is<migration::op::CreateIndex>()) || action.is<migration::op::Reindex>();
    return builds && action.concurrently && action.object.name.empty();
  });
}

bool is_for_session(const migration::PlannedStep& step, std::size_t index) {
  return index < step.analyses.size() && !any_action(
                                             step, index,
                                             [](const migration::Action& action) {
                                               // set_config() appears in a SELECT, and a read can be repeated.
                                               const auto* const select = action.as<migration::op::Select>();
                                               return select != nullptr ? select->moves_sequence
                                                                        : !action.is<migration::op::Session>();
                                             });
}

bool is_setting(const migration::PlannedStep& step, std::size_t index) {
  return index < step.analyses.size() &&
         syzygy::migration::is_setting(migration::Dialect::kPostgres, step.statements[index].text,
                                       step.analyses[index]);
}

std::optional<std::size_t> resumable_index(const migration::PlannedStep& step) {
  const migration::StepKind kind = migration::work_of(step).kind;
  if (kind != migration::StepKind::kCreateIndex && kind != migration::StepKind::kDropIndex) return std::nullopt;
  std::size_t index = 0;
  while (is_setting(step, index)) ++index;
  const migration::Action& action = step.analyses[index].actions.front();
  if (!action.is<migration::op::CreateIndex, migration::op::Drop>() || action.object.name.empty()) return std::nullopt;
  const auto names_split = [](const migration::Comment& comment) {
    return migration::origin_of(migration::Dialect::kPostgres, comment.text) != migration::FileOrigin::kAuthor;
  };
  const bool is_generated = migration::read_step_checksum(step.step.content) ||
                            std::ranges::any_of(step.statements.front().comments, names_split);
  return is_generated ? std::optional(index) : std::nullopt;
}

std::string index_begun(const migration::PlannedStep& step) {
  return std::string(kIndexBegun) + step.step.content.substr(0, kFingerprint);
}

// The step's own checksum would change with any edit of its migration, such as a new comment.
std::string key_added(const migration::PlannedStep& step) {
  std::string additions;
  for (const migration::Statement& statement : step.statements) {
    if (const auto key = migration::read_validation(statement.text)) additions += key->add();
  }
  return std::string(kKeyAdded) + sha256_hex(additions).substr(0, kFingerprint);
}

std::string ReachedMarks::after(std::size_t done) {
  for (; done_ < done; ++done_) {
    committed_.add(step_.statements[done_].sql());
    committed_.add(std::string_view("\0", 1));
    session_needed_until_ = std::max(session_needed_until_, session_needed_until(step_, done_));
  }
  if (done < session_needed_until_) return "";
  return std::string(kStatements) + std::to_string(done) + " " + committed_.hex_digest().substr(0, kFingerprint);
}

std::size_t first_left(const migration::PlannedStep& step, std::string_view reached) {
  if (!reached.starts_with(kStatements)) return 0;
  const std::size_t done = std::strtoull(std::string(reached.substr(kStatements.size())).c_str(), nullptr, 10);
  return done < step.statements.size() && ReachedMarks(step).after(done) == reached ? done : 0;
}

}  // namespace syzygy::applier
