#include "migration/rules/linter/step_origins.h"

#include <algorithm>
#include <iterator>

#include "base/escaping.h"
#include "migration/rules/linter/ignore.h"
#include "migration/schema/names.h"
#include "migration/sql/analysis/script_analysis.h"

namespace syzygy::migration {
namespace {

bool adds_same_foreign_key(const Action& generated, const Action& written) {
  return !generated.other.name.empty() && same_object(generated.other, written.other) &&
         std::ranges::equal(columns_of(generated), columns_of(written));
}

// The same kind of change to the same part, or the helper of a column that the author fills, converts or renames.
bool stands_for(const Action& generated, const Action& written) {
  if (!same_object(generated.table(), written.table())) return false;
  if (written.is<op::Update>() && generated.is<op::AddColumn>()) {
    return std::ranges::any_of(
        columns_of(written), [&](const std::string& column) { return generated.part.starts_with(column + "_syzygy"); });
  }
  // A foreign key is validated under a temporary name.
  if (generated.is<op::AddConstraint>() && adds_same_foreign_key(generated, written)) return true;
  if (written.is<op::AlterColumnType>() && generated.is<op::AddColumn>())
    return generated.part == written.part + "_syzygy_new";
  if (written.is<op::RenameColumn>() && generated.is<op::AddColumn>()) return generated.part == new_name_of(written);
  return generated.operation.index() == written.operation.index() && generated.part == written.part &&
         std::ranges::equal(columns_of(generated), columns_of(written));
}

}  // namespace

StepOrigins::StepOrigins(Dialect dialect, const Migration& original)
    : dialect_(dialect),
      statements_(statements_of(dialect, original.up).value_or(std::vector<Statement>{})),
      analyses_(analyze_statements(dialect, statements_)) {}

const Statement* StepOrigins::source_of(const Statement& generated) const {
  const auto kept = std::ranges::find(statements_, generated.text, &Statement::text);
  if (kept != statements_.end()) return &*kept;
  const Analysis analysis = analyze_statement(dialect_, generated.text);
  for (std::size_t i = 0; i < analyses_.size(); ++i) {
    if (std::ranges::find_first_of(analysis.actions, analyses_[i].actions, stands_for) != analysis.actions.end())
      return &statements_[i];
  }
  return nullptr;
}

std::optional<AuthorsStatement> StepOrigins::origin_at(const Migration& step, Place place) const {
  const auto generated = statements_of(dialect_, step.up).value_or(std::vector<Statement>{});
  const Statement* at_fault = statement_at(generated, place);
  const Statement* source = at_fault != nullptr ? source_of(*at_fault) : nullptr;
  if (source == nullptr) return std::nullopt;
  return AuthorsStatement{source->place, source->text};
}

void StepOrigins::trace(const Migration& step, Finding& finding) const {
  finding.origin = origin_at(step, finding.place);
  if (finding.origin && finding.citation) {
    // A statement that split has added has no line in the author's file.
    const Place cited = finding.citation->place;
    const std::optional<AuthorsStatement> written = origin_at(step, cited);
    const std::string line =
        written ? std::to_string(written->place.line) : std::to_string(cited.line) + " of " + step.up.path;
    finding.message = sanitize_line(finding.citation->message("line " + line));
  }
  for (const Statement& statement : statements_) {
    for (const Comment& comment : statement.comments) {
      const std::optional<Ignore> ignore = read_ignore(comment);
      if (ignore && (ignore->file || (finding.origin && finding.origin->place == statement.place)) &&
          !ignore->because.empty() && ignore->covering(*finding.rule))
        finding.ignored_because = ignore->because;
    }
  }
}

const Statement* statement_at(const std::vector<Statement>& statements, Place place) {
  const auto next = std::ranges::upper_bound(statements, place, {}, &Statement::place);
  return next != statements.begin() ? &*std::prev(next) : nullptr;
}

}  // namespace syzygy::migration
