#include "migration/stage/unparsed_blocks.h"

#include <algorithm>

#include "migration/sql/analysis.h"
#include "migration/sql/postgres/postgres_parser.h"

namespace syzygy::migration {
namespace {

// The parser knows the line of the last statement that it has begun. The token that it quotes is there or later.
std::size_t line_of_error(const Statement& statement, std::size_t body, const NotParsed& error) {
  const std::string& text = statement.text;
  std::size_t from = body;
  for (std::size_t line = 1; line < error.body_line; ++line)
    from = std::min(text.find('\n', from), text.size() - 2) + 1;
  const std::size_t open = error.message.find('"');
  const std::size_t close = error.message.rfind('"');
  const std::size_t token = open == close ? from : text.find(error.message.substr(open + 1, close - open - 1), from);
  return place_in(statement, token == std::string::npos ? from : token).line;
}

}  // namespace

std::vector<std::string> unparsed_blocks(const Script& script) {
  std::vector<std::string> lines;
  for (const Statement& statement : statements_of(Dialect::kPostgres, script).value_or(std::vector<Statement>{})) {
    const Analysis analysis = analyze_statement(Dialect::kPostgres, statement.text);
    const auto* const code = analysis.is_block ? analysis.actions.back().as<op::HiddenCode>() : nullptr;
    const std::size_t body = statement.text.find_first_of("$'");  // DO may have none
    if (code == nullptr || code->reason != op::HiddenCode::Reason::kUnparsedBody || body == std::string::npos) continue;
    const auto parsed = parse_plpgsql(statement.text);
    if (parsed) continue;
    const std::size_t line = line_of_error(statement, body, parsed.error());
    const char* const subject = parsed.error().why == NotParsed::Why::kSyntax ? "" : "it ";
    lines.push_back(script.path + ":" + std::to_string(line) + ": the block was not read: " + subject +
                    parsed.error().message);
    if (parsed.error().message.contains('.') && parsed.error().message.ends_with("is not a known variable"))
      lines.back() += ". Syzygy knows the fields of a variable only if its type is record";
  }
  return lines;
}

}  // namespace syzygy::migration
