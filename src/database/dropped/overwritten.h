// overwritten.h - the copy of the values that `restore --into-existing --overwrite` replaces.
//
// It starts empty. Each batch locks its rows and adds their values in the statement that replaces them, so the copy
// also has what the application writes during the restore. Threads and errors are as in session.h.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "dropped/destination.h"

namespace syzygy::dropped {

// For the restore of `restored` into that column. With `resumes`, it continues the copy of the interrupted run, if that
// is among `copies`.
Result<Copy> open_overwritten(CopySession& session, const std::vector<Copy>& copies, const Copy& restored,
                              const LiveTable& table, const LiveColumn& column, bool resumes);

// A select list: the row `live`, as that copy stores it.
std::string overwritten_values(const Copy& overwritten);

// Records and returns its number of rows. An empty copy is removed.
Result<std::uint64_t> close_overwritten(CopySession& session, const Copy& overwritten);

}  // namespace syzygy::dropped
