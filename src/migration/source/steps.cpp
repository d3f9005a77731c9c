#include "migration/source/steps.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <memory>
#include <ranges>
#include <set>
#include <utility>

#include "base/escaping.h"
#include "base/shell.h"

namespace syzygy::migration {
namespace {

constexpr std::size_t kStepWordsBytesMax = 100;  // in a name, whose length the daemon limits

// "rename_name (backfill column full_name of table users)"
std::string name_of_step(const Migration& whole, const GeneratedStep& step) {
  std::string words = words_of(step);
  if (words.size() > kStepWordsBytesMax) words = words.substr(0, words.rfind(' ', kStepWordsBytesMax)) + " ...";
  return (whole.name.empty() ? "step" : whole.name) + " (" + words + ")";
}

void append_steps(const Migration& whole, std::vector<Migration>& directory) {
  std::optional<std::vector<StepId>> depends = whole.depends;
  for (std::size_t number = 1; const GeneratedStep& generated : whole.steps_file->steps) {
    Migration& step = directory.emplace_back();
    step.id = step_id(whole.id, number);
    step.name = name_of_step(whole, generated);
    step.up = generated.up;
    step.up.captured = number == 1 ? whole.up.captured : Captured{};
    step.depends = depends;
    step.schema = whole.schema;
    step.text_order = whole.text_order;
    step.any_order = whole.any_order;
    step.steps_file = whole.steps_file;
    step.step = number++;
    if (depends) depends->push_back(step.id);
  }
}

// A migration that depends on another depends on all of its steps.
void depend_on_steps(Migration& migration, const std::map<StepId, std::size_t, IdOrder>& step_counts) {
  if (!migration.depends) return;
  for (const StepId& id : std::vector(*migration.depends)) {
    const auto count = step_counts.find(id);
    for (std::size_t number = 2; count != step_counts.end() && number <= count->second; ++number)
      migration.depends->push_back(step_id(id, number));
  }
}

std::vector<Migration> with_steps(std::vector<Migration> written, const std::vector<RecordedId>& history) {
  std::set<StepId, IdOrder> ran_as_written;
  for (const RecordedId& row : history) {
    if (!row.content.empty() && !read_step_checksum(row.content)) ran_as_written.emplace(std::string(row.id));
  }
  // `history accept` of a client that knows no steps gives the first step the checksum of the original.
  for (const RecordedId& row : history) {
    if (const StepId id{std::string(row.id)}; is_later_step(id)) ran_as_written.erase(migration_id(id));
  }
  std::size_t steps = 0;
  for (const Migration& one : written) steps += one.steps_file ? one.steps_file->steps.size() : 0;
  std::vector<Migration> directory;
  directory.reserve(written.size() + steps);
  std::map<StepId, std::size_t, IdOrder> step_counts;
  for (Migration& migration : written) {
    depend_on_steps(migration, step_counts);
    if (!migration.steps_file || migration.steps_file->steps.empty() || ran_as_written.contains(migration.id)) {
      directory.push_back(std::move(migration));
      continue;
    }
    step_counts.emplace(migration.id, migration.steps_file->steps.size());
    append_steps(migration, directory);
  }
  return directory;
}

}  // namespace

void take_steps_files(const Listing& listing, Dialect dialect, std::vector<Migration>& migrations) {
  std::map<std::string, std::pair<std::string, const std::string*>> by_source;  // the path and bytes of its steps
  if (std::ranges::none_of(std::views::keys(listing.others), may_be_steps_file)) return;
  for (const SourceFile& file : listing.files) {
    for (const bool hidden : {false, true}) {
      const auto found = listing.others.find(steps_file_name(file.name, hidden));
      if (found == listing.others.end()) continue;
      by_source.try_emplace(file.path.string(), (listing.path / found->first).string(), &found->second);
    }
  }
  for (Migration& migration : migrations) {
    const auto found = by_source.find(migration.up.path);
    if (found == by_source.end() || migration.repeatable || migration.baseline) continue;
    const auto& [path, bytes] = found->second;
    migration.steps_file = std::make_shared<const StepsFile>(read_steps_file(dialect, *bytes, path, migration));
  }
  migrations = with_steps(std::move(migrations), {});
}

bool has_steps_files(const std::vector<Migration>& migrations) {
  return std::ranges::any_of(migrations, [](const Migration& one) { return one.steps_file != nullptr; });
}

const Migration& original_of(const Migration& migration) {
  return migration.step == 0 ? migration : migration.steps_file->original;
}

std::vector<Migration> as_written(std::vector<Migration> migrations, const std::function<bool(const StepId&)>& chosen) {
  const auto is_removed = [&](const StepId& id) { return is_later_step(id) && (!chosen || chosen(migration_id(id))); };
  std::erase_if(migrations, [&](const Migration& one) { return one.step > 1 && is_removed(one.id); });
  for (Migration& migration : migrations) {
    if (migration.depends) std::erase_if(*migration.depends, is_removed);
    if (migration.step != 1 || (chosen && !chosen(migration.id))) continue;
    Migration original = migration.steps_file->original;
    original.id = std::move(migration.id);
    original.depends = std::move(migration.depends);
    original.steps_file = std::move(migration.steps_file);
    migration = std::move(original);
  }
  return migrations;
}

std::vector<Migration> as_steps(std::vector<Migration> migrations) {
  return with_steps(as_written(std::move(migrations)), {});
}

void match_steps(std::vector<Migration>& migrations, const std::vector<RecordedId>& history) {
  if (!has_steps_files(migrations)) return assign_ids(migrations, history);
  std::vector<Migration> written =
      as_written({std::make_move_iterator(migrations.begin()), std::make_move_iterator(migrations.end())});
  assign_ids(written, history);
  std::vector<Migration> matched = with_steps(std::move(written), history);
  migrations.resize(matched.size());
  std::ranges::move(matched, migrations.begin());
}

std::vector<std::string> files_of(const Migration& migration) {
  if (!migration.steps_file) return {migration.up.path};
  return {migration.steps_file->original.up.path, migration.steps_file->path};
}

std::vector<OrphanedSteps> orphaned_steps(const Listing& listing, const SourceOptions& options,
                                          const std::vector<Migration>& migrations) {
  std::set<std::string> owned;
  for (const Migration& migration : migrations) {
    if (migration.steps_file) owned.insert(migration.steps_file->path);
  }
  for (const std::string& excluded : options.leave_out)
    owned.insert({steps_file_name(excluded, false), steps_file_name(excluded, true)});
  std::vector<OrphanedSteps> orphans;
  for (const auto& entry : listing.others) {
    const std::string path = (listing.path / entry.first).string();
    if (!may_be_steps_file(entry.first) || !has_steps_header(entry.second) || owned.contains(path)) continue;
    const std::string message = sanitize_line(path) +
                                ": the migration of this steps file is gone. If it was renamed, rename this file "
                                "with it. Otherwise remove this file: rm " +
                                for_shell(sanitize_line(path));
    orphans.push_back({source_of_steps(entry.second),
                       failure(ErrorCode::kFailedPrecondition, "STEPS_ORPHANED", message, {{"file", path}}).error()});
  }
  return orphans;
}

}  // namespace syzygy::migration
