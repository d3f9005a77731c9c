// credentials.h - parses the daemon's token file. Each entry gives an identity and its credential:
//
//   eu-west   party     orders-*,billing   sha256:9f86d0...       the hash of a token; the token is not stored
//   eu-west   party     orders-*,billing   cert:eu-west.example   a client certificate's subject CN, or one of its
//                                                                 alternative names (DNS, URI, e-mail)
//
// A token is 256 random bits, so its hash needs no salt. Pure, except for make_token().
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "access/identity.h"

namespace syzygy::access {

inline constexpr std::size_t kTokensOfOneName = 2;  // per name, and unnamed; two allow rotation

struct Entry {
  IdentityPtr identity;
  std::string proof;  // "sha256:HEX" or "cert:NAME"

  [[nodiscard]] bool by_certificate() const { return proof.starts_with("cert:"); }
};

// Whether the line is meant as an entry. Entries contain blanks; plain tokens do not.
bool is_entry(std::string_view line);
// The error message is a predicate, to follow "line N". It never quotes the credential.
Result<Entry> read_entry(std::string_view line);
std::string to_line(const Entry& entry);

enum class LineKind : std::uint8_t {
  kComment,     // or empty
  kEntry,       // has blanks; read_entry() says whether it is valid
  kDecoration,  // a heading, separator or placeholder: evidently not a secret, so never a credential
  kBareProof,   // "sha256:HASH" or "cert:NAME" without an entry: not a secret either
  kPlainToken,  // has no name and grants full access
  kInvalid,
};
std::string_view trimmed_line(std::string_view line);
LineKind kind_of_line(std::string_view line);  // REQUIRES: trimmed

struct TokenFile {
  std::vector<std::string> credentials;  // entries and plain tokens; may be empty
  std::vector<std::string> warnings;     // each begins with "line N"
};
// Errors and warnings name the line by its number and never quote it. A decoration is a warning, not an error: a
// running daemon that rejected the file would keep accepting the tokens that were removed from it.
Result<TokenFile> read_token_file(std::string_view text);

std::string proof_of(std::string_view token);  // "sha256:HEX"
std::string make_token();                      // 64 hexadecimal digits

}  // namespace syzygy::access
