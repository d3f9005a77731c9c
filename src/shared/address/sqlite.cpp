#include "address/sqlite.h"

#include <algorithm>
#include <array>
#include <cctype>
#include "base/text.h"

namespace syzygy::address {
namespace {

std::unexpected<Error> refuse(const std::string& why) {
  return failure(ErrorCode::kInvalidArgument, "DATABASE_URL_INVALID",
                 "Invalid URL in --database: " + why +
                     ". The format is sqlite:///path/to/file.db for an absolute path (three slashes), or "
                     "sqlite:file.db for a relative one.");
}

// Maps a driver's URL parameter to the pragma that it sets.
struct Spelling {
  std::string_view parameter;
  std::string_view pragma;  // empty: a driver option, which is ignored
};
constexpr std::array kSpellings = {
    // go-sqlite3
    Spelling{"_journal_mode", "journal_mode"},
    Spelling{"_journal", "journal_mode"},
    Spelling{"_foreign_keys", "foreign_keys"},
    Spelling{"_fk", "foreign_keys"},
    Spelling{"_busy_timeout", "busy_timeout"},
    Spelling{"_timeout", "busy_timeout"},
    Spelling{"_synchronous", "synchronous"},
    Spelling{"_sync", "synchronous"},
    Spelling{"_auto_vacuum", "auto_vacuum"},
    Spelling{"_vacuum", "auto_vacuum"},
    Spelling{"_cache_size", "cache_size"},
    Spelling{"_secure_delete", "secure_delete"},
    Spelling{"_recursive_triggers", "recursive_triggers"},
    Spelling{"_rt", "recursive_triggers"},
    Spelling{"_defer_foreign_keys", "defer_foreign_keys"},
    Spelling{"_defer_fk", "defer_foreign_keys"},
    Spelling{"_ignore_check_constraints", "ignore_check_constraints"},
    Spelling{"_case_sensitive_like", "case_sensitive_like"},
    Spelling{"_cslike", "case_sensitive_like"},
    // sqlite-jdbc
    Spelling{"journal_mode", "journal_mode"},
    Spelling{"foreign_keys", "foreign_keys"},
    Spelling{"busy_timeout", "busy_timeout"},
    Spelling{"synchronous", "synchronous"},
    Spelling{"cache_size", "cache_size"},
    Spelling{"auto_vacuum", "auto_vacuum"},
    Spelling{"temp_store", "temp_store"},
    // Ignored: transaction modes, time formats, pools, threads, and the shared cache, which one connection cannot use.
    Spelling{"cache", ""},
    Spelling{"psow", ""},
    Spelling{"_txlock", ""},
    Spelling{"_loc", ""},
    Spelling{"_mutex", ""},
    Spelling{"_time_format", ""},
    Spelling{"_time_integer_format", ""},
    Spelling{"_stmt_cache_size", ""},
    Spelling{"connection_limit", ""},
    Spelling{"socket_timeout", ""},
    Spelling{"check_same_thread", ""},
    Spelling{"uri", ""},
    Spelling{"pool", ""},
};

bool is_word(std::string_view text) {
  return !text.empty() && text.size() <= 40 && std::ranges::all_of(text, [](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '_' || c == '-';
  });
}

Result<void> take_pragma(std::string_view name, std::string_view value, Sqlite& address) {
  const bool known = std::ranges::find(kSpellings, name, &Spelling::pragma) != kSpellings.end() && !name.empty();
  if (!known || !is_word(value)) {
    return refuse("a pragma is unsupported or its value is not a single word or number; set it in a migration instead");
  }
  address.pragmas.emplace_back(name, value);
  return {};
}

Result<void> take(const Parameter& parameter, Sqlite& address) {
  const std::string name(parameter.name);
  const std::string& value = parameter.value;
  if (!is_plain_name(name)) {
    return refuse(
        "the text after ? is not a parameter. If the file name contains ?, use the file: scheme and write %3F for ?");
  }
  if (!parameter.whole)
    return refuse("parameter " + name + " has a missing or malformed value; write " + name + "=VALUE");
  if (name == "mode") {
    constexpr std::array<std::string_view, 3> kModes = {"rwc", "rw", "ro"};
    const auto* const mode = std::ranges::find(kModes, value);
    if (mode == kModes.end()) {
      return refuse("mode=" + std::string(is_word(value) ? value : "") +
                    " is not supported; use mode=rwc, mode=rw or mode=ro");
    }
    address.open = static_cast<Sqlite::Open>(mode - kModes.begin());
    return {};
  }
  if (name == "_pragma") {  // modernc's: journal_mode(WAL), journal_mode=WAL
    const std::size_t end = std::min(value.find_first_of("(="), value.size());
    std::string_view rest = std::string_view(value).substr(std::min(end + 1, value.size()));
    if (end < value.size() && value[end] == '(' && rest.ends_with(')')) rest.remove_suffix(1);
    return take_pragma(std::string_view(value).substr(0, end), rest, address);
  }
  const auto* const known = std::ranges::find(kSpellings, std::string_view(name), &Spelling::parameter);
  if (known == kSpellings.end()) {
    return refuse("unknown parameter " + name +
                  ". Remove it; the supported parameters include mode, _journal_mode, _foreign_keys, _busy_timeout, "
                  "_synchronous and _pragma");
  }
  return known->pragma.empty() ? Result<void>() : take_pragma(known->pragma, value, address);
}

}  // namespace

Result<Sqlite> read_sqlite(std::string_view url) {
  std::string_view rest = trim(url);
  const std::size_t colon = rest.starts_with("jdbc:") ? rest.find(':', 5) : rest.find(':');
  const bool encoded = rest.substr(0, colon).ends_with("file");
  rest.remove_prefix(std::min(colon, rest.size() - 1) + 1);
  const std::size_t question = std::min(rest.find('?'), rest.size());
  const std::string_view query = rest.substr(std::min(question + 1, rest.size()));
  std::string_view path = rest.substr(0, question);

  Sqlite address;
  address.three_slashes = path.starts_with("///");
  if (path.starts_with("//")) path.remove_prefix(2);
  if (encoded && path.starts_with("localhost/")) path.remove_prefix(std::string_view("localhost").size());
  address.path = path;
  if (encoded && !decode(path, address.path))
    return refuse("a % is not followed by two hexadecimal digits; write %25 for %");
  if (path.empty() || path.ends_with('/') || path == ":memory:" || path.contains('\0')) {
    return refuse("it does not name a file. Add the path of the database file");
  }
  for (const Parameter& parameter : parameters_of(query)) SYZYGY_TRY(take(parameter, address));
  return address;
}

}  // namespace syzygy::address
