#include "base/phrase.h"

#include <algorithm>

namespace syzygy {
namespace {

constexpr std::string_view kPhraseDigits = "0123456789";

bool is_name_byte(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || kPhraseDigits.contains(c) || c == '_' || c == '.' ||
         static_cast<unsigned char>(c) >= 0x80;
}

template <class Allowed>
std::size_t run_length(std::string_view text, Allowed allowed) {
  return static_cast<std::size_t>(std::ranges::find_if_not(text, allowed) - text.begin());
}

std::size_t number_length(std::string_view text) {
  return std::min(text.size(), text.find_first_not_of(kPhraseDigits));
}

std::size_t name_length(std::string_view text) { return number_length(text) > 0 ? 0 : run_length(text, is_name_byte); }

std::size_t duration_length(std::string_view text) {
  std::size_t length = 0;
  for (std::size_t at = 0; at < text.size(); at = length + 1) {
    const std::size_t digits =
        run_length(text.substr(at), [](char c) { return c == '.' || kPhraseDigits.contains(c); });
    const std::string_view rest = text.substr(at + digits);
    if (!rest.starts_with(' ')) break;
    const std::string_view unit =
        rest.substr(1, run_length(rest.substr(1), [](char c) { return c >= 'a' && c <= 'z'; }));
    if (digits == 0 || (unit != "ms" && unit != "s" && unit != "min" && unit != "h")) break;
    length = at + digits + 1 + unit.size();
    if (!text.substr(length).starts_with(' ')) break;
  }
  return length;
}

std::size_t parentheses_length(std::string_view text) {
  if (!text.starts_with('(')) return 0;
  int depth = 0;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '(') ++depth;
    if (text[i] == ')' && --depth == 0) return i + 1;
  }
  return 0;
}

// 0: no match.
std::size_t placeholder_length(std::string_view kind, std::string_view text, std::string_view next) {
  text = text.substr(0, kPlaceholderBytesMax);
  text = text.substr(0, text.find('\n'));
  if (kind == "n") return number_length(text);
  if (kind == "time") return duration_length(text);
  if (kind == "()") return parentheses_length(text);
  if (!next.empty()) text = text.substr(0, text.find(next));
  if (kind == "name") return name_length(text);
  if (kind == "type")
    return run_length(text, [](char c) { return is_name_byte(c) || std::string_view(" (),[]").contains(c); });
  if (kind == "word") return std::min(text.size(), text.find(' '));
  if (kind == "quoted") return std::min(text.size(), text.find('"'));
  return kind == "text" ? text.size() : 0;
}

}  // namespace

std::optional<PhraseMatch> match_phrase(std::string_view phrase, std::string_view text) {
  std::string kept;
  for (;;) {
    const std::string_view literal = phrase.substr(0, phrase.find('{'));
    if (!text.starts_with(literal)) return std::nullopt;
    kept += literal;
    text.remove_prefix(literal.size());
    phrase.remove_prefix(literal.size());
    if (phrase.empty()) return PhraseMatch{kept, text};

    const std::string_view kind = phrase.substr(1, phrase.find('}') - 1);
    phrase.remove_prefix(kind.size() + 2);
    if (kind == "*") return PhraseMatch{kept + "...", {}};
    const std::string_view value = text.substr(0, placeholder_length(kind, text, phrase.substr(0, phrase.find('{'))));
    if (value.empty()) return std::nullopt;
    kept += kind == "quoted" && name_length(value) != value.size() ? "..." : value;
    text.remove_prefix(value.size());
  }
}

std::optional<std::string> match_whole(std::string_view phrase, std::string_view text) {
  auto match = match_phrase(phrase, text);
  return match && match->rest.empty() ? std::optional(std::move(match->kept)) : std::nullopt;
}

}  // namespace syzygy
