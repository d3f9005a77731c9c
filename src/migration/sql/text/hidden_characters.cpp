#include "migration/sql/text/hidden_characters.h"

#include <algorithm>
#include <array>
#include <cstdint>

#include "base/utf8.h"
#include "migration/sql/text/lexer.h"

namespace syzygy::migration {
namespace {

enum class Where : std::uint8_t { kAnywhere, kBareNames };  // kBareNames: allowed in quoted names

struct Range {
  char32_t first, last;
  std::string_view name, instead;
  Where where = Where::kAnywhere;
};

constexpr std::string_view kSpace = "a space", kNothing = "nothing";
constexpr std::array kRanges = {
    Range{0x00A0, 0x00A0, "a no-break space", kSpace},
    Range{0x00AB, 0x00AB, "a typographic quote", "'", Where::kBareNames},
    Range{0x00AD, 0x00AD, "a soft hyphen", kNothing},
    Range{0x00B4, 0x00B4, "an accent that stands alone", "'", Where::kBareNames},
    Range{0x00BB, 0x00BB, "a typographic quote", "'", Where::kBareNames},
    Range{0x00D7, 0x00D7, "a multiplication sign", "*", Where::kBareNames},
    Range{0x034F, 0x034F, "an invisible character", kNothing},
    Range{0x037E, 0x037E, "a Greek question mark", ";", Where::kBareNames},
    Range{0x061C, 0x061C, "an invisible mark of direction", kNothing},
    Range{0x1680, 0x1680, "a space of another kind", kSpace},
    Range{0x180E, 0x180E, "an invisible character", kNothing},
    Range{0x2000, 0x200A, "a space of another kind", kSpace},
    Range{0x200B, 0x200D, "a zero-width character", kNothing},
    Range{0x200E, 0x200F, "an invisible mark of direction", kNothing},
    Range{0x2010, 0x2015, "a typographic dash", "-", Where::kBareNames},
    Range{0x2018, 0x201B, "a typographic quote", "'", Where::kBareNames},
    Range{0x201C, 0x201F, "a typographic quote", "\" or '"},
    Range{0x2026, 0x2026, "a typographic ellipsis", "...", Where::kBareNames},
    Range{0x2028, 0x2029, "an invisible line break", "a line break"},
    Range{0x202A, 0x202E, "an invisible mark of direction", kNothing},
    Range{0x202F, 0x202F, "a no-break space", kSpace},
    Range{0x2032, 0x2037, "a typographic prime", "'", Where::kBareNames},
    Range{0x2039, 0x203A, "a typographic quote", "'", Where::kBareNames},
    Range{0x205F, 0x205F, "a space of another kind", kSpace},
    Range{0x2060, 0x206F, "an invisible character", kNothing},
    Range{0x2212, 0x2212, "a typographic minus", "-", Where::kBareNames},
    Range{0x2260, 0x2260, "a mathematical sign", "<>", Where::kBareNames},
    Range{0x2264, 0x2264, "a mathematical sign", "<=", Where::kBareNames},
    Range{0x2265, 0x2265, "a mathematical sign", ">=", Where::kBareNames},
    Range{0x3000, 0x3000, "a wide space", kSpace},
    Range{0xFEFF, 0xFEFF, "a byte order mark", kNothing},
    Range{0xFF01, 0xFF0F, "a wide sign", "the plain one", Where::kBareNames},
    Range{0xFF1A, 0xFF20, "a wide sign", "the plain one", Where::kBareNames},
};
static_assert(std::ranges::is_sorted(kRanges, {}, &Range::first));

struct Character {
  char32_t value = 0;
  std::size_t size = 1;
};

// Invalid UTF-8 counts as one ordinary character per byte.
Character character_at(std::string_view text, std::size_t at) {
  std::string_view rest = text.substr(at);
  std::uint32_t value = 0;
  if (!next_code_point(rest, value)) return {};
  return {value, text.size() - at - rest.size()};
}

bool is_foreign(std::string_view text, std::size_t at) {
  return at < text.size() && static_cast<unsigned char>(text[at]) >= 0x80;
}

std::string code_of(char32_t value) {
  static constexpr std::string_view kHex = "0123456789ABCDEF";
  std::string code = "U+";
  for (int shift = 12; shift >= 0; shift -= 4) code += kHex[value >> static_cast<unsigned>(shift) & 15U];
  return code;
}

std::optional<HiddenCharacter> in_name(const Lexeme& token) {
  const std::string_view text = token.text;
  for (std::size_t at = 0; at < text.size();) {
    const Character here = character_at(text, at);
    const std::size_t next = at + here.size;
    const auto range = std::ranges::find_if(
        kRanges, [&](const Range& one) { return one.first <= here.value && here.value <= one.last; });
    const bool joins = here.value == 0x200C || here.value == 0x200D;  // joiners, used by several scripts and by emoji
    const bool spelled =
        (joins && at > 0 && is_foreign(text, at - 1) && is_foreign(text, next)) ||
        (token.kind == LexemeKind::kQuotedName && range != kRanges.end() && range->where == Where::kBareNames);
    if (range != kRanges.end() && !spelled) {
      return HiddenCharacter{token.offset + at, here.size, std::string(range->name) + " (" + code_of(here.value) + ")",
                             std::string(range->instead)};
    }
    at = next;
  }
  return std::nullopt;
}

// The length of a dollar-quoted string's "$tag$"; 0 for other strings.
std::size_t dollar_tag(std::string_view text) {
  const auto end = text.starts_with('$') ? text.find('$', 1) : std::string_view::npos;
  return end == std::string_view::npos || text.size() < 2 * (end + 1) ? 0 : end + 1;
}

// The body of a routine in SQL or PL/pgSQL, or of a DO block: where its text begins and ends.
struct Code {
  std::size_t begin = 0, end = 0;
};
std::optional<Code> code_in(std::string_view statement) {
  Lexer lexer(Dialect::kPostgres, statement);
  const Lexeme verb = lexer.next_visible().value_or(Lexeme{});
  bool routine = verb.is("DO");
  bool ours = true;  // PL/pgSQL, unless another language is named
  std::optional<Code> code;
  Lexeme before = verb;
  for (auto token = lexer.next_visible(); token; before = *token, token = lexer.next_visible()) {
    if (verb.is("CREATE") && !code && (token->is("FUNCTION") || token->is("PROCEDURE"))) routine = true;
    if (before.is("LANGUAGE")) {
      const std::string language = string_value(*token).value_or(name_of(Dialect::kPostgres, *token));
      ours = language == "sql" || language == "plpgsql";
    }
    const std::size_t tag = token->kind == LexemeKind::kString && !code ? dollar_tag(token->text) : 0;
    if (tag > 0) code = Code{token->offset + tag, token->end() - tag};
  }
  return routine && ours ? code : std::nullopt;
}

std::optional<HiddenCharacter> look(Dialect dialect, std::string_view text) {
  Lexer lexer(dialect, text);
  while (const auto token = lexer.next_visible()) {
    if (token->kind == LexemeKind::kString || token->kind == LexemeKind::kUnterminated) continue;
    if (auto found = in_name(*token)) return found;
  }
  return std::nullopt;
}

}  // namespace

std::optional<HiddenCharacter> hidden_character(Dialect dialect, std::string_view text) {
  unsigned char bits = 0;  // the OR of all bytes, which the compiler vectorises
  for (const char c : text) bits |= static_cast<unsigned char>(c);
  if (bits < 0x80) return std::nullopt;
  if (auto found = look(dialect, text)) return found;
  const auto code = dialect == Dialect::kPostgres ? code_in(text) : std::nullopt;
  if (!code) return std::nullopt;
  auto found = look(dialect, text.substr(code->begin, code->end - code->begin));
  if (found) found->offset += code->begin;
  return found;
}

}  // namespace syzygy::migration
