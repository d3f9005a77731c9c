#include "migration/rules/drops/programs.h"

#include <algorithm>
#include <set>
#include <string>

#include "base/text.h"
#include "migration/rules/rules.h"
#include "migration/rules/tool_steps/advice.h"
#include "migration/rules/tool_steps/reads.h"
#include "migration/sql/text/keywords.h"

namespace syzygy::migration::drop_rule {
namespace {

// Finds the names of the database in code, which may write line_items as LineItem, and author_id as author.
class ProgramWords {
 public:
  void add(std::string_view word) { words_.insert(folded(word)); }

  [[nodiscard]] bool name_table(std::string_view table) const {
    return has(table) || has_stem(table, "s") || has_stem(table, "es") || has_stem(table, "ies", "y");
  }
  [[nodiscard]] bool name_column(std::string_view column) const { return has(column) || has_stem(column, "_id"); }

 private:
  static std::string folded(std::string_view word) {
    std::string lower = to_lower(word);
    std::erase(lower, '_');
    return lower;
  }
  [[nodiscard]] bool has(std::string_view word) const { return words_.contains(folded(word)); }
  [[nodiscard]] bool has_stem(std::string_view name, std::string_view ending, std::string_view instead = "") const {
    return name.ends_with(ending) && has(std::string(name.substr(0, name.size() - ending.size())).append(instead));
  }

  std::set<std::string> words_;
};

// The query may come from a helper in another file. One that lists every column is that of a model, and says nothing.
void add_selected_columns(const Statement& query, const KnownTable& table, ProgramWords& words) {
  const std::vector<std::string> names = names_in(Dialect::kPostgres, query.text);
  std::vector<std::string> selected;
  for (const auto& [name, column] : table.columns) {
    if (std::ranges::count(names, name) > 0) selected.push_back(name);
  }
  if (selected.size() == table.columns.size()) return;
  for (const std::string& name : selected) words.add(name);
}

// The SQL that split could keep current in place of the program; empty if the release has no place for such a copy.
std::string_view sql_for_program(const Trace& trace, const Removal& drop, Dialect dialect) {
  const HolderId table = trace.holders[drop.holder].table;
  if (dialect != Dialect::kPostgres || table == drop.holder) return {};
  for (HolderId id = trace.first_holder; id < trace.holders.size(); ++id) {
    if (trace.holders[id].table == table && trace.is_new(id)) return kReplaceProgramWithUpdate;
  }
  const auto related = trace.neighbours.find(table);
  const auto is_new = [&](HolderId other) { return trace.is_new(other); };
  return related != trace.neighbours.end() && std::ranges::any_of(related->second, is_new) ? kReplaceProgramWithInsert
                                                                                           : "";
}

}  // namespace

void trace_program(std::span<const Statement> statements, std::span<const Analysis> analyses,
                   const VerdictOptions& options, History& history) {
  Trace& trace = history.trace;
  const Script& script = *trace.runs.back().script;
  const std::vector<ProgramRead> reads = reads_of_program(script, statements, analyses);
  // A step without any SQL may run only in production.
  if (reads.empty() && !statements.empty()) return;

  ProgramWords words;
  const auto code = options.program_words.find(script.path);
  const bool has_code = code != options.program_words.end();
  if (has_code) {
    for (const std::string& word : code->second) words.add(word);
  }
  for (const ProgramRead& read : reads) {
    words.add(read.table.name);
    const KnownTable* table = history.schema.peek_table(read.table);
    if (table != nullptr && read.statement) add_selected_columns(statements[*read.statement], *table, words);
  }

  // In its own release the step puts every drop in doubt anyway, and is the likeliest reason for one of these.
  const bool takes_all_columns = !has_code && trace.runs.back().in_release;
  Holders holders(options.dialect, history.schema, trace.holders, history.tracer.names);
  Program& program = trace.programs.emplace_back(Program{history.tracer.site});
  for (const HolderId id : holders.tables()) {
    if (!words.name_table(trace.holders[id].name.name)) continue;
    program.named.insert(id);
    const KnownTable* table = history.schema.peek_table(trace.holders[id].name);
    if (table == nullptr) continue;
    for (const auto& [name, column] : table->columns) {
      if (takes_all_columns || words.name_column(name)) program.named.insert(holders.column(id, name));
    }
  }
}

// As for SQL, a copy after an earlier deployment belongs to a release whose code writes both places.
std::optional<Doubt> copy_by_program(const Trace& trace, const Removal& drop) {
  const auto may_have_copied = [&](const Program& program) {
    return program.named.contains(drop.holder) && (trace.in_release(program.site) || !trace.is_late(program.site));
  };
  const auto last = std::find_if(trace.programs.rbegin(), trace.programs.rend(), may_have_copied);
  if (last == trace.programs.rend()) return std::nullopt;
  return Doubt{Doubt::Kind::kNamedByProgram, last->site};
}

void ask_about_program(const Trace& trace, const Removal& drop, const Site& step, Dialect dialect,
                       DropQuestion& question) {
  const std::string source = trace.described(drop.holder);
  question.answer = &kCopyLosesWrites;
  question.problem = "drops " + source + ", which tool step " + trace.runs[step.run].script->path;
  if (trace.in_release(step)) {
    question.problem += " may copy. Nothing keeps such a copy current during the rollout";
    question.question = "May writes to " + trace.named(drop.holder) + " or its copy be lost during the rollout?";
    question.instead = way_to_run_program_late();
    if (const std::string_view sql = sql_for_program(trace, drop, dialect); !sql.empty())
      question.instead.words.insert(0, std::string(sql) + "; or, ");
    question.is_specific = true;
    return;
  }
  question.problem += " may have copied before an earlier deployment. Such a copy lacks old code's later writes";
  question.question = "Does any such copy now have every value that was written to " + trace.named(drop.holder) + "?";
  question.instead = edit_fix(
      "first find the rows in which the copy differs from its source, and store whichever value was written last; a "
      "fill of empty values repairs only inserts, and a second run of the program overwrites new code's writes");
}

}  // namespace syzygy::migration::drop_rule
