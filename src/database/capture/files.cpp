#include "capture/files.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <utility>

#include "base/escaping.h"
#include "migration/source/text.h"
#include "migration/source/writing.h"
#include "migration/sql/analysis.h"

namespace syzygy::capture {
namespace {

constexpr std::size_t kTitleBytesMax = 100;
constexpr std::size_t kTimestampDigits = 14;

constexpr std::string_view kAboutToolStep =
    "-- The tool runs this migration. The SQL below is what it sent to a database without rows, and serves only the\n"
    "-- checks. Remove the tool marker only together with that SQL, or if it is right for every database.\n";

bool is_timestamp(const std::string& id) {
  return id.size() == kTimestampDigits && id.find_first_not_of("0123456789") == std::string::npos;
}

std::string title_of(const RecordedMigration& migration, const std::string& number) {
  std::string title =
      migration.source && !migration.source->name.empty() ? migration.source->name : migration.record.id;
  const std::size_t dot = title.rfind('.');
  if (dot != std::string::npos && std::isalpha(static_cast<unsigned char>(title[dot + 1])) != 0) title.resize(dot);
  std::ranges::replace_if(title, [](unsigned char c) { return std::isalnum(c) == 0; }, '_');
  if (is_timestamp(number) && title.starts_with(number + "_")) title.erase(0, number.size() + 1);
  return title.substr(0, kTitleBytesMax);
}

bool refuses_transaction(const std::string& sql) {
  return migration::analyze_statement(migration::Dialect::kPostgres, sql).in_transaction ==
         migration::InTransaction::kRefused;
}

std::string statement_lines(const std::vector<std::string>& statements) {
  std::string text;
  for (const std::string& sql : statements) text += sql + ";\n";
  return text;
}

enum class IfExists : std::uint8_t { kFail, kReplace };

// Returns 0, or the errno. A file that was cut short would be a valid migration, so it gets its name last.
int create_whole_file(const std::filesystem::path& path, const std::string& text, IfExists if_exists) {
  const std::filesystem::path partial = path.parent_path() / ("." + path.stem().string() + ".partial");
  std::FILE* file = std::fopen(partial.c_str(), "w");
  if (file == nullptr) return errno;
  int error = std::fwrite(text.data(), 1, text.size(), file) == text.size() ? 0 : errno;
  if (std::fclose(file) != 0 && error == 0) error = errno;
  const unsigned flags = if_exists == IfExists::kFail ? RENAME_NOREPLACE : 0;
  if (error == 0 && ::renameat2(AT_FDCWD, partial.c_str(), AT_FDCWD, path.c_str(), flags) != 0) {
    error =
        errno == EINVAL && ::link(partial.c_str(), path.c_str()) == 0 ? 0 : errno;  // a file system without that flag
  }
  std::remove(partial.c_str());
  return error;
}

std::unexpected<Error> unwritable(const std::filesystem::path& path, int error) {
  return failure(
      ErrorCode::kPermissionDenied, "CAPTURE_UNWRITABLE",
      "cannot create " + sanitize_line(path.string()) + ": " + std::strerror(error) + ". No file was written");
}

}  // namespace

FileNumbers::FileNumbers(const std::vector<migration::Migration>& directory, bool prefers_timestamps)
    : keeps_timestamps_(prefers_timestamps && (directory.empty() || is_timestamp(directory.front().id.value))),
      last_(keeps_timestamps_ ? std::string(kTimestampDigits, '0') : "0000") {
  if (!directory.empty()) last_ = directory.back().id.value;
  for (const migration::Migration& one : directory) taken_.insert(one.id.value);
}

std::string FileNumbers::next(const std::string& tool_id) {
  if (keeps_timestamps_ && is_timestamp(tool_id) && taken_.insert(tool_id).second) {
    last_ = std::max(last_, tool_id);
    return tool_id;
  }
  do {
    last_ = migration::next_version(last_);
  } while (!last_.ends_with('0'));
  taken_.insert(last_);
  return last_;
}

CapturedFile migration_file(const RecordedMigration& migration, const std::string& number) {
  const bool is_program = !migration.program.empty();
  const auto& transactions = migration.with_reads.empty() ? migration.transactions : migration.with_reads;
  const bool outside = transactions.size() > 1 ||
                       (transactions.size() == 1 && std::ranges::any_of(transactions.front(), refuses_transaction));
  migration::Captured captured{digest_of(migration), {migration.record}};
  if (is_program) captured.tool_reason = "because " + sanitize_line(migration.program);
  std::string header = markers_of(captured) + source_comments(migration.hashes);
  if (outside) header += "-- syzygy:no-transaction\n";
  if (is_program && !transactions.empty()) header += kAboutToolStep;
  if (is_program && transactions.empty())
    header += "-- Remove the tool marker if the migration does nothing on any database.\n";

  std::string sql = statement_lines(migration.settings);
  for (const std::vector<std::string>& transaction : transactions) {
    const bool bracketed = outside && transaction.size() > 1;
    sql += bracketed ? "BEGIN;\n" + statement_lines(transaction) + "COMMIT;\n" : statement_lines(transaction);
  }
  // With the settings, because `split` refuses a statement before the BEGIN of a file's only transaction.
  if (is_program && !outside && !transactions.empty() && transactions.front().size() > 1)
    sql = "BEGIN;\n" + sql + "COMMIT;\n";
  if (is_program) sql = sanitize_text(sql);
  // `split` keeps the comments above a blank line in the first file.
  return {number + "_" + title_of(migration, number) + ".sql", header + (sql.empty() ? "" : "\n" + sql),
          migration.record.id, migration.program, migration.hashes.empty()};
}

CapturedFile setup_file(const std::vector<std::string>& statements, const std::string& number) {
  return {number + "_tool_setup.sql", "-- What the migration tool creates for itself.\n-- syzygy:stage pre_deploy\n\n" +
                                          statement_lines(statements)};
}

CapturedFile baseline_file(const std::string& dump, std::vector<migration::ToolRecord> records,
                           const std::string& number) {
  return {number + "_baseline.sql",
          "-- syzygy:stage pre_deploy\n" + migration::markers_of({.records = std::move(records)}) + "\n" + dump};
}

Result<void> write_new_files(const std::filesystem::path& directory, const std::vector<CapturedFile>& files) {
  std::error_code ignored;
  std::filesystem::create_directories(directory, ignored);
  for (auto file = files.begin(); file != files.end(); ++file) {
    const int error = create_whole_file(directory / file->name, file->text, IfExists::kFail);
    if (error == 0) continue;
    std::for_each(files.begin(), file,
                  [&](const CapturedFile& one) { std::filesystem::remove(directory / one.name, ignored); });
    return unwritable(directory / file->name, error);
  }
  return {};
}

Result<void> replace_file(const std::filesystem::path& path, const std::string& text) {
  if (const int error = create_whole_file(path, text, IfExists::kReplace)) return unwritable(path, error);
  return {};
}

// Declared in source_binding.h, whose other functions only read, and so are part of the portable program.
Result<void> accept_sources(const std::filesystem::path& directory, std::span<const ChangedSource> changes) {
  const std::filesystem::path path = directory / kAcceptedSourcesFile;
  std::error_code ignored;
  const auto accepted =
      SYZYGY_TRY(std::filesystem::exists(path, ignored) ? migration::read_bytes(path) : std::string());
  return replace_file(path, with_acceptances(accepted, changes));
}

}  // namespace syzygy::capture
