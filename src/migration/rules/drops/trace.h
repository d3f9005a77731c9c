// trace.h - what a directory's migrations do with the values of tables and columns: the facts for drop_rule.h.
//
// Tables and columns keep their identity through renames. It refers to the migrations that it was made from. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <stop_token>
#include <string>
#include <vector>

#include "migration/source/source.h"
#include "migration/sql/action.h"
#include "migration/sql/row_writes.h"
#include "migration/stage/stage.h"

namespace syzygy::migration::drop_rule {

// A migration, or one of its steps.
struct Run {
  const Script* script = nullptr;
  std::size_t migration = 0;   // its index in the directory
  std::size_t first_step = 0;  // the index of the migration's first Run
  std::optional<Stage> stage = {};
  bool in_release = false;
};

// When an action runs, and which statement has it.
struct Site {
  std::size_t run = 0;
  std::size_t order = 0;  // among all actions
  std::size_t transaction = 0;
  Place place = {};
  Place next = {};  // of the statement that follows
};

using HolderId = std::size_t;

// A table or a column.
struct Holder {
  HolderId table = 0;    // itself, if it is one
  ObjectName name = {};  // of a table: its last one
  std::string column = {};
  std::optional<Site> added = {};  // nullopt: it came with its table, or from elsewhere
  std::optional<Site> dropped = {};
  std::optional<HolderId> became = {};  // the column whose converted copy it was, in the steps of split
  bool is_generated = false;
  bool is_key = false;  // the whole primary key
  bool is_temporary = false;
  bool is_partition = false;
};

struct Reading {
  std::set<HolderId> named = {};  // tables and columns
  std::set<HolderId> whole = {};  // the tables of which it reads every column
  std::size_t order = 0;
};

// A write, with what it reads.
struct Flow {
  Site site = {};
  RowWrite::Kind kind = RowWrite::Kind::kInsert;
  HolderId target = 0;
  Reading value = {};
  Reading all = {};                 // also its condition
  std::set<HolderId> filters = {};  // the columns of its condition, besides its inputs and its target
  bool is_bounded = false;          // by a range or a LIMIT
  bool is_uncertain = false;        // nothing shows which rows it reaches
  bool by_trigger = false;
};

struct Trigger {
  CodeDefinition definition;
  std::set<HolderId> update_of;  // empty: any UPDATE fires it
  std::vector<Flow> flows;
  Site created;
  std::size_t since = 0;  // the Site::order from which it has seen every write
  std::optional<Site> ended;
};

// An action of the release that may destroy values of the base.
struct Removal {
  enum class Kind : std::uint8_t { kDrop, kDelete, kOverwrite, kDynamicDrop };

  Kind kind = Kind::kDrop;
  Site site = {};
  Action action = {};
  HolderId holder = 0;               // not of kDynamicDrop
  std::vector<HolderId> parts = {};  // the columns that have values of their own; empty if they are not known
};

// What the statements read that have a comment for `copy-loses-writes`, or for a rule that stands for it.
struct DeclaredCopy {
  std::size_t first_step = 0;  // as in Run
  Reading reading;
};

struct Trace {
  std::vector<Run> runs;
  std::vector<Holder> holders;
  std::vector<Flow> flows;                               // in order
  std::map<HolderId, std::vector<std::size_t>> readers;  // the flows that read each table
  std::map<HolderId, std::vector<Trigger>> triggers;     // by table, including those that have ended
  std::map<HolderId, std::set<HolderId>> neighbours;     // by a foreign key, before or after the release
  std::vector<Site> unread;                              // the release's code that is not understood
  std::vector<Removal> removals;
  std::vector<DeclaredCopy> declared_copies;

  [[nodiscard]] bool in_release(const Site& site) const { return runs[site.run].in_release; }
  [[nodiscard]] bool is_late(const Site& site) const { return runs[site.run].stage == Stage::kPostDeploy; }
  [[nodiscard]] bool is_new(HolderId id) const;  // the release adds it, or its table
  [[nodiscard]] bool reads(const Reading& reading, HolderId id) const;
};

// The release consists of the migrations[i] with release[i]. Unless judged[i], a migration's steps replace it. Once
// `quit` is requested, the result is incomplete.
Trace trace_of(Dialect dialect, const std::vector<Migration>& migrations, const std::vector<bool>& release,
               const std::vector<bool>& judged, const StageRules& stages, const std::stop_token& quit);

}  // namespace syzygy::migration::drop_rule
