// connect.h - parses a PostgreSQL URL and connects to it.
//
// Hosts, and the addresses of each name, are tried in order, each with the full timeout. A stop request is noticed
// promptly. Errors are classified by SQLSTATE, never by their text, which may be in any language.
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
#include "db/connection.h"

struct pg_conn;
struct pg_result;

namespace syzygy::db {

struct ClosePostgres {
  void operator()(pg_conn* connection) const;
};
using PostgresConnection = std::unique_ptr<pg_conn, ClosePostgres>;

struct PostgresAddress {
  address::Pairs keywords;           // libpq's, the password among them
  address::Pairs settings;           // session settings, applied after connecting
  std::string options;               // startup options: "-c statement_timeout=1h"
  std::vector<std::string> secrets;  // removed from every message
  std::string place;                 // "PostgreSQL orders at db:5432", for messages
  Duration timeout{10'000};          // for connecting to each server
  std::string password_command;      // see TargetOptions
  std::string flag = "--database";   // that gave the URL, for messages
};
Result<PostgresAddress> read_postgres_url(const std::string& url, Duration connect_timeout,
                                          std::string_view flag = "--database");

struct NotConnected {
  std::string message;       // libpq's or the server's, on one line, without secrets
  std::string state;         // the server's SQLSTATE; "" if it sent none
  bool no_password = false;  // the password command failed, so the server was not contacted
};

struct PostgresConnected {
  PostgresConnection connection;
  address::Pairs keywords;  // for reconnecting to this same server
};
std::expected<PostgresConnected, NotConnected> connect_postgres(const PostgresAddress& address,
                                                                const std::stop_token& quit);

// DATABASE_UNREACHABLE, with retry_after, if a retry may succeed; otherwise DATABASE_REFUSED.
Error to_error(const PostgresAddress& address, const NotConnected& why);

// Parses libpq's verbose form, "FATAL:  28P01: ...", into the message and the last SQLSTATE. Drops source locations.
NotConnected read_verbose(std::string_view verbose);

// Joins a multi-line libpq message, for logs and status lines.
std::string one_line(std::string_view message);

// NULL reads as "".
void append_rows(const pg_result* result, Rows& rows);

}  // namespace syzygy::db
