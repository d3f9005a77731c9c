#include "migration/rewrite/choose/spelling.h"

#include <utility>

#include "migration/rewrite/choose/restate.h"
#include "migration/schema/search_path.h"

namespace syzygy::migration {
namespace {

Respelling respelling_of(const Migration& migration, const Schema& before, const SplitOptions& options) {
  if (options.dialect != Dialect::kPostgres || options.organize) return Respelling::kNone;
  auto up = read_half(options.dialect, migration.up);
  if (!up || up->last - up->first > kSplitStatementsMax) return Respelling::kNone;
  SplitDraft draft{migration, before, options.catalogue != nullptr ? *options.catalogue : before, options,
                   std::move(*up)};
  qualify(options.dialect, draft.up.analyses, before, migration.schema);
  return try_spellings(draft);
}

bool has_answer(const Error& refusal) {
  return refusal.reason.ends_with("_NEEDED") || refusal.metadata.contains("flag");
}

bool prefers_plain(const Result<SplitResult>& plain, const Result<SplitResult>& written, Respelling respelling) {
  if (!written) {
    if (plain || respelling == Respelling::kChanges) return true;
    return has_answer(plain.error()) && !has_answer(written.error());
  }
  if (!plain) return has_answer(plain.error());
  // What runs in one transaction anyway gains nothing from steps.
  return !written->parts.empty() || plain->parts.size() > 1 ||
         (!plain->parts.empty() && plain->parts[0].no_transaction);
}

}  // namespace

Result<SplitResult> in_best_spelling(const Migration& migration, const Schema& before, SplitOptions options,
                                     const std::function<Result<SplitResult>(const SplitOptions&)>& split) {
  auto written = split(options);
  const Respelling respelling = respelling_of(migration, before, options);
  // The recipes separate the subcommands that they rewrite, and the others are cheaper in one statement.
  if (respelling == Respelling::kNone || (respelling == Respelling::kSeparates && written)) return written;
  options.is_respelled = true;
  auto plain = split(options);
  return prefers_plain(plain, written, respelling) ? std::move(plain) : std::move(written);
}

}  // namespace syzygy::migration
