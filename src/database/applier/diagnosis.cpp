#include "applier/diagnosis.h"

#include "applier/repeat.h"

#include <algorithm>
#include <utility>

#include "history/foreign.h"

namespace syzygy::applier {
namespace {

void check_other_tools(const history::Snapshot& snap, const migration::CommandFlags& flags,
                       std::vector<db::Finding>& findings) {
  const bool of_sql_files = std::ranges::any_of(snap.foreign, history::may_be_of_sql_files);
  if (auto refused = refuses_unadopted(snap, {}, flags); refused && of_sql_files) {
    findings.push_back({"other tools' history", false, refused->message,
                        migration::suggest(migration::suggested::kHistoryAdopt, flags)});
  } else {
    std::string seen;
    for (const history::ForeignHistory& history : snap.foreign) {
      seen +=
          (seen.empty() ? "" : ", ") + history.tool + "'s " + history.table + (history.kept ? " (kept in sync)" : "");
    }
    if (const std::string stays = kept_table_stays(snap); !stays.empty()) seen += "; " + stays;
    findings.push_back({"other tools' history", true, seen.empty() ? "none" : seen, ""});
  }
}

void check_unfinished_work(const history::Snapshot& snap, const migration::CommandFlags& flags,
                           std::vector<db::Finding>& findings) {
  if (!snap.claim.ended) {
    findings.push_back({"last run", false,
                        "the last run (token " + std::to_string(snap.claim.token.value) + ", round " +
                            snap.claim.round.value + ") was unfenced, and its end was never confirmed",
                        migration::suggest(migration::suggested::kStatus, flags)});
  }
  for (const history::BegunStep& begun : snap.begun) {
    if (begun.round.value.empty()) {
      findings.push_back({"unfinished step", true, "step " + begun.id.value + ": " + begun.ended, ""});
      continue;
    }
    const bool adds_key = begun.reached.starts_with(kKeyAdded);
    if (adds_key || begun.reached.starts_with(kIndexBegun)) {
      const std::string work = adds_key ? " validates a foreign key" : " builds or drops an index";
      findings.push_back({"unfinished step", true,
                          "step " + begun.id.value + work + "; if it was interrupted, the next run resumes it", ""});
      continue;
    }
    findings.push_back({"unfinished step", false,
                        begun.ended.empty() ? left_unfinished(begun, flags)
                                            : "step " + begun.id.value + " runs outside a transaction; round " +
                                                  begun.round.value + " started it, and it ended: " + begun.ended,
                        migration::suggest(migration::suggested::kStatus, flags)});
  }
}

}  // namespace

std::vector<db::Finding> Diagnosis::diagnose() {
  if (auto connected = db_.connect(); !connected) {
    return {{"database", false, connected.error().message, "psql \"$SYZYGY_DATABASE\" -c 'select 1'"}};
  }
  std::vector<db::Finding> findings = {{"database", true, db_.describe() + " is reachable", ""}};
  for (db::Finding& finding : db_.diagnose()) findings.push_back(std::move(finding));
  for (db::Finding& finding : session_.replicas().diagnose(db_)) findings.push_back(std::move(finding));
  auto snap = reader_.snapshot({});
  if (!snap) {
    findings.push_back({"history", false, snap.error().message, ""});
    return findings;
  }
  check_other_tools(*snap, options_.command_flags, findings);
  if (auto other = refuses_other_name(db_.describe(), options_, snap->target)) {
    findings.push_back({"target's name", false, other->message, "syzygy doctor --target " + snap->target});
  } else if (!snap->target.empty()) {
    findings.push_back({"target's name", true, "the database is bound to the target " + snap->target, ""});
  }
  if (auto other = refuses_other_schema(db_.describe(), options_, *snap))
    findings.push_back({"schema", false, other->message, ""});
  if (const auto guard = guard_.ddl_guard(); guard && guard->mode != db::DdlGuard::Mode::kNone) {
    findings.push_back({"guard of DDL", guard->enabled,
                        guard->enabled ? "installed, mode " + std::string(to_string(guard->mode))
                                       : "the event trigger is disabled, so DDL is not checked",
                        guard->enabled ? "" : "syzygy guard install --database URL   # as a superuser"});
  }
  check_unfinished_work(*snap, options_.command_flags, findings);
  return findings;
}

}  // namespace syzygy::applier
