#include "migration/source/recorded_reads.h"

#include <algorithm>
#include <string>

namespace syzygy::migration {

bool is_recorded_read(const Statement& statement) {
  return std::ranges::any_of(statement.comments, [&](const Comment& comment) {
    return comment.text == kReadLabel && comment.place < statement.place;
  });
}

std::optional<ObjectName> unrecorded_read_of(const Script& script) {
  const std::string prefix = "because " + std::string(kReadsTable);
  const std::string reason = script.captured.tool_reason.value_or("");
  if (!reason.starts_with(prefix) || script.text.contains(kReadLabel)) return std::nullopt;
  return ObjectName{ObjectKind::kTable, "", reason.substr(prefix.size())};
}

bool loads_rows(const Script& script) {
  return script.captured.tool_reason && (script.text.contains(kReadLabel) || unrecorded_read_of(script));
}

}  // namespace syzygy::migration
