// follower_pieces.h - the indexes, constraints and sequence that follow a column to its copy. Pure.
#pragma once

#include <string>
#include <vector>

#include "migration/rewrite/context.h"
#include "migration/rewrite/sql/swap.h"

namespace syzygy::migration::recipes {

inline std::vector<Fix> fixes_for_dependent() {
  return {maintenance_fix(), edit_fix("if the application is safe without the dependent object, drop that object in an "
                                      "earlier release, and create the object again afterwards")};
}
inline constexpr const char* kUpsertRace = "simultaneous ON CONFLICT inserts of one key can get a unique violation";

// --- Type changes. `action` is the ALTER COLUMN ... TYPE.

// What a converted copy takes over from its column.
struct Followers {
  std::vector<Dependent> all;
  std::vector<std::string> names;       // of those, and of the ones that the migration drops before the swap
  std::vector<std::string> replaced;    // the indexes among them to which the migration gives a new definition
  std::vector<std::string> conditions;  // that the copy must satisfy for their CHECKs to hold
  std::string contested_key;            // describes a unique key whose values the sessions choose
  bool has_sequence = false;
};

// Whether the original values can be computed from the converted ones.
bool is_lossless(const Context& context, const Action& action);
// `late`: the swap follows the deployment.
Result<Followers> followers_of(const Context& context, const Action& action, const std::string& copy, bool late);
Swap swap_with(const Context& context, const Followers& followers, const Action& action);
// `pieces` are those of bridge_pieces().
void add_follower_pieces(const Context& context, Pieces& pieces, const Action& action, const std::string& copy,
                         const Followers& followers);

// --- Type changes and renames. The pieces run in the stage and step of `after`, and are undone with the copy.

std::string create_index_sql(const Dependent& index, const std::string& table, bool concurrently);
// `needs` are the other columns that must be there.
Piece index_of_copy(const Context& context, const Dependent& index, const Dependent& original, const Piece& after,
                    const std::vector<std::string>& needs);
Piece statistics_of_copy(const Context& context, const Action& action, const std::string& copy,
                         const std::string& subject, const Piece& after);

}  // namespace syzygy::migration::recipes
