// tern_template.h - evaluates the part of Go's template language that tern's migrations commonly use. Pure.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "migration/source/placeholders.h"

namespace syzygy::migration {

// The data available to tern's templates.
struct TernData {
  std::map<std::string, std::string> values;  // [data] of tern.conf
  std::map<std::string, std::string> shared;  // files in folders of the directory: "shared/v1.sql"
  std::map<std::string, std::string> environment;
};

// Supports {{.name}}, {{template "shared/v1.sql" .}}, {{env "NAME"}}, {{"text"}}, {{/* comments */}}, and {{if}} with
// {{else if}}, {{else}} and the functions eq, ne, not, and, or. {{- and -}} trim adjacent whitespace. Unlike in tern, a
// missing value is an error, since a region could otherwise silently run different SQL.
FilledText fill_tern(std::string_view text, const TernData& data);

}  // namespace syzygy::migration
