// connect.h - from an address to a connection, or to why there is none.
//
// Of several hosts, and of several addresses of one name, the first that answers as asked is taken; each has the whole
// timeout. It is heard within a moment that the process is to end. What a server says is understood by its SQLSTATE,
// never by its words: those may be in any language.
#pragma once

#include <expected>
#include <memory>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "address/postgres.h"
#include "base/result.h"
#include "base/time.h"

struct pg_conn;

namespace syzygy::migration {

struct ClosePostgres {
  void operator()(pg_conn* connection) const;
};
using PostgresConnection = std::unique_ptr<pg_conn, ClosePostgres>;

struct PostgresAddress {
  address::Pairs keywords;           // libpq's, the password among them
  address::Pairs settings;           // of the server's session, beside
  std::string options;               // those that go with the connection: "-c statement_timeout=1h"
  std::vector<std::string> secrets;  // that no message may hold
  std::string place;                 // "PostgreSQL orders at db:5432", for people
  Duration timeout{10'000};          // for each server's first word
  std::string password_command;      // see TargetOptions
};
Result<PostgresAddress> read_postgres_url(const std::string& url, Duration connect_timeout);

struct NotConnected {
  std::string words;         // libpq's or the server's, on one line, without secrets
  std::string state;         // the server's SQLSTATE; "": it said nothing
  bool no_password = false;  // the password command failed, so the server was not contacted
};

struct PostgresConnected {
  PostgresConnection connection;
  address::Pairs keywords;  // with which this very server is reached again
};
std::expected<PostgresConnected, NotConnected> connect_postgres(const PostgresAddress& address,
                                                                const std::stop_token& quit);

// As the Error of a caller: DATABASE_UNREACHABLE, with retry_after where the server may be there in a moment, or
// DATABASE_REFUSED.
Error to_error(const PostgresAddress& address, const NotConnected& why);

// What a server says in libpq's verbose form, "FATAL:  28P01: ...", with the lines that say where in its source taken
// out: the words, and the last of the states.
NotConnected read_verbose(std::string_view said);

// What libpq wraps over several lines, as one: it goes into lines of logs and of the status.
std::string one_line(std::string_view words);

}  // namespace syzygy::migration
