// syzygy check --base origin/main: checks that a branch can ship in one release (pre-deploy, deploy, post-deploy).
#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <cstdio>
#include <filesystem>
#include <utility>

#include "base/escaping.h"
#include "base/name.h"
#include "client/cli/commands/commands.h"
#include "client/cli/lint/git.h"
#include "client/cli/output/exit_codes.h"
#include "client/cli/run/migrations.h"
#include "migration/rules/verdict.h"
#include "migration/source/formats.h"
#include "migration/source/text.h"

namespace syzygy::cli {
namespace {

namespace fs = std::filesystem;
namespace json = boost::json;

struct Problem {
  std::string reason;
  std::string file;  // empty: the directory as a whole
  std::string line = "1";
  std::string message;
};

struct Verdict {
  std::vector<Problem> problems;
  std::vector<std::string> before;  // the files, in their order
  std::vector<std::string> after;
  std::string first_irreversible;  // the first file that rules out a rollback; empty if none
};

Problem problem_of(const Error& error) {
  const auto of = [&](const std::string& key) {
    const auto found = error.metadata.find(key);
    return found == error.metadata.end() ? std::string() : found->second;
  };
  Problem problem{error.reason, of("file").empty() ? of("path") : of("file"), "1", shown_lines(error.message)};
  if (!of("line").empty() && of("line") != "0") problem.line = of("line");
  return problem;
}

bool is_migration(std::string_view name) { return name.ends_with(".sql"); }

// Flyway reruns a repeatable migration when it changes, so it may be edited or removed.
bool is_repeatable(const std::string& name) { return fs::path(name).filename().string().starts_with("R__"); }

// A merged migration may already be applied somewhere.
void look_at_merged(const BranchFiles& files, const std::string& directory, const std::string& base,
                    std::vector<Problem>& problems) {
  const auto add = [&](const std::string& name, std::string reason, const std::string& what) {
    if (!is_migration(name) || is_repeatable(name)) return;
    const std::string path = shown((fs::path(directory) / name).string());
    problems.push_back(
        {std::move(reason), path, "1",
         shown(path + ": this migration is already on " + base + ", and " + what +
               ". Databases that have applied it will never run the new text. Restore it (git checkout " + base +
               " -- " + path + ") and make the change in a new migration")});
  };
  for (const std::string& name : files.changed) add(name, "MERGED_CHANGED", "this branch changes it");
  for (const std::string& name : files.removed) add(name, "MERGED_REMOVED", "this branch removes or renames it");
}

// The directory after the merge: the work tree plus the files added to the base since the branch point.
Result<Listing> as_merged(const Settings& settings, const CheckArgs& args, const BranchFiles& files,
                          std::vector<Problem>& problems) {
  auto listing = list_directory(settings.dir, source_options(settings));
  if (!listing) return listing;
  for (const auto& [name, bytes] : files.merged) {
    if (files.added.contains(name)) {
      const std::string path = (fs::path(settings.dir) / name).string();
      if (is_migration(name)) {
        problems.push_back({"MERGED_CHANGED", path, "1",
                            shown(path + ": " + args.base + " now has a migration with the same name; rebase on " +
                                  args.base + " and renumber this one")});
      }
      continue;
    }
    if (!is_migration(name)) continue;
    auto text = clean_text(bytes, name);
    if (!text) continue;  // not this branch's problem
    SourceFile file{name, fs::path(settings.dir) / name, std::move(*text), {}};
    if (file.text != bytes) file.bytes = bytes;
    listing->files.push_back(std::move(file));
  }
  std::ranges::sort(listing->files, {}, &SourceFile::name);
  if (!files.merged.empty() && listing->others.contains("atlas.sum")) {
    listing->others["atlas.sum"] = atlas_sum(*listing);  // git reports the conflict in that file
  }
  return listing;
}

bool is_pending(const Settings& settings, const BranchFiles& files, const Migration& migration) {
  const std::string name = fs::path(migration.up.path).lexically_relative(settings.dir).string();
  return files.added.contains(name) || (migration.repeatable && files.changed.contains(name));
}

std::string reason_of(const Objection& objection) {
  if (objection.split_has_recipe) return "NEEDS_SPLIT";
  return objection.answer == ReleaseAnswer::kBreaksRelease ? "BREAKS_RELEASE" : "NEEDS_DECISION";
}

void add_objections(const Settings& settings, const std::vector<Migration>& migrations, const BranchFiles& files,
                    std::vector<Problem>& problems) {
  std::vector<bool> pending;
  pending.reserve(migrations.size());
  for (const Migration& migration : migrations) pending.push_back(is_pending(settings, files, migration));
  const ReleaseVerdict verdict =
      judge_release(migrations, pending, {.dialect = dialect_of(settings), .stages = settings.stages});
  for (const Objection& one : verdict.objections) {
    problems.push_back({reason_of(one), one.file, std::to_string(one.place.line), describe(one)});
  }
}

// False if a plan cannot be made.
bool make_plans(const Settings& settings, const std::vector<Migration>& migrations, const BranchFiles& files,
                Verdict& verdict) {
  PlanRequest request = plan_request(settings);
  request.stage = PlanStage::kPreDeploy;
  request.for_author = true;
  request.command_flags = {};  // the report is read on other machines
  std::vector<AppliedStep> applied;
  for (const Migration& migration : migrations) {
    if (!is_pending(settings, files, migration)) applied.push_back({migration.id, "", std::nullopt});
  }
  auto before = make_plan(migrations, applied, request);
  if (!before) {
    verdict.problems.push_back(problem_of(before.error()));
    return false;
  }
  for (const PlannedStep& step : before->steps) {
    verdict.before.push_back(step.file);
    applied.push_back({step.step.id, "", step.step.stage});
  }
  request.stage = PlanStage::kAll;
  request.allow_out_of_order = true;  // deferred migrations may precede applied ones
  auto after = make_plan(migrations, applied, request);
  if (!after) {
    verdict.problems.push_back(problem_of(after.error()));
    return false;
  }
  for (const PlannedStep& step : after->steps) {
    verdict.after.push_back(step.file);
    if (verdict.first_irreversible.empty() && step.step.stage != Stage::kPreDeploy)
      verdict.first_irreversible = step.file;
  }
  return true;
}

std::string joined(const std::vector<std::string>& files) {
  std::string text;
  for (const std::string& file : files) text += (text.empty() ? "" : ", ") + shown(fs::path(file).filename().string());
  return text;
}

std::string for_github(std::string_view text, bool property) {
  std::string escaped;
  for (const char c : text) {
    const bool also = property && (c == ':' || c == ',');
    if (c == '%' || c == '\n' || c == '\r' || also) {
      escaped += fmt::format("%{:02X}", static_cast<unsigned char>(c));
    } else {
      escaped.push_back(c);
    }
  }
  return escaped;
}

std::string summary(const CheckArgs& args, const Verdict& verdict) {
  if (!verdict.problems.empty()) {
    return fmt::format("this branch cannot ship in one release (pre-deploy, deploy, post-deploy): {} problem{}\n",
                       verdict.problems.size(), verdict.problems.size() == 1 ? "" : "s");
  }
  if (verdict.before.empty() && verdict.after.empty()) {
    return "no new migrations since " + shown(args.base) + "\n";
  }
  return "this branch can ship in one release (pre-deploy, deploy, post-deploy)\n  pre-deploy   " +
         (verdict.before.empty() ? "nothing" : joined(verdict.before)) + "\n  post-deploy  " +
         (verdict.after.empty() ? "nothing" : joined(verdict.after)) + "\n  rollback     " +
         (verdict.first_irreversible.empty()
              ? std::string("at any time: the previous release is compatible with every migration")
              : "until " + joined({verdict.first_irreversible}) + " is applied, which breaks the previous release") +
         "\n";
}

std::string render(const Settings& settings, const CheckArgs& args, const Verdict& verdict) {
  if (settings.output == "json") {
    json::array problems;
    for (const Problem& problem : verdict.problems) {
      problems.push_back(json::object{{"reason", problem.reason},
                                      {"file", problem.file},
                                      {"line", std::stoll(problem.line)},
                                      {"message", problem.message}});
    }
    return json::serialize(json::object{{"base", args.base},
                                        {"ships", verdict.problems.empty()},
                                        {"pre_deploy", json::value_from(verdict.before)},
                                        {"post_deploy", json::value_from(verdict.after)},
                                        {"no_rollback_after", verdict.first_irreversible},
                                        {"problems", problems}}) +
           "\n";
  }
  std::string text;
  for (const Problem& problem : verdict.problems) {
    if (settings.output == "github") {
      text +=
          "::error " +
          (problem.file.empty() ? ""
                                : "file=" + for_github(path_in_repository(problem.file, settings.dir), true) + ",") +
          "line=" + problem.line + ",title=" + for_github(problem.reason, true) +
          "::" + for_github(problem.message, false) + "\n";
    } else {
      text += problem.message + "\n\n";
    }
  }
  return text + summary(args, verdict);
}

}  // namespace

int run_command(const Context& context, const CheckArgs& args) {
  Settings settings = context.settings;
  if (!args.directory.empty()) settings.dir = args.directory;
  if (settings.dir.empty()) {
    return fail(context, kExitUsage,
                "no migrations directory given; run syzygy check migrations/ --base origin/main, or set dir = "
                "\"migrations\" in syzygy.toml");
  }
  if (const int code = require(context, args.base, "--base", "origin/main")) return code;
  Verdict verdict;
  if (auto there = list_directory(settings.dir, source_options(settings)); !there) {
    return fail(context, plan_exit_code(there.error()), there.error().message);
  }
  const auto files = branch_files(settings.dir, args.base);
  if (!files) return fail(context, kExitUsage, files.error().message);
  look_at_merged(*files, settings.dir, args.base, verdict.problems);
  const auto listing = as_merged(settings, args, *files, verdict.problems);
  if (!listing) return fail(context, plan_exit_code(listing.error()), listing.error().message);
  const auto migrations = read_listing(*listing, source_options(settings));
  if (migrations) {
    if (make_plans(settings, *migrations, *files, verdict)) {
      add_objections(settings, *migrations, *files, verdict.problems);
    }
  } else {
    verdict.problems.push_back(problem_of(migrations.error()));
  }
  const std::string text = render(settings, args, verdict);
  if (std::fwrite(text.data(), 1, text.size(), stdout) != text.size() || std::fflush(stdout) != 0) {
    return fail(context, kExitUsage, "cannot write to standard output; check the pipe or the free disk space");
  }
  return verdict.problems.empty() ? kExitOk : kExitPlan;
}

}  // namespace syzygy::cli
