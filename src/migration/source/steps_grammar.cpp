#include "migration/source/steps_grammar.h"

#include <algorithm>
#include <array>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <charconv>
#include <span>
#include <utility>

#include "base/name.h"
#include "migration/source/formats.h"

namespace syzygy::migration::steps_grammar {
namespace {

constexpr std::string_view kMarker = "-- syzygy:";
constexpr std::string_view kVerbatim = "@@";
constexpr std::string_view kContinued = "@+";
constexpr std::string_view kSeparators = " \":=";
constexpr std::array<std::string_view, 4> kSections = {"step", "undo", "irreversible", "define"};

using Clauses = std::array<std::string, 3>;
using Keywords = std::array<std::string_view, 3>;
constexpr Keywords kBackfillKeywords = {"UPDATE ", "  SET ", "  WHERE "};
constexpr Keywords kVerifyKeywords = {"ALTER TABLE ", "  ADD CONSTRAINT ", "  CHECK "};
constexpr Keywords kVerifyKeyKeywords = {"ALTER TABLE ", "  ADD CONSTRAINT ", "  FOREIGN KEY "};
constexpr std::string_view kVerifyKeyDirective = to_string(StepKind::kVerifyKey);
constexpr std::string_view kAddKeyDirective = to_string(StepKind::kAddKey);

// ---- directives

std::string take_word(std::string_view& text) {
  const std::string_view word = text.substr(0, text.find_first_of(kSeparators));
  text.remove_prefix(word.size());
  return std::string(word);
}

std::optional<std::string> take_value(std::string_view& text) {
  if (!text.starts_with('"')) return take_word(text);
  std::size_t end = 1;
  while (end < text.size() && text[end] != '"') end += text[end] == '\\' ? 2U : 1U;
  boost::system::error_code error;
  const boost::json::value value = boost::json::parse(text.substr(0, end + 1), error);
  if (error) return std::nullopt;
  text.remove_prefix(end + 1);
  return std::string(value.as_string());
}

std::optional<Directive> read_directive(std::string_view text) {
  Directive directive{take_word(text)};
  for (text = trimmed(text); !text.empty() && !text.starts_with(':'); text = trimmed(text)) {
    std::string word = take_word(text);
    if (word.empty()) return std::nullopt;
    if (!text.starts_with('=')) {
      directive.words.push_back(std::move(word));
      continue;
    }
    text.remove_prefix(1);
    auto value = take_value(text);
    if (!value) return std::nullopt;
    directive.options[word] = std::move(*value);
  }
  if (!text.empty()) directive.remark = trimmed(text.substr(1));
  return directive;
}

std::string value_text(const std::string& value) {
  const bool is_word = value.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_-.") == std::string::npos;
  return is_word && !value.empty() ? value : boost::json::serialize(boost::json::string_view(value));
}

// ---- lines

bool begins_section(std::string_view line) {
  if (!line.starts_with(kMarker)) return false;
  line.remove_prefix(kMarker.size());
  return std::ranges::count(kSections, take_word(line)) > 0;
}

std::string line_for(std::string_view line) {
  return std::string(line.starts_with('@') || begins_section(line) ? kVerbatim : "") + std::string(line);
}

std::unexpected<std::string> not_understood(std::size_t line) {
  return std::unexpected("line " + std::to_string(line) + " is not understood");
}

std::string with_words(std::string_view line, std::span<const std::string> words) {
  std::string text;
  for (std::size_t i = 0; i < line.size() && text.size() <= kIncludedBytesMax; ++i) {
    const bool is_placeholder = line[i] == '{' && i + 2 < line.size() && line[i + 2] == '}';
    const auto word = is_placeholder ? static_cast<std::size_t>(line[i + 1] - '1') : words.size();
    if (word < words.size()) {
      text += words[word];
      i += 2;
    } else {
      text += line[i];
    }
  }
  return text;
}

// ---- typed statements

std::optional<Clauses> read_clauses(const Keywords& keywords, const Lines& lines, std::size_t& next) {
  Clauses clauses;
  for (std::size_t i = 0; i < keywords.size(); ++i) {
    if (next == lines.size() || !lines[next].starts_with(keywords.at(i))) return std::nullopt;
    clauses.at(i) = lines[next++].substr(keywords.at(i).size());
    while (next < lines.size() && lines[next].starts_with(kContinued))
      clauses.at(i) += "\n" + lines[next++].substr(kContinued.size());
  }
  if (!clauses.back().ends_with(';')) return std::nullopt;
  clauses.back().pop_back();
  return clauses;
}

void append_clauses(const Keywords& keywords, Clauses clauses, Lines& lines) {
  clauses.back() += ';';
  for (std::size_t i = 0; i < keywords.size(); ++i) {
    const std::string clause = clauses.at(i) + "\n";
    for (const Line& line : lines_of(clause))
      lines.push_back(std::string(line.offset == 0 ? keywords.at(i) : kContinued) + std::string(line.text));
  }
}

constexpr std::string_view kLastPass = "last-pass";
constexpr std::string_view kSkip = "skip-triggers";
constexpr std::string_view kSkipIfAllowed = "skip-triggers-if-allowed";
constexpr std::string_view kPrefixed = "prefixed";  // see backfill_sql()

std::optional<Backfill> backfill_of(const Directive& directive, const Clauses& clauses) {
  Backfill backfill{clauses[0], clauses[1], clauses[2]};
  for (const std::string& word : directive.words) {
    if (word != kLastPass && word != kSkip && word != kSkipIfAllowed && word != kPrefixed) return std::nullopt;
  }
  if (directive.has(kLastPass)) backfill.filled = Filled::kByNobody;
  if (directive.has(kSkip)) backfill.triggers = Triggers::kSkip;
  if (directive.has(kSkipIfAllowed)) backfill.triggers = Triggers::kSkipIfAllowed;
  const std::string pages = directive.option("pages");
  const auto [end, error] = std::from_chars(pages.data(), pages.data() + pages.size(), backfill.pages);
  const bool is_valid = pages.empty() || (error == std::errc() && *end == '\0' && backfill.pages > 0);
  return is_valid ? std::optional(backfill) : std::nullopt;
}

Directive directive_for(const Backfill& backfill) {
  Directive directive{"backfill"};
  if (backfill.filled == Filled::kByNobody) directive.words.emplace_back(kLastPass);
  if (backfill.triggers != Triggers::kFire)
    directive.words.emplace_back(backfill.triggers == Triggers::kSkip ? kSkip : kSkipIfAllowed);
  if (backfill.pages != Backfill{}.pages) directive.options["pages"] = std::to_string(backfill.pages);
  return directive;
}

Directive directive_for(const Validation& validation) { return {std::string(to_string(kind_of(validation)))}; }

// The clauses that follow the directive of a typed statement; null for any other directive.
const Keywords* keywords_after(const Directive& directive) {
  if (directive.name == "backfill") return &kBackfillKeywords;
  if (directive.name == "verify") return &kVerifyKeywords;
  return directive.name == kVerifyKeyDirective || directive.name == kAddKeyDirective ? &kVerifyKeyKeywords : nullptr;
}

// With its semicolon. REQUIRES: a Backfill or a Validation.
std::string sql_of(const TypedStatement& statement, const Directive& directive) {
  const auto* const backfill = std::get_if<Backfill>(&statement);
  return (backfill != nullptr ? backfill_sql(*backfill, directive.has(kPrefixed))
                              : validation_sql(std::get<Validation>(statement))) +
         ";";
}

std::string define_hint(const std::string& hint, std::vector<Section>& definitions) {
  Section definition{{"define", {"hint_" + std::to_string(definitions.size() + 1)}}};
  const std::string text = hint + "\n";
  for (const Line& line : lines_of(text)) definition.lines.push_back(line_for(line.text));
  if (trimmed(definition.lines.back()).empty()) definition.lines.back().insert(0, kVerbatim);
  definitions.push_back(definition);
  return definition.marker.words.front();
}

// Returns the number of bytes of `text` that the new lines stand for: 0 unless it begins with the statement.
std::size_t append_typed(std::string_view text, const TypedStatement& statement, Lines& lines,
                         std::vector<Section>& definitions) {
  if (std::holds_alternative<std::monostate>(statement)) return 0;
  const auto* const backfill = std::get_if<Backfill>(&statement);
  Directive directive = backfill != nullptr ? directive_for(*backfill) : directive_for(std::get<Validation>(statement));
  if (backfill != nullptr && !text.starts_with(sql_of(statement, directive))) directive.words.emplace_back(kPrefixed);
  const std::string sql = sql_of(statement, directive);
  if (!text.starts_with(sql)) return 0;
  const std::string_view comment = text.substr(sql.size(), text.find('\n', sql.size()) - sql.size());
  if (!comment.empty()) directive.options["then"] = comment;
  if (backfill != nullptr) {
    lines.push_back("@" + text_of(directive));
    append_clauses(kBackfillKeywords, {backfill->table, backfill->set, backfill->where}, lines);
  } else {
    const auto& validation = std::get<Validation>(statement);
    if (!validation.hint.empty()) directive.options["hint"] = define_hint(validation.hint, definitions);
    lines.push_back("@" + text_of(directive));
    append_clauses(*keywords_after(directive), {validation.table, validation.name, validation.check}, lines);
  }
  return sql.size() + comment.size() + 1;
}

}  // namespace

bool Directive::has(std::string_view word) const { return std::ranges::count(words, word) > 0; }

std::string Directive::option(const std::string& key) const {
  const auto found = options.find(key);
  return found == options.end() ? "" : found->second;
}

std::string text_of(const Directive& directive) {
  std::string text = directive.name;
  for (const std::string& word : directive.words) text += " " + word;
  for (const auto& [key, value] : directive.options) text += " " + key + "=" + value_text(value);
  return directive.remark.empty() ? text : text + ": " + directive.remark;
}

Parsed<Document> read_document(std::string_view text) {
  Document document;
  for (const Line& line : lines_of(text)) {
    if (begins_section(line.text)) {
      auto marker = read_directive(line.text.substr(kMarker.size()));
      if (!marker || marker->words.empty()) return not_understood(line.number);
      document.sections.push_back({std::move(*marker), {}, line.number});
    } else if (document.sections.empty()) {
      document.header.append(line.text).push_back('\n');
    } else {
      document.sections.back().lines.emplace_back(line.text);
    }
  }
  for (Section& section : document.sections) {
    while (!section.lines.empty() && trimmed(section.lines.back()).empty()) section.lines.pop_back();
  }
  return document;
}

std::string text_of(const Document& document) {
  std::string text = document.header;
  while (text.ends_with("\n\n")) text.pop_back();
  bool follows_bare_marker = false;
  for (const Section& section : document.sections) {
    if (!follows_bare_marker || !section.lines.empty()) text += '\n';
    text += std::string(kMarker) + text_of(section.marker) + "\n";
    for (const std::string& line : section.lines) text += line + "\n";
    follows_bare_marker = section.lines.empty();
  }
  return text;
}

Lines lines_for(std::string_view text, const std::map<std::size_t, TypedStatement>& statements,
                std::vector<Section>& definitions) {
  Lines lines;
  std::size_t written = 0;
  for (const Line& line : lines_of(text)) {
    if (const auto typed = statements.find(line.offset); typed != statements.end() && line.offset >= written)
      written = line.offset + append_typed(text.substr(line.offset), typed->second, lines, definitions);
    if (line.offset >= written) lines.push_back(line_for(line.text));
  }
  return lines;
}

Expander::Expander(const Document& document) {
  for (const Section& section : document.sections) {
    if (section.marker.name == "define") definitions_.emplace(section.marker.words.front(), &section);
  }
}

Parsed<Expansion> Expander::expand(const Section& section) {
  Expansion expansion;
  for (std::size_t next = 0; next < section.lines.size();) {
    const std::string& line = section.lines[next++];
    const std::size_t number = section.line + next;
    const auto directive = line.starts_with('@') ? read_directive(std::string_view(line).substr(1)) : std::nullopt;
    const auto refuse = [&](const std::string& why) {
      return std::unexpected("line " + std::to_string(number) + " " + why);
    };
    std::string text;
    if (directive && keywords_after(*directive) != nullptr) {
      auto statement = typed(*directive, section.lines, next);
      if (!statement) return refuse(statement.error());
      text = sql_of(*statement, *directive) + directive->option("then") + "\n";
      expansion.statements.emplace(expansion.text.size(), std::move(*statement));
    } else {
      auto plain = text_of_line(line, 0);
      if (!plain) return refuse(plain.error());
      text = std::move(*plain);
    }
    expansion.lines.insert(expansion.lines.end(), static_cast<std::size_t>(std::ranges::count(text, '\n')), number);
    expansion.text += text;
  }
  return expansion;
}

// The errors of the following functions continue "line 7 ...".
Parsed<std::string> Expander::text_of_line(std::string_view line, std::size_t depth) {
  if (line.starts_with(kVerbatim)) return std::string(line.substr(kVerbatim.size())) + "\n";
  if (!line.starts_with('@')) return std::string(line) + "\n";
  const auto include = read_directive(line.substr(1));
  if (!include || include->name != "include" || include->words.empty() || include->words.size() > kWordsMax + 1)
    return std::unexpected("is not understood");
  return included(*include, depth + 1);
}

Parsed<std::string> Expander::included(const Directive& include, std::size_t depth) {
  const std::string& name = include.words.front();
  if (definitions_.count(name) != 1)
    return std::unexpected("includes " + ascii_excerpt(name) + ", which is not defined exactly once");
  if (depth > kIncludeDepthMax) return std::unexpected("includes definitions that are nested too deeply");
  std::string text;
  for (const std::string& line : definitions_.find(name)->second->lines) {
    const std::string filled = with_words(line, std::span(include.words).subspan(1));
    included_bytes_ += std::max(line.size(), filled.size()) + 1;
    if (included_bytes_ > kIncludedBytesMax) return std::unexpected("includes too much text");
    const auto more = text_of_line(filled, depth);
    if (!more) return more;
    text += *more;
  }
  return text;
}

Parsed<TypedStatement> Expander::typed(const Directive& directive, const Lines& lines, std::size_t& next) {
  const auto clauses = read_clauses(*keywords_after(directive), lines, next);
  if (!clauses) return std::unexpected("is not followed by its statement");
  if (directive.name == "backfill") {
    if (auto backfill = backfill_of(directive, *clauses)) return std::move(*backfill);
    return std::unexpected("is not understood");
  }
  Validation validation{.table = (*clauses)[0],
                        .name = (*clauses)[1],
                        .check = (*clauses)[2],
                        .hint = {},
                        .is_foreign_key = keywords_after(directive) == &kVerifyKeyKeywords,
                        .replaces = directive.name != kAddKeyDirective};
  if (const std::string name = directive.option("hint"); !name.empty()) {
    const auto hint = included({"include", {name}}, 1);
    if (!hint) return std::unexpected(hint.error());
    validation.hint = hint->substr(0, hint->rfind('\n'));
  }
  return validation;
}

}  // namespace syzygy::migration::steps_grammar
