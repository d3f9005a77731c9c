#include "migration/source/captured.h"

#include <algorithm>

#include "migration/sql/builtins.h"
#include "migration/sql/text/lexer.h"

namespace syzygy::migration {
namespace {

class MarkerTokens {
 public:
  explicit MarkerTokens(std::string_view text) : lexer_(Dialect::kPostgres, text), next_(lexer_.next()) {}

  [[nodiscard]] bool at_end() const { return !next_; }

  bool take(std::string_view symbol) {
    if (!next_ || next_->text != symbol) return false;
    next_ = lexer_.next();
    return true;
  }

  std::optional<std::string> name() {
    if (!next_ || (next_->kind != LexemeKind::kWord && next_->kind != LexemeKind::kQuotedName)) return std::nullopt;
    std::string name = name_of(Dialect::kPostgres, *std::exchange(next_, lexer_.next()));
    return name.empty() ? std::nullopt : std::optional(std::move(name));
  }

  // The parts of a dotted name; none if it is malformed.
  std::vector<std::string> names() {
    std::vector<std::string> parts;
    do {
      auto part = name();
      if (!part) return {};
      parts.push_back(std::move(*part));
    } while (take("."));
    return parts;
  }

  std::optional<std::string> value() {
    if (!next_ || next_->kind != LexemeKind::kString) return std::nullopt;
    return string_value(*std::exchange(next_, lexer_.next()));
  }

 private:
  Lexer lexer_;
  std::optional<Lexeme> next_;
};

std::string enclosed(std::string_view text, char quote) {
  std::string quoted(1, quote);
  for (const char c : text) quoted.append(c == quote ? 2 : 1, c);
  return quoted + quote;
}

std::string marker_name(std::string_view name) {
  const auto is_plain = [](char c) { return (c >= 'a' && c <= 'z') || c == '_'; };
  const bool plain = std::ranges::all_of(name, is_plain) && !is_reserved_word(name) && name != "replaces";
  return plain ? std::string(name) : enclosed(name, '"');
}

}  // namespace

std::expected<ToolRecord, std::string> read_record_marker(std::string_view text) {
  const auto malformed = std::unexpected<std::string>(
      "-- syzygy:record needs a table and its row, the ID first: TABLE COLUMN='ID' [COLUMN='VALUE' ...] [replaces "
      "'ID' ...]");
  MarkerTokens tokens(text);
  const std::vector<std::string> table = tokens.names();
  if (table.empty() || table.size() > 2) return malformed;
  ToolRecord record{{table.size() == 2 ? table.front() : "", table.back(), ""}, ""};
  while (!tokens.at_end() && !tokens.take("replaces")) {
    auto column = tokens.name();
    auto value = column && tokens.take("=") ? tokens.value() : std::nullopt;
    if (!value) return malformed;
    record.columns.emplace_back(std::move(*column), std::move(*value));
  }
  while (!tokens.at_end()) {
    auto id = tokens.value();
    if (!id) return malformed;
    record.replaces.push_back(std::move(*id));
  }
  if (record.columns.empty() || record.columns.front().second.empty()) return malformed;
  record.table.id_column = std::move(record.columns.front().first);
  record.id = std::move(record.columns.front().second);
  record.columns.erase(record.columns.begin());
  return record;
}

std::optional<ToolTable> read_tool_table(std::string_view text) {
  MarkerTokens tokens(text);
  const std::vector<std::string> parts = tokens.names();
  if (!tokens.at_end() || parts.size() < 2 || parts.size() > 3) return std::nullopt;
  return ToolTable{parts.size() == 3 ? parts.front() : "", parts[parts.size() - 2], parts.back()};
}

std::string markers_of(const Captured& captured) {
  std::string text = captured.digest.empty() ? "" : "-- syzygy:captured " + captured.digest + "\n";
  for (const ToolRecord& record : captured.records) {
    text += "-- syzygy:record " + to_string(record.table) + " " + marker_name(record.table.id_column) + "=" +
            enclosed(record.id, '\'');
    for (const auto& [column, value] : record.columns) text += " " + marker_name(column) + "=" + enclosed(value, '\'');
    if (!record.replaces.empty()) text += " replaces";
    for (const std::string& id : record.replaces) text += " " + enclosed(id, '\'');
    text += "\n";
  }
  if (captured.tool_reason) text += "-- syzygy:tool " + *captured.tool_reason + "\n";
  return text;
}

std::string to_string(const ToolTable& table) {
  return (table.schema.empty() ? "" : marker_name(table.schema) + ".") + marker_name(table.name);
}

}  // namespace syzygy::migration
