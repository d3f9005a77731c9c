// tracer.h - builds a Trace by watching a replay of the migrations, which its caller performs. Not thread-safe.
#pragma once

#include <memory>
#include <span>

#include "migration/rules/drops/trace.h"
#include "migration/schema/schema.h"
#include "migration/sql/sqlite_replay.h"

namespace syzygy::migration::drop_rule {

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
std::unique_ptr<Tracer> make_tracer(const Schema& schema, const SqliteReplay* sqlite, Trace& trace);

}  // namespace syzygy::migration::drop_rule
