#include "history/foreign.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <set>
#include <string_view>

#include "base/join.h"
#include "history/foreign/tool.h"
#include "history/ledger.h"
#include "migration/source/order.h"
#include "migration/source/step_identity.h"

namespace syzygy::history {
namespace {

const KnownStep* find(const std::vector<KnownStep>& directory, const StepId& id) {
  const auto it = std::ranges::find_if(directory, [&](const KnownStep& step) { return same_id(step.id, id); });
  return it == directory.end() ? nullptr : &*it;
}

std::unexpected<Error> refusal(std::string reason, std::string message) {
  return failure(ErrorCode::kFailedPrecondition, std::move(reason), std::move(message));
}

// The table's rows as the directory's ids. A row of no migration in the directory keeps a name that is no id.
std::vector<std::string> versions_in(const ForeignHistory& theirs, const std::vector<KnownStep>& directory) {
  const ForeignTool* tool = foreign_tool(theirs.tool);
  if (theirs.rows.empty() || tool == nullptr || tool->key_of == nullptr) return theirs.versions;
  std::multimap<std::string, const KnownStep*> exact;
  std::map<std::string, const KnownStep*> loose;  // nullptr: several have it
  for (const KnownStep& step : directory) {
    RowKey key = tool->key_of(step);
    if (!key.exact.empty()) exact.emplace(std::move(key.exact), &step);
    if (const auto [at, is_new] = loose.emplace(std::move(key.loose), &step); !is_new) at->second = nullptr;
  }
  std::vector<std::string> versions;
  std::set<const KnownStep*> recorded;
  std::vector<const RowKey*> unmatched;
  for (const RowKey& row : theirs.rows) {
    const auto [first, end] = exact.equal_range(row.exact);
    if (first == end) unmatched.push_back(&row);
    const auto unused = std::find_if(first, end, [&](const auto& one) { return !recorded.contains(one.second); });
    if (unused == end) continue;
    recorded.insert(unused->second);
    versions.push_back(unused->second->id.value);
  }
  for (const RowKey* row : unmatched) {
    const auto found = loose.find(row->loose);
    const bool renamed = found != loose.end() && found->second != nullptr && recorded.insert(found->second).second;
    versions.push_back(renamed ? found->second->id.value : "\"" + row->exact + "\"");
  }
  return versions;
}

// Which steps a table records as applied. Indexed, because both sides may have thousands.
class RecordedVersions {
 public:
  RecordedVersions(const ForeignHistory& theirs, const std::vector<KnownStep>& directory) : theirs_(theirs) {
    for (const auto& [script, checksum] : theirs.repeatables) repeatables_[file_name(script)] = checksum;
    for (const std::string& version : versions_in(theirs, directory)) {
      keys_.insert(step_key(StepId{version}));
      if (theirs.cumulative && (highest_.empty() || compare_ids(version, highest_) > 0)) highest_ = version;
    }
  }

  [[nodiscard]] bool applied(const KnownStep& step) const {
    if (step.repeatable) {
      const auto latest = repeatables_.find(file_name(step.script));
      return latest != repeatables_.end() && latest->second == step.checksum;
    }
    if (in_baseline(step)) return true;
    if (theirs_.cumulative) return !highest_.empty() && compare_ids(step.id.value, highest_) <= 0;
    return keys_.contains(step_key(step.id));
  }

  [[nodiscard]] bool in_baseline(const KnownStep& step) const {
    const std::string_view version = migration::without_baseline_suffix(step.id.value);
    return !theirs_.baseline.empty() && migration::compare_versions(version, theirs_.baseline, step.text_order) <= 0;
  }

 private:
  // Flyway's path begins at a location, which may be a folder of the directory.
  static std::string file_name(const std::string& script) { return script.substr(script.rfind('/') + 1); }

  const ForeignHistory& theirs_;
  std::set<std::string> keys_;
  std::string highest_;                             // for a cumulative table
  std::map<std::string, std::string> repeatables_;  // the latest checksum of each file
};

// The first applied version that the directory lacks, which suggests another application or an older image.
std::optional<std::string> first_unknown(const ForeignHistory& theirs, const std::vector<KnownStep>& directory) {
  std::set<std::string> known;
  for (const KnownStep& step : directory) known.insert(step_key(step.id));
  for (const std::string& version : theirs.programs) known.insert(step_key(StepId{version}));
  const bool text_order = !directory.empty() && directory.front().text_order;
  for (const std::string& version : versions_in(theirs, directory)) {
    const bool covered =
        !theirs.baseline.empty() && migration::compare_versions(version, theirs.baseline, text_order) <= 0;
    if (!covered && !known.contains(step_key(StepId{version}))) return version;
  }
  return std::nullopt;
}

// If the table lists the directory's first migration, that may be a squash, whose predecessors keep their rows.
ForeignHistory without_squashed(ForeignHistory theirs, const std::vector<KnownStep>& directory) {
  if (directory.empty()) return theirs;
  const RecordedVersions recorded(theirs, directory);
  const KnownStep& first = directory.front();
  if (recorded.applied(first) && !recorded.in_baseline(first)) theirs.baseline = first.id.value;
  return theirs;
}

// `table` as SQL spells it: app.flyway_schema_history, "My app".history
bool is_at(std::string table, const migration::ProjectSchemas& schemas) {
  std::erase(table, '"');
  return table == schemas.first + "." + schemas.history;
}

// Whether a table that holds one version has a value that needs no run of its own tool to explain it.
bool is_explained_version(const ForeignHistory& kept, const ForeignVersion& expected,
                          const std::vector<KnownStep>& directory, const std::set<std::string>& applied_keys) {
  if (kept.versions.empty()) return !expected.possible || !expected.version;
  const std::string recorded = step_key(StepId{kept.versions.back()});
  if (expected.possible && recorded == expected.version) return true;
  // The table is not updated while the applied steps have a gap.
  if (applied_keys.contains(recorded)) return !expected.possible;
  return find(directory, StepId{recorded}) == nullptr;  // a newer image's
}

}  // namespace

db::Query foreign_candidates(const db::Driver& db) {
  std::set<std::string> marks;  // a column of each tool's table that few others have
  for (const ForeignTool* tool : foreign_tools()) marks.insert(split_words(tool->columns).front());
  return db.tables_with({marks.begin(), marks.end()});
}

db::Sql<std::vector<ForeignHistory>> read_foreign(db::Driver& db, const db::Rows& candidates,
                                                  const migration::ProjectSchemas& schemas) {
  std::vector<db::Driver::ForeignTable> tables;
  for (const db::Row& row : candidates) {
    if (tables.empty() || tables.back().table != row[0]) tables.push_back({row[0], row[1], {}, {}, row[4] == "t"});
    tables.back().columns.push_back(row[2]);
    tables.back().types.push_back(row[3]);
  }
  std::vector<ForeignHistory> histories;
  for (const db::Driver::ForeignTable& table : tables) {
    const auto tool = SYZYGY_TRY(tool_of(db, table));
    if (tool == nullptr) continue;
    if (table.readable && tool->in_use != nullptr) {
      const auto used = SYZYGY_TRY(tool->in_use(db, table.table));
      if (!used) continue;
    }
    ForeignHistory history;
    history.tool = tool->name;
    history.table = table.table;
    history.readable = table.readable && tool->read != nullptr;
    if (history.readable) SYZYGY_TRY(tool->read(db, history));
    histories.push_back(std::move(history));
  }
  const auto own = std::ranges::find_if(
      histories, [&](const ForeignHistory& one) { return !schemas.first.empty() && is_at(one.table, schemas); });
  if (own == histories.end()) return histories;
  for (ForeignHistory& one : histories) one.refuses = one.tool != own->tool || &one == &*own;
  return histories;
}

bool records_nothing(const ForeignHistory& theirs) {
  return theirs.readable && !theirs.dirty && theirs.versions.empty() && theirs.rows.empty() &&
         theirs.repeatables.empty() && theirs.baseline.empty();
}

bool may_be_of_sql_files(const ForeignHistory& theirs) {
  const ForeignTool* tool = foreign_tool(theirs.tool);
  return tool == nullptr || tool->runs_sql_files;
}

const ForeignHistory* matching_history(const std::vector<ForeignHistory>& foreign,
                                       const std::vector<KnownStep>& directory, const std::vector<StepId>& adopted) {
  std::set<std::string> ours;
  for (const StepId& id : adopted) ours.insert(step_key(id));
  const auto found = std::ranges::find_if(foreign, [&](const ForeignHistory& theirs) {
    const ForeignTool* tool = foreign_tool(theirs.tool);
    if (!theirs.readable || theirs.dirty || tool == nullptr || tool->keep == nullptr) return false;
    if (tool->knows != nullptr && !std::ranges::all_of(directory, tool->knows)) return false;
    const RecordedVersions recorded(theirs, directory);
    return !first_unknown(without_squashed(theirs, directory), directory) &&
           std::ranges::all_of(directory, [&](const KnownStep& step) {
             return recorded.applied(step) == ours.contains(step_key(step.id));
           });
  });
  return found == foreign.end() ? nullptr : &*found;
}

std::string dirty_history_message(const ForeignHistory& theirs) {
  const std::string version = !theirs.dirty_version.empty() ? theirs.dirty_version
                              : theirs.versions.empty()     ? "(none)"
                                                            : theirs.versions.back();
  const ForeignTool* tool = foreign_tool(theirs.tool);
  return theirs.tool + " left migration " + version + " partly applied, according to " + theirs.table +
         ". Repair the database, clear the dirty state with " +
         std::string(tool == nullptr ? "that tool" : tool->clears_mark);
}

Result<std::vector<KnownStep>> plan_adoption(const std::vector<ForeignHistory>& foreign,
                                             const std::vector<KnownStep>& directory, const std::optional<StepId>& at,
                                             const migration::CommandFlags& flags) {
  if (at.has_value()) {
    if (at->value == "zero") return std::vector<KnownStep>{};
    const KnownStep* last = find(directory, *at);
    if (last == nullptr) {
      return refusal("STEP_UNKNOWN",
                     "--at " + at->value + " is not in the migrations directory, " +
                         (directory.empty() ? "which is empty" : "which ends with " + directory.back().id.value) +
                         ". To adopt nothing, use --at zero.");
    }
    return std::vector<KnownStep>(directory.begin(), directory.begin() + (last - directory.data()) + 1);
  }

  std::vector<const ForeignHistory*> usable;
  for (const ForeignHistory& history : foreign) {
    if (history.refuses && history.readable) usable.push_back(&history);
  }
  if (usable.size() > 1) {
    // If several applications share the database, only one table matches this directory.
    std::erase_if(usable, [&](const ForeignHistory* one) {
      return (one->versions.empty() && one->rows.empty()) || first_unknown(*one, directory).has_value();
    });
  }
  if (usable.size() != 1) {
    std::string which;
    for (const ForeignHistory& history : foreign) append_item(which, ", ", history.tool + "'s " + history.table);
    return refusal(
        "NOTHING_TO_ADOPT",
        (which.empty() || foreign.size() == 1 ? "This database has no readable history table of another tool" +
                                                    (which.empty() ? std::string() : " (found: " + which + ")")
                                              : "This database has several history tables: " + which) +
            ". Name the last applied migration: " +
            migration::suggest(migration::suggested::kHistoryAdopt, flags, {"--at", "ID"}) + " (or --at zero).");
  }
  const ForeignHistory& theirs = *usable.front();
  if (theirs.dirty) {
    return refusal("FOREIGN_DIRTY",
                   dirty_history_message(theirs) + ", then rerun this command. Alternatively, pass --at ID.");
  }
  if (const auto version = first_unknown(theirs, directory)) {
    return refusal("FOREIGN_UNKNOWN_VERSION",
                   theirs.tool + "'s " + theirs.table + " records " + *version +
                       " as applied, but the migrations directory has no such migration. Check --dir and the image "
                       "version, or pass --at ID. If that table belongs to another application, pass --at zero.");
  }
  const RecordedVersions recorded(theirs, directory);
  std::vector<KnownStep> adopted;
  std::ranges::copy_if(directory, std::back_inserter(adopted),
                       [&](const KnownStep& step) { return recorded.applied(step); });
  return adopted;
}

Drift drift_of(const ForeignHistory& kept, const std::vector<KnownStep>& directory,
               const std::vector<StepId>& applied) {
  std::set<std::string> ours;
  for (const StepId& id : applied) ours.insert(step_key(id));
  Drift drift;
  bool stays_in_a_gap = false;
  if (kept.cumulative) {
    const ForeignVersion expected = foreign_version(directory, applied);
    if (is_explained_version(kept, expected, directory, ours)) return drift;
    stays_in_a_gap = !expected.possible;
  }
  const RecordedVersions recorded(kept, directory);
  const ForeignTool* tool = foreign_tool(kept.tool);
  const bool reverts = tool == nullptr || tool->reverts;
  // A database that Syzygy began with Flyway's B3__ has no rows for the migrations that it replaces.
  const bool began_here = ours.contains(step_key(StepId{kept.baseline + std::string(migration::kBaselineSuffix)}));
  for (const KnownStep& step : directory) {
    if (began_here && recorded.in_baseline(step)) continue;
    const bool theirs = recorded.applied(step);
    const bool here = ours.contains(step_key(step.id));
    if (theirs && !here) drift.applied.push_back(step);
    if (reverts && here && !theirs && !step.repeatable && !stays_in_a_gap && migration::has_number(step.id)) {
      drift.reverted.push_back(step.id);
    }
  }
  return drift;
}

bool lists(const ForeignHistory& theirs, const KnownStep& step) {
  return RecordedVersions(theirs, {step}).applied(step);
}

std::string to_text(const KeptTable& kept) { return kept.tool + " " + kept.table; }

std::optional<KeptTable> kept_table(std::string_view text) {
  if (text.empty()) return std::nullopt;
  const auto space = text.find(' ');
  // The stored format before 0.1.0 has only the table, which is always this tool's.
  if (space == std::string_view::npos) return KeptTable{"golang-migrate", std::string(text)};
  return KeptTable{std::string(text.substr(0, space)), std::string(text.substr(space + 1))};
}

std::vector<db::Query> queries_to_keep(const db::SqlSyntax& db, const KeptTable& kept, const Step& step,
                                       const std::vector<KnownStep>& directory, const std::vector<StepId>& applied,
                                       Duration took, const std::string& who) {
  const ForeignTool* tool = foreign_tool(kept.tool);
  if (tool == nullptr || tool->keep == nullptr) return {};
  // The first step has written the row, but the migration may have been corrected since.
  if (migration::is_later_step(step.id))
    return queries_to_refresh(db, kept, migration::migration_id(step.id), directory);
  const KnownStep* found = find(directory, step.id);
  const KeptStep done{.db = db,
                      .table = kept.table,
                      .up = step.direction == Direction::kUp,
                      .step = found != nullptr ? *found : KnownStep{step.id, step.content},
                      .directory = directory,
                      .applied = applied,
                      .took_ms = db.took(took),
                      .who = who};
  if (tool->knows != nullptr && !tool->knows(done.step)) return {};  // the directory is not that tool's any more
  std::vector<db::Query> queries = tool->keep(done);
  for (db::Query& query : queries) query.sql = with_table(query.sql, kept.table);
  return queries;
}

std::vector<db::Query> queries_to_refresh(const db::SqlSyntax& db, const KeptTable& kept, const StepId& id,
                                          const std::vector<KnownStep>& directory) {
  const ForeignTool* tool = foreign_tool(kept.tool);
  const KnownStep* step = find(directory, id);
  if (tool == nullptr || tool->refresh == nullptr || step == nullptr) return {};
  if (tool->knows != nullptr && !tool->knows(*step)) return {};
  const std::vector<StepId> applied;
  db::Query query = tool->refresh({db, kept.table, true, *step, directory, applied, "", ""});
  if (query.sql.empty()) return {};
  query.sql = with_table(query.sql, kept.table);
  return {std::move(query)};
}

ForeignVersion foreign_version(const std::vector<KnownStep>& directory, const std::vector<StepId>& applied) {
  std::set<std::string> keys;
  for (const StepId& id : applied) keys.insert(step_key(migration::migration_id(id)));
  std::size_t prefix = 0;
  while (prefix < directory.size() && keys.erase(step_key(directory[prefix].id)) != 0) ++prefix;
  // A single version cannot represent a step that is applied above a gap, or that this directory lacks.
  if (!keys.empty()) return {};
  if (prefix == 0) return {true, std::nullopt};
  const std::string version = step_key(directory[prefix - 1].id);
  if (!is_number(version)) return {};
  return {true, version};
}

}  // namespace syzygy::history
