#include "workflow/edit/withdraw.h"

#include <algorithm>
#include <filesystem>
#include <map>
#include <utility>

#include "base/escaping.h"
#include "base/text.h"
#include "capture/source_binding.h"
#include "migration/rewrite/write/staged_write.h"
#include "migration/source/amended_files.h"
#include "migration/source/detect.h"
#include "migration/source/drizzle.h"
#include "migration/source/step_identity.h"
#include "migration/source/steps.h"
#include "workflow/check/merged_directory.h"
#include "workflow/project.h"

namespace syzygy::workflow {
namespace {

using migration::Amendment;
using migration::Migration;

std::unexpected<Error> cannot_amend(const Migration& merged, const std::string& why) {
  return failure(ErrorCode::kFailedPrecondition, "WITHDRAW_REFUSED", sanitize_line(merged.up.path) + ": " + why,
                 {{"path", merged.up.path}});
}

// The directory as it was merged.
struct MergedState {
  std::string base;
  BranchFiles files;
  migration::Listing listing;
  const migration::Format* format = nullptr;
  std::vector<Migration> migrations;
};

Result<MergedState> read_merged(const Config& config, const WithdrawOptions& args, const migration::Listing& listing) {
  auto base = SYZYGY_TRY(args.base.empty() ? default_base(config.dir) : args.base);
  auto files = SYZYGY_TRY(branch_files(config.dir, base));
  auto earlier = SYZYGY_TRY(listing_at_merge_base(config, base, files, listing));
  const auto format = SYZYGY_TRY(migration::choose_format(earlier, config.format));
  auto migrations = SYZYGY_TRY(read_edited(config, earlier));
  return MergedState{std::move(base), std::move(files), std::move(earlier), format, std::move(migrations)};
}

// Edits a copy of the listing, so that nothing is written unless the result can be read.
class Amender {
 public:
  Amender(const Config& config, const MergedState& merged, migration::Listing listing)
      : config_(config), merged_(merged), listing_(std::move(listing)), reason_(trim(config.reason)) {}

  Result<const Migration*> amend(const std::string& id, bool corrected) {
    const Migration* before = migration::find_migration(merged_.migrations, migration::migration_id(StepId{id}));
    if (before == nullptr) {
      return failure(ErrorCode::kFailedPrecondition, "STEP_UNKNOWN",
                     sanitize_line(merged_.base + " has no migration " + id + " in " + config_.dir) +
                         ". One that is not merged can simply be edited or deleted. If it was removed there already, "
                         "name an earlier revision with --base");
    }
    if (before->repeatable) return cannot_amend(*before, "a repeatable migration can simply be edited or deleted");
    if (!before->up.path.ends_with(".sql")) return cannot_amend(*before, "this is not an SQL file; edit it yourself");
    if (migration::is_withdrawn(before->up)) return cannot_amend(*before, "it is already withdrawn");
    SYZYGY_TRY(corrected ? correct(*before) : withdraw(*before));
    const auto read = SYZYGY_TRY(read_edited(config_, listing_, merged_.files.removed));
    const Migration* now = with_same_file(read, *before);
    if (now != nullptr && now->up.cannot_run) return std::unexpected(*now->up.cannot_run);
    if (now == nullptr || !migration::find_amendment(now->up, before->up.content))
      return cannot_amend(*before, "its tool would read the reason as a directive; reword --reason");
    // The branch may have split it again, with other answers or for a database.
    if (const auto& steps = now->steps_file ? now->steps_file : before->steps_file; steps && corrected)
      split_commands_.push_back(steps->split_command());
    return before;
  }

  [[nodiscard]] const std::vector<std::string>& split_commands() const { return split_commands_; }

  std::vector<migration::StagedFile> files() && {
    if (merged_.format == &migration::kAtlas) written_["atlas.sum"] = migration::atlas_sum(listing_);
    std::vector<migration::StagedFile> staged;
    for (auto& [name, bytes] : written_) {
      std::error_code ignored;
      staged.push_back({name, std::move(bytes), std::filesystem::exists(listing_.path / name, ignored)});
    }
    return staged;
  }

 private:
  [[nodiscard]] const migration::SourceFile* file_of(const Migration& before) const {
    const auto found =
        std::ranges::find(listing_.files, migration::name_in(listing_, before.up), &migration::SourceFile::name);
    return found == listing_.files.end() ? nullptr : &*found;
  }

  // The file's text as if it were all one up migration, which is enough to find its statement.
  static migration::Script as_script(const migration::SourceFile& file) {
    migration::Script script;
    script.text = file.text;
    return script;
  }

  [[nodiscard]] bool is_edited(const Migration& before) const {
    return merged_.files.changed.contains(migration::name_in(listing_, before.up));
  }

  void put(const migration::LaidFile& file) {
    migration::put_file(listing_, file.name, file.bytes);
    written_[file.name] = file.bytes;
  }

  Result<void> correct(const Migration& before) {
    const migration::SourceFile* file = file_of(before);
    if (file == nullptr || !is_edited(before)) {
      return cannot_amend(before, "--corrected is for a file that this branch has edited; edit it first");
    }
    if (migration::find_amendment(as_script(*file), before.up.content)) return {};
    put(migration::corrected_file(*file, migration::amendment_of(before.up, Amendment::Kind::kCorrected, reason_)));
    return {};
  }

  Result<void> withdraw(const Migration& before) {
    if (before.baseline) return cannot_amend(before, "a baseline cannot be withdrawn; edit it, and pass --corrected");
    const migration::SourceFile* file = file_of(before);
    if (file != nullptr && is_edited(before) && !is_own_withdrawal(*file)) {
      return cannot_amend(before,
                          "this branch has edited the file. Pass --corrected to keep the edit, or delete the file and "
                          "rerun this command");
    }
    const auto sources = SYZYGY_TRY(emptied_sources(before));
    // The releases that have a post-deploy version must be able to start until the release gate lets this one pass.
    const Stage stage = stage_in(config_, merged_.migrations, before).value_or(Stage::kPostDeploy);
    const Amendment amendment = migration::amendment_of(before.up, Amendment::Kind::kWithdrawn, reason_);
    for (const auto& one : migration::withdrawn_files(listing_, *merged_.format, before, amendment, stage, sources))
      put(one);
    return merged_.format == &migration::kDrizzle ? keep_in_journal(before) : Result<void>{};
  }

  static bool is_own_withdrawal(const migration::SourceFile& file) {
    const std::vector<Amendment> stated = migration::amendments_in(as_script(file));
    return !stated.empty() && stated.front().kind == Amendment::Kind::kWithdrawn;
  }

  Result<void> keep_in_journal(const Migration& before) {
    const std::string name(migration::kDrizzleJournal);
    auto journal = SYZYGY_TRY(
        migration::journal_keeping(listing_, merged_.listing, before.script.substr(0, before.script.rfind('.'))));
    if (journal != listing_.others.at(name)) written_[name] = listing_.others[name] = std::move(journal);
    return {};
  }

  // The comments that bind a captured file to its code. The tool's table may list the migration already, so the tool
  // must still find it.
  [[nodiscard]] Result<std::string> emptied_sources(const Migration& before) const {
    const std::vector<capture::SourceHash> captured = capture::read_source_comments(before.up.text);
    if (captured.empty() || before.up.captured.records.size() != 1 || config_.tool.run.empty()) return "";
    const std::vector<capture::SourceHash> now =
        capture::hash_sources(before.up.captured.records.front().id, capture::read_source_files(config_.tool));
    const auto is_unchanged = [&](const capture::SourceHash& one) {
      return std::ranges::count(captured, one.hash, &capture::SourceHash::hash) > 0;
    };
    if (!now.empty() && !std::ranges::all_of(now, is_unchanged)) return capture::source_comments(now);
    const std::string code =
        (std::filesystem::path(config_.tool.root) / captured.front().path).lexically_normal().string();
    if (!now.empty()) {
      return cannot_amend(before, "its tool would still run " + sanitize_line(code) +
                                      ". Make that code do nothing in either direction, then rerun this command");
    }
    return cannot_amend(before,
                        "its tool's history may list it, so the tool needs its code. Restore that (git checkout " +
                            migration::shell_argument(merged_.base) + " -- " + migration::shell_argument(code) +
                            ") and make it do nothing, or it will run. Then rerun this command");
  }

  const Config& config_;
  const MergedState& merged_;
  migration::Listing listing_;
  std::string reason_;
  std::map<std::string, std::string> written_;
  std::vector<std::string> split_commands_;  // of the corrected migrations that have steps
};

// Whether Drizzle still has the migration's snapshot or a later one, which includes its changes. Reverting the latest
// migration leaves neither.
bool has_snapshot_since(const std::filesystem::path& directory, const Migration& amended) {
  const std::string own = amended.script.substr(0, amended.script.find('_')) + "_snapshot.json";
  std::error_code error;
  for (std::filesystem::directory_iterator entry(directory / "meta", error), end; !error && entry != end;
       entry.increment(error)) {
    const std::string name = entry->path().filename().string();
    if (name.ends_with("_snapshot.json") && name >= own) return true;
  }
  return false;
}

void warn_of_tool(const Context& context, bool in_drizzle_snapshot) {
  if (in_drizzle_snapshot) {
    context.reporter.info(
        "if Drizzle's snapshots still have the earlier text's changes, drizzle-kit generate will write a migration "
        "that undoes them; replace its SQL with " +
        std::string(migration::kWithdrawnSql));
  }
}

}  // namespace

Attempt<Withdrawal> withdraw_migrations(const Context& context, const WithdrawOptions& args) {
  const Config& config = context.config;
  auto listing = SYZYGY_TRY(or_exit(kExitPlan, migration::list_directory(config.dir, source_options(config))));
  const auto merged = read_merged(config, args, listing);
  if (!merged) return exit_with(merged.error().reason.starts_with("GIT_") ? kExitUsage : kExitPlan, merged.error());

  Amender amender(config, *merged, std::move(listing));
  Withdrawal done;
  std::vector<const migration::StepsFile*> outdated;
  bool in_snapshot = false;
  for (const std::string& id : args.migrations) {
    const Migration* amended = SYZYGY_TRY(or_exit(kExitPlan, amender.amend(id, args.corrected)));
    done.ids.push_back(amended->id.value);
    in_snapshot = in_snapshot || has_snapshot_since(config.dir, *amended);
    if (amended->steps_file && !args.corrected) outdated.push_back(amended->steps_file.get());
  }
  done.split_commands = amender.split_commands();
  const std::vector<migration::StagedFile> files = std::move(amender).files();
  if (!files.empty()) SYZYGY_TRY(or_exit(kExitUsage, migration::write_staged(config.dir, files)));
  for (const auto& file : files) done.written.push_back((std::filesystem::path(config.dir) / file.name).string());
  for (const migration::StepsFile* file : outdated) {
    std::error_code error;  // `check` reports a file that remains
    if (std::filesystem::remove(file->path, error)) done.removed_steps.push_back(file->path);
  }
  warn_of_tool(context, merged->format == &migration::kDrizzle && in_snapshot);
  return done;
}

}  // namespace syzygy::workflow
