// new_column_keys.h - builds the unique key of a new column before the deployment, wherever the file has it.
//
// Stage inference makes such a key post-deploy once SET NOT NULL has been read. Split postpones that, so old code's
// rows still leave the column NULL, or get a value of their own from its default. Pure; PostgreSQL only.
#pragma once

#include <string_view>

#include "migration/rewrite/draft.h"

namespace syzygy::migration {

// Changes SplitDraft::classified.
void take_keys_of_new_columns(SplitDraft& draft);

}  // namespace syzygy::migration
