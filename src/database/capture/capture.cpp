#include "capture/capture.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>

#include "base/escaping.h"
#include "base/name.h"
#include "base/shell.h"
#include "capture/column_list.h"
#include "capture/loopback.h"
#include "capture/rails.h"
#include "capture/rails_guards.h"
#include "capture/workbench.h"
#include "db/pacing.h"
#include "history/captured_table.h"
#include "migration/source/steps_file.h"
#include "schema/compare.h"

namespace syzygy::capture {
namespace {

constexpr Duration kClockTick{1'000};  // between the two runs, so that a time in seconds differs
constexpr std::size_t kDifferencesShownMax = 5;

std::unexpected<Error> capture_failure(std::string reason, std::string message) {
  return failure(ErrorCode::kFailedPrecondition, std::move(reason), std::move(message));
}

std::string with_output(const std::string& message, const ToolExit& exit) {
  return exit.output.empty() ? message : message + "\nIts last output:\n" + exit.output;
}

Result<schema::Directory> read_with(const CaptureOptions& options, const std::vector<CapturedFile>& files) {
  migration::Listing listing = options.listing;
  for (const CapturedFile& file : files) listing.files.push_back({file.name, listing.path / file.name, file.text, {}});
  if (listing.files.empty()) return schema::Directory{};
  std::ranges::sort(listing.files, {}, &migration::SourceFile::name);
  // The tool is compared with the originals, also while their steps are outdated.
  std::erase_if(listing.others, [](const auto& other) { return migration::may_be_steps_file(other.first); });
  auto directory = migration::read_listing(listing, {.format = std::string(migration::kPlain.name)});
  if (!directory) return std::unexpected(with_capture_advice(directory.error(), listing));
  const auto table = SYZYGY_TRY(history::captured_table_of(*directory));
  if (!table || *table == options.tool.history) return directory;
  return capture_failure("CAPTURE_REFUSED",
                         "the files are recorded in " + to_string(*table) +
                             ", but history under [capture] names another table or column; correct it");
}

// Empty if there are none.
std::string differences_text(const schema::Description& of_tool, const schema::Description& of_files) {
  const std::vector<schema::Difference> differences = schema::compare(of_tool, of_files);
  std::string text;
  for (std::size_t i = 0; i < std::min(differences.size(), kDifferencesShownMax); ++i) {
    text += fmt::format("\n  {} in the files: {}", schema::change_of(differences[i]),
                        sanitize_line(schema::subject_of(differences[i])));
  }
  if (differences.size() > kDifferencesShownMax)
    text += fmt::format("\n  and {} more", differences.size() - kDifferencesShownMax);
  return text;
}

void add_sources(const Tool& tool, Recording& recording) {
  const std::vector<SourceFile> files = read_source_files(tool);
  for (RecordedMigration& migration : recording.migrations) {
    migration.source = source_of(migration.record.id, files);
    migration.hashes = hash_sources(migration.record.id, files);
  }
}

// Records what the tool does to the database that `start` builds.
class Recorder {
 public:
  Recorder(const CaptureOptions& options, Workbench& bench, const schema::Directory& start)
      : options_(options), tool_(options.tool), bench_(bench), start_(start) {}

  Result<Recording> record() {
    SYZYGY_TRY(bench_.build(start_, options_.request));
    const auto status = SYZYGY_TRY(reach_proxy());
    options_.on_progress("running " + sanitize_line(tool_.run));
    const auto first = SYZYGY_TRY(migrate());
    const db::Deadline clock_has_moved(kClockTick);
    idle_ = SYZYGY_TRY(migrate());
    auto recording = SYZYGY_TRY(cut_transcript(first, idle_, true, tool_, bench_.catalog()));
    add_setup(status, recording.setup);
    SYZYGY_TRY(read_result(recording));
    add_sources(tool_, recording);
    SYZYGY_TRY(find_programs(recording, first.statements.size(), clock_has_moved));
    return recording;
  }

  // That the tool has built. REQUIRES: record() has succeeded.
  [[nodiscard]] const schema::Description& schema() const { return schema_; }

 private:
  // Its exit code is ignored, because some tools fail if they have no history table yet.
  Result<Transcript> reach_proxy() {
    auto status = SYZYGY_TRY(bench_.run(tool_.status));
    const Transcript& transcript = status.transcript;
    if (transcript.logins > 0 && transcript.refusal.empty()) return std::move(status.transcript);
    const std::string what =
        transcript.refusal.empty() ? "did not connect to the scratch database" : transcript.refusal;
    return capture_failure(
        "TOOL_OTHER_DATABASE",
        with_output(fmt::format("`{}` {} (exit code {}), so nothing was migrated. The tool must use "
                                "DATABASE_URL, or the PG* variables, instead of its own settings. "
                                "That URL began with {}://; if the tool needs another driver, name it "
                                "in your own DATABASE_URL, as in DATABASE_URL=postgresql+asyncpg://",
                                sanitize_line(tool_.status), what, status.exit.code, scheme_for_tool()),
                    status.exit));
  }

  Result<Transcript> migrate() {
    auto ran = SYZYGY_TRY(bench_.run(tool_.run));
    if (auto failed = failure_of(ran)) return std::unexpected(std::move(*failed));
    return std::move(ran.transcript);
  }

  [[nodiscard]] std::optional<Error> failure_of(const ToolRunResult& ran) const {
    const std::string command = "`" + sanitize_line(tool_.run) + "` ";
    if (!ran.transcript.refusal.empty())
      return capture_failure("CAPTURE_REFUSED", command + ran.transcript.refusal).error();
    if (ran.transcript.logins == 0) {
      const std::string message = command +
                                  "did not connect to the scratch database, although the status command did. "
                                  "Check whether it has migrated the database of its own settings";
      return capture_failure("TOOL_OTHER_DATABASE", with_output(message, ran.exit)).error();
    }
    if (ran.exit.code == 0) return std::nullopt;
    return capture_failure("TOOL_FAILED",
                           with_output(fmt::format("{}exited with code {}", command, ran.exit.code), ran.exit))
        .error();
  }

  void add_setup(const Transcript& status, std::vector<std::string>& setup) const {
    std::vector<std::string> all = setup_in(status, tool_, bench_.catalog());
    for (std::string& sql : setup) {
      if (std::ranges::count(all, sql) == 0) all.push_back(std::move(sql));
    }
    setup = std::move(all);
  }

  // Completes the records from the history table, and checks that they explain all of it.
  Result<void> read_result(Recording& recording) {
    schema_ = SYZYGY_TRY(bench_.describe());
    const auto rows = SYZYGY_TRY(bench_.history_rows());
    std::set<std::string> expected;
    const auto add = [&](const migration::ToolRecord& record) {
      for (const std::string& id : record.replaces) expected.erase(id);
      expected.insert(record.id);
    };
    for (const migration::Migration& migration : start_) std::ranges::for_each(migration.up.captured.records, add);
    for (RecordedMigration& migration : recording.migrations) {
      add(migration.record);
      const auto row = std::ranges::find(rows, migration.record.id, &migration::ToolRecord::id);
      if (row != rows.end()) migration.record.columns = row->columns;
    }
    const auto is_expected = [&](const migration::ToolRecord& row) { return expected.contains(row.id); };
    if (rows.size() == expected.size() && std::ranges::all_of(rows, is_expected)) return {};
    return capture_failure("CAPTURE_REFUSED", "the rows of " + to_string(tool_.history) +
                                                  " are not those that the tool was seen to write. Check history under "
                                                  "[capture] in syzygy.toml, including its schema");
  }

  // What a run shows is the better reason, so the doubts come after the first of them.
  Result<void> find_programs(Recording& recording, std::size_t statements, const db::Deadline& clock_has_moved) {
    const auto is_sql = [](const RecordedMigration& one) { return one.program.empty() && !one.transactions.empty(); };
    if (std::ranges::any_of(recording.migrations, is_sql)) {
      options_.on_progress("running it again with other row counts, to find migrations that are programs");
      static_cast<void>(db::pause(clock_has_moved.left(), options_.replay.scratch.quit));
      SYZYGY_TRY(run_again(recording, statements, WrongCount::kOpposite));
    }
    const std::chrono::year_month_day today(std::chrono::floor<std::chrono::days>(std::chrono::system_clock::now()));
    mark_doubts(recording, static_cast<int>(today.year()), static_cast<int>(static_cast<unsigned>(today.month())));
    // A helper in another file may test for exactly one row.
    const auto may_test_count = [&](const RecordedMigration& one) { return is_sql(one) && one.sees_row_counts; };
    if (std::ranges::none_of(recording.migrations, may_test_count)) return {};
    return run_again(recording, statements, WrongCount::kOne);
  }

  // A wrong count may make a migration fail or loop. That one is a program, and is spared when the run is repeated.
  Result<void> run_again(Recording& recording, std::size_t statements, WrongCount wrong) {
    std::set<std::size_t> spared;
    for (std::size_t i = 0; i < recording.migrations.size(); ++i) {
      if (!recording.migrations[i].program.empty()) spared.insert(i);
    }
    for (;;) {
      SYZYGY_TRY(bench_.build(start_, options_.request));
      auto ran = SYZYGY_TRY(bench_.run(tool_.run, misreport_row_counts(wrong, tool_, bench_.catalog(), spared),
                                       std::min(10 * statements + 1'000, kTranscriptStatementsMax)));
      const std::optional<Error> failed = failure_of(ran);
      const std::size_t position = records_in(ran.transcript);
      if (!failed && position == recording.migrations.size()) {
        const auto second = SYZYGY_TRY(cut_transcript(ran.transcript, idle_, false, tool_, bench_.catalog()));
        mark_differences(recording, second);
        return {};
      }
      if (ran.transcript.logins == 0 || !spared.insert(position).second) {
        return std::unexpected(failed.value_or(
            capture_failure("CAPTURE_REFUSED", "the tool applied other migrations in its second run").error()));
      }
      if (position < recording.migrations.size()) recording.migrations[position].program = "it depends on a row count";
    }
  }

  // Committed or not.
  [[nodiscard]] std::size_t records_in(const Transcript& transcript) const {
    return static_cast<std::size_t>(std::ranges::count_if(transcript.statements, [&](const Sent& sent) {
      return sent.outcome != Sent::Outcome::kFailed && !meaning_of(sent, tool_, bench_.catalog()).adds.empty();
    }));
  }

  const CaptureOptions& options_;
  const Tool& tool_;
  Workbench& bench_;
  const schema::Directory& start_;
  Transcript idle_;
  schema::Description schema_;
};

Result<schema::Description> schema_with(const CaptureOptions& options, Workbench& bench,
                                        const std::vector<CapturedFile>& files) {
  const auto directory = SYZYGY_TRY(read_with(options, files));
  SYZYGY_TRY(bench.build(directory, options.request));
  return bench.describe();
}

// Some tools send CREATE ... IF NOT EXISTS at every start.
Result<bool> changes_schema(const CaptureOptions& options, Workbench& bench, const CapturedFile& setup) {
  const auto before = schema_with(options, bench, {});
  const auto after = SYZYGY_TRY(before ? schema_with(options, bench, {setup}) : before);
  return !schema::compare(*before, after).empty();
}

bool has_same_sql(const RecordedMigration& migration, const migration::Script& script) {
  // The digest of a tool step covers its code, for which a hash of the source or its acceptance is the better evidence.
  const bool is_bound_tool_step = script.captured.tool_reason && !read_source_comments(script.text).empty();
  const auto matches = is_bound_tool_step ? matches_shapes : matches_digest;
  // A file that was captured before 0.5.0 has no guards.
  return matches(migration, script.captured.digest) || matches(with_rails_guards(migration), script.captured.digest);
}

// Compares the rows that records remove from the history table. Of two branches, only the one that the tool runs first
// removes their parent, so it is enough that some record does.
class ReplacedRows {
 public:
  ReplacedRows(const schema::Directory& directory, std::size_t start, const Recording& recording) {
    for (std::size_t i = 0; i < directory.size(); ++i) {
      for (const migration::ToolRecord& record : directory[i].up.captured.records) {
        by_files_.insert(record.replaces.begin(), record.replaces.end());
        if (i < start) by_tool_.insert(record.replaces.begin(), record.replaces.end());
      }
    }
    for (const RecordedMigration& one : recording.migrations)
      by_tool_.insert(one.record.replaces.begin(), one.record.replaces.end());
  }

  [[nodiscard]] bool agree(const migration::ToolRecord& of_tool, const migration::ToolRecord& of_file) const {
    return std::ranges::all_of(of_tool.replaces, [&](const std::string& id) { return by_files_.contains(id); }) &&
           std::ranges::all_of(of_file.replaces, [&](const std::string& id) { return by_tool_.contains(id); });
  }

 private:
  std::set<std::string> by_files_;
  std::set<std::string> by_tool_;
};

void check_migrations(const schema::Directory& directory, std::size_t start, const Recording& recording,
                      std::vector<Mismatch>& mismatches) {
  std::map<std::string, const migration::Script*> files;
  for (const migration::Migration& migration : std::span(directory).subspan(start)) {
    for (const migration::ToolRecord& record : migration.up.captured.records) files.emplace(record.id, &migration.up);
  }
  const ReplacedRows replaced(directory, start, recording);
  for (const RecordedMigration& migration : recording.migrations) {
    const std::string id = escape_controls(migration.record.id);
    const auto file = files.extract(migration.record.id);
    if (file.empty()) {
      mismatches.push_back({"NOT_CAPTURED", "", "migration " + id + " has no file; run syzygy capture"});
      continue;
    }
    const migration::Script& script = *file.mapped();
    const bool same_sql = has_same_sql(migration, script);
    const auto record = std::ranges::find(script.captured.records, migration.record.id, &migration::ToolRecord::id);
    if (same_sql && replaced.agree(migration.record, *record)) continue;
    mismatches.push_back({"CAPTURE_OUTDATED", script.path,
                          script.path + ": migration " + id +
                              (same_sql ? " follows another migration than when it was captured"
                                        : " has changed since it was captured") +
                              ". Delete this file, the parts that split made of it and the branch's later files, then "
                              "run syzygy capture"});
  }
  for (const auto& [id, script] : files) {
    mismatches.push_back(
        {"CAPTURE_OUTDATED", script->path,
         script->path + ": the tool no longer has migration " + escape_controls(id) + "; delete this file"});
  }
}

// In these two, the bench has the schema of all files.
Result<Capture> with_column_list(const Tool& tool, Workbench& bench, std::vector<CapturedFile> files) {
  Capture result{std::move(files)};
  if (is_rails(tool)) result.column_list = SYZYGY_TRY(column_list_of(bench, tool));
  return result;
}

Result<void> check_column_list(const Tool& tool, Workbench& bench, std::vector<Mismatch>& mismatches) {
  const std::optional<std::string> written = read_column_list(tool);
  if (!is_rails(tool) || (!written && !has_initializer(tool))) return {};
  const std::string current = SYZYGY_TRY(column_list_of(bench, tool));
  if (written == current) return {};
  const std::string path = (tool.root / kColumnListFile).lexically_normal().string();
  mismatches.push_back(
      {"COLUMN_LIST_OUTDATED", path,
       path + (written ? " is outdated, so Rails would see the wrong columns or defaults" : " is missing") +
           "; run syzygy capture, and commit that file"});
  return {};
}

}  // namespace

Result<Capture> capture_new(const CaptureOptions& options) {
  const auto directory = SYZYGY_TRY(read_with(options, {}));
  auto bench = SYZYGY_TRY(Workbench::open(options.tool, options.replay, options.time_limit));
  Recorder recorder(options, bench, directory);
  const auto recording = SYZYGY_TRY(recorder.record());

  std::vector<CapturedFile> files;
  FileNumbers numbers(directory, options.prefers_timestamps);
  if (!recording.setup.empty()) {
    const auto needed =
        SYZYGY_TRY(changes_schema(options, bench, setup_file(recording.setup, FileNumbers(numbers).next())));
    if (needed) files.push_back(setup_file(recording.setup, numbers.next()));
  }
  for (const RecordedMigration& migration : recording.migrations) {
    files.push_back(migration_file(with_rails_guards(migration), numbers.next(migration.record.id)));
  }
  if (files.empty()) return with_column_list(options.tool, bench, {});
  const auto built = SYZYGY_TRY(schema_with(options, bench, files));
  const std::string differences = differences_text(recorder.schema(), built);
  if (differences.empty()) return with_column_list(options.tool, bench, std::move(files));
  return capture_failure("CAPTURE_REFUSED",
                         "the captured SQL does not build the schema that the tool builds:" + differences +
                             "\nRun this tool with syzygy exec, and please report the migration");
}

Result<Capture> capture_baseline(const CaptureOptions& options, const std::string& dump) {
  if (!options.listing.files.empty()) {
    return capture_failure("CAPTURE_REFUSED", "a baseline must be the first file, but " +
                                                  sanitize_line(options.listing.path.string()) +
                                                  " has migrations already; run syzygy capture without --baseline");
  }
  const std::string number = FileNumbers({}, options.prefers_timestamps).next();
  const auto directory = SYZYGY_TRY(read_with(options, {baseline_file(dump, {}, number)}));
  const auto steps = SYZYGY_TRY(schema::pending_steps(directory, {}, options.request));
  auto bench = SYZYGY_TRY(Workbench::open(options.tool, options.replay, options.time_limit));
  SYZYGY_TRY(bench.load(steps.front()));
  auto rows = SYZYGY_TRY(bench.history_rows());
  if (!rows.empty()) return with_column_list(options.tool, bench, {baseline_file(dump, std::move(rows), number)});
  const std::string table = to_string(options.tool.history);
  return capture_failure("CAPTURE_REFUSED",
                         "the dump has no rows of " + table +
                             ", so the tool would apply every migration again. Append the output of: "
                             "pg_dump --data-only --table=" +
                             for_shell(table) + " URL");
}

Result<std::vector<Mismatch>> check_capture(const CaptureOptions& options, const std::set<std::string>& unmerged) {
  const auto directory = SYZYGY_TRY(read_with(options, {}));
  const auto first = std::ranges::find_if(directory, [&](const migration::Migration& one) {
    return !one.up.captured.digest.empty() && unmerged.contains(one.script);
  });
  const schema::Directory start(directory.begin(), first);
  auto bench = SYZYGY_TRY(Workbench::open(options.tool, options.replay, options.time_limit));
  Recorder recorder(options, bench, start);
  const auto recording = SYZYGY_TRY(recorder.record());

  std::vector<Mismatch> mismatches;
  check_migrations(directory, start.size(), recording, mismatches);
  if (!mismatches.empty()) return mismatches;
  const auto built = SYZYGY_TRY(schema_with(options, bench, {}));
  if (const std::string differences = differences_text(recorder.schema(), built); !differences.empty()) {
    mismatches.push_back({"SCHEMA_DIFFERS", "",
                          "the tool and the files build different schemas:" + differences +
                              "\nMake the same change in both, or run syzygy capture"});
  }
  SYZYGY_TRY(check_column_list(options.tool, bench, mismatches));
  return mismatches;
}

}  // namespace syzygy::capture
