// lead_table.h - what a lead tells the processes that migrate its tenants: its next step, and the files of its steps.
//
// PostgreSQL only. The table has a row per application, and is created on first use. The writes are deferred, and run
// in the caller's transaction.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "db/driver.h"
#include "history/records.h"

namespace syzygy::workflow {

// A step that reaches the tenants before the lead. It lapses when the lead takes that step, or reverts any.
struct Announcement {
  Step step;
  bool is_final = false;  // every listed tenant has it, and the lead may commit it at any moment

  friend bool operator==(const Announcement&, const Announcement&) = default;
};

struct LeadPosition {
  Token token;
  IncarnationId incarnation;
  std::string revision;  // changes whenever a step is applied, queued or reverted
  std::optional<Announcement> announced;

  friend bool operator==(const LeadPosition&, const LeadPosition&) = default;
};

class LeadTable {
 public:
  LeadTable(db::Driver& driver, std::string application) : db_(driver), application_(std::move(application)) {}

  // REQUIRES: Syzygy's other tables.
  db::Sql<LeadPosition> position();
  // Both are opaque here, and empty if no directory is stored.
  db::Sql<std::string> directory_index() { return read_column("directory_index"); }
  db::Sql<std::string> directory() { return read_column("directory"); }

  // Creates the table and the row, if they are missing. kLockTimeout: another process is creating one of Syzygy's
  // tables.
  db::Sql<void> prepare();
  db::Sql<void> write_announcement(const std::optional<Announcement>& announced);
  // With `replaced_index`, it does nothing if another directory was stored since that was read.
  db::Sql<void> write_directory(const std::string& index, const std::string& directory,
                                const std::optional<std::string>& replaced_index);

 private:
  db::Sql<bool> exists();
  db::Sql<std::string> read_column(const std::string& name);
  [[nodiscard]] std::string last_change() const;

  db::Driver& db_;
  std::string application_;
};

}  // namespace syzygy::workflow
