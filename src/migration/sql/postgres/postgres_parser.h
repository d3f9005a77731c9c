// postgres_parser.h - the wrapper around PostgreSQL's own parser, libpg_query.
//
// It reads the JSON tree, never the protobuf one, whose decoders overflow the stack on long expressions. Any bytes give
// a tree or an error. The grammar is PostgreSQL 18's, so a syntax error does not prove that a server rejects the
// statement. Thread-safe.
#pragma once

#include <cstddef>
#include <expected>
#include <string>
#include <string_view>

#include "migration/sql/postgres/json.h"

namespace syzygy::migration {

inline constexpr std::size_t kParseBytesMax = 1 << 20;  // per statement
inline constexpr std::size_t kParseDepthMax = 1'000;    // of the tree

struct NotParsed {
  enum class Why {
    kSyntax,    // the grammar refuses it; `position` says where
    kTooLarge,  // more than kParseBytesMax
    kTooDeep,   // nested deeper than kParseDepthMax, or than the parser's own stack
    kBytes,     // NUL bytes or invalid UTF-8
  };
  Why why = Why::kSyntax;
  std::string message;        // one line; unless kSyntax, without a subject: "contains a NUL byte"
  std::size_t position = 0;   // byte offset in the statement
  std::size_t body_line = 0;  // of parse_plpgsql(): the line in the body, from 1; 0 if unknown
};

// The value of "stmt" of the one statement in `text`: {"AlterTableStmt": {...}}. An empty text gives an empty object;
// several statements are kSyntax.
std::expected<JsonTree, NotParsed> parse_postgres(std::string_view text);

// A list of {"stmt": {...}, "stmt_location": 17}, one per statement in `text`. Fails if any statement does.
std::expected<JsonTree, NotParsed> parse_postgres_script(std::string_view text);

// The body of DO or CREATE FUNCTION ... LANGUAGE plpgsql, as PL/pgSQL's parser sees it: the list of functions, each
// with its statements and the SQL in them as text. `text` is the whole statement. kSyntax: it does not understand the
// body. REQUIRES: the statement has a body in a string.
std::expected<JsonTree, NotParsed> parse_plpgsql(std::string_view text);

// Whether this thread is inside libpg_query, which calls exit() if memory runs out while it writes its answer. For an
// atexit() handler. In all other cases the functions above throw std::bad_alloc.
bool is_in_postgres_parser();

}  // namespace syzygy::migration
