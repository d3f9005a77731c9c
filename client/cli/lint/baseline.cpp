#include "client/cli/lint/baseline.h"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "base/escaping.h"
#include "base/name.h"
#include "base/text_decoding.h"
#include "migration/sql/text/statements.h"

namespace syzygy::cli {
namespace {

constexpr std::size_t kFingerprintBytes = 16;
constexpr std::size_t kBaselineBytesMax = 64 << 20;

bool is_fingerprint(std::string_view word) {
  return word.size() == kFingerprintBytes && word.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

std::unexpected<Error> missing(const std::string& path, const std::string& why) {
  return failure(ErrorCode::kFailedPrecondition, "BASELINE_MISSING",
                 "cannot read baseline " + sanitize_line(path) + ": " + why + "; create it with --write-baseline " +
                     sanitize_line(path),
                 {{"path", sanitize_line(path)}});
}

}  // namespace

Result<Fingerprints> parse_baseline(std::string_view text, const std::string& path) {
  Fingerprints known;
  for (std::size_t number = 1; !text.empty(); ++number) {
    const std::size_t end = std::min(text.find('\n'), text.size());
    std::string_view line = text.substr(0, end);
    text.remove_prefix(std::min(end + 1, text.size()));
    line.remove_prefix(std::min(line.find_first_not_of(" \t\r"), line.size()));
    if (line.empty() || line.starts_with('#')) continue;
    const std::string_view word = line.substr(0, line.find_first_of(" \t\r"));
    if (!is_fingerprint(word)) {
      return failure(ErrorCode::kFailedPrecondition, "BASELINE_INVALID",
                     sanitize_line(path) + ":" + std::to_string(number) + ": \"" + ascii_excerpt(word) +
                         "\" is not a fingerprint (16 hexadecimal digits), so the file is damaged or not a baseline; "
                         "recreate it with --write-baseline",
                     {{"path", sanitize_line(path)}, {"line", std::to_string(number)}});
    }
    known.emplace(word);
  }
  return known;
}

std::string baseline_of(const migration::LintReport& report) {
  std::ostringstream text;
  text << "# Findings that syzygy lint --baseline suppresses: fingerprint, rule, and location when the baseline was "
          "written.\n";
  for (const migration::Finding& finding : report.findings) {
    if (finding.ignored_because || finding.severity == migration::Severity::kNote) continue;
    text << finding.fingerprint << ' ' << finding.rule->id << ' '
         << sanitize_line(migration::at(finding.file, finding.place)) << '\n';
  }
  return text.str();
}

Result<Fingerprints> read_baseline(const std::string& path) {
  std::error_code error;
  const auto status = std::filesystem::status(path, error);
  if (!std::filesystem::exists(status)) return missing(path, "no such file");
  if (!std::filesystem::is_regular_file(status)) return missing(path, "not a regular file");
  if (std::filesystem::file_size(path, error) > kBaselineBytesMax) {
    return missing(path, "it exceeds the limit of 64 MiB");
  }
  std::ifstream file(path, std::ios::binary);
  if (!file) return missing(path, "permission denied");
  std::ostringstream text;
  text << file.rdbuf();
  const auto written = decode_text(text.str());
  if (!written) return missing(path, "it " + written.error());
  return parse_baseline(*written, path);
}

}  // namespace syzygy::cli
