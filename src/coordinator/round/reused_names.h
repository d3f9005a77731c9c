// reused_names.h - maintains Annex::reused_names: which set of migrations a release name had when an instance started
// (PROTOCOL.md, "Releases"). Pure.
#pragma once

#include <cstddef>

#include "round/draft.h"
#include "round/round.h"

namespace syzygy::round {

inline constexpr std::size_t kFormerSetsMax = 8;  // of one name; the instances of the oldest become unknown

// The release of an instance that started at `since`; empty if `name` had another set then than it has now.
ReleaseName release_at(const Record& record, const ReleaseName& name, Instant since);

// What `name` shipped at `since`; nullptr if that is not known.
const StepSet* steps_at(const Record& record, const ReleaseName& name, Instant since);

// The name gets another set now. `before` is what it meant.
void note_redefinition(Draft& draft, const ReleaseName& name, const Release& before);

// A pipeline has named the release, so its present set is the intended one.
void confirm_release_set(Record& record, const ReleaseName& name);

// Returns each name to its original set once the instances that displaced it have ended.
void restore_release_names(Draft& draft);

}  // namespace syzygy::round
