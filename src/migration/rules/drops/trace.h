// trace.h - what a directory's migrations do with the values of tables and columns: the facts for drop_rule.h.
//
// Tables and columns keep their identity through renames. It refers to the migrations that it was made from. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "migration/rules/diagnostics/diagnostic.h"
#include "migration/schema/keyed_rows.h"
#include "migration/schema/known_table.h"
#include "migration/source/source.h"
#include "migration/sql/action.h"
#include "migration/sql/uses/row_writes.h"

namespace syzygy::migration::drop_rule {

// A migration, or one of its steps.
struct Run {
  const Script* script = nullptr;
  std::size_t migration = 0;  // its index in the directory
  bool in_release = false;
  // The Tracer sets these.
  const Script* original = nullptr;  // as its author wrote it
  std::size_t first_step = 0;        // the index of the migration's first Run
  std::optional<Stage> stage = {};
};

// When an action runs, and which statement has it.
struct Site {
  std::size_t run = 0;
  std::size_t order = 0;  // among all actions
  std::size_t transaction = 0;
  Place place = {};
};

using HolderId = std::size_t;

// A table or a column.
struct Holder {
  HolderId table = 0;    // itself, if it is one
  ObjectName name = {};  // of a table: its last one
  std::string column = {};
  std::optional<Site> added = {};  // nullopt: it came with its table, or from elsewhere
  std::optional<Site> dropped = {};
  std::optional<HolderId> became = {};          // the column whose converted copy it was, in the steps of split
  std::shared_ptr<const Action> addition = {};  // of a column that the release adds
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

// The action of the release that causes a write.
struct Writer {
  Action action;
  bool is_plain = true;  // not in a block or a routine
  bool of_split = false;
  std::map<HolderId, ObjectName> tables = {};  // that its statement names, also through views, as it spells them
  std::optional<Fix> way_to_move = {};         // if it resembles the copy of table_move.h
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
  bool by_touch = false;                    // SET c = c fires that trigger, to fill its target
  std::set<std::string> keys = {};          // as in NamesRead
  std::map<HolderId, KeyedRows> rows = {};  // of the tables in which it reads only those
  // Only where a statement of the release reads a table in use:
  std::shared_ptr<const Writer> writer = {};
  std::set<HolderId> locked = {};  // the tables that it reads under an ACCESS EXCLUSIVE lock
  Reading behind_views = {};       // what the views of those tables show at that time
};

// A period in which one of Schema::triggers() runs the same code.
struct Trigger {
  CodeDefinition definition;
  std::set<HolderId> update_of;  // empty: any UPDATE fires it
  std::vector<Flow> flows;
  Site created;
  std::size_t since = 0;  // the Site::order from which it has seen every write
  std::optional<Site> ended;
  std::string name = {};
  std::string code = {};
  bool of_split = false;
  bool has_hidden_code = false;

  [[nodiscard]] bool sees_update_of(HolderId column) const {
    return definition.on_update && (update_of.empty() || update_of.contains(column));
  }
};

// The name of a table in use passes to another table, or to a view of other rows.
struct Handover {
  ObjectName name;
  std::optional<HolderId> heir = {};   // nullopt: a view
  std::vector<std::string> left = {};  // what stays with the table: "policy own_rows"
};

// A DELETE or UPDATE that discards values, instead of computing new ones from them.
struct Sweep {
  std::set<HolderId> named = {};    // by its value and its condition
  std::set<std::string> keys = {};  // if it changes only these keys of a JSON value
  bool is_bounded = false;
  bool picks_values = false;  // as in RowWrite
};

// An action of the release that may destroy values of the base. The rename of a table is listed as kDrop, and counts as
// one only with a Handover.
struct Removal {
  enum class Kind : std::uint8_t { kDrop, kDelete, kOverwrite, kDynamicDrop };

  Kind kind = Kind::kDrop;
  Site site = {};
  Action action = {};
  HolderId holder = 0;                     // not of kDynamicDrop
  std::vector<HolderId> parts = {};        // the columns that have values of their own; empty if they are not known
  std::optional<KnownColumn> column = {};  // that it drops, if its definition is known
  std::vector<Sweep> sweeps = {};          // only of kDelete and kOverwrite
  bool is_uncopied = false;                // by a SQLite rebuild that keeps the column
  bool is_guess = false;                   // dynamic SQL may mean another table
  std::optional<KeyedRows> rows = {};      // if it deletes or overwrites only those
};

// What the statements read that have a comment for `copy-loses-writes`, or for a rule that stands for it.
struct DeclaredCopy {
  std::size_t first_step = 0;  // as in Run
  Reading reading;
};

// A tool step that may copy rows.
struct Program {
  Site site;
  std::set<HolderId> named = {};  // by its code or its queries
};

struct Trace {
  std::vector<Run> runs;
  std::vector<Holder> holders;
  std::vector<Flow> flows;                               // in order
  std::map<HolderId, std::vector<std::size_t>> readers;  // the flows that read each table
  std::map<HolderId, std::vector<Trigger>> triggers;     // by table, including those that have ended
  std::map<HolderId, std::set<HolderId>> neighbours;     // by a foreign key, before or after the release
  std::vector<DeclaredCopy> declared_copies;
  std::vector<Program> programs;
  bool has_one_writer = false;  // as SQLite has

  // Of the release:
  std::size_t first_run = 0;
  HolderId first_holder = 0;
  std::vector<Site> unread;  // code that is not understood
  std::vector<Removal> removals;
  std::map<HolderId, Handover> handovers;
  std::map<HolderId, std::string> old_names;  // of the columns that it renames

  [[nodiscard]] bool in_release(const Site& site) const { return runs[site.run].in_release; }
  [[nodiscard]] bool is_late(const Site& site) const { return runs[site.run].stage == Stage::kPostDeploy; }
  [[nodiscard]] bool is_new(HolderId id) const;  // the release adds it, or its table
  [[nodiscard]] bool reads(const Reading& reading, HolderId id) const;
  [[nodiscard]] std::string described(HolderId id) const;  // "column fax of table users"
  [[nodiscard]] std::string named(HolderId id) const;      // "users.fax" or "table users", for a question
};

}  // namespace syzygy::migration::drop_rule
