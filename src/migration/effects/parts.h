// parts.h - the parts of effects(), one per file. Internal to this folder. Each adds to `effects`.
#pragma once

#include "migration/effects/effects.h"

namespace syzygy::migration {

struct Situation {
  const Action& action;
  const Analysis& statement;
  const Schema& schema;
  const Environment& environment;
};

// What it reads, writes, creates and removes, in any dialect. False if it may have effects that cannot be listed.
[[nodiscard]] bool add_objects(const Situation& situation, Effects& effects);
void add_postgres_locks(const Situation& situation, Effects& effects);
void add_postgres_passes(const Situation& situation, Effects& effects);
// SQLite locks the whole database, so it has no table locks.
void add_sqlite_passes(const Situation& situation, Effects& effects);

}  // namespace syzygy::migration
