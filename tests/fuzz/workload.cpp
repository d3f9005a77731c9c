// Workload files, and the statements in pg_stat_statements.
#include "workload/workload.h"

#include "migration/sql/text/lexer.h"
#include "target.h"
#include "workload/mentions.h"
#include "workload/scrub.h"

namespace syzygy::fuzz {
namespace {

void require_scrubbed(const std::string& text) {
  require(!text.empty(), "a query has a text");
  migration::Lexer lexer(migration::Dialect::kPostgres, text);
  while (const auto token = lexer.next()) {
    const bool literal =
        token->kind == migration::LexemeKind::kString || token->kind == migration::LexemeKind::kUnterminated;
    require(!literal && !token->is_comment(), "no string or comment remains", text);
  }
}

std::size_t entries_of(const workload::Workload& found) {
  return found.statements.size() + found.utility + found.withheld;
}

}  // namespace

SYZYGY_FUZZ_TARGET(workload_file) {
  const auto read = workload::parse_workload(input, "workload");
  if (!read) return require_well_said(read.error());
  for (const workload::WorkloadStatement& statement : read->statements) require_scrubbed(statement.text);
  if (read->utility > INT32_MAX || read->withheld > INT32_MAX) return;
  const auto again = workload::parse_workload(workload::workload_json(*read), "workload");
  require(again && again->applied == read->applied && entries_of(*again) == entries_of(*read),
          "a workload survives its file");
}

SYZYGY_FUZZ_TARGET(workload_statement) {
  const workload::Scrubbed scrubbed = workload::scrub(input, workload::Strings::kUnknown);
  if (scrubbed.kind == workload::Scrubbed::Kind::kQuery) require_scrubbed(scrubbed.text);
  require_scrubbed(workload::scrubbed_label(input));
  const workload::Mentions mentions = workload::mentions_of(input);
  for (const std::string& table : mentions.tables) require(mentions.relations.contains(table), "a table is a relation");
}

}  // namespace syzygy::fuzz
