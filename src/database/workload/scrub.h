// scrub.h - removes literals and comments from a PostgreSQL statement, and keeps it preparable.
//
// pg_stat_statements normalises most constants, but not all, and none in comments or in many utility statements. This
// works on tokens, so it does not depend on the server's grammar. Pure, linear, and accepts any bytes.
//
// The result contains no string, no comment, and no number except column positions (ORDER BY 1) and type modifiers
// (numeric(10, 2)). Identifiers, TRUE, FALSE and NULL remain.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace syzygy::workload {

// The setting of standard_conforming_strings under which a text was written. It decides where 'a\' ends.
enum class Strings : std::uint8_t { kStandard, kUnknown };

struct Scrubbed {
  enum class Kind : std::uint8_t {
    kQuery,     // `text` is a statement that can be prepared
    kUtility,   // it has no plan: BEGIN, SET, DDL
    kWithheld,  // it may use tables, but has no such form (DO, COPY FROM), or its literals cannot be delimited
  };
  Kind kind = Kind::kWithheld;
  std::string text = {};  // empty unless kQuery
};

// Of DECLARE, PREPARE, EXPLAIN and COPY (query), the result is the query inside.
Scrubbed scrub(std::string_view statement, Strings strings);

// For messages: the scrubbed statement or, if there is none, only its kind: "COPY (text withheld)".
std::string scrubbed_label(std::string_view statement);

}  // namespace syzygy::workload
