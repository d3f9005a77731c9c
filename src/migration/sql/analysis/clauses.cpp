#include "migration/sql/analysis/clauses.h"

#include <utility>

namespace syzygy::migration {

Clauses::Clauses(Dialect dialect, std::string_view statement) : lexer_(dialect, statement) {
  previous_ = lexer_.next_visible().value_or(Lexeme{});
  if (previous_.is("DO")) {
    kind_ = Kind::kBlock;
    read_lines(statement);
  } else if (previous_.is("ALTER")) {
    kind_ = read_head() ? Kind::kAlter : Kind::kOne;
  } else if (previous_.is("CREATE")) {
    kind_ = Kind::kCreate;
  } else if (previous_.is("DROP") || previous_.is("TRUNCATE") || previous_.is("LOCK")) {
    kind_ = Kind::kList;
    begins_.push_back(0);
  }
}

std::size_t Clauses::begin_of(const Action& action) {
  const bool element = action.is<op::AddColumn, op::AddConstraint>();
  if (kind_ == Kind::kOne || (kind_ == Kind::kCreate && !element)) return 0;
  while (begins_.size() <= action.position && read_next()) {
  }
  return action.position < begins_.size() ? begins_[action.position] : 0;
}

// `position` is a line of the body, from 1; the first is the statement's own.
void Clauses::read_lines(std::string_view statement) {
  begins_ = {0, 0};
  for (auto token = lexer_.next_visible(); token; token = lexer_.next_visible()) {
    if (token->kind != LexemeKind::kString) continue;
    std::size_t line = 1;
    for (std::size_t i = token->offset; i < token->end(); ++i) {
      if (statement[i] != '\n' || ++line < begins_.size()) continue;
      const auto visible = statement.find_first_not_of(" \t", i + 1);
      begins_.push_back(visible == std::string_view::npos ? 0 : visible);
    }
  }
}

// ALTER TABLE [IF EXISTS] [ONLY] name [*] command, command
bool Clauses::read_head() {
  bool object = false;  // the object kind has been read
  for (auto token = lexer_.next_visible(); token; previous_ = *token, token = lexer_.next_visible()) {
    if (!object) {
      if (token->is("FOREIGN") || token->is("MATERIALIZED")) continue;
      if (!token->is("TABLE") && !token->is("VIEW") && !token->is("TYPE") && !token->is("INDEX")) return false;
      object = true;
      continue;
    }
    if (token->is("IF") || token->is("EXISTS") || token->is("ONLY")) continue;
    const bool part_of_name = token->text == "." || previous_.text == "." || token->text == "*";
    if (part_of_name || previous_.is("TABLE") || previous_.is("VIEW") || previous_.is("TYPE") ||
        previous_.is("INDEX") || previous_.is("EXISTS") || previous_.is("ONLY")) {
      continue;
    }
    begins_.push_back(token->offset);
    look(*token);
    return true;
  }
  return false;
}

// CREATE TABLE name (element, element); DROP KIND name, name
bool Clauses::read_next() {
  while (const auto token = lexer_.next_visible()) {
    const bool begins = std::exchange(begins_next_, false);
    if (begins) begins_.push_back(token->offset);
    look(*token);
    if (begins) return true;
  }
  return false;
}

void Clauses::look(const Lexeme& token) {
  const std::size_t depth_of_clauses = kind_ == Kind::kCreate ? 1 : 0;
  if (token.kind == LexemeKind::kOpen && ++depth_ == depth_of_clauses && begins_.empty()) begins_next_ = true;
  if (token.text == "[") ++depth_;  // ARRAY[1, 2]
  if ((token.kind == LexemeKind::kClose || token.text == "]") && depth_ > 0) --depth_;
  if (token.text == "," && depth_ == depth_of_clauses) begins_next_ = true;
}

std::size_t clause_end(Dialect dialect, std::string_view statement, std::size_t offset) {
  Lexer lexer(dialect, statement.substr(offset));
  std::size_t depth = 0;
  std::size_t end = 0;
  while (const auto token = lexer.next_visible()) {
    if (token->kind == LexemeKind::kOpen || token->text == "[") ++depth;
    if ((token->kind == LexemeKind::kClose || token->text == "]") && depth-- == 0) break;
    if (depth == 0 && offset > 0 && token->text == ",") break;
    end = token->end();
  }
  return offset + end;
}

}  // namespace syzygy::migration
