#include "access/credentials.h"

#include <sys/random.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <cstdlib>
#include <map>

#include "base/hex.h"
#include "base/name.h"
#include "base/sha256.h"
#include "base/text.h"

namespace syzygy::access {
namespace {

constexpr std::string_view kBlanks = " \t";
constexpr std::size_t kTokenBytesMin = 16;
constexpr std::size_t kTokenBytesMax = 4'096;

std::string_view word(std::string_view& rest) {
  rest.remove_prefix(std::min(rest.size(), rest.find_first_not_of(kBlanks)));
  const std::string_view found = rest.substr(0, rest.find_first_of(kBlanks));
  rest.remove_prefix(found.size());
  return found;
}

std::unexpected<Error> wrong(std::string why) {
  return failure(ErrorCode::kInvalidArgument, "TOKEN_FILE_INVALID", std::move(why));
}

bool is_proof(std::string_view text) {
  constexpr std::string_view kHash = "sha256:";
  if (text.starts_with("cert:")) return text.size() > 5 && text.size() <= 5 + kNameBytesMax && is_utf8(text);
  return text.starts_with(kHash) && text.size() == kHash.size() + 64 &&
         text.find_first_not_of("0123456789abcdef", kHash.size()) == std::string_view::npos;
}

// Also matches a proof that is truncated, quoted or in capitals, because none of those is secret.
bool looks_like_proof(std::string_view line) {
  const std::string lower = to_lower(line);
  const std::size_t start = std::min(lower.size(), lower.find_first_not_of("\"'"));
  return lower.contains("sha256:") || std::string_view(lower).substr(start).starts_with("cert:");
}

bool is_plain_token(std::string_view line) {
  return !looks_like_proof(line) && line.size() >= kTokenBytesMin && line.size() <= kTokenBytesMax &&
         std::ranges::all_of(line, [](char c) { return c > ' ' && c < '\x7f'; });
}

// Apart from the trailing colon, a random token has one of these shapes with negligible probability.
bool is_decoration(std::string_view line) {
  const auto is_symbol = [](char c) { return std::ispunct(static_cast<unsigned char>(c)) != 0; };
  const auto is_run = [](std::string_view text) { return text.find_first_not_of(text.front()) == text.npos; };
  if (line.ends_with(':') || is_run(line) || std::ranges::all_of(line, is_symbol)) return true;
  for (const std::string_view brackets : {"[]", "<>", "()", "{}"}) {
    const std::string_view name = line.starts_with('$') ? line.substr(1) : line;  // an unexpanded ${VARIABLE}
    if (name.starts_with(brackets.front()) && name.ends_with(brackets.back())) return true;
  }
  if (line.size() < 4 || !is_symbol(line.front())) return false;
  return is_run(line.substr(0, 4)) || (is_run(line.substr(0, 2)) && line.ends_with(line.substr(0, 2)));
}

}  // namespace

std::string_view trimmed_line(std::string_view line) { return trim(line, " \t\r\n"); }

LineKind kind_of_line(std::string_view line) {
  if (line.empty() || line.starts_with('#')) return LineKind::kComment;
  if (is_entry(line)) return LineKind::kEntry;
  if (looks_like_proof(line)) return LineKind::kBareProof;
  if (is_decoration(line)) return LineKind::kDecoration;
  return is_plain_token(line) ? LineKind::kPlainToken : LineKind::kInvalid;
}

bool is_entry(std::string_view line) {
  return !line.starts_with('#') && line.find_first_of(kBlanks) != std::string_view::npos;
}

Result<Entry> read_entry(std::string_view line) {
  const std::string_view name = word(line);
  const std::string_view role = word(line);
  const std::string_view targets = word(line);
  line.remove_prefix(std::min(line.size(), line.find_first_not_of(kBlanks)));
  line = line.substr(0, line.find_last_not_of(kBlanks) + 1);
  Identity identity;
  if (auto ok = check_name("identity", name); !ok) return wrong("does not start with a valid identity name");
  identity.name = name;
  const auto known = std::ranges::find(kRoles, role);
  if (known == kRoles.end())
    return wrong("has no valid role in its second field; use viewer, reporter, party, operator or admin");
  identity.role = static_cast<Role>(known - kRoles.begin());
  for (std::string_view rest = targets; !rest.empty();) {
    const std::string_view pattern = rest.substr(0, rest.find(','));
    rest.remove_prefix(std::min(rest.size(), pattern.size() + 1));
    if (!pattern.empty() && is_utf8(pattern)) identity.targets.emplace_back(pattern);
  }
  if (identity.targets.empty())
    return wrong("has no targets in its third field; use a list such as orders-*,billing, or * for all");
  if (!is_proof(line))
    return wrong("does not end with sha256:HASH or cert:NAME; create entries with syzygyd token add");
  return Entry{std::make_shared<const Identity>(std::move(identity)), std::string(line)};
}

std::string to_line(const Entry& entry) {
  const Identity& who = *entry.identity;
  return who.name + " " + std::string(to_string(who.role)) + " " + who.listed_targets() + " " + entry.proof;
}

Result<TokenFile> read_token_file(std::string_view text) {
  TokenFile file;
  // A generated token may begin with "#". As the file's only line it cannot be meant as a comment.
  if (const std::string_view only = trimmed_line(text); is_plain_token(only) && !is_decoration(only)) {
    file.credentials.emplace_back(only);
    return file;
  }
  std::map<std::string, std::size_t> tokens;  // count per name; "" counts unnamed tokens
  std::vector<std::string> unnamed;
  for (std::size_t number = 1; !text.empty(); ++number) {
    const std::string_view whole = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(text.size(), whole.size() + 1));
    const std::string_view line = trimmed_line(whole);
    const std::string where = "line " + std::to_string(number) + " ";
    std::string name;
    switch (kind_of_line(line)) {
      case LineKind::kComment:
        continue;
      case LineKind::kDecoration:
        file.warnings.push_back(where +
                                "is ignored: it looks like a heading, separator or placeholder, not a secret. Start "
                                "comments with #");
        continue;
      case LineKind::kBareProof:
        file.warnings.push_back(where +
                                "is ignored: a hash or certificate name is not a token. Put NAME ROLE TARGETS before "
                                "it, or create the entry with syzygyd token add");
        continue;
      case LineKind::kInvalid:
        return wrong(where + "is neither NAME ROLE TARGETS PROOF nor a token of 16 to 4096 characters");
      case LineKind::kPlainToken:
        file.credentials.emplace_back(line);
        unnamed.push_back(where +
                          "is a token without a name, which grants full access. If it is a comment, start it with #; "
                          "otherwise replace it with a named token (syzygyd token add)");
        break;
      case LineKind::kEntry: {
        const auto entry = read_entry(line);
        if (!entry) return wrong(where + entry.error().message);
        file.credentials.push_back(to_line(*entry));
        if (entry->by_certificate()) continue;
        name = entry->identity->name;
      }
    }
    if (++tokens[name] > kTokensOfOneName) {
      return wrong(where + "is the third token " + (name.empty() ? "without a name" : "for " + ascii_excerpt(name)) +
                   "; at most two are allowed, for rotation. Remove one");
    }
  }
  if (unnamed.size() < file.credentials.size())
    file.warnings.insert(file.warnings.end(), unnamed.begin(), unnamed.end());
  return file;
}

std::string proof_of(std::string_view token) { return "sha256:" + sha256_hex(token); }

std::string make_token() {
  std::array<char, 32> bytes{};
  // cannot fail for 32 bytes; never issue a guessable token
  if (::getentropy(bytes.data(), bytes.size()) != 0) std::abort();
  return in_hex({bytes.data(), bytes.size()});
}

}  // namespace syzygy::access
