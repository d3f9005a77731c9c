// row_count_text.h - describes what a step has done to the rows. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "applier/counting/step_report.h"

namespace syzygy::workflow {

std::string with_separators(std::uint64_t number);  // "1,200"
std::string row_quantity(std::uint64_t rows);       // "1 row", "1,200 rows"
// A qualified name, without the schema if that is public.
std::string short_table_name(const std::string& table);

struct CaveatText {
  std::string_view name;  // in JSON
  std::string_view sentence;
};
CaveatText caveat_text(applier::Caveat caveat);

// A line for each table, such as "deleted 196 rows of users", and one for each caveat.
std::vector<std::string> row_count_lines(const applier::StepReport& report);

}  // namespace syzygy::workflow
