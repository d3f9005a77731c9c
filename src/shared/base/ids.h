// ids.h - a distinct type for each identifier of the protocol, so that a plan hash cannot be passed as a party name.
//
// The terms are defined in src/coordinator/round/PROTOCOL.md. An Id is a comparable, hashable string; a Number is a
// monotonic counter. Neither validates its value: check external names with name.h first.
#pragma once

#include <compare>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>

namespace syzygy {

template <class Tag>
struct Id {
  std::string value;

  Id() = default;
  explicit Id(std::string v) : value(std::move(v)) {}
  [[nodiscard]] bool empty() const { return value.empty(); }
  friend auto operator<=>(const Id&, const Id&) = default;
};

template <class Tag>
struct Number {
  std::uint64_t value = 0;

  constexpr Number() = default;
  constexpr explicit Number(std::uint64_t v) : value(v) {}
  [[nodiscard]] constexpr Number next() const { return Number{value + 1}; }
  friend constexpr auto operator<=>(Number, Number) = default;
};

using TargetName = Id<struct TargetTag>;          // one application's schema in one database
using PartyName = Id<struct PartyTag>;            // a cluster's stable name; never a pod or host name
using IncarnationId = Id<struct IncarnationTag>;  // one process of a party; random, stable across its retries
using RoundId = Id<struct RoundTag>;              // a round's UUID
using StepId = Id<struct StepTag>;                // one migration: "0004" or "0004_add_email"
using PlanHash = Id<struct PlanHashTag>;          // SHA-256 of the canonical plan: 64 lower-case hexadecimal digits
using ReleaseName = Id<struct ReleaseTag>;        // a release of the target's application

using Token = Number<struct TokenTag>;            // a target's fencing token; increases across rounds; 0 is "none"
using Revision = Number<struct RevisionTag>;      // of a target or barrier; incremented by every event
using Generation = Number<struct GenerationTag>;  // numbers the rounds of a target or barrier

}  // namespace syzygy

template <class Tag>
struct std::hash<syzygy::Id<Tag>> {
  std::size_t operator()(const syzygy::Id<Tag>& id) const noexcept { return std::hash<std::string>{}(id.value); }
};
