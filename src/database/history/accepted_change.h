// accepted_change.h - the audit entry of `history accept`, which is the only record of the checksum that it replaced.
// Its detail is a stored format, so never change it.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "history/records.h"

namespace syzygy::history {

struct AcceptedChange {
  std::string was;
  std::string became;

  [[nodiscard]] std::string detail() const { return "checksum " + was + " became " + became; }
};

// Nullopt for any other entry.
inline std::optional<AcceptedChange> accepted_change(const AuditEntry& entry) {
  constexpr std::string_view kStart = "checksum ";
  constexpr std::string_view kMiddle = " became ";
  const std::size_t middle = entry.detail.find(kMiddle, kStart.size());
  if (entry.what != "accept" || !entry.detail.starts_with(kStart) || middle == std::string::npos) return std::nullopt;
  return AcceptedChange{entry.detail.substr(kStart.size(), middle - kStart.size()),
                        entry.detail.substr(middle + kMiddle.size())};
}

}  // namespace syzygy::history
