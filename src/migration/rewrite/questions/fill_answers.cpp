#include "migration/rewrite/questions/fill_answers.h"

#include <algorithm>
#include <array>

#include "base/name.h"
#include "base/shell.h"

namespace syzygy::migration {

std::string_view to_string(FillMode mode) {
  switch (mode) {
    case FillMode::kFollow:
      return "follow";
    case FillMode::kOnce:
      return "once";
    case FillMode::kExisting:
      break;
  }
  return "existing";
}

Result<FillAnswers> read_fill_answers(const std::vector<std::string>& values) {
  static constexpr std::array kModes = {FillMode::kFollow, FillMode::kOnce, FillMode::kExisting};
  FillAnswers answers;
  for (const std::string& value : values) {
    const auto wrong = [&](const std::string& why) {
      return failure(ErrorCode::kInvalidArgument, "SPLIT_REFUSED", "--fill " + ascii_excerpt(value) + " " + why);
    };
    const std::size_t equals = value.rfind('=');
    const bool has_column = equals != std::string::npos;
    const std::string word = has_column ? value.substr(equals + 1) : value;
    const auto* const mode = std::ranges::find_if(kModes, [&](FillMode one) { return to_string(one) == word; });
    if (mode == kModes.end() || equals == 0)
      return wrong("is not valid; write follow, once or existing, or for one column, COLUMN=once");
    if (!answers.emplace(has_column ? value.substr(0, equals) : "", *mode).second)
      return wrong("repeats an answer; give each column one, and write TABLE.COLUMN if two tables have it");
  }
  return answers;
}

std::optional<FillMode> fill_answer(const FillAnswers& answers, const std::string& table, const std::string& column) {
  for (const std::string& key : {table + "." + column, column, std::string()}) {
    if (const auto found = answers.find(key); found != answers.end()) return found->second;
  }
  return std::nullopt;
}

std::string fill_flag(const std::string& column, FillMode mode) {
  return "--fill " + for_shell(column + "=" + std::string(to_string(mode)));
}

}  // namespace syzygy::migration
