// postgres.h - parses the PostgreSQL URL of a target or store, including the spellings of other tools.
//
// libpq's parser is not enough: it ends a password at the first "/" and then prints the rest as a port, host or
// parameter. An unknown or ambiguous part is rejected with advice, never guessed at. No error contains any part of a
// password. Opens no connection, but reads libpq's environment variables (PGHOST and others).
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "address/address.h"
#include "base/result.h"

namespace syzygy::address {

struct Postgres {
  Pairs keywords;  // libpq's connection keywords
  // Server settings from the URL: search_path, role, timeouts. They are set with SQL, because poolers do not accept
  // them as startup options.
  Pairs settings;
  Pairs own;                         // the parameters listed in Asks::own
  std::vector<std::string> secrets;  // must not appear in any message
  // For display only. Each comes from the URL, else from the environment, else is empty.
  std::string host;
  std::string port;
  std::string user;
  std::string database;

  [[nodiscard]] bool has(std::string_view keyword) const;
  // The first schema of the search_path set by the URL or PGOPTIONS; nullopt if neither sets one.
  [[nodiscard]] std::optional<std::string> first_schema() const;
};

// What differs between the callers of read_postgres().
struct Asks {
  std::string_view flag;                // "--database"
  std::string_view reason;              // Error::reason; the code is always kInvalidArgument
  std::vector<std::string_view> own{};  // parameters that the caller interprets itself
  std::string_view schema_is{};         // the parameter to use instead of search_path; empty allows search_path
};

Result<Postgres> read_postgres(std::string_view url, const Asks& asks);

// Formats a libpq connection string: "host='db' port='5432' ".
std::string conninfo(const Pairs& keywords);

// Formats server settings for libpq's `options` and PGOPTIONS: "-c role=app -c a=b\ c".
std::string as_options(const Pairs& settings);

// ---- postgres_parameters.cpp: the URL parameters of other tools

struct Meaning {
  enum class What {
    kNothing,    // ignored: configures a pool or driver, and does not affect a single plain connection
    kKeyword,    // sets the libpq keyword `name`
    kSetting,    // sets the server setting `name`
    kSchema,     // a single schema name, case-sensitive
    kElsewhere,  // rejected; `name` holds the advice
  };
  What what = What::kNothing;
  std::string_view name{};
  std::string_view value{};  // of a keyword, if libpq spells it differently
};
// Returns nullopt for an unknown parameter.
std::optional<Meaning> meaning_of(std::string_view parameter, std::string_view value = {});

// The closest match for a misspelled `name`; empty if none is close.
std::string_view nearest(std::string_view name, const std::vector<std::string_view>& names);

}  // namespace syzygy::address
