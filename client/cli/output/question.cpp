#include "client/cli/output/question.h"

#include <istream>
#include <ostream>
#include <string>

#include "base/escaping.h"
#include "base/text.h"
#include "workflow/edit/split_answers.h"

namespace syzygy::cli {

std::string typed_line(const std::string& prompt, std::istream& in, std::ostream& out) {
  out << prompt << std::flush;
  std::string line;
  std::getline(in, line);
  return sanitize_line(trim(line, " \t\r"));
}

namespace {

// False if `text` ends with the placeholder, and nothing is typed for it.
bool fill_in(std::string& text, std::string_view placeholder, const char* prompt, std::istream& in, std::ostream& out) {
  if (!text.ends_with(placeholder)) return true;
  const std::string typed = typed_line(prompt, in, out);
  text.replace(text.size() - placeholder.size(), placeholder.size(), typed);
  return !typed.empty();
}

std::optional<migration::Fix> filled(migration::Fix fix, std::istream& in, std::ostream& out) {
  if (fix.kind != migration::Fix::Kind::kSplit)
    return fill_in(fix.code, migration::kReasonPlaceholder, "Reason: ", in, out) ? std::optional(fix) : std::nullopt;
  std::string flags;
  for (workflow::SplitAnswer& answer : workflow::answers_in(fix.code)) {
    if (!fill_in(answer.value, migration::kExpressionPlaceholder, "SQL expression: ", in, out)) return std::nullopt;
    flags += (flags.empty() ? "" : " ") + answer.text();
  }
  fix.code = flags;
  return fix;
}

}  // namespace

std::optional<migration::Fix> choose_fix(const migration::Diagnostic& question, std::size_t columns, std::istream& in,
                                         std::ostream& out) {
  migration::Diagnostic shown = question;
  for (migration::Fix& fix : shown.fixes) {
    if (fix.kind == migration::Fix::Kind::kSplit) fix.kind = migration::Fix::Kind::kCommand;  // only its flags
  }
  out << '\n' << describe(shown, {.severity = "", .columns = columns, .numbered = true}) << '\n';
  const std::string prompt = "Answer (a number, or Enter to skip): ";
  for (std::string typed; !(typed = typed_line(prompt, in, out)).empty();) {
    for (std::size_t i = 0; i < question.fixes.size(); ++i) {
      if (typed == std::to_string(i + 1)) return filled(question.fixes[i], in, out);
    }
  }
  return std::nullopt;
}

}  // namespace syzygy::cli
