#include "migration/sql/text/white_space.h"

#include <utility>

#include "migration/sql/text/lexer.h"

namespace syzygy::migration {
namespace {

void append_without_trailing_blanks(std::string& to, std::string_view text) {
  for (const char c : text) {
    if (c == '\n') to.resize(to.find_last_not_of(" \t") + 1);
    to += c;
  }
}

std::string with_one_line_break(std::string text) {
  text.resize(text.find_last_not_of(" \t\n") + 1);
  return text + '\n';
}

}  // namespace

std::string without_trailing_blanks(Dialect dialect, std::string_view text) {
  std::string result;
  std::size_t copied = 0;
  Lexer lexer(dialect, text);
  while (const auto token = lexer.next()) {
    const LexemeKind kind = token->kind;
    if (kind != LexemeKind::kString && kind != LexemeKind::kQuotedName && kind != LexemeKind::kCopyRows) continue;
    append_without_trailing_blanks(result, text.substr(copied, token->offset - copied));
    result += token->text;
    copied = token->end();
  }
  append_without_trailing_blanks(result, text.substr(copied));
  return with_one_line_break(std::move(result));
}

std::string without_any_trailing_blanks(std::string_view text) {
  std::string result;
  append_without_trailing_blanks(result, text);
  return with_one_line_break(std::move(result));
}

std::string token_text(Dialect dialect, std::string_view text) {
  std::string result;
  for (const Lexeme& token : visible_tokens(dialect, text)) result.append(token.text).push_back('\0');
  return result;
}

}  // namespace syzygy::migration
