#include "address/postgres.h"

#include <libpq-fe.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <charconv>
#include <cstdint>
#include <cstdlib>
#include <memory>

#include "address/authorities.h"
#include "address/libpq_version.h"
#include "base/text.h"

namespace syzygy::address {
namespace {

constexpr std::string_view kEncode =
    "Percent-encode the user name and password: %2F for /, %40 for @, %3A for :, %3F for ?, %23 for # and %25 for %";

// The names that this libpq knows.
const std::vector<std::string>& keywords_of_libpq() {
  static const std::vector<std::string> kNames = [] {
    std::vector<std::string> names;
    const std::unique_ptr<PQconninfoOption, void (*)(PQconninfoOption*)> options(PQconndefaults(), PQconninfoFree);
    for (const PQconninfoOption* option = options.get(); option != nullptr && option->keyword != nullptr; ++option) {
      names.emplace_back(option->keyword);
    }
    return names;
  }();
  return kNames;
}

void set(Pairs& pairs, std::string_view name, std::string value) {
  const auto found = std::ranges::find(pairs, name, &Pairs::value_type::first);
  if (found == pairs.end()) {
    pairs.emplace_back(name, std::move(value));
  } else {
    found->second = std::move(value);
  }
}

std::string value_of(const Pairs& pairs, std::string_view name) {
  const auto found = std::ranges::find(pairs, name, &Pairs::value_type::first);
  return found == pairs.end() ? "" : found->second;
}

// The keyword's value, else that of libpq's environment variable.
std::string effective(const Pairs& keywords, std::string_view keyword, const char* variable) {
  if (std::string value = value_of(keywords, keyword); !value.empty()) return value;
  const char* inherited = std::getenv(variable);
  return inherited == nullptr ? "" : inherited;
}

bool is_port(std::string_view text) {
  std::uint16_t port = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), port);
  return text.empty() || (error == std::errc() && end == text.data() + text.size() && port != 0);
}

// "...@host/database": the real end of a URL whose password contains "@" and "?".
bool ends_as_an_address(std::string_view value) {
  return value.contains('@') && value.substr(value.find('@')).contains('/');
}

// "user=app@server" is valid. In other parameters, an "@" is the end of a password that contains "?".
bool may_have_at(std::string_view keyword) {
  constexpr std::array<std::string_view, 6> kNames = {"user",        "password", "application_name",
                                                      "sslpassword", "options",  "dbname"};
  return std::ranges::find(kNames, keyword) != kNames.end();
}

// The components of a URL as libpq splits it: the credentials end at the first "@", unless a "/" precedes it.
struct Parts {
  std::string_view user;
  std::string_view password;
  std::string_view hosts;
  std::string_view database;
  std::string_view query;
};

Parts parts_of(std::string_view rest) {
  Parts parts;
  const std::size_t end = rest.find_first_of("@/");
  if (end != std::string_view::npos && rest[end] == '@') {
    parts.user = rest.substr(0, std::min(end, rest.find(':')));
    if (parts.user.size() < end) parts.password = rest.substr(parts.user.size() + 1, end - parts.user.size() - 1);
    rest.remove_prefix(end + 1);
  }
  parts.hosts = rest.substr(0, rest.find_first_of("/?"));
  rest.remove_prefix(parts.hosts.size());
  const std::size_t question = std::min(rest.find('?'), rest.size());
  parts.database = rest.substr(std::min<std::size_t>(1, question), question - std::min<std::size_t>(1, question));
  parts.query = rest.substr(std::min(question + 1, rest.size()));
  return parts;
}

// Splits as the server does: at whitespace that is not escaped with a backslash.
std::vector<std::string> words_of_options(std::string_view options) {
  std::vector<std::string> words(1);
  for (std::size_t i = 0; i < options.size(); ++i) {
    if (options[i] == '\\' && i + 1 < options.size()) {
      words.back() += options[++i];
    } else if (std::isspace(static_cast<unsigned char>(options[i])) != 0) {
      words.emplace_back();
    } else {
      words.back() += options[i];
    }
  }
  return words;
}

// `"My app", public` -> My app. Skips "$user", which cannot be resolved here.
std::string first_of_path(std::string_view path) {
  while (!path.empty()) {
    const std::size_t start = std::min(path.find_first_not_of(" \t,"), path.size());
    path.remove_prefix(start);
    std::string name;
    if (path.starts_with('"')) {
      std::size_t i = 1;
      for (; i < path.size(); ++i) {
        if (path[i] == '"' && path.substr(i + 1, 1) != "\"") break;
        if (path[i] == '"') ++i;
        name += path[i];
      }
      path.remove_prefix(std::min(i + 1, path.size()));
    } else {
      const std::size_t end = std::min(path.find_first_of(" \t,"), path.size());
      name += to_lower(path.substr(0, end));
      path.remove_prefix(end);
    }
    if (!name.empty() && name != "$user") return name;
  }
  return "";
}

class Reader {
 public:
  explicit Reader(const Asks& asks) : asks_(asks) {}

  Result<Postgres> read(std::string_view url) {
    url = trim(url);
    if (std::ranges::any_of(url, [](char c) { return static_cast<unsigned char>(c) < ' ' || c == '\x7f'; })) {
      return refuse("it contains a line break, tab or other control character. Put the URL on one line");
    }
    const Parts parts = parts_of(url.substr(std::min(url.find("://"), url.size() - 3) + 3));
    SYZYGY_TRY(take_place(parts));
    const std::vector<Parameter> parameters = parameters_of(parts.query);
    for (std::size_t i = 0; i < parameters.size(); ++i) {
      // A name that precedes an "@" may be part of a password, so it is never printed.
      const auto from = static_cast<std::size_t>(parameters[i].name.data() - parts.query.data());
      const bool may_be_secret = parts.query.find('@', from) != std::string_view::npos;
      SYZYGY_TRY(take(parameters[i], may_be_secret));
    }
    SYZYGY_TRY(take_system_authorities());
    finish();
    return std::move(address_);
  }

 private:
  [[nodiscard]] std::unexpected<Error> refuse(const std::string& why) const {
    return failure(ErrorCode::kInvalidArgument, std::string(asks_.reason),
                   "Invalid URL in " + std::string(asks_.flag) + ": " + why +
                       ". The format is postgresql://user:password@host:5432/database.");
  }
  [[nodiscard]] std::unexpected<Error> refuse_special() const {
    return refuse("it contains an unencoded special character. " + std::string(kEncode));
  }

  Result<void> take_place(const Parts& parts) {
    if (parts.hosts.contains('@') || parts.database.contains('@')) return refuse_special();
    std::string text;
    for (const auto& [keyword, part] :
         {std::pair("user", parts.user), std::pair("password", parts.password), std::pair("dbname", parts.database)}) {
      if (!decode(part, text)) return refuse("a % is not followed by two hexadecimal digits. " + std::string(kEncode));
      if (!text.empty()) set(address_.keywords, keyword, text);
    }
    if (!parts.password.empty()) address_.secrets.emplace_back(parts.password);
    return take_hosts(parts.hosts);
  }

  // "a:1,[::1],b" is host='a,::1,b' port='1,,'.
  Result<void> take_hosts(std::string_view hosts) {
    std::string names;
    std::string ports;
    for (std::string_view rest = hosts;;) {
      const std::string_view one = rest.substr(0, rest.find(','));
      const std::size_t bracket = one.starts_with('[') ? one.find(']') : std::string_view::npos;
      if (one.starts_with('[') && bracket == std::string_view::npos) {
        return refuse("an IPv6 address has no closing bracket, as in [::1]:5432");
      }
      const std::size_t name_end =
          bracket == std::string_view::npos ? std::min(one.find(':'), one.size()) : bracket + 1;
      const std::string_view name =
          bracket == std::string_view::npos ? one.substr(0, name_end) : one.substr(1, bracket - 1);
      const std::string_view port = one.substr(std::min(name_end + 1, one.size()));
      // If the host is missing or the password contains "/", the password is parsed as the port.
      if ((name_end < one.size() && one[name_end] != ':') || !is_port(port)) {
        return refuse(
            "the port is not a number from 1 to 65535. If the URL has a password, either it contains special "
            "characters or @HOST is missing after it. " +
            std::string(kEncode));
      }
      std::string host;
      if (!decode(name, host))
        return refuse("a % in the host is not followed by two hexadecimal digits; write %25 for %");
      names += host;
      ports += port;
      if (one.size() == rest.size()) break;
      rest.remove_prefix(one.size() + 1);
      names += ',';
      ports += ',';
    }
    if (!names.empty()) set(address_.keywords, "host", names);
    if (ports.find_first_not_of(',') != std::string::npos) set(address_.keywords, "port", ports);
    return {};
  }

  Result<void> take(const Parameter& parameter, bool may_be_secret) {
    const std::string name(parameter.name);
    const auto is = [&](std::string_view one) { return name == one; };
    const bool own = std::ranges::any_of(asks_.own, is);
    const bool of_libpq = std::ranges::any_of(keywords_of_libpq(), is);
    const std::optional<Meaning> meaning = own || of_libpq ? std::nullopt : meaning_of(name, parameter.value);
    const bool ssl = is("ssl");
    if (!own && !of_libpq && !meaning && !ssl) return refuse_unknown(name, may_be_secret);
    if (!parameter.whole) {
      return refuse("parameter " + name + " has a missing or malformed value; write " + name +
                    "=VALUE, with %25 for %");
    }
    if (!own && ends_as_an_address(parameter.value)) return refuse_special();
    if (own) {
      set(address_.own, name, parameter.value);
    } else if (ssl) {
      const bool off = parameter.value == "false" || parameter.value == "0" || parameter.value == "disable";
      set(address_.keywords, "sslmode", off ? "disable" : "require");
    } else if (of_libpq) {
      if (parameter.value.contains('@') && !may_have_at(name)) return refuse_special();
      take_keyword(name, parameter.value);
    } else {
      return take_foreign(name, *meaning, parameter.value);
    }
    return {};
  }

  void take_keyword(std::string_view name, const std::string& value) {
    // "no-verify" is node-postgres's name for TLS without certificate verification.
    set(address_.keywords, name, name == "sslmode" && value == "no-verify" ? "require" : value);
  }

  Result<void> take_foreign(const std::string& name, const Meaning& meaning, const std::string& value) {
    switch (meaning.what) {
      case Meaning::What::kNothing:
        return {};
      case Meaning::What::kKeyword:
        take_keyword(meaning.name, meaning.value.empty() ? value : std::string(meaning.value));
        return {};
      case Meaning::What::kElsewhere:
        return refuse("parameter " + name + " is not supported; " + std::string(meaning.name));
      case Meaning::What::kSetting:
      case Meaning::What::kSchema:
        break;
    }
    const bool schema = meaning.what == Meaning::What::kSchema;
    if (!asks_.schema_is.empty() && (schema || meaning.name == "search_path")) {
      return refuse("parameter " + name + " is not supported; use " + std::string(asks_.schema_is));
    }
    if (!schema) {
      set(address_.settings, meaning.name, value);
      return {};
    }
    std::string quoted = "\"";
    for (const char c : value) quoted.append(c == '"' ? 2 : 1, c);
    set(address_.settings, "search_path", quoted + "\"");
    return {};
  }

  [[nodiscard]] std::unexpected<Error> refuse_unknown(const std::string& name, bool may_be_secret) const {
    if (may_be_secret || !is_plain_name(name)) return refuse_special();
    std::vector<std::string_view> names(asks_.own.begin(), asks_.own.end());
    for (const std::string& keyword : keywords_of_libpq()) names.emplace_back(keyword);
    const std::string_view meant = nearest(name, names);
    return refuse("unknown parameter " + name +
                  (meant.empty() ? ". Remove it or, if it is a server setting, use options=-c%20" + name + "%3DVALUE"
                                 : "; use " + std::string(meant) + " if that is what you meant"));
  }

  // sslrootcert=system, as libpq 16 defines it. An older libpq takes it for a missing file, and then does not verify.
  Result<void> take_system_authorities() {
    if (effective(address_.keywords, "sslrootcert", "PGSSLROOTCERT") != "system") return {};
    const std::string mode = effective(address_.keywords, "sslmode", "PGSSLMODE");
    if (!mode.empty() && mode != "verify-full") {
      return refuse(
          "sslrootcert=system accepts any public certificate unless the host name is checked. Set "
          "sslmode=verify-full");
    }
    set(address_.keywords, "sslmode", "verify-full");
    if (PQlibVersion() < 160000) set(address_.keywords, "sslrootcert", system_authorities());
    return {};
  }

  void finish() {
    for (const auto& [keyword, value] : address_.keywords) {
      if (keyword.contains("password")) address_.secrets.push_back(value);
    }
    if (const char* secret = std::getenv("PGPASSWORD"); secret != nullptr) address_.secrets.emplace_back(secret);
    const Pairs& given = address_.keywords;
    const bool numeric = value_of(given, "host").empty();
    address_.host = effective(given, numeric ? "hostaddr" : "host", "PGHOST");
    address_.port = effective(given, "port", "PGPORT");
    address_.user = effective(given, "user", "PGUSER");
    address_.database = effective(given, "dbname", "PGDATABASE");
    // A password that equals the host, user or database is not redacted, so that messages can show that name.
    std::erase_if(address_.secrets, [&](const std::string& secret) {
      return secret.empty() || secret == address_.host || secret == address_.user || secret == address_.database;
    });
  }

  const Asks& asks_;
  Postgres address_;
};

}  // namespace

bool Postgres::has(std::string_view keyword) const {
  return std::ranges::find(keywords, keyword, &Pairs::value_type::first) != keywords.end();
}

std::optional<std::string> Postgres::first_schema() const {
  const auto set = std::ranges::find(settings, "search_path", &Pairs::value_type::first);
  if (set != settings.end()) return first_of_path(set->second);
  const char* environment = std::getenv("PGOPTIONS");
  const std::string options = has("options")           ? value_of(keywords, "options")
                              : environment != nullptr ? environment
                                                       : "";
  std::optional<std::string> path;
  for (const std::string& word : words_of_options(options)) {
    const std::size_t equals = word.find("search_path=");
    if (equals != std::string::npos && word.find_first_not_of("-c", 0) == equals) path = word.substr(equals + 12);
  }
  return path ? std::optional(first_of_path(*path)) : std::nullopt;
}

Result<Postgres> read_postgres(std::string_view url, const Asks& asks) { return Reader(asks).read(url); }

std::string as_options(const Pairs& settings) {
  std::string options;
  for (const auto& [name, value] : settings) {
    options.append(options.empty() ? "-c " : " -c ").append(name).append("=");
    for (const char c : value) {
      if (std::isspace(static_cast<unsigned char>(c)) != 0 || c == '\\') options += '\\';
      options += c;
    }
  }
  return options;
}

std::string conninfo(const Pairs& keywords) {
  std::string text;
  for (const auto& [keyword, value] : keywords) {
    text.append(keyword).append("='");
    for (const char c : value) {
      if (c == '\'' || c == '\\') text += '\\';
      text += c;
    }
    text += "' ";
  }
  return text;
}

std::string libpq_version() {
  const int version = PQlibVersion();
  return std::to_string(version / 10'000) + "." + std::to_string(version % 10'000);
}

}  // namespace syzygy::address
