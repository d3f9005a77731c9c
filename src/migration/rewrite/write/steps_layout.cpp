#include "migration/rewrite/write/steps_layout.h"

#include <algorithm>
#include <filesystem>
#include <iterator>

#include "base/sha256.h"
#include "migration/rewrite/choose/chunks.h"
#include "migration/rewrite/write/layout.h"
#include "migration/source/amendment.h"
#include "migration/source/steps_file.h"

namespace syzygy::migration {
namespace {

// Outside a transaction every statement commits by itself, so such parts can share a step. That must leave nothing to
// take back if the step fails halfway, and the applier recognises a backfill or a verification only if it is alone.
bool can_share_step(const SplitPart& first, const SplitPart& second) {
  const auto is_plain = [](const SplitPart& part) {
    return part.no_transaction && part.kind != StepKind::kBackfill && part.kind != StepKind::kBatches &&
           !verifies(part.kind);
  };
  return first.stage == second.stage && is_plain(first) && first.undo == Undo{} &&
         second.kind == StepKind::kMaintenance && second.undo == Undo{};
}

std::vector<SplitPart> merged_parts(const std::vector<SplitPart>& parts) {
  std::vector<SplitPart> merged;
  for (const SplitPart& part : parts) {
    if (merged.empty() || !can_share_step(merged.back(), part)) {
      merged.push_back(part);
    } else if (!merged.back().up.contains(part.up)) {
      merged.back().up = ended(merged.back().up) + part.up;
      std::ranges::copy(part.purposes, std::back_inserter(merged.back().purposes));
    }
  }
  return merged;
}

// The statement of a correction must not change a step that has run.
std::string without_amendments(std::string sql, const Migration& migration) {
  for (const Amendment& amendment : amendments_in(migration.up)) {
    const std::string line = amendment_comment(amendment) + "\n";
    if (const std::size_t at = sql.find(line); at != std::string::npos) sql.erase(at, line.size());
  }
  return sql;
}

}  // namespace

bool has_placeholders(const Migration& migration) {
  // The reader of Drizzle's files adds semicolons; see content_of_filled() for the others.
  return migration.up.content != sha256_hex(migration.up.text) && !migration.checksum.starts_with(kDrizzleSum);
}

Result<LaidFile> lay_out_steps(const Listing& listing, const Format& format, const Migration& migration,
                               const SplitResult& split, std::string_view answers, StepsFormat steps_format) {
  const auto refuse = [&](const std::string& why) {
    return failure(ErrorCode::kFailedPrecondition, "SPLIT_REFUSED", migration.up.path + ": " + why,
                   {{"file", migration.up.path}});
  };
  if (has_placeholders(migration)) {
    return refuse(
        "the migration has placeholders, whose values would be written into its steps. Move the statements that have "
        "them to a migration of their own");
  }
  if (migration.baseline) return refuse("a baseline runs only on a new database, so it needs no steps");
  std::vector<GeneratedStep> steps;
  for (const SplitPart& part : merged_parts(split.parts)) {
    GeneratedStep& step = steps.emplace_back();
    const std::string sql = without_amendments(ended(part.up), migration);
    step.up.text = migration_text(kPlain.name, {sql, part.no_transaction, header_of(part, split)}, {});
    step.up.stage = part.stage;
    step.up.work = StepWork{part.kind, part.work};
    step.up.reverses = part.reverses;
    step.undo = part.undo;
  }
  if (steps.size() > kStepsMax)
    return refuse("it needs more than " + std::to_string(kStepsMax) + " steps; divide it into several migrations");
  const auto source = std::ranges::find_if(
      listing.files, [&](const SourceFile& file) { return file.path.string() == migration.up.path; });
  if (source == listing.files.end()) return refuse("the file is no longer in the directory; rerun the command");
  const std::string name = steps_file_name(source->name, &format == &kNodePgMigrate);
  const auto old = listing.others.find(name);
  if (old != listing.others.end() && !is_replaceable_by_steps(old->second))
    return refuse((listing.path / name).string() + " exists, and is not a steps file; move it, and rerun the command");
  const bool replaces = old != listing.others.end();
  return LaidFile{
      name,
      with_decisions(steps_file_text(migration, steps, answers, steps_format), split.decisions, split.released_with),
      replaces, replaces ? old->second : ""};
}

}  // namespace syzygy::migration
