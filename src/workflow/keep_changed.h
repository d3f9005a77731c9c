// keep_changed.h - the setting keep_changed, for the commands that do not apply migrations too. Pure.
#pragma once

#include "workflow/project.h"

namespace syzygy::workflow {

// Whether keep_changed takes effect. It uses the expiry of keep_dropped.
inline bool keeps_changed_rows(const Config& config) {
  return config.keep_changed != "off" && config.keep_dropped.count() > 0 &&
         dialect_of(config) == migration::Dialect::kPostgres;
}

}  // namespace syzygy::workflow
