// observation.h - what the server says about a statement on one schema, and the problems that two such answers show.
// Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "verify/plan_facts.h"
#include "verify/repair.h"

namespace syzygy::verify {

struct ResultColumn {
  std::string name;
  std::string type;         // with its modifier; by name, because OIDs differ between two copies of a schema
  std::uint32_t table = 0;  // the OID of the table that it comes from; 0 if it is computed
};

// By the SQL of a row copy (row_copies.h): why it fails, or "" if it works.
using RowCopies = std::map<std::string, std::string>;

// Of a statement that can be prepared.
struct Observation {
  std::vector<std::uint32_t> parameters;  // type OIDs
  std::vector<ResultColumn> columns;
  std::optional<PlanFacts> plan;  // absent for CALL, or if there is a plan_refusal
  std::optional<Refusal> plan_refusal;
  std::set<std::string> unfilled;  // "table.column": NOT NULL columns into which it inserts NULL
  RowCopies row_copies;            // in the triggers of the tables that it changes
};

struct Problem {
  enum class Kind : std::uint8_t { kBroken, kResultType, kLostIndex };
  Kind kind = Kind::kBroken;
  std::string detail;
  std::uint32_t table = 0;  // kResultType: as in ResultColumn. It distinguishes columns of the same name.
  bool denied = false;      // kBroken: for lack of a privilege
};

inline constexpr std::string_view kInsufficientPrivilege = "42501";

Problem broken_by(const Refusal& refusal);

// Whether the migrations have dropped or redefined the index of that name.
using IndexIsGone = std::function<bool(const std::string& name)>;

// At most one problem of each kind, and no other beside kBroken.
std::vector<Problem> problems_between(const Observation& before, const Observation& after, const IndexIsGone& is_gone);

// The types that a client would send, which knows the old schema: those of `before` if they are built in, and otherwise
// 0, because clients leave the others to the server.
std::vector<std::uint32_t> client_types(const Observation& before);

}  // namespace syzygy::verify
