// Supabase: a row for each version, with the name and the statements, from which its CLI can write the file again.
#include "base/text.h"
#include "history/foreign/tool.h"
#include "migration/sql/text/statements.h"

namespace syzygy::history {
namespace {

db::Sql<void> read_supabase(db::Driver& db, ForeignHistory& history) {
  return read_versions(db, history, "select version from {table} order by version");
}

// An array literal of the statements, each with the comments above it and without its semicolon.
std::string statements_array(std::string_view text) {
  std::string array;
  const auto add = [&](std::string_view piece) {
    const std::string_view statement = trim(piece, "; \t\n");
    if (statement.empty()) return;
    array += array.empty() ? "\"" : ",\"";
    for (const char c : statement) {
      if (c == '"' || c == '\\') array += '\\';
      array += c;
    }
    array += '"';
  };
  std::size_t from = 0;
  for (const migration::Statement& one : migration::split_statements(migration::Dialect::kPostgres, text, "")
                                             .value_or(std::vector<migration::Statement>{})) {
    add(text.substr(from, one.offset + one.text.size() - from));
    from = one.offset + one.text.size();
  }
  add(text.substr(from));
  return "{" + array + "}";
}

std::vector<db::Query> keep_supabase(const KeptStep& kept) {
  const KnownStep& step = kept.step;
  // With a name but no statements, `supabase migration fetch` would overwrite the file with an empty one.
  if (!step.text) return replace_row(kept, "version", step.id.value);
  return replace_row(kept, "version", step.id.value,
                     {"insert into {table} (version, name, statements) values ($1, $2, $3)",
                      {step.id.value, step.name, statements_array(*step.text)}});
}

db::Query refresh_supabase(const KeptStep& kept) {
  const KnownStep& step = kept.step;
  if (!step.text) return {};
  return {"update {table} set statements = $2 where version = $1", {step.id.value, statements_array(*step.text)}};
}

}  // namespace

const ForeignTool kSupabaseTable{.name = "Supabase",
                                 .columns = "statements version",
                                 .read = read_supabase,
                                 .keep = keep_supabase,
                                 .refresh = refresh_supabase};

}  // namespace syzygy::history
