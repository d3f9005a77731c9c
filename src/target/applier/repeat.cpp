#include "applier/repeat.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <cstdlib>
#include <utility>
#include <vector>

#include "base/sha256.h"
#include "base/text.h"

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

std::string fingerprint(const migration::PlannedStep& step, std::size_t done) {
  std::string all;
  for (std::size_t i = 0; i < done; ++i) all.append(step.statements[i].sql()).push_back('\0');
  return sha256_hex(all).substr(0, kFingerprint);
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
               return action.concurrently ||
                      action.is<migration::op::Opaque, migration::op::Unknown, migration::op::Reindex,
                                migration::op::Maintenance, migration::op::Select>();
             });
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
                                               return !action.is<migration::op::Session, migration::op::Select>();
                                             });
}

bool is_setting(const migration::PlannedStep& step, std::size_t index) {
  return index < step.analyses.size() &&
         syzygy::migration::is_setting(migration::Dialect::kPostgres, step.statements[index].text,
                                       step.analyses[index]);
}

std::string reached_statements(const migration::PlannedStep& step, std::size_t done) {
  for (std::size_t i = 0; i < done; ++i) {
    const bool lost = i >= step.analyses.size() || any_action(step, i, [](const migration::Action& action) {
                        return action.temporary || action.is<migration::op::Unknown>();
                      });
    if (lost) return "";
  }
  return std::string(kStatements) + std::to_string(done) + " " + fingerprint(step, done);
}

std::size_t first_left(const migration::PlannedStep& step, std::string_view reached) {
  if (!reached.starts_with(kStatements)) return 0;
  const std::size_t done = std::strtoull(std::string(reached.substr(kStatements.size())).c_str(), nullptr, 10);
  return done < step.statements.size() && reached_statements(step, done) == reached ? done : 0;
}

}  // namespace syzygy::applier
