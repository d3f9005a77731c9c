// tracer.h - builds a Trace by watching a replay of the migrations, which its caller performs. Not thread-safe.
#pragma once

#include <map>
#include <memory>
#include <span>
#include <string>

#include "migration/rules/drops/flows.h"
#include "migration/rules/drops/handovers.h"
#include "migration/rules/drops/holders.h"
#include "migration/rules/drops/routines.h"
#include "migration/rules/drops/trace.h"
#include "migration/schema/schema.h"
#include "migration/sql/analysis/sqlite_replay.h"

namespace syzygy::migration::drop_rule {

// What a Tracer remembers from one migration to the next, besides its Trace. Before the release, another Tracer can
// continue from copies of both.
struct TracerState {
  Holders::Names names;
  Routines routines;
  Flows::TriggerIndex triggers;
  Handovers::Dependents dependents;
  std::multimap<std::string, ObjectName> domains;  // by key_of() their base type
  std::size_t trigger_changes = 0;                 // of the schema, that have been followed
  Site site;                                       // the latest
};

class Tracer {
 public:
  virtual ~Tracer() = default;

  // `in_steps`: the runs that follow are the steps of `original`.
  virtual void begin_migration(const Script& original, bool in_steps) = 0;
  // The statements and their qualified analyses must last until end_run().
  virtual void begin_run(const Run& run, std::span<const Statement> statements, std::span<const Analysis> analyses) = 0;
  // The run does more than its statements show.
  virtual void note_unread() = 0;
  // Call it before the schema applies the action. `in_body`: of a routine that the statement calls.
  virtual void see(const Action& action, std::size_t statement, bool in_body) = 0;
  virtual void end_run(std::optional<Stage> stage) = 0;
  // Reads the foreign keys and the like from the whole schema. Call it before and after the release.
  virtual void note_tables() = 0;
  // The runs so far become part of the base of another release.
  virtual void end_release() = 0;
};

// It refers to its arguments. `sqlite` is null for PostgreSQL.
std::unique_ptr<Tracer> make_tracer(const Schema& schema, const SqliteReplay* sqlite, Trace& trace, TracerState& state);

}  // namespace syzygy::migration::drop_rule
