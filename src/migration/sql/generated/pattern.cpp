#include "migration/sql/generated/pattern.h"

#include <algorithm>
#include <span>
#include <vector>

#include "migration/sql/text/lexer.h"

namespace syzygy::migration {
namespace {

using TokenSpan = std::span<const Lexeme>;

constexpr std::size_t kComparisonsPerToken = 64;

std::vector<Lexeme> tokens_to_match(std::string_view text) {
  std::vector<Lexeme> tokens = visible_tokens(Dialect::kPostgres, text);
  if (!tokens.empty() && tokens.back().kind == LexemeKind::kSemicolon) tokens.pop_back();
  return tokens;
}

bool same_token(const Lexeme& a, const Lexeme& b) {
  const auto is_name = [](const Lexeme& token) {
    return token.kind == LexemeKind::kWord || token.kind == LexemeKind::kQuotedName;
  };
  if (a.text == b.text) return true;
  return is_name(a) && is_name(b) && name_of(Dialect::kPostgres, a) == name_of(Dialect::kPostgres, b);
}

class PatternMatcher {
 public:
  explicit PatternMatcher(std::size_t tokens) : budget_(kComparisonsPerToken * tokens) {}

  // Recurses once for each distinct placeholder.
  bool match(TokenSpan text, TokenSpan pattern) {
    while (!pattern.empty()) {
      TokenSpan expected = pattern.first(1);
      if (pattern.size() >= 3 && pattern[0].text == "{" && pattern[2].text == "}") {
        const auto found = bound_.find(pattern[1].text);
        if (found == bound_.end()) return bind(pattern[1].text, text, pattern.subspan(3));
        expected = found->second;
        pattern = pattern.subspan(2);
      }
      pattern = pattern.subspan(1);
      if (text.size() < expected.size() || !spend(expected.size())) return false;
      if (!std::ranges::equal(text.first(expected.size()), expected, same_token)) return false;
      text = text.subspan(expected.size());
    }
    return text.empty();
  }

  [[nodiscard]] Captures captures(std::string_view text) const {
    Captures all;
    for (const auto& [name, tokens] : bound_) {
      all.emplace(name, text.substr(tokens.front().offset, tokens.back().end() - tokens.front().offset));
    }
    return all;
  }

 private:
  bool bind(std::string_view name, TokenSpan text, TokenSpan rest) {
    int depth = 0;
    for (std::size_t size = 1; size <= text.size() && spend(1); ++size) {
      const LexemeKind kind = text[size - 1].kind;
      if (kind == LexemeKind::kOpen) ++depth;
      if (kind == LexemeKind::kClose) --depth;
      if (depth < 0 || kind == LexemeKind::kSemicolon) break;
      if (depth > 0) continue;
      bound_[name] = text.first(size);
      if (match(text.subspan(size), rest)) return true;
    }
    bound_.erase(name);
    return false;
  }

  bool spend(std::size_t comparisons) {
    budget_ -= std::min(budget_, comparisons);
    return budget_ > 0;
  }

  std::size_t budget_;
  std::map<std::string_view, TokenSpan> bound_;
};

}  // namespace

std::optional<Captures> match_sql(std::string_view text, std::string_view pattern) {
  const std::vector<Lexeme> tokens = tokens_to_match(text);
  PatternMatcher matcher(tokens.size());
  if (!matcher.match(tokens, tokens_to_match(pattern))) return std::nullopt;
  return matcher.captures(text);
}

std::optional<Captures> match_do_block(std::string_view statement, std::string_view body_pattern) {
  if (!Lexer(Dialect::kPostgres, statement).next_visible().value_or(Lexeme{}).is("DO")) return std::nullopt;
  for (const char* form : {"DO LANGUAGE plpgsql {body}", "DO {body} LANGUAGE plpgsql", "DO {body}"}) {
    const auto block = match_sql(statement, form);
    if (!block) continue;
    const auto body = literal_value(block->at("body"));
    return body ? match_sql(*body, body_pattern) : std::nullopt;
  }
  return std::nullopt;
}

std::optional<std::string> literal_value(std::string_view capture) {
  const std::vector<Lexeme> tokens = tokens_to_match(capture);
  return tokens.size() == 1 ? string_value(tokens.front()) : std::nullopt;
}

}  // namespace syzygy::migration
