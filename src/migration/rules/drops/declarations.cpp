#include "migration/rules/drops/declarations.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <utility>

#include "base/text.h"
#include "migration/rules/linter/step_origins.h"
#include "migration/rules/rules.h"
#include "migration/sql/analysis/script_analysis.h"

namespace syzygy::migration::drop_rule {
namespace {

std::vector<Ignore> ignores_in(const Statement& statement) {
  std::vector<Ignore> ignores;
  for (const Comment& comment : statement.comments) {
    if (auto ignore = read_ignore(comment); ignore && !ignore->because.empty()) ignores.push_back(std::move(*ignore));
  }
  return ignores;
}

std::vector<Ignore> file_ignores_in(Dialect dialect, const Script& script) {
  std::vector<Ignore> ignores;
  if (!script.text.contains("syzygy:ignore-file")) return ignores;
  // The comments after the last statement need one to which they belong.
  const std::string text = script.text + "\n;SELECT";
  for (const Statement& statement : split_statements(dialect, text, "").value_or(std::vector<Statement>{})) {
    for (Ignore& ignore : ignores_in(statement)) {
      if (ignore.file) ignores.push_back(std::move(ignore));
    }
  }
  return ignores;
}

bool is_about_copy(const Ignore& ignore) {
  return std::ranges::any_of(std::array{&kCopyLosesWrites, &kFillLosesWrites, &kOverwrittenWrites, &kOneWayCopy},
                             [&](const Rule* rule) { return ignore.covering(*rule).has_value(); });
}

bool is_about_drop(const Ignore& ignore) { return ignore.covering(kReplacedColumn) || is_about_copy(ignore); }

// A step may name the table with its schema, and may fill more columns than the author's UPDATE.
bool stands_for(const Action& of_step, const Action& written) {
  if (of_step.operation.index() != written.operation.index() || of_step.object.name != written.object.name)
    return false;
  const auto assigned = columns_of(of_step);
  return of_step.part == written.part &&
         (assigned.empty() || std::ranges::find_first_of(assigned, columns_of(written)) != assigned.end());
}

}  // namespace

bool declares_copy(const Statement& statement) { return std::ranges::any_of(ignores_in(statement), is_about_copy); }

bool declares_copies(Dialect dialect, const Script& script) {
  return std::ranges::any_of(file_ignores_in(dialect, script), is_about_copy);
}

AuthorsFile::AuthorsFile(Dialect dialect, const Script& script)
    : dialect_(dialect),
      statements_(statements_of(dialect, script).value_or(std::vector<Statement>{})),
      file_ignores_(file_ignores_in(dialect, script)) {}

const Statement* AuthorsFile::at(Place place) const { return statement_at(statements_, place); }

const Statement* AuthorsFile::source_of(const Action& of_step) {
  if (analyses_.empty()) analyses_ = analyze_statements(dialect_, statements_);
  const auto is_source = [&](const Action& written) { return stands_for(of_step, written); };
  const auto is_call = [](const Action& written) { return written.is<op::Call>(); };
  const Statement* call = nullptr;
  for (std::size_t i = 0; i < analyses_.size(); ++i) {
    if (std::ranges::any_of(analyses_[i].actions, is_source)) return &statements_[i];
    if (std::ranges::any_of(analyses_[i].actions, is_call)) call = &statements_[i];
  }
  return call;
}

std::vector<Declaration> AuthorsFile::declarations_for(const Statement* statement) const {
  std::vector<Declaration> found;
  for (const auto& ignores : {file_ignores_, statement != nullptr ? ignores_in(*statement) : std::vector<Ignore>{}}) {
    for (const Ignore& ignore : ignores) {
      if (is_about_drop(ignore)) found.push_back({ignore.because, is_about_copy(ignore)});
    }
  }
  return found;
}

bool mentions(std::string_view text, std::string_view name) {
  const std::string lower = to_lower(text);
  const std::string word = to_lower(name);
  const auto is_in_word = [&](std::size_t at) {
    return at < lower.size() && (std::isalnum(static_cast<unsigned char>(lower[at])) != 0 || lower[at] == '_');
  };
  for (std::size_t at = lower.find(word); at != std::string::npos; at = lower.find(word, at + 1)) {
    if (!is_in_word(at - 1) && !is_in_word(at + word.size())) return true;
  }
  return false;
}

}  // namespace syzygy::migration::drop_rule
