#include "api/statement_head.h"

#include <algorithm>
#include <span>

#include "base/join.h"
#include "base/phrase.h"
#include "base/text.h"

namespace syzygy::api {
namespace {

constexpr std::string_view kStatementVerbs[] = {
    "ALTER",  "ANALYZE", "CALL",  "CLUSTER",  "COMMENT", "COMMIT", "CREATE",  "DELETE",
    "DO",     "DROP",    "GRANT", "INSERT",   "LOCK",    "MERGE",  "REFRESH", "REINDEX",
    "REVOKE", "SELECT",  "SET",   "TRUNCATE", "UPDATE",  "VACUUM", "WITH",
};

// An expression may follow, and SQLite and SET accept a value without single quotes.
constexpr std::string_view kBeforeExpression[] = {"AS", "DEFAULT", "DO", "SELECT", "SET", "USING", "VALUES", "WHERE"};

bool is_keyword(std::span<const std::string_view> keywords, std::string_view word) {
  return std::ranges::any_of(keywords, [&](std::string_view one) { return equals_ignoring_case(one, word); });
}

bool is_identifier(std::string_view word) {
  std::string unquoted(word);
  std::erase(unquoted, '"');
  const auto match = match_phrase("{name}", unquoted);
  return match && match->rest.empty();
}

}  // namespace

std::string statement_head(std::string_view text) {
  std::string head;
  while (!text.empty()) {
    std::string_view word = text.substr(0, text.find(' '));
    text.remove_prefix(std::min(text.size(), word.size() + 1));
    if (text.empty() && word.ends_with(';')) word.remove_suffix(1);
    if (head.empty() && !is_keyword(kStatementVerbs, word)) return {};
    if (!is_identifier(word)) return head + " ...";
    append_item(head, " ", word);
    if (!text.empty() && is_keyword(kBeforeExpression, word)) return head + " ...";
  }
  return head;
}

}  // namespace syzygy::api
