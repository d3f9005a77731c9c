// fill_answers.h - the values of --fill, which says how long a new column depends on an input that stays.
//
// Only the author knows whether `UPDATE posts SET published_on = edited_on` is a formula or a first value. An input
// that the release drops, or that has a --reverse, is always followed. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace syzygy::migration {

enum class FillMode : std::uint8_t {
  kFollow,    // existing rows, inserts, and every change of the input
  kOnce,      // existing rows and inserts
  kExisting,  // existing rows
};

std::string_view to_string(FillMode mode);  // "follow", "once", "existing"

// By "table.column", "column", or "" for all.
using FillAnswers = std::map<std::string, FillMode>;

// Each value is [[TABLE.]COLUMN=]MODE. Errors: kInvalidArgument.
Result<FillAnswers> read_fill_answers(const std::vector<std::string>& values);

// The most specific answer for the column.
std::optional<FillMode> fill_answer(const FillAnswers& answers, const std::string& table, const std::string& column);

// "--fill posts.published_on=once", quoted for a shell.
std::string fill_flag(const std::string& column, FillMode mode);

}  // namespace syzygy::migration
