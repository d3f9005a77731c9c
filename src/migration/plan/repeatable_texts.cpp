#include "migration/plan/repeatable_texts.h"

#include <algorithm>
#include <optional>
#include <ranges>
#include <string_view>
#include <utility>

#include "base/repeatable.h"
#include "migration/source/order.h"
#include "migration/source/step_identity.h"

namespace syzygy::migration {
namespace {

// Where the texts are in a history, as indexes of its rows. The history must outlive it.
class TextPositions {
 public:
  struct File {
    std::size_t first = 0;
    std::size_t current = 0;
  };

  explicit TextPositions(const TextHistory& history) {
    for (std::size_t at = 0; at < history.rows.size(); ++at) {
      const TextHistory::Row& row = history.rows[at];
      const std::string_view name = repeatable_file(row.id);
      if (name.empty()) continue;
      first_.try_emplace(row.id, at);
      const std::size_t first = first_of_file_.try_emplace(name, at).first->second;
      if (!row.applied) continue;
      applied_.insert(row.id);
      files_[name] = {first, at};
    }
  }

  // nullptr unless another text of the file is applied instead of this one.
  [[nodiscard]] const File* contested(const StepId& text) const {
    const auto file = files_.find(repeatable_file(text));
    return file == files_.end() || applied_.contains(text) ? nullptr : &file->second;
  }
  [[nodiscard]] bool has_run(const StepId& text) const { return first_.contains(text); }
  // 0 for a text that only Flyway has run.
  [[nodiscard]] std::size_t first(const StepId& text) const { return has_run(text) ? first_.at(text) : 0; }

  // Whether the deployment has left a contested text to its post-deploy stage, and no other text has run since.
  [[nodiscard]] bool is_deferred(const StepId& text, const TextDeployment& by) const {
    const TextUse use = by.texts.at(text);
    const bool is_due = use == TextUse::kChosen || (use == TextUse::kShipped && !has_run(text));
    return is_due && contested(text)->current < by.position;
  }

 private:
  std::map<StepId, std::size_t> first_;
  std::map<std::string_view, std::size_t> first_of_file_;
  std::set<StepId> applied_;
  std::map<std::string_view, File> files_;
};

// The applied versioned migrations, as ascending indexes of the history's rows. Squashed ones are left out.
struct VersionedRows {
  std::vector<std::size_t> shipped;
  std::vector<std::size_t> lacked;
};

VersionedRows versioned_rows(const std::vector<Migration>& directory, const TextHistory& history) {
  const DirectoryOrder order(directory);
  const Migration* floor = nullptr;
  for (const Migration& one : directory) {
    if (one.baseline || (floor == nullptr && !one.repeatable)) floor = &one;
  }
  VersionedRows rows;
  for (std::size_t at = 0; at < history.rows.size(); ++at) {
    const TextHistory::Row& row = history.rows[at];
    if (!row.applied || !repeatable_file(row.id).empty()) continue;
    if (order.find(migration_id(row.id)) != nullptr) {
      rows.shipped.push_back(at);
    } else if (floor == nullptr || order.precedes(floor->id, row.id)) {
      rows.lacked.push_back(at);
    }
  }
  return rows;
}

class TextDecider {
  using Kind = TextDecision::Kind;
  using Why = TextDecision::Why;
  using File = TextPositions::File;

 public:
  TextDecider(const std::vector<Migration>& directory, const TextHistory& history, const TextRequest& request)
      : directory_(directory),
        history_(history),
        request_(request),
        positions_(history),
        versioned_(versioned_rows(directory, history)) {}

  [[nodiscard]] TextDecisions decide() const {
    TextDecisions decisions;
    for (const Migration& one : directory_) {
      if (const File* file = positions_.contested(one.id))
        decisions[one.id] = answered(one.id, inferred(one.id, *file));
    }
    return decisions;
  }

 private:
  [[nodiscard]] TextDecision answered(const StepId& text, TextDecision decision) const {
    const auto& answers = request_.answers;
    auto answer = answers.find(std::string(repeatable_file(text)));
    if (answer == answers.end() && decision.kind == Kind::kAsk) answer = answers.find("");
    if (answer == answers.end()) return decision;
    return {answer->second ? Kind::kRun : Kind::kSkip, Why::kAnswered};
  }

  [[nodiscard]] TextDecision inferred(const StepId& text, const File& file) const {
    const TextDeployment* own = last_deployment(
        [&](const TextDeployment& one) { return one.release == request_.release && one.texts.contains(text); });
    if (own != nullptr && positions_.is_deferred(text, *own))
      return {Kind::kRun, own->texts.at(text) == TextUse::kChosen ? Why::kAnswered : Why::kNewText};
    if (is_superseded(text)) {
      if (const auto lacked = predated_migration(text, file)) return {Kind::kSkip, Why::kLacksMigration, lacked->value};
    }
    const bool was_deployed = own != nullptr && !own->release.empty();
    if (was_deployed && (own->texts.at(text) == TextUse::kSkipped || is_overtaken(*own, text, file)))
      return {Kind::kSkip, Why::kDeployedBefore};
    if (is_superseded(text)) return {Kind::kAsk, Why::kSuperseded};
    return about_new_text(file);
  }

  // A text that has never run is the newest, unless there is a sign that its release has branched off an older one.
  [[nodiscard]] TextDecision about_new_text(const File& file) const {
    if (const auto lacked = missed_migration(file)) return {Kind::kAsk, Why::kLacksMigration, lacked->value};
    if (file.first == file.current) return {};
    for (const Migration& other : directory_) {
      if (is_superseded(other.id) && positions_.first(other.id) < file.current)
        return {Kind::kAsk, Why::kOtherSuperseded, std::string(repeatable_file(other.id))};
    }
    if (const TextDeployment* ahead = region_ahead(file)) return {Kind::kAsk, Why::kRegionBehind, ahead->region};
    return {};
  }

  // A migration that shows the release to be older than the applied text.
  [[nodiscard]] std::optional<StepId> predated_migration(const StepId& text, const File& file) const {
    for (const std::size_t at : versioned_.lacked) {
      if (at >= positions_.first(text) && !may_be_deleted(at, at < file.current ? file.current : history_.rows.size()))
        return migration_id(id_at(at));
    }
    return std::nullopt;
  }

  // A migration that shows that the release may not have seen the applied text.
  [[nodiscard]] std::optional<StepId> missed_migration(const File& file) const {
    if (versioned_.lacked.empty()) return std::nullopt;
    if (file.first == file.current && file.current < versioned_.lacked.front()) return std::nullopt;
    const std::size_t at = versioned_.lacked.back();
    const StepId lacked = migration_id(id_at(at));
    const auto lacks_it_too = [&](const TextDeployment& one) { return one.lacks == lacked && has_current(one, file); };
    const bool is_usual = at < file.first || last_deployment(lacks_it_too) != nullptr;
    return is_usual && may_be_deleted(at, history_.rows.size()) ? std::nullopt : std::optional(lacked);
  }

  // Only a higher version tells a release that has deleted a file from one that predates it.
  [[nodiscard]] bool may_be_deleted(std::size_t lacked, std::size_t before) const {
    return std::ranges::any_of(versioned_.shipped,
                               [&](std::size_t at) { return at < before && IdOrder{}(id_at(lacked), id_at(at)); });
  }

  // Whether the applied text is that of a release that came after this one.
  [[nodiscard]] bool is_overtaken(const TextDeployment& own, const StepId& text, const File& file) const {
    const TextDeployment* first = first_of_release(own);
    if (file.current < first->position) return false;
    const bool is_fresh = positions_.first(id_at(file.current)) >= first->position;
    const TextDeployment* source = source_of_current(file);
    if (source == nullptr) return is_fresh;
    // A hotfix is deployed later, but its code is older.
    const bool is_behind = !source->lacks.empty() && find_migration(directory_, source->lacks) != nullptr;
    return first_of_release(*source) > first && (!is_behind || (is_fresh && is_superseded(text)));
  }

  // The deployment that brought the applied text; nullptr if none is recorded.
  [[nodiscard]] const TextDeployment* source_of_current(const File& file) const {
    const TextDeployment* source = nullptr;
    for (const TextDeployment& one : history_.deployments) {
      if (has_current(one, file) && (source == nullptr || one.texts.at(id_at(file.current)) == TextUse::kChosen))
        source = &one;
    }
    return source;
  }

  // The deployment of the applied text, if this region has never had that text or has rolled back from it, and the
  // release has no applied migration that is newer than the region's last deployment.
  [[nodiscard]] const TextDeployment* region_ahead(const File& file) const {
    const auto is_here = [&](const TextDeployment& one) { return one.region == request_.region; };
    const TextDeployment* here = last_deployment(is_here);
    if (here == nullptr) return nullptr;
    const auto had_it = [&](const TextDeployment& one) { return is_here(one) && has_current(one, file); };
    const auto is_newer = [&](std::size_t at) { return at >= here->position && !history_.rows[at].post_deploy; };
    const bool is_behind = last_deployment(had_it) == nullptr || may_patch_rollback(*here, file);
    return is_behind && std::ranges::none_of(versioned_.shipped, is_newer) ? source_of_current(file) : nullptr;
  }

  // Whether the deployment skipped the file, and no versioned migration shows this release to be ahead of it.
  [[nodiscard]] bool may_patch_rollback(const TextDeployment& last, const File& file) const {
    if (!last.lacks.empty() && find_migration(directory_, last.lacks) != nullptr) return false;
    return std::ranges::any_of(last.texts, [&](const auto& text) {
      return text.second == TextUse::kSkipped && positions_.contested(text.first) == &file;
    });
  }

  [[nodiscard]] bool is_superseded(const StepId& text) const {
    return positions_.contested(text) != nullptr &&
           (positions_.has_run(text) || history_.replaced_by_flyway.contains(text));
  }

  [[nodiscard]] bool has_current(const TextDeployment& deployment, const File& file) const {
    const auto use = deployment.texts.find(id_at(file.current));
    return use != deployment.texts.end() && use->second != TextUse::kSkipped;
  }

  [[nodiscard]] const TextDeployment* first_of_release(const TextDeployment& one) const {
    if (one.release.empty()) return &one;
    return &*std::ranges::find(history_.deployments, one.release, &TextDeployment::release);
  }

  template <class Predicate>
  [[nodiscard]] const TextDeployment* last_deployment(Predicate matches) const {
    const auto found = std::find_if(history_.deployments.rbegin(), history_.deployments.rend(), matches);
    return found == history_.deployments.rend() ? nullptr : &*found;
  }

  [[nodiscard]] const StepId& id_at(std::size_t at) const { return history_.rows[at].id; }

  const std::vector<Migration>& directory_;
  const TextHistory& history_;
  const TextRequest& request_;
  const TextPositions positions_;
  const VersionedRows versioned_;
};

}  // namespace

TextDecisions decide_texts(const std::vector<Migration>& directory, const TextHistory& history,
                           const TextRequest& request) {
  return TextDecider(directory, history, request).decide();
}

TextDeployment text_deployment(const std::vector<Migration>& directory, const TextHistory& history,
                               const TextRequest& request, const TextDecisions& decisions) {
  TextDeployment deployment{request.release, request.region, history.rows.size()};
  const std::vector<std::size_t> lacked = versioned_rows(directory, history).lacked;
  if (!lacked.empty()) deployment.lacks = migration_id(history.rows[lacked.back()].id);
  for (const Migration& one : directory) {
    if (one.repeatable) deployment.texts[one.id] = TextUse::kShipped;
  }
  for (const auto& [text, decision] : decisions) {
    if (decision.kind != TextDecision::Kind::kRun) {
      deployment.texts[text] = TextUse::kSkipped;
    } else if (decision.why == TextDecision::Why::kAnswered) {
      deployment.texts[text] = TextUse::kChosen;
    }
  }
  return deployment;
}

std::vector<StepId> superseded_texts(const TextHistory& history) {
  const TextPositions positions(history);
  std::map<StepId, std::size_t> since;
  for (const StepId& text : history.replaced_by_flyway) since[text] = 0;
  std::map<std::string_view, const StepId*> previous;
  for (std::size_t at = 0; at < history.rows.size(); ++at) {
    const StepId& id = history.rows[at].id;
    if (repeatable_file(id).empty()) continue;
    if (const StepId* replaced = std::exchange(previous[repeatable_file(id)], &id)) since[*replaced] = at;
  }
  std::set<StepId> deferred;  // the daemon must go on counting votes for these
  for (const TextDeployment& one : history.deployments) {
    for (const auto& [text, use] : one.texts) {
      if (positions.contested(text) == nullptr) continue;
      if (use == TextUse::kSkipped) since[text] = std::max(since[text], one.position);
      if (positions.is_deferred(text, one)) deferred.insert(text);
    }
  }
  std::vector<StepId> texts;
  for (const StepId& text : since | std::views::keys) {
    if (positions.contested(text) != nullptr && !deferred.contains(text)) texts.push_back(text);
  }
  std::ranges::sort(texts, {}, [&](const StepId& text) { return std::pair(since.at(text), text); });
  return texts;
}

}  // namespace syzygy::migration
