#include "migration/sql/editing/existence_tests.h"

#include <array>

#include "migration/sql/text/keywords.h"
#include "migration/sql/text/tokens.h"

namespace syzygy::migration {
namespace {

struct ExistenceCatalog {
  std::string_view relation;
  ExistenceTest::Kind kind;
  std::string_view name;  // its columns
  std::string_view table = {};
  std::string_view schema = {};
};

constexpr auto kExistenceCatalogs = std::to_array<ExistenceCatalog>({
    {"pg_constraint", ExistenceTest::Kind::kConstraint, "conname", "conrelid"},
    {"table_constraints", ExistenceTest::Kind::kConstraint, "constraint_name", "table_name", "table_schema"},
    {"pg_attribute", ExistenceTest::Kind::kColumn, "attname", "attrelid"},
    {"columns", ExistenceTest::Kind::kColumn, "column_name", "table_name", "table_schema"},
    {"pg_indexes", ExistenceTest::Kind::kRelation, "indexname", "tablename", "schemaname"},
    {"pg_tables", ExistenceTest::Kind::kRelation, "tablename", "", "schemaname"},
    {"tables", ExistenceTest::Kind::kRelation, "table_name", "", "table_schema"},
    {"pg_class", ExistenceTest::Kind::kRelation, "relname"},
    {"pg_type", ExistenceTest::Kind::kType, "typname"},
});

// Each function returns false if the text has another form.
class GuardedBlockReader {
 public:
  explicit GuardedBlockReader(std::string_view body) : body_(body), tokens_(Dialect::kPostgres, body) {}

  bool read(std::vector<GuardedStatements>& groups) {
    if (!take({"BEGIN"})) return false;
    while (take({"IF"})) {
      GuardedStatements& group = groups.emplace_back();
      if (!read_tests(group) || !read_statements(group) || !take({"END", "IF", ";"})) return false;
    }
    if (groups.empty() && (!read_statements(groups.emplace_back()) || !read_handler(groups.back()))) return false;
    return (take({"END", ";"}) || take({"END"})) && next_ == tokens_.size();
  }

 private:
  bool take(std::initializer_list<std::string_view> words) {
    std::size_t at = next_;
    for (const std::string_view word : words) {
      if (!tokens_[at].is(word) && tokens_[at].text != word) return false;
      ++at;
    }
    next_ = at;
    return true;
  }

  ObjectName take_name() {
    if (!tokens_.is_name(next_)) return {};
    ObjectName name = tokens_.qualified_name(next_);
    ++next_;
    return name;
  }

  bool read_statements(GuardedStatements& group) {
    while (tokens_.is_any(next_, {"ALTER", "COMMENT", "CREATE", "DROP", "UPDATE"})) {
      const std::size_t begin = tokens_[next_].offset;
      while (next_ < tokens_.size() && tokens_[next_].kind != LexemeKind::kSemicolon) ++next_;
      group.statements.emplace_back(body_.substr(begin, tokens_[next_ - 1].end() - begin));
      if (!take({";"})) return false;
    }
    return !group.statements.empty();
  }

  bool read_handler(GuardedStatements& group) {
    if (!take({"EXCEPTION"})) return false;
    while (take({"WHEN"}) || take({"OR"})) {
      group.ignores_duplicate = take_name().name.starts_with("duplicate_");
      if (!group.ignores_duplicate || (!take({"THEN", "NULL", ";"}) && !tokens_[next_].is("OR"))) return false;
    }
    return group.ignores_duplicate;
  }

  bool read_tests(GuardedStatements& group) {
    while (read_test(group.tests.emplace_back())) {
      if (!take({"AND"})) return take({"THEN"});
    }
    return false;
  }

  bool read_test(ExistenceTest& test) {
    test.wants_it = !take({"NOT"});
    if (!take({"EXISTS", "(", "SELECT"})) return false;
    if (!tokens_[next_].is("FROM")) ++next_;
    if (!take({"FROM"})) return false;
    const ObjectName relation = take_name();
    const auto catalog = std::ranges::find(kExistenceCatalogs, relation.name, &ExistenceCatalog::relation);
    if (catalog == kExistenceCatalogs.end() || !is_of_catalogue(relation)) return false;
    test.kind = catalog->kind;
    if (take({"AS"}) || !tokens_[next_].is("WHERE")) take_name();
    if (!take({"WHERE"})) return false;
    while (read_comparison(*catalog, test)) {
      if (!take({"AND"})) return take({")"}) && !test.name.empty();
    }
    return false;
  }

  bool read_comparison(const ExistenceCatalog& catalog, ExistenceTest& test) {
    const std::string column = take_name().name;
    if (column.empty() || !take({"="})) return false;
    if (column == catalog.schema && take({"CURRENT_SCHEMA", "(", ")"})) return true;
    std::string value = string_value(tokens_[next_++]).value_or("");
    if (take({":", ":", "REGCLASS"})) {
      const std::vector<std::string> names = names_in(Dialect::kPostgres, value);
      value = names.empty() ? "" : names.back();
      if (names.size() > 1) test.schema = names.front();
    }
    for (const auto& [its_column, field] :
         {std::pair{catalog.name, &test.name}, {catalog.table, &test.table}, {catalog.schema, &test.schema}}) {
      if (column == its_column) return std::exchange(*field, value).empty() && !value.empty();
    }
    return false;
  }

  std::string_view body_;
  TokenList tokens_;
  std::size_t next_ = 0;
};

}  // namespace

std::optional<std::vector<GuardedStatements>> read_guarded_block(std::string_view statement) {
  if (!begins_with(Dialect::kPostgres, statement, {"DO"})) return std::nullopt;
  const std::vector<std::string> strings = string_values(Dialect::kPostgres, statement);
  std::vector<GuardedStatements> groups;
  if (strings.size() != 1 || !GuardedBlockReader(strings.front()).read(groups)) return std::nullopt;
  return groups;
}

std::string with_existence_test(const std::string& statement) {
  const TokenList tokens(Dialect::kPostgres, statement);
  for (std::size_t i = 0; i < tokens.size(); ++i) {
    if (!tokens.is_any(i, {"ADD", "DROP"})) continue;
    std::size_t last = i == 0 ? 1 : i;  // DROP INDEX
    if (tokens[last + 1].is_any({"COLUMN", "CONSTRAINT", "CONCURRENTLY"})) ++last;
    if (tokens[last + 1].is("IF")) break;
    return std::string(statement).insert(tokens[last].end(), tokens[i].is("ADD") ? " IF NOT EXISTS" : " IF EXISTS");
  }
  return statement;
}

}  // namespace syzygy::migration
