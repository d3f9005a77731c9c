// address.h - helpers shared by all database and store URLs: classification, query parsing and redaction.
//
// Users often write passwords without encoding "/", "@" or "?", so redaction never relies on where the URL's components
// should end. Pure; any thread.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace syzygy::address {

enum class Kind { kPostgres, kSqlite, kOther };

// Classifies by scheme, in any tool's spelling: "postgresql+psycopg://", "jdbc:sqlite:", "file:". Ignores surrounding
// whitespace.
Kind kind_of(std::string_view address);

// Replaces everything that could be a password in one complete URL with "***".
std::string redacted(std::string_view address);

// Applies redacted() to each URL in a message or command line. The end of each URL is guessed; if the secrets are
// known, use without().
std::string without_passwords(std::string_view text);

// The same for a text that may quote the command-line arguments `arguments`, whose ends are known exactly.
std::string without_passwords(std::string_view text, const std::vector<std::string_view>& arguments);

// Replaces each of the secrets in `text` with "***".
std::string without(std::string text, const std::vector<std::string>& secrets);

using Pairs = std::vector<std::pair<std::string, std::string>>;  // names and values, in their original order

// One parameter of a query such as "a=1&b&c=%20".
struct Parameter {
  std::string_view name;  // not decoded
  std::string value;
  bool whole = false;  // false if "=" is missing or the value cannot be decoded
};
std::vector<Parameter> parameters_of(std::string_view query);

// percent_decode() for values that become C strings. Returns false on a malformed escape or on "%00".
bool decode(std::string_view text, std::string& into);

// Whether an unknown word looks like a parameter name rather than part of a password, and so may be printed.
bool is_plain_name(std::string_view name);

}  // namespace syzygy::address
