// surroundings.h - what the blocks of a restore must know about the other copies, as parts of their request. Pure.
#pragma once

#include <boost/json/object.hpp>
#include <vector>

#include "dropped/description.h"

namespace syzygy::dropped {

// `logs` are among `copies`, and both have the oldest first. The keys are:
//   losses      the tables and columns that were dropped, emptied or converted by that migration or a later one
//   newer       the change logs that were begun after the last of `logs`
//   unfinished  the steps of `logs` that may continue
boost::json::object surroundings_of(const std::vector<Copy>& copies, const std::vector<Copy>& logs);

}  // namespace syzygy::dropped
