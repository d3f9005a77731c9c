#include "migration/rewrite/draft.h"

#include <algorithm>
#include <utility>

#include "migration/stage/transaction.h"

namespace syzygy::migration {

Result<Half> read_half(Dialect dialect, const Script& script) {
  Half half;
  half.statements = SYZYGY_TRY(statements_of(dialect, script));
  for (const Statement& statement : half.statements)
    half.analyses.push_back(analyze_statement(dialect, statement.text));
  auto mode = transaction_mode(dialect, script, half.statements, half.analyses);
  // A statement that cannot run in a transaction gets its own file. Other errors are returned.
  if (!mode && mode.error().reason != "NOT_IN_TRANSACTION") return std::unexpected(mode.error());
  half.chunks = cut_chunks(dialect, script.text, half.statements);
  half.last = half.statements.size();
  if (mode && !script.no_transaction && (!mode->atomic || mode->begin != 0)) {
    return std::unexpected(
        error_with("TRANSACTION_CONTROL",
                   {.file = script.path,
                    .problem = "the file mixes its own BEGIN and COMMIT with other statements",
                    .fixes = {edit_fix("remove them, since each split file already runs in a transaction")}}));
  }
  if (mode && mode->unwrap) {
    ++half.first;
    --half.last;
    // Move their comments to the neighbouring statements.
    const std::string lead = half.chunks.statements.front().before;
    half.chunks.statements[half.first].before.insert(0, lead);
    half.chunks.rest.insert(0, half.chunks.statements.back().before);
  }
  return half;
}

bool SplitDraft::has_post_stage() const {
  for (std::size_t i = 0; i < classified.size(); ++i) {
    const auto is_late = [&](const ClassifiedAction& one) {
      const Verdict verdict = one.classification.verdict;
      return verdict == Verdict::kPostDeploy || (verdict == Verdict::kAmbiguous && answer_for(i) == Stage::kPostDeploy);
    };
    if (std::ranges::any_of(classified[i].actions, is_late)) return true;
  }
  return false;
}

std::optional<Stage> SplitDraft::answer_for(std::size_t statement) const {
  return options.stage_for(up.statements[statement].place.line);
}

std::optional<std::size_t> SplitDraft::file_of(std::size_t piece) const {
  for (std::size_t f = 0; f < files.size(); ++f) {
    if (std::ranges::find(files[f].pieces, piece) != files[f].pieces.end()) return f;
  }
  return std::nullopt;
}

std::string SplitDraft::place(std::size_t statement) const {
  return at(migration.up.path, up.statements[statement].place);
}

std::string SplitDraft::line(std::size_t statement) const {
  return "line " + std::to_string(up.statements[statement].place.line);
}

std::unexpected<Error> SplitDraft::refuse(std::size_t statement, std::string reason, std::string problem,
                                          std::vector<Fix> fixes) const {
  return refusal_at(options.dialect, migration.up.path, up.statements[statement],
                    {.reason = std::move(reason), .problem = std::move(problem), .fixes = std::move(fixes)});
}

}  // namespace syzygy::migration
