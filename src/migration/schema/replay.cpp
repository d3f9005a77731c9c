#include "migration/schema/replay.h"

#include "migration/schema/search_path.h"
#include "migration/sql/analysis/script_analysis.h"

namespace syzygy::migration {

std::vector<Analysis> analyses_of(Dialect dialect, const std::vector<Statement>& statements, const Schema& before,
                                  std::string_view own) {
  std::vector<Analysis> analyses = analyze_statements(dialect, statements);
  qualify(dialect, analyses, before, own);
  return analyses;
}

std::vector<Analysis> replay(Dialect dialect, const Result<std::vector<Statement>>& statements, Schema& schema,
                             std::string_view own) {
  schema.begin_migration();
  if (!statements) {
    schema.assume_anything();
    return {};
  }
  std::vector<Analysis> analyses = analyses_of(dialect, *statements, schema, own);
  for (const Analysis& analysis : analyses) schema.apply(analysis);
  return analyses;
}

std::vector<Analysis> replay_with_attachments(const Result<std::vector<Statement>>& statements, Schema& schema,
                                              std::string_view own) {
  if (!statements) {
    schema.forget_attachments();
    return replay(Dialect::kPostgres, statements, schema, own);
  }
  schema.begin_migration();
  std::vector<Analysis> analyses = analyses_of(Dialect::kPostgres, *statements, schema, own);
  for (std::size_t i = 0; i < analyses.size(); ++i) schema.apply((*statements)[i].text, analyses[i]);
  return analyses;
}

}  // namespace syzygy::migration
