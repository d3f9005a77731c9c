// stricter_keys.h - gives a unique key the stage of a new constraint if it only resembles the key that it replaces.
//
// `migrate` takes lower(btrim(label)) for lower(label), and must go on doing so, because the stages of existing files
// rest on it. Steps record their own stages, so `split` can compare the expressions. Pure; PostgreSQL only.
#pragma once

#include "migration/rewrite/draft.h"

namespace syzygy::migration {

// Changes SplitDraft::classified; see ClassifiedAction::may_be_stricter.
void postpone_stricter_keys(SplitDraft& draft);

}  // namespace syzygy::migration
