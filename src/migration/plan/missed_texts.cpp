#include "migration/plan/missed_texts.h"

#include <map>
#include <string_view>

#include "base/repeatable.h"

namespace syzygy::migration {
namespace {

// For a text that Syzygy has never run. It is new, unless it has given way to another.
bool was_passed_over(const StepId& text, std::size_t post_deploy_row, const TextHistory& history) {
  bool passed_over = history.replaced_by_flyway.contains(text);
  bool other_is_shipped = false;
  for (const TextDeployment& deployment : history.deployments) {
    other_is_shipped = other_is_shipped || deployment.position > post_deploy_row ||
                       deployment.texts.contains(history.rows[post_deploy_row].id);
    const auto use = deployment.texts.find(text);
    if (use == deployment.texts.end()) continue;
    if (use->second == TextUse::kSkipped || !other_is_shipped) {
      passed_over = true;
    } else if (use->second == TextUse::kChosen) {
      passed_over = false;
    }
  }
  return passed_over;
}

}  // namespace

std::vector<std::size_t> missed_texts(const std::vector<Migration>& directory, const TextHistory& history) {
  std::map<StepId, std::size_t> last_runs;
  std::map<std::string_view, std::size_t> post_deploy_rows;  // the latest of each file
  for (std::size_t at = 0; at < history.rows.size(); ++at) {
    const TextHistory::Row& row = history.rows[at];
    if (repeatable_file(row.id).empty()) continue;
    last_runs[row.id] = at;
    if (row.post_deploy) post_deploy_rows[repeatable_file(row.id)] = at;
  }
  std::vector<std::size_t> missed;
  for (const Migration& file : directory) {
    const auto latest = post_deploy_rows.find(repeatable_file(file.id));
    if (latest == post_deploy_rows.end()) continue;
    const std::size_t row = latest->second;
    const auto own = last_runs.find(file.id);
    if (own != last_runs.end() ? own->second < row : was_passed_over(file.id, row, history)) missed.push_back(row);
  }
  return missed;
}

std::set<std::string> files_with_overtaken_text(const std::vector<Migration>& directory, const TextHistory& history) {
  std::map<StepId, std::size_t> last_runs;
  std::map<std::string_view, std::size_t> latest_rows;
  for (std::size_t at = 0; at < history.rows.size(); ++at) {
    last_runs[history.rows[at].id] = at;
    latest_rows[repeatable_file(history.rows[at].id)] = at;
  }
  std::map<std::string_view, std::size_t> overtaken_at;  // the position of the latest such deployment
  for (const TextDeployment& deployment : history.deployments) {
    for (const auto& [text, use] : deployment.texts) {
      const std::string_view file = repeatable_file(text);
      if (use != TextUse::kSkipped && !last_runs.contains(text) && latest_rows[file] >= deployment.position)
        overtaken_at[file] = deployment.position;
    }
  }
  std::set<std::string> files;
  for (const Migration& file : directory) {
    const auto overtaken = overtaken_at.find(repeatable_file(file.id));
    if (overtaken == overtaken_at.end()) continue;
    const auto own = last_runs.find(file.id);
    const bool is_older =
        own != last_runs.end() ? own->second < overtaken->second : history.replaced_by_flyway.contains(file.id);
    if (is_older) files.emplace(overtaken->first);
  }
  return files;
}

}  // namespace syzygy::migration
