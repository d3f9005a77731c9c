// A PostgreSQL statement as libpg_query's tree has it: its family's reader is found by the name of its node.
#include <pg_query.h>

#include <algorithm>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "migration/sql/generated/validation.h"
#include "migration/sql/lexer.h"
#include "migration/sql/newer_syntax.h"
#include "migration/sql/postgres/families.h"
#include "migration/sql/postgres_parser.h"
#include "migration/sql/readers.h"
#include "migration/sql/syntax_error.h"

namespace syzygy {
namespace postgres {
namespace {

// Of newer syntax in one statement, and of its bytes in all readings; beyond, it is not understood.
constexpr std::size_t kNewerPlacesMax = 100;
constexpr std::size_t kReadAgainMax = 4 << 20;

constexpr std::size_t kTogetherBytesMax = 4 << 10;  // of the statements that are parsed at once: their tree stays small

const std::unordered_map<std::string_view, Reader>& readers() {
  static const std::unordered_map<std::string_view, Reader> kReaders = [] {
    std::unordered_map<std::string_view, Reader> all;
    for (const Family& family : {tables(), definitions(), rights(), data(), sessions(), servers()}) {
      all.insert(family.begin(), family.end());
    }
    return all;
  }();
  return kReaders;
}

// The block also holds a DROP CONSTRAINT, which runs only on failure. Reading its body would lose the constraint.
Meaning read_as_statements(const Validation& validation, int depth) {
  Meaning meaning = read_nested(validation.add(), depth + 1);
  meaning.actions.push_back(read_nested(validation.validate(), depth + 1).actions.front());
  meaning.alters_table = false;
  refused_in_transaction(meaning, "a DO block that commits or rolls back");
  return meaning;
}

Meaning read_tree(const JsonValue& tree, std::string_view statement, int depth) {
  if (const auto validation = tree.contains("DoStmt") ? read_validation(statement) : std::nullopt) {
    return read_as_statements(*validation, depth);
  }
  Meaning meaning;
  read_statement(tree, meaning);
  look_into_body(tree, statement, meaning, depth);
  if (meaning.actions.empty()) meaning.actions.push_back(act(ActionKind::kAlterOther));
  add_names(tree, meaning);
  return meaning;
}

// The parser saw each statement where it begins, and so between the same semicolons: it read what it would have read of
// each alone.
bool are_all(const JsonValue& parsed, const std::vector<std::size_t>& begins) {
  return std::ranges::equal(parsed, begins, [](const JsonValue& one, std::size_t begin) {
    return one.contains("stmt") && number(one, "stmt_location") == static_cast<std::int64_t>(begin);
  });
}

}  // namespace

Action act(ActionKind kind, ObjectName object, std::string note) {
  Action action;
  action.kind = kind;
  action.object = std::move(object);
  action.note = std::move(note);
  return action;
}

void refused_in_transaction(Meaning& meaning, std::string what) {
  meaning.in_transaction = InTransaction::kRefused;
  meaning.transaction_note = std::move(what);
}

void read_statement(const JsonValue& statement, Meaning& meaning) {
  if (statement.empty()) {
    meaning.actions.push_back(act(ActionKind::kUnknown, {}, "holds no statement"));
    return;
  }
  const auto found = readers().find(statement.front().key());
  if (found == readers().end()) {
    meaning.actions.push_back(act(ActionKind::kUnknown, {}, "is a kind of statement that is not classified"));
    return;
  }
  found->second(statement.front(), meaning);
}

Meaning read_nested(std::string_view statement, int depth) {
  Meaning meaning;
  auto tree = parse_postgres(statement);
  // Newer syntax, place by place: the grammar names the first that it does not know.
  std::string older;
  const std::optional<NotParsed> refused = tree ? std::nullopt : std::optional(tree.error());
  std::optional<NewerSyntax> newer;
  std::vector<std::size_t> expressions;  // commands that set one
  for (std::size_t read = 0; !tree && tree.error().why == NotParsed::Why::kSyntax && read < kReadAgainMax;) {
    const std::string_view text = older.empty() ? statement : older;
    read += text.size() + kReadAgainMax / kNewerPlacesMax;
    newer = newer_syntax(text, tree.error().position, tree.error().message);
    if (!newer || newer->older.empty()) break;
    older = std::move(newer->older);
    if (newer->sets_expression) expressions.push_back(*newer->sets_expression);
    tree = parse_postgres(older);
  }
  if (!tree) {
    // Transaction control must be seen even where the rest of the statement is not understood: a COMMIT would end the
    // transaction that guards the step.
    Lexer lexer(Dialect::kPostgres, statement);
    const Lexeme first = lexer.next_visible().value_or(Lexeme{});
    if (first.is("COMMIT") || first.is("END") || first.is("ROLLBACK") || first.is("ABORT") || first.is("BEGIN") ||
        first.is("START")) {
      meaning.actions.push_back(act(ActionKind::kCommit, {}, std::string(first.text)));
      return meaning;
    }
    const NotParsed& error = *refused;
    meaning.stopped_at = error.position;
    if (error.why != NotParsed::Why::kSyntax) {
      meaning.actions.push_back(act(ActionKind::kUnknown, {}, error.message));
    } else if (newer && newer->older.empty()) {
      const std::string since = "PostgreSQL " + std::to_string(newer->since);
      meaning.actions.push_back(act(ActionKind::kUnknown, {},
                                    "is judged by PostgreSQL " PG_MAJORVERSION "'s grammar, and looks like " +
                                        std::string(newer->what) + ", which came with " + since + " (" + error.message +
                                        "): nothing can be said of it"));
      meaning.actions.back().new_name = since;  // for the advice
    } else if (const std::string_view sign = sign_of_mysql(statement); !sign.empty()) {
      meaning.actions.push_back(act(ActionKind::kUnknown, {},
                                    std::string(kForMysql) + " (" + std::string(sign) +
                                        "), and Syzygy applies SQL to PostgreSQL and SQLite. Let the tool that these "
                                        "files are for run them, once for all clusters, under syzygy exec"));
    } else {
      meaning.actions.push_back(act(ActionKind::kUnknown, {},
                                    std::string(kSyntaxErrorNote) + " " PG_MAJORVERSION "'s grammar (" + error.message +
                                        "): mend it, unless it is newer syntax"));
    }
    return meaning;
  }
  meaning = read_tree(tree->root(), older.empty() ? statement : older, depth);
  for (const std::size_t command : expressions) {
    if (command < meaning.actions.size()) meaning.actions[command].note = kSetsExpression;
  }
  return meaning;
}

}  // namespace postgres

Meaning read_postgres(std::string_view statement) { return postgres::read_nested(statement, 0); }

std::vector<Meaning> read_postgres(const std::vector<Statement>& statements) {
  std::vector<Meaning> meanings;
  meanings.reserve(statements.size());
  std::string text;
  std::vector<std::size_t> begins;
  while (meanings.size() < statements.size()) {
    const std::size_t first = meanings.size();
    text.clear();
    begins.clear();
    for (std::size_t i = first; i < statements.size(); ++i) {
      if (i > first && text.size() + statements[i].text.size() > postgres::kTogetherBytesMax) break;
      begins.push_back(text.size());
      (text += statements[i].text) += ';';
    }
    const std::size_t behind = first + begins.size();
    if (begins.size() > 1) {
      if (const auto parsed = parse_postgres_script(text); parsed && postgres::are_all(parsed->root(), begins)) {
        for (const JsonValue& one : parsed->root()) {
          meanings.push_back(postgres::read_tree(*one.find("stmt"), statements[meanings.size()].text, 0));
        }
      }
    }
    while (meanings.size() < behind) meanings.push_back(read_postgres(statements[meanings.size()].text));
  }
  return meanings;
}

}  // namespace syzygy
