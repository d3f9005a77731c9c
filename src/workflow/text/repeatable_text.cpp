#include "workflow/text/repeatable_text.h"

#include <span>

#include "base/join.h"
#include "base/name.h"
#include "base/repeatable.h"

namespace syzygy::workflow {
namespace {

std::string repeatable_reason(const migration::TextDecision& decision) {
  using enum migration::TextDecision::Why;
  const std::string subject = escape_controls(decision.subject);
  switch (decision.why) {
    case kNewText:
      return "this release has a new text";
    case kAnswered:
      return "--repeatable says so";
    case kLacksMigration:
      return "this release lacks the applied migration " + subject;
    case kDeployedBefore:
      return "this release was deployed before";
    case kSuperseded:
      return "this release's text was applied earlier, and another text has replaced it";
    case kOtherSuperseded:
      return "this release has a superseded text of " + subject;
    case kRegionBehind:
      return "this region's last release lacks the database's text, which was deployed in region " + subject;
  }
  return "";
}

std::string repeatable_answer(std::string_view file, bool runs) {
  return std::string(file) + (runs ? "=run" : "=skip");
}

}  // namespace

std::string skipped_repeatable_text(const DecidedText& text) {
  std::string line = "skipping " + escape_controls(text.file->up.path) + ", because " +
                     repeatable_reason(text.decision) + "; the database keeps its current text";
  if (text.decision.why == migration::TextDecision::Why::kAnswered) return line;
  return line + ". To replace that text, pass --repeatable " +
         migration::shell_argument(repeatable_answer(repeatable_file(text.file->id), true));
}

std::string repeatable_question(const std::vector<DecidedText>& open, const migration::TextRequest& request,
                                const migration::CommandFlags& flags) {
  const DecidedText& text = open.front();
  const auto command = [&](bool runs) {
    std::vector<std::string> arguments{"--pre-deploy"};
    auto answers = request.answers;
    answers[std::string(repeatable_file(text.file->id))] = runs;
    for (const auto& [file, answer] : answers)
      arguments.insert(arguments.end(), {"--repeatable", repeatable_answer(file, answer)});
    return "\n  " + migration::suggest(migration::suggested::kMigrate, flags, arguments);
  };
  const bool is_earlier = text.decision.why == migration::TextDecision::Why::kSuperseded;
  std::string question = escape_controls(text.file->up.path) + ": " + repeatable_reason(text.decision) +
                         (is_earlier ? "" : ", so this edit may overwrite a newer release's text") +
                         ". Should this release's text replace the database's? Nothing was applied.\n";
  question += is_earlier ? "If this release restores the text on purpose, as git revert does"
                         : "If this release's text also has everything that the newer release needs";
  question += ", run the text, which every region then uses:" + command(true) + "\n";
  question += is_earlier ? "If this release is a rollback or a hotfix, deploy it with the database's current text:"
                         : "If this release works without its edit, deploy it with the database's current text:";
  question += command(false);
  if (open.size() == 1) return question;
  const auto name = [](const DecidedText& one) { return escape_controls(one.file->script); };
  return question + "\nAlso undecided: " + join_text(std::span(open).subspan(1), ", ", name) +
         ". To give one answer for all of these files, pass --repeatable run or --repeatable skip.";
}

}  // namespace syzygy::workflow
