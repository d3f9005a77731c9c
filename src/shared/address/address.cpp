#include "address/address.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <utility>

#include "base/percent.h"
#include "base/text.h"

namespace syzygy::address {
namespace {

constexpr std::string_view kHidden = "***";

bool holds_secret(std::string_view name) {
  constexpr std::array<std::string_view, 6> kWords = {"pass", "pwd", "secret", "token", "auth", "credential"};
  const std::string word = to_lower(name);
  // "passfile" and "password-file" name a file.
  return !word.ends_with("file") &&
         std::ranges::any_of(kWords, [&](std::string_view one) { return word.contains(one); });
}

// Redacts the values of parameters whose names suggest a secret, starting at `at`.
std::string without_secret_values(std::string text, std::size_t at) {
  while ((at = text.find_first_of("?&", at)) != std::string::npos) {
    const std::size_t name = ++at;
    const std::size_t equals = text.find('=', name);
    if (equals == std::string::npos) break;
    const std::size_t next = text.find('&', name);
    if (next < equals || !holds_secret(std::string_view(text).substr(name, equals - name))) continue;
    const std::size_t end = std::min(next, text.size());
    text.replace(equals + 1, end - equals - 1, kHidden);
    at = equals + 1 + kHidden.size();
  }
  return text;
}

}  // namespace

Kind kind_of(std::string_view address) {
  address = trim(address);
  if (starts_with_ignoring_case(address, "jdbc:")) address.remove_prefix(5);
  if (starts_with_ignoring_case(address, "file:")) return Kind::kSqlite;
  const std::string_view scheme = address.substr(0, address.find(':'));
  if (scheme.size() == address.size()) return Kind::kOther;
  const std::string_view tool = scheme.substr(0, scheme.find('+'));  // "postgresql+psycopg"
  const auto is = [&](std::string_view name) { return equals_ignoring_case(tool, name); };
  if (is("sqlite") || is("sqlite3")) return Kind::kSqlite;
  const bool url = address.substr(scheme.size()).starts_with("://");
  const bool postgres = is("postgresql") || is("postgres") || is("pgx") || is("pgx4") || is("pgx5") || is("postgis");
  return url && postgres ? Kind::kPostgres : Kind::kOther;
}

std::string redacted(std::string_view address) {
  if (kind_of(address) == Kind::kSqlite) return without_secret_values(std::string(address), 0);
  const std::size_t scheme = address.find("://");
  const std::size_t begin = scheme == std::string_view::npos ? 0 : scheme + 3;
  const std::size_t colon = address.find(':', begin);
  // Use the last "@": the password may contain one.
  const std::size_t at = address.rfind('@');
  std::string shown(address);
  std::size_t rest = begin;
  if (colon != std::string_view::npos && at != std::string_view::npos && colon < at) {
    shown.replace(colon + 1, at - colon - 1, kHidden);
    rest = colon + 1 + kHidden.size();
  }
  return without_secret_values(std::move(shown), rest);
}

std::string without_passwords(std::string_view text) {
  constexpr std::string_view kMark = "://";
  std::string shown;
  for (;;) {
    const std::size_t mark = text.find(kMark);
    if (mark == std::string_view::npos) break;
    std::size_t begin = mark;  // of its scheme
    while (begin > 0 && (std::isalnum(static_cast<unsigned char>(text[begin - 1])) != 0 ||
                         std::string_view("+.-").contains(text[begin - 1]))) {
      --begin;
    }
    std::size_t end = std::min(text.find_first_of(kWhiteSpace, mark), text.size());
    // Enclosing quotes are not part of the URL; other quotes may be.
    if (begin > 0 && std::string_view("\"'`").contains(text[begin - 1])) {
      end = std::min(end, text.find(text[begin - 1], mark));
    }
    shown.append(text.substr(0, begin)).append(redacted(text.substr(begin, end - begin)));
    text.remove_prefix(end);
  }
  shown.append(text);
  // libpq's keyword/value form: "host=db password=...".
  constexpr std::string_view kWord = "password=";
  for (std::size_t at = shown.find(kWord); at != std::string::npos; at = shown.find(kWord, at)) {
    at += kWord.size();
    const std::size_t end = std::min(shown.find_first_of(" \t\r\n\f\v&\"", at), shown.size());
    shown.replace(at, end - at, kHidden);
  }
  return shown;
}

std::string without_passwords(std::string_view text, const std::vector<std::string_view>& arguments) {
  std::string shown(text);
  const auto replace = [&shown](std::string_view word) {
    const std::string instead = redacted(word);
    if (instead == word) return;
    for (std::size_t at = shown.find(word); at != std::string::npos; at = shown.find(word, at + instead.size())) {
      shown.replace(at, word.size(), instead);
    }
  };
  for (const std::string_view word : arguments) {
    replace(word);
    if (word.starts_with("--") && word.contains('=')) replace(word.substr(word.find('=') + 1));
  }
  return without_passwords(shown);
}

std::string without(std::string text, const std::vector<std::string>& secrets) {
  for (const std::string& secret : secrets) {
    if (secret.empty()) continue;
    for (std::size_t at = text.find(secret); at != std::string::npos; at = text.find(secret, at + kHidden.size())) {
      text.replace(at, secret.size(), kHidden);
    }
  }
  return text;
}

bool decode(std::string_view text, std::string& into) {
  auto decoded = percent_decode(text);
  if (!decoded || text.contains("%00")) return false;
  into = *std::move(decoded);
  return true;
}

std::vector<Parameter> parameters_of(std::string_view query) {
  std::vector<Parameter> parameters;
  while (!query.empty()) {
    const std::string_view one = query.substr(0, query.find('&'));
    query.remove_prefix(std::min(one.size() + 1, query.size()));
    if (one.empty()) continue;
    const std::size_t equals = one.find('=');
    Parameter& parameter = parameters.emplace_back();
    parameter.name = one.substr(0, equals);
    parameter.whole = equals != std::string_view::npos && decode(one.substr(equals + 1), parameter.value);
  }
  return parameters;
}

bool is_plain_name(std::string_view name) {
  constexpr std::size_t kBytesMax = 64;
  return !name.empty() && name.size() <= kBytesMax && std::ranges::all_of(name, [](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '_' || c == '-' || c == '.';
  });
}

}  // namespace syzygy::address
