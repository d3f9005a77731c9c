// repair.h - turns a normalised statement into one that PostgreSQL can prepare.
//
// pg_stat_statements replaces every constant with a parameter. That leaves invalid syntax (`interval $1`), parameters
// whose type cannot be inferred (`$1 * $2`), and expressions that no longer match their copy in GROUP BY. Each repair
// answers the server's SQLSTATE and position, so a statement that prepares is never changed. Accepts any bytes, and
// reaches the server only through the caller's function.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace syzygy::verify {

inline constexpr std::size_t kRepairAttemptsMax = 500;  // per statement, which is then unchecked

struct Preparable {
  std::string text;
  std::vector<std::uint32_t> types = {};  // the OID of each parameter's type; 0: the server infers it
};

struct Refusal {
  std::string state;                                 // SQLSTATE
  std::string message;                               // the primary message, without detail or hint
  std::optional<std::size_t> offset = std::nullopt;  // in the statement, in bytes

  friend bool operator==(const Refusal&, const Refusal&) = default;
};

// Prepares the statement; nullopt if that succeeded. It is not called again after a success.
using TryPrepare = std::function<std::optional<Refusal>(const Preparable&)>;

// Whether an expression in GROUP BY or ORDER BY differs from its copy in the select list.
bool is_about_repeats(const Refusal& refusal);

std::expected<Preparable, Refusal> repair(std::string text, const TryPrepare& prepare);

}  // namespace syzygy::verify
