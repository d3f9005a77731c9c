// refinery: a row for each version, with the file's checksum. It requires an RFC 3339 timestamp.
#include <chrono>
#include <cstdio>
#include <cstdlib>

#include "history/foreign/tool.h"
#include "history/ledger.h"
#include "migration/source/formats.h"

namespace syzygy::history {
namespace {

db::Sql<void> read_refinery(db::Driver& db, ForeignHistory& history) {
  return read_versions(db, history, "select version from {table} order by version");
}

bool knows_refinery(const KnownStep& step) {
  return step.checksum.contains(migration::kRefinerySum) || step.checksum.contains(migration::kRefineryInt8Sum);
}

// The checksum that follows `prefix`; empty if there is none.
std::string sum_after(const std::string& checksum, std::string_view prefix) {
  const auto at = checksum.find(prefix);
  if (at == std::string::npos) return "";
  const std::string rest = checksum.substr(at + prefix.size());
  return rest.substr(0, rest.find(' '));
}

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

// The type of the column shows whether refinery was built with int8-versions.
std::vector<db::Query> keep_refinery(const KeptStep& kept) {
  const KnownStep& step = kept.step;
  const std::string version = step_key(step.id);
  return replace_row(
      kept, "version", version,
      {"insert into {table} (version, name, applied_on, checksum) values ($1, $2, $3, case when " +
           kept.db.column_type(kept.table, "version") + " in ('int8', 'bigint') then $4 else $5 end)",
       {version, step.name, rfc3339(std::chrono::system_clock::now()),
        sum_after(step.checksum, migration::kRefineryInt8Sum), sum_after(step.checksum, migration::kRefinerySum)}});
}

db::Query refresh_refinery(const KeptStep& kept) {
  const KnownStep& step = kept.step;
  return {"update {table} set checksum = case when " + kept.db.column_type(kept.table, "version") +
              " in ('int8', 'bigint') then $2 else $3 end where version = $1",
          {step_key(step.id), sum_after(step.checksum, migration::kRefineryInt8Sum),
           sum_after(step.checksum, migration::kRefinerySum)}};
}

}  // namespace

const ForeignTool kRefineryTable{.name = "refinery",
                                 .columns = "applied_on version name checksum",
                                 .only_these = true,
                                 .read = read_refinery,
                                 .keep = keep_refinery,
                                 .refresh = refresh_refinery,
                                 .knows = knows_refinery,
                                 .reverts = false};

}  // namespace syzygy::history
