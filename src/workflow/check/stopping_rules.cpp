#include "workflow/check/stopping_rules.h"

#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <utility>

#include "base/join.h"
#include "migration/rules/rules.h"

namespace syzygy::workflow {
namespace {

// These count as lost data, but concern only what the application writes during a deployment.
constexpr std::array kRulesAboutWrites{&migration::kCopyLosesWrites,   &migration::kFillLosesWrites,
                                       &migration::kLateCascade,       &migration::kLateUpdate,
                                       &migration::kMissedWrites,      &migration::kOneWayCopy,
                                       &migration::kOverwrittenWrites, &migration::kTriggerReadsCopy};

bool harms_stopped_application(const migration::Rule& rule, migration::Consequence consequence) {
  if (consequence == migration::Consequence::kLosesData) return std::ranges::count(kRulesAboutWrites, &rule) == 0;
  return consequence == migration::Consequence::kCannotRun;
}

// The rules that stop one file, as far as they are known.
class RulesOfFile {
 public:
  // False if it adds nothing. `names` are those that the reason of the comment must have.
  bool add(StoppingRule rule, const std::string& names) {
    const bool has_new_names = !names.empty() && (rule.needs_own_answer ? own_names_ : names_).insert(names).second;
    const auto known = std::ranges::find(rules_, rule.id, &StoppingRule::id);
    if (known != rules_.end()) {
      known->needs_own_answer = known->needs_own_answer || rule.needs_own_answer;
      return has_new_names;
    }
    rules_.insert(std::ranges::upper_bound(rules_, rule.line, {}, &StoppingRule::line), std::move(rule));
    return true;
  }

  // Empty if no rule is of that kind.
  [[nodiscard]] std::string comment(bool for_own_answers) const {
    std::string ids;
    for (const StoppingRule& rule : rules_) {
      if (rule.needs_own_answer == for_own_answers) append_item(ids, ", ", rule.id);
    }
    if (ids.empty()) return {};
    const std::string names = join_text(for_own_answers ? own_names_ : names_, ", ");
    return "-- syzygy:ignore-file " + ids + " because " + (names.empty() ? "" : names + ": ") +
           std::string(migration::kReasonPlaceholder);
  }

  [[nodiscard]] const std::vector<StoppingRule>& rules() const { return rules_; }

 private:
  std::vector<StoppingRule> rules_;  // by line
  std::set<std::string> names_;
  std::set<std::string> own_names_;
};

// False if the verdict has nothing new. `files` is by index in the directory.
bool add_objections(const migration::ReleaseVerdict& verdict, std::map<std::size_t, RulesOfFile>& files) {
  bool has_added = false;
  for (const migration::Objection& objection : verdict.objections) {
    if (!objection.staged_by_author || objection.source) continue;  // a file with steps does not run as written
    const bool needs_own_answer =
        objection.fails_on_any_row ||
        harms_stopped_application(*migration::find_rule(objection.rule), objection.consequence);
    // One objection stands for all the locks of a tool step.
    const std::string id = objection.file_rules.empty() ? std::string(objection.rule) : objection.file_rules;
    has_added |=
        files[objection.migration].add({id, objection.place.line, needs_own_answer}, objection.names_in_reason);
  }
  return has_added;
}

}  // namespace

std::vector<StoppedFile> stopped_files(const std::vector<migration::Migration>& migrations,
                                       const std::vector<bool>& pending, const migration::VerdictOptions& options,
                                       const migration::ReleaseVerdict& verdict,
                                       const std::vector<const migration::Finding*>& strict_findings) {
  std::map<std::size_t, RulesOfFile> files;
  if (!add_objections(verdict, files)) return {};
  // Each round adds a rule or a name, of which there are only so many.
  std::vector<migration::Migration> answered = migrations;
  do {
    for (const auto& [index, file] : files)
      answered[index].up.text =
          migrations[index].up.text + "\n" + file.comment(false) + "\n" + file.comment(true) + "\n";
  } while (add_objections(migration::judge_release(answered, pending, options), files));

  for (const migration::Finding* finding : strict_findings) {
    const auto file = files.find(finding->migration);
    if (file == files.end()) continue;
    const migration::Rule& rule = *finding->rule;
    const bool needs_own_answer = finding->fails_on_any_row || harms_stopped_application(rule, rule.consequence);
    file->second.add({std::string(rule.id), finding->place.line, needs_own_answer}, "");
  }
  std::vector<StoppedFile> stopped;
  for (const auto& [index, file] : files) {
    if (file.rules().size() > 1) stopped.push_back({migrations[index].up.path, file.rules(), file.comment(false)});
  }
  return stopped;
}

}  // namespace syzygy::workflow
