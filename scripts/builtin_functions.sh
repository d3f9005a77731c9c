#!/usr/bin/env bash
# scripts/builtin_functions.sh URL...: writes src/migration/sql/builtin_functions.h. Give it one server of each supported version.
set -euo pipefail
cd "$(dirname "$0")/.."
[ $# != 0 ] || { echo "usage: scripts/builtin_functions.sh URL..." >&2; exit 2; }
export LC_ALL=C

functions=$(for url; do psql -XAt -v ON_ERROR_STOP=1 -F ' ' -f scripts/builtin_functions.sql "$url" || exit; done | sort -k1,1 -k2,2nr | awk '!seen[$1]++')

# names VOLATILITY: the lines of a sorted list.
names() { awk -v wanted="$1" '$2 == wanted {printf "\"%s\", ", $1}' <<<"$functions" | fold -s -w 117 | sed 's/^/    /; s/ $//'; }

cat >src/migration/sql/builtin_functions.h <<END
// builtin_functions.h - generated from pg_proc by scripts/builtin_functions.sh. Do not edit it.
#pragma once

#include <string_view>

namespace syzygy::migration {

// clang-format off
inline constexpr std::string_view kImmutableFunctions[] = {
$(names 1)
};

inline constexpr std::string_view kStableFunctions[] = {
$(names 2)
};
// clang-format on

}  // namespace syzygy::migration
END
