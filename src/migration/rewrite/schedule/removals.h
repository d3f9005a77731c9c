// removals.h - the order that a removal needs, and that footprints do not show.
//
// A footprint has the objects that a statement names. But DROP INDEX does not name the function that the index calls,
// and DROP COLUMN does not name the index whose name it frees. This part asks the schema for those. The schema may be
// incomplete, so schedule.cpp also keeps removals in the file's order wherever that costs nothing. Pure; PostgreSQL
// only.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "migration/rewrite/draft.h"

namespace syzygy::migration {

// Sets Piece::touched, Piece::removes and Piece::follows_removals. REQUIRES: the pieces are in the migration's order.
void mark_removals(SplitDraft& draft);

// Why the later of two pieces would fail, or leave another schema, if it ran first.
struct Tie {
  enum class Kind : std::uint8_t {
    kStillNeeded,    // DROP INDEX by_gross; DROP FUNCTION gross
    kNameNotFree,    // ALTER TABLE parcels DROP COLUMN lane; ALTER INDEX by_depot RENAME TO by_lane
    kNotCreatedYet,  // CREATE UNIQUE INDEX one_code ...; DROP INDEX one_code
    kBindsToOldKey,  // DROP INDEX one_code; CREATE UNIQUE INDEX ...; ALTER TABLE crates ADD FOREIGN KEY ...
  };

  Kind kind = Kind::kStillNeeded;
  ObjectName object;  // as in Piece::Touch
};

// Only what is certain from the schema, so it may be the reason for a refusal.
std::optional<Tie> tie_between(const Piece& earlier, const Piece& later);

// Refuses tied pieces that the stages would put in the opposite order. REQUIRES: the pieces have their final stages.
Result<void> check_ties(const SplitDraft& draft);

// The functions and types that the definition of an index or a CHECK names.
std::vector<ObjectName> objects_named_by(const Dependent& dependent);

}  // namespace syzygy::migration
