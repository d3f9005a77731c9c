// Reads a PostgreSQL statement from libpg_query's tree, dispatching on the node name.
#include <algorithm>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "migration/sql/analysis/readers.h"
#include "migration/sql/generated/validation.h"
#include "migration/sql/postgres/families.h"
#include "migration/sql/postgres/newer_syntax.h"
#include "migration/sql/postgres/postgres_parser.h"
#include "migration/sql/text/lexer.h"
#include "migration/sql/uses/analysis_cache.h"

namespace syzygy::migration {
namespace postgres {
namespace {

constexpr std::size_t kTogetherBytesMax = 4 << 10;  // per batch of statements, to keep the tree small

const std::unordered_map<std::string_view, Reader>& readers() {
  static const std::unordered_map<std::string_view, Reader> kReaders = [] {
    std::unordered_map<std::string_view, Reader> all;
    for (const Family& family : {tables(), alter_table(), definitions(), rights(), data(), sessions(), servers()}) {
      all.insert(family.begin(), family.end());
    }
    return all;
  }();
  return kReaders;
}

// The block also holds a DROP CONSTRAINT, which runs only on failure. Reading its body would lose the constraint.
Analysis read_as_statements(const Validation& validation, int depth) {
  Analysis analysis = read_nested(validation.add(), depth + 1);
  analysis.actions.push_back(read_nested(validation.validate(), depth + 1).actions.front());
  analysis.alters_table = false;
  analysis.is_block = true;
  refused_in_transaction(analysis, "a DO block that commits or rolls back");
  return analysis;
}

Analysis read_tree(const JsonValue& tree, const SourceText& source, int depth) {
  const std::string_view statement = source.statement;
  if (const auto validation = tree.contains("DoStmt") ? read_validation(statement) : std::nullopt) {
    return read_as_statements(*validation, depth);
  }
  Reading reading;
  reading.source = source;
  read_statement(tree, reading);
  look_into_body(tree, statement, reading, depth);
  add_names(tree, reading);
  return std::move(reading).finish();
}

op::Unknown why_not_understood(std::string_view statement, const NotParsed& error) {
  using enum op::Unknown::Reason;
  if (error.why != NotParsed::Why::kSyntax) return {kNotParsed, error.message};
  if (const auto newer = newer_syntax(statement, error.position))
    return {kNewerSyntax, error.message, std::string(newer->what), newer->since};
  if (const std::string_view sign = sign_of_mysql(statement); !sign.empty()) return {kMysqlSyntax, std::string(sign)};
  return {kSyntaxError, error.message};
}

// Whether the parser found each statement at its expected offset, in which case parsing the batch equals parsing each
// one.
bool are_all(const JsonValue& parsed, const std::vector<std::size_t>& begins) {
  return std::ranges::equal(parsed, begins, [](const JsonValue& one, std::size_t begin) {
    return one.contains("stmt") && number(one, "stmt_location") == static_cast<std::int64_t>(begin);
  });
}

}  // namespace

Analysis Reading::finish() && {
  Actions found(std::move(actions), Action(op::AlterOther{}));
  return {std::move(static_cast<StatementTraits&>(*this)), std::move(found)};
}

Action& add(Reading& analysis, Operation operation, ObjectName object) {
  return analysis.actions.emplace_back(std::move(operation), std::move(object));
}

void refused_in_transaction(StatementTraits& analysis, std::string what) {
  analysis.in_transaction = InTransaction::kRefused;
  analysis.transaction_note = std::move(what);
}

void read_statement(const JsonValue& statement, Reading& analysis) {
  if (statement.empty()) {
    add(analysis, op::Unknown{op::Unknown::Reason::kEmpty});
    return;
  }
  const auto found = readers().find(statement.front().key());
  if (found == readers().end()) {
    add(analysis, op::Unknown{op::Unknown::Reason::kUnclassified});
    return;
  }
  found->second(statement.front(), analysis);
}

Analysis read_nested(std::string_view statement, int depth) {
  // The depth matters only to a statement with a body, whose cached analysis is that of depth 0.
  const auto is_cacheable = [&](const Analysis& analysis) {
    return depth == 0 || (!analysis.is_block && !analysis.actions.back().is<op::CreateRoutine>());
  };
  if (const Analysis* known = AnalysisCache::find(statement); known != nullptr && is_cacheable(*known)) return *known;
  const auto tree = parse_postgres(statement);
  if (tree) {
    Analysis analysis = read_tree(tree->root(), {statement}, depth);
    if (is_cacheable(analysis)) AnalysisCache::keep(statement, analysis);
    return analysis;
  }
  // Transaction control must be seen even where the rest of the statement is not understood: a COMMIT would end the
  // transaction that guards the step.
  const Lexeme first = Lexer(Dialect::kPostgres, statement).next_visible().value_or(Lexeme{});
  if (first.is("COMMIT") || first.is("END") || first.is("ROLLBACK") || first.is("ABORT") || first.is("BEGIN") ||
      first.is("START")) {
    return {{}, Actions(Action(op::Commit{.keyword = std::string(first.text)}))};
  }
  Analysis analysis{{}, Actions(Action(why_not_understood(statement, tree.error())))};
  analysis.stopped_at = tree.error().position;
  return analysis;
}

}  // namespace postgres

Analysis read_postgres(std::string_view statement) { return postgres::read_nested(statement, 0); }

std::vector<Analysis> read_postgres(const std::vector<Statement>& statements) {
  std::vector<Analysis> analyses;
  analyses.reserve(statements.size());
  std::string text;
  std::vector<std::size_t> begins;
  while (analyses.size() < statements.size()) {
    const std::size_t first = analyses.size();
    if (const Analysis* known = AnalysisCache::find(statements[first].text)) {
      analyses.push_back(*known);
      continue;
    }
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
          const std::size_t i = analyses.size();
          analyses.push_back(postgres::read_tree(*one.find("stmt"), {statements[i].text, begins[i - first]}, 0));
          AnalysisCache::keep(statements[i].text, analyses.back());
        }
      }
    }
    while (analyses.size() < behind) analyses.push_back(read_postgres(statements[analyses.size()].text));
  }
  return analyses;
}

}  // namespace syzygy::migration
