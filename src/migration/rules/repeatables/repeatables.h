// repeatables.h - judges what a branch does to the views, routines and triggers of repeatable migrations.
//
// Such a file sorts last, but its earlier text has run before the branch. Only Git has that text, so this is a part of
// `check` alone, and changes no stage. Pure.
#pragma once

#include <span>
#include <string_view>
#include <vector>

#include "migration/rules/diagnostics/diagnostic.h"
#include "migration/source/source.h"

namespace syzygy::migration::repeatables {

inline constexpr std::string_view kIgnoreName = "repeatable";  // in an ignore comment; it is no lint rule

struct Pending {
  const Migration* migration = nullptr;
  Stage stage = Stage::kUnknown;
};

// `earlier` has the repeatable migrations of the base. REQUIRES: `pending` points into `directory`, in its order.
std::vector<Diagnostic> judge(Dialect dialect, std::span<const Migration> directory, std::span<const Migration> earlier,
                              std::span<const Pending> pending);

}  // namespace syzygy::migration::repeatables
