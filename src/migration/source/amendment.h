// amendment.h - the statement by which a file replaces a text that was merged under its ID. Pure; accepts any bytes.
//
//   -- withdrawn sha256:3f9a0c61d09e5b27 because the mobile app still reads fax
//   -- corrects sha256:77b0e1c94a3d5f02 because it failed on duplicate emails
//
// A withdrawn migration keeps its file, which then does nothing. So its number stays taken, its tool finds no gap, and
// any client notices the changed checksum where the earlier text is applied. The line is an ordinary comment, because
// that is its stored format.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "migration/source/source.h"

namespace syzygy::migration {

// Several tools reject a migration without a statement.
inline constexpr std::string_view kWithdrawnSql = "SELECT 1;";

struct Amendment {
  enum class Kind : std::uint8_t { kWithdrawn, kCorrected };
  Kind kind = Kind::kCorrected;
  std::string checksum;  // the first digits of the earlier text's
  std::string reason;
};

// The statement that replaces this up migration. REQUIRES: `reason` is one line.
Amendment amendment_of(const Script& earlier, Amendment::Kind kind, std::string reason);
// Without a line break.
std::string amendment_comment(const Amendment& amendment);

// Those in the comments before the first statement, newest first.
std::vector<Amendment> amendments_in(const Script& up);
// The one that replaces the text with that checksum.
std::optional<Amendment> find_amendment(const Script& up, std::string_view content);
bool is_amended(const Script& up);
// It says so, and has no other statement than kWithdrawnSql.
bool is_withdrawn(const Script& up);

// "withdrawn because ...". REQUIRES: is_amended(up).
std::string amendment_text(const Script& up);

}  // namespace syzygy::migration
