#include "migration/sql/analysis/deduplication.h"

#include <algorithm>
#include <unordered_map>

#include "migration/sql/text/lexer.h"

namespace syzygy::migration {
namespace {

constexpr std::size_t kShapedBytesMax = 16 << 10;  // larger statements are rare, and may be too large to analyse
constexpr std::size_t kShapesMax = 1'000;

// 12 or 1.5, without trailing junk that the server would reject.
bool is_plain_number(const Lexeme& token) {
  return token.kind == LexemeKind::kNumber && std::ranges::count(token.text, '.') <= 1 &&
         token.text.find_first_not_of("0123456789.") == std::string_view::npos;
}

bool is_plain_string(Dialect dialect, const Lexeme& token) {
  if (token.kind != LexemeKind::kString) return false;
  return token.text.front() == '\'' || (dialect == Dialect::kSqlite && token.text.front() != '$');
}

// Whether only well-formed rows of plain literals follow VALUES.
bool holds_plain_rows(Dialect dialect, Lexer& lexer) {
  enum class Wants : std::uint8_t { kRow, kValue, kNumber, kEndOfValue, kEndOfRow } wants = Wants::kRow;
  while (const auto token = lexer.next_visible()) {
    const bool is_value = is_plain_number(*token) || is_plain_string(dialect, *token) || token->is("NULL") ||
                          token->is("TRUE") || token->is("FALSE") ||
                          (dialect == Dialect::kPostgres && token->is("DEFAULT"));
    if ((wants == Wants::kRow && token->kind == LexemeKind::kOpen) ||
        (wants == Wants::kEndOfValue && token->text == ",")) {
      wants = Wants::kValue;
    } else if (wants == Wants::kValue && token->text == "-") {
      wants = Wants::kNumber;
    } else if ((wants == Wants::kValue && is_value) || (wants == Wants::kNumber && is_plain_number(*token))) {
      wants = Wants::kEndOfValue;
    } else if (wants == Wants::kEndOfValue && token->kind == LexemeKind::kClose) {
      wants = Wants::kEndOfRow;
    } else if (wants == Wants::kEndOfRow && token->text == ",") {
      wants = Wants::kRow;
    } else {
      return false;
    }
  }
  return wants == Wants::kEndOfRow;
}

}  // namespace

std::string shape_of(Dialect dialect, std::string_view statement) {
  if (statement.size() > kShapedBytesMax) return {};
  Lexer lexer(dialect, statement);
  std::string shape;
  bool inserts = false;
  bool after_symbol = false;
  while (const auto token = lexer.next_visible()) {
    if (shape.empty()) {
      inserts = token->is("INSERT") || (dialect == Dialect::kSqlite && token->is("REPLACE"));
      if (!inserts && !token->is("UPDATE") && !token->is("DELETE")) return {};
    }
    if (inserts && token->is("VALUES")) return holds_plain_rows(dialect, lexer) ? shape + "VALUES" : std::string();
    const bool is_name = token->kind == LexemeKind::kWord || token->kind == LexemeKind::kQuotedName;
    if (is_name || (inserts && (token->kind == LexemeKind::kOpen || token->kind == LexemeKind::kClose)) ||
        (token->kind == LexemeKind::kSymbol && std::string_view(".,=<>").contains(token->text.front()))) {
      shape += token->text;
    } else if (!inserts && after_symbol && is_plain_number(*token)) {
      shape += '0';
    } else if (!inserts && after_symbol && is_plain_string(dialect, *token)) {
      shape += '\'';  // after a word it may be a name: regclass 'users'
    } else {
      return {};
    }
    shape += ' ';
    after_symbol = token->kind == LexemeKind::kSymbol;
  }
  return inserts ? std::string() : shape;
}

ReadStatements read_statements(Dialect dialect, std::vector<Statement> script, const std::function<bool()>& stop) {
  ReadStatements read;
  read.which_.reserve(script.size());
  // By shape: the last statement that was kept, and how many were.
  std::unordered_map<std::string, std::pair<std::uint32_t, std::size_t>> seen_shapes;
  bool adds_values = false;  // new enum values must not be used in this transaction, so every statement is kept
  for (Statement& statement : script) {
    if (stop()) break;
    const std::string shape = adds_values ? std::string() : shape_of(dialect, statement.text);
    const auto found = shape.empty() ? seen_shapes.end() : seen_shapes.find(shape);
    if (found != seen_shapes.end() && found->second.second == ReadStatements::kKeptMax) {
      read.which_.push_back(found->second.first);
      ++read.times[found->second.first];
      read.others_.push_back(std::move(statement));
      continue;
    }
    const auto index = static_cast<std::uint32_t>(read.statements.size());
    read.analyses.push_back(analyze_statement(dialect, statement.text));
    read.times.push_back(1);
    read.which_.push_back(index);
    read.statements.push_back(std::move(statement));
    if (shape.empty()) {
      seen_shapes.clear();  // the same text may mean something else from here on
      adds_values = adds_values || std::ranges::any_of(read.analyses.back().actions, [](const Action& action) {
                      return action.is<op::AddEnumValue>();
                    });
      continue;
    }
    if (seen_shapes.size() == kShapesMax) seen_shapes.clear();
    auto& [last, count] = seen_shapes[shape];
    last = index;
    ++count;
  }
  return read;
}

void ReadStatements::for_each(const std::function<void(const Statement&, std::size_t)>& visit) const {
  std::size_t next = 0;
  auto other = others_.begin();
  for (const std::uint32_t kept : which_) visit(kept < next ? *other++ : statements[next++], kept);
}

std::pair<std::vector<Statement>, SharedAnalyses> ReadStatements::whole(std::span<const std::size_t> omitted) && {
  std::vector<Statement> script;
  script.reserve(which_.size());
  SharedAnalyses shared;
  std::vector<std::uint32_t> positions;  // in `shared`, of the kept statements so far
  auto other = others_.begin();
  for (const std::uint32_t kept : which_) {
    if (kept < positions.size()) {
      script.push_back(std::move(*other++));
      shared.repeat(positions[kept]);
    } else if (std::ranges::find(omitted, kept) == omitted.end()) {
      script.push_back(std::move(statements[kept]));
      positions.push_back(shared.push_back(std::move(analyses[kept])));
    } else {
      positions.emplace_back();
    }
  }
  return {std::move(script), std::move(shared)};
}

}  // namespace syzygy::migration
