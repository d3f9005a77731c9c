#include "migration/sql/uses/trigger_text.h"

#include <algorithm>
#include <cstddef>
#include <vector>

#include "migration/sql/text/tokens.h"
#include "migration/sql/uses/references.h"
#include "migration/sql/uses/write_targets.h"

namespace syzygy::migration {
namespace {

using TokenTest = std::function<bool(const TokenList&, std::size_t)>;

// Whether the test holds at any token. Strings, such as messages, are not searched.
bool holds_in_code(std::string_view code, const TokenTest& test) {
  const TokenList tokens(Dialect::kPostgres, code);
  for (std::size_t i = 0; i < tokens.size(); ++i) {
    if (test(tokens, i)) return true;
  }
  return false;
}

// The table's name and its aliases.
std::set<std::string> qualifiers_of(const TokenList& tokens, const std::string& table) {
  std::set<std::string> qualifiers{table};
  for (std::size_t i = 0; i < tokens.size(); ++i) {
    const std::size_t alias = i + (tokens[i + 1].is("AS") ? 2 : 1);
    if (tokens.is_name(i) && tokens.name(i) == table && tokens.is_name(alias)) qualifiers.insert(tokens.name(alias));
  }
  return qualifiers;
}

// As opposed to a function, a qualifier, an alias, a type or a variable that is set.
bool is_bare_column(const TokenList& tokens, std::size_t i) {
  const std::string_view next = tokens[i + 1].text;
  const bool is_set = (next == ":" && tokens[i + 2].text == "=") || tokens.is_any(i - 1, {"INTO", "STRICT"});
  return next != "(" && next != "." && !is_set && tokens[i - 1].text != ":" && !tokens[i - 1].is("AS");
}

bool statement_may_read(std::string_view statement, const std::string& table, const std::string& column,
                        const std::function<bool(const ObjectName&)>& has_column) {
  std::vector<ObjectName> relations = references_of(Dialect::kPostgres, statement).read;
  std::ptrdiff_t bare_uses = 0;
  for (const WriteTarget& target : write_targets(Dialect::kPostgres, statement)) {
    // The values of a plain INSERT cannot refer to its table.
    if (target.updates || target.deletes) relations.push_back(target.table);
    if (target.form != WriteTarget::Form::kTriggerRow && target.names(column)) --bare_uses;
  }
  if (std::ranges::count(relations, table, &ObjectName::name) == 0) return false;
  const TokenList tokens(Dialect::kPostgres, statement);
  const std::set<std::string> qualifiers = qualifiers_of(tokens, table);
  for (std::size_t i = 0; i < tokens.size(); ++i) {
    if (!tokens.is_name(i) || tokens.name(i) != column) continue;
    if (tokens[i - 1].text != ".") {
      bare_uses += static_cast<int>(is_bare_column(tokens, i));
    } else if (tokens.is_name(i - 2) && qualifiers.contains(tokens.name(i - 2))) {
      return true;
    }
  }
  const auto is_other_owner = [&](const ObjectName& relation) {
    return relation.name != table && has_column(relation);
  };
  return bare_uses > 0 && std::ranges::none_of(relations, is_other_owner);
}

}  // namespace

bool uses_row_field(std::string_view body, const std::string& field) {
  return holds_in_code(body, [&](const TokenList& tokens, std::size_t i) {
    return tokens[i - 2].is_any({"NEW", "OLD"}) && tokens[i - 1].text == "." && tokens.is_name(i) &&
           tokens.name(i) == field;
  });
}

bool can_raise(std::string_view body) {
  return holds_in_code(body, [](const TokenList& tokens, std::size_t i) {
    const bool begins_statement =
        tokens[i - 1].kind == LexemeKind::kSemicolon || tokens.is_any(i - 1, {"BEGIN", "THEN", "ELSE", "LOOP"});
    if (!begins_statement) return false;
    return tokens[i].is("ASSERT") || (tokens[i].is("RAISE") && tokens[i + 1].kind != LexemeKind::kSemicolon &&
                                      !tokens[i + 1].is_any({"DEBUG", "LOG", "INFO", "NOTICE", "WARNING"}));
  });
}

bool may_read_column(std::string_view body, const std::string& table, const std::string& column,
                     const std::function<bool(const ObjectName&)>& has_column) {
  const TokenList tokens(Dialect::kPostgres, body);
  std::size_t begin = 0;
  for (std::size_t i = 0; i <= tokens.size(); ++i) {
    if (i < tokens.size() && tokens[i].kind != LexemeKind::kSemicolon) continue;
    const std::size_t end = i < tokens.size() ? tokens[i].offset : body.size();
    if (statement_may_read(body.substr(begin, end - begin), table, column, has_column)) return true;
    begin = end;
  }
  return false;
}

std::set<std::string> names_called_in(std::string_view body) {
  std::set<std::string> names;
  const TokenList tokens(Dialect::kPostgres, body);
  for (std::size_t i = 1; i < tokens.size(); ++i) {
    if (tokens[i].kind == LexemeKind::kOpen && tokens.is_name(i - 1)) names.insert(tokens.name(i - 1));
  }
  return names;
}

std::string with_implied_selects(std::string_view body) {
  const TokenList tokens(Dialect::kPostgres, body);
  std::string code;
  std::size_t begin = 0;
  for (std::size_t i = 0; i < tokens.size(); ++i) {
    if (tokens[i].kind != LexemeKind::kSemicolon && i + 1 < tokens.size()) continue;
    code.append(" SELECT ").append(body.substr(begin, tokens[i].end() - begin));
    begin = tokens[i].end();
  }
  return code;
}

}  // namespace syzygy::migration
