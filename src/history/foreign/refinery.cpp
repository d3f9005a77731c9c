// refinery: a row for each version, with the file's checksum. It requires an RFC 3339 timestamp.
#include <chrono>
#include <cstdio>
#include <cstdlib>

#include "history/foreign/tool.h"
#include "history/ledger.h"
#include "migration/source/formats.h"

namespace syzygy::migration {
namespace {

Sql<void> read_refinery(Driver& db, ForeignHistory& history) {
  return read_versions(db, history, "select version from {table} order by version");
}

bool knows_refinery(const KnownStep& step) { return step.checksum.contains(kRefinerySum); }

std::string rfc3339(std::chrono::system_clock::time_point now) {
  const auto at = std::chrono::floor<std::chrono::milliseconds>(now);
  const auto day = std::chrono::floor<std::chrono::days>(at);
  const std::chrono::year_month_day date(day);
  const std::chrono::hh_mm_ss time(at - day);
  char text[40];
  std::snprintf(text, sizeof(text), "%04d-%02u-%02uT%02d:%02d:%02d.%03dZ", static_cast<int>(date.year()),
                static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day()),
                static_cast<int>(time.hours().count()), static_cast<int>(time.minutes().count()),
                static_cast<int>(time.seconds().count()), static_cast<int>(time.subseconds().count()));
  return text;
}

Sql<void> keep_refinery(Driver& db, const KeptStep& kept) {
  if (!knows_refinery(kept.step)) return {};  // the directory is not refinery's any more
  const std::string version = step_key(kept.step.id);
  if (auto gone = write(db, kept.table, "delete from {table} where version = $1", {version}); !gone || !kept.up) {
    return gone;
  }
  const std::string sum = kept.step.checksum.substr(kept.step.checksum.find(kRefinerySum) + kRefinerySum.size());
  return write(db, kept.table, "insert into {table} (version, name, applied_on, checksum) values ($1, $2, $3, $4)",
               {version, kept.step.name, rfc3339(std::chrono::system_clock::now()), sum});
}

}  // namespace

const ForeignTool kRefineryTable{.name = "refinery",
                                 .columns = "applied_on version name checksum",
                                 .only_these = true,
                                 .read = read_refinery,
                                 .keep = keep_refinery,
                                 .knows = knows_refinery};

}  // namespace syzygy::migration
