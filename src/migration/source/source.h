// source.h - reads a migrations directory, without analysing its SQL.
//
// Supports plain numbered SQL and the formats of a dozen tools (docs/migrations.md; formats.cpp), detected by file
// names and directives. Syzygy's markers are line comments in any format: `-- syzygy:stage pre_deploy|post_deploy`, `--
// syzygy:no-transaction`, `-- syzygy:backfill`, `-- syzygy:depends 0002 0003|none`, `-- syzygy:down` (plain only) and
// `-- syzygy:ignore[-file] RULE because REASON`. The stage, transaction and backfill markers apply to the direction
// that contains them.
#pragma once

#include <cstddef>
#include <filesystem>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/plan.h"
#include "base/result.h"
#include "base/step_order.h"
#include "migration/source/backfill_marker.h"
#include "migration/source/captured.h"
#include "migration/source/step_work.h"
#include "migration/sql/dialect.h"
#include "migration/sql/generated/reverse.h"
#include "migration/sql/text/statements.h"

namespace syzygy::migration {

inline constexpr std::size_t kMigrationFileBytesMax = 256u << 20;  // of one file
inline constexpr std::size_t kMigrationsMax = 20'000;              // in one directory
inline constexpr std::size_t kDirectoryBytesMax = 512u << 20;      // of all its files

// One direction's text: valid UTF-8 without BOM, CR or NUL. The checksum covers exactly this text.
//
// A migration that is already applied only needs to be identified. If it cannot run (Java, Go, invalid UTF-8, a missing
// placeholder, a bad marker), `cannot_run` says why, and that is an error only when it is pending. Its text and
// checksum are then empty, and the checksum is not compared.
struct Script {
  std::string text;
  std::string content;  // sha256_hex(text)
  std::optional<Error> cannot_run;
  std::string path;            // of the file, as the directory was given
  std::size_t first_line = 1;  // of text in that file
  std::optional<Stage> stage;  // -- syzygy:stage; in a down script: the stage of the revert itself
  std::size_t stage_line = 0;
  bool no_transaction = false;                            // -- syzygy:no-transaction
  std::optional<BackfillMarker> backfill = std::nullopt;  // -- syzygy:backfill
  Captured captured = {};                       // -- syzygy:captured, record and tool; only in an up migration
  std::optional<StepWork> work = std::nullopt;  // of a step whose steps file records it
  // The line in the file of each line of the text, ascending. Empty if they simply follow `first_line`.
  std::vector<std::size_t> lines = {};
  // What the step's triggers copy back, if its steps file records that. Otherwise see reverses_in_block().
  std::vector<Reverse> reverses = {};

  // Convert between the lines of the file, and those of the text counted from `first_line`.
  [[nodiscard]] std::size_t line_in_file(std::size_t line_in_text) const;
  [[nodiscard]] std::size_t line_in_text(std::size_t line_in_file) const;

  friend bool operator==(const Script&, const Script&) = default;
};

struct StepsFile;

struct Migration {
  StepId id;         // its number as written: "0004", "20240131093000", "1.2"; repeatable: "R__views@5d41402abc4b"
  std::string name;  // "add_email"; may be empty
  Script up;
  std::optional<Script> down;
  std::optional<std::vector<StepId>> depends;  // -- syzygy:depends, with the directory's ids; nullopt if absent
  bool repeatable = false;  // Flyway's R__: each version is a separate migration, after all numbered ones
  // Flyway's B3__ or an Atlas checkpoint, which repeats all earlier migrations. A new database starts with the last
  // baseline; one with a history never runs any.
  bool baseline = false;
  std::string schema;          // for unqualified names, from Flyway's settings; empty: `public`
  std::string script;          // its file name in its tool's history; empty if not needed
  std::string checksum;        // as its tool's history has it (Flyway, Atlas)
  std::size_t statements = 0;  // as its tool's history counts them (Atlas)
  // The number in its name, if its tool lets several migrations share one. The id then comes from assign_ids().
  std::string number;
  bool text_order = false;    // its tool sorts versions as text
  bool any_order = false;     // refinery's U4__, which may be applied after later migrations
  bool records_text = false;  // its tool's history stores the statements (Supabase)
  // The migration's steps file, if it has one. `step` counts from 1; it is 0 if this is the original (steps.h).
  std::shared_ptr<const StepsFile> steps_file = nullptr;
  std::size_t step = 0;
  bool may_run_late = false;  // see Format::runs_late
  bool of_prisma = false;     // and not of Drizzle 1.0, which has the same format

  friend bool operator==(const Migration&, const Migration&) = default;
};

struct SourceOptions {
  Dialect dialect = Dialect::kPostgres;
  std::string format;                    // a name from formats(); empty to detect it
  std::set<std::string> leave_out = {};  // files to skip, by the path that errors show
  // Values for Flyway's ${NAME} and goose's variables; `placeholders` overrides `environment`. "flyway:user",
  // "flyway:database" and "flyway:defaultSchema" describe the connection.
  std::map<std::string, std::string> placeholders = {};
  std::map<std::string, std::string> environment = {};
  std::vector<std::string>* notes = nullptr;  // receives a line for each skipped file
};

// Returns the migrations in their tool's order (order.h), never none, and in place of one that has a steps file its
// steps (steps.h). Errors (kInvalidArgument, kFailedPrecondition,
// kPermissionDenied, kResourceExhausted; reasons MIGRATIONS_MISSING, _EMPTY, _UNREADABLE, _TWO_OF_ONE_NUMBER,
// _BAD_NAME, _BAD_MARKER, _BAD_TEXT, _TOO_LARGE, _FORMAT, _CHECKSUM; metadata "path", "line") name the files and a fix,
// and map to exit code 65. Errors about one file are also lint findings: see rules/linter/fingerprint.h before
// rewording one.
Result<std::vector<Migration>> read_directory(const std::filesystem::path& directory, const SourceOptions& options);

// The script's statements, with their places in its file. Errors: why it cannot run, and those of split_statements().
Result<std::vector<Statement>> statements_of(Dialect dialect, const Script& script);

// Whether two checksums identify the same file, ignoring the values of its placeholders (placeholders.h).
bool same_file(std::string_view content, std::string_view other);

// Flyway's B3__ can coexist with V3__. Its id is "3-baseline", which sorts after 3 and before 3.1.
inline constexpr std::string_view kBaselineSuffix = "-baseline";

// "3" for both of those ids.
constexpr std::string_view without_baseline_suffix(std::string_view id) {
  return id.ends_with(kBaselineSuffix) ? id.substr(0, id.size() - kBaselineSuffix.size()) : id;
}

// The migration of that id, or nullptr. It takes linear time; use DirectoryOrder for many ids.
const Migration* find_migration(const std::vector<Migration>& migrations, const StepId& id);

}  // namespace syzygy::migration
