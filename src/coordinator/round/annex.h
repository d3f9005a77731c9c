// annex.h - stores Record::annex without a new record format. Internal to the codec.
//
// It is encoded as the remembered request of an incarnation that no client can have, and never expires. A daemon that
// does not know an entry writes it back unchanged, and shows it nowhere.
#pragma once

#include "round/round.h"

namespace syzygy::round {

// Moves the annex into Record::answered.
Record pack_annex(Record record);
// Reverses pack_annex(). False if the entry is malformed.
bool unpack_annex(Record& record);

}  // namespace syzygy::round
