// Supabase's directory, supabase/migrations: 20240131093000_name.sql, in the order of the file names. It is read as
// plain, and what PostgreSQL refuses in a transaction runs outside of one.
#include "migration/source/formats.h"

namespace syzygy::migration {
namespace {

bool recognises_supabase(const Listing& listing) {
  std::filesystem::path path = listing.path.lexically_normal();
  if (!path.has_filename()) path = path.parent_path();
  return path.filename() == "migrations" && path.parent_path().filename() == "supabase";
}

Result<std::vector<Migration>> read_supabase(const Listing& listing, const SourceOptions& options) {
  auto migrations = read_plain_files(
      listing, options, [&](std::string_view stem, const SourceFile& file) -> Result<std::optional<NumberedName>> {
        const auto digits = stem.find_first_not_of("0123456789");
        if (digits != 0 && digits != std::string_view::npos && stem[digits] == '_') return any_name(stem);
        note_skipped(options, file.path, "Supabase reads only names such as 20240131093000_name.sql");
        return std::nullopt;
      });
  if (!migrations) return migrations;
  for (Migration& migration : *migrations) {
    migration.records_text = true;
    migration.up.no_transaction =
        migration.up.no_transaction || only_outside_transaction(options.dialect, migration.up);
  }
  return migrations;
}

}  // namespace

const Format kSupabase{
    .name = "supabase", .recognises = recognises_supabase, .read = read_supabase, .order = Order::kText};

}  // namespace syzygy::migration
