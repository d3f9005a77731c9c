// django_step.h - recognises the migrations of the Django client, whose repairs need its commands. Pure.
#pragma once

#include <algorithm>

#include "history/records.h"

namespace syzygy::workflow {

// Django's IDs are APP.NAME.
inline bool is_django_step(const history::Snapshot& snapshot, const StepId& id) {
  const bool names_app = id.value.contains('.') && id.value.find_first_of("0123456789") != 0;
  return names_app && std::ranges::count(snapshot.foreign, "Django", &history::ForeignHistory::tool) > 0;
}

}  // namespace syzygy::workflow
