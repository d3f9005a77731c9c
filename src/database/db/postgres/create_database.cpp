#include "db/postgres/create_database.h"

#include <libpq-fe.h>

#include <algorithm>
#include <memory>
#include <string_view>
#include <utility>

#include "db/postgres/connect.h"
#include "db/quote.h"

namespace syzygy::db {
namespace {

std::unexpected<Error> not_created(std::string why) {
  return failure(ErrorCode::kPermissionDenied, "DATABASE_REFUSED", std::move(why));
}

Result<void> run_create_database(PGconn* connection, const std::string& name) {
  const std::string statement = "CREATE DATABASE " + quoted_identifier(name);
  const std::unique_ptr<PGresult, decltype(&PQclear)> result(PQexec(connection, statement.c_str()), &PQclear);
  if (PQresultStatus(result.get()) == PGRES_COMMAND_OK) return {};
  const char* state = PQresultErrorField(result.get(), PG_DIAG_SQLSTATE);
  if (state != nullptr && (std::string_view(state) == "42P04" || std::string_view(state) == "23505")) return {};
  const char* message = PQresultErrorField(result.get(), PG_DIAG_MESSAGE_PRIMARY);
  return not_created(one_line(message != nullptr ? message : "the connection was lost"));
}

}  // namespace

Result<void> create_postgres_database(const std::string& url, const TargetOptions& options) {
  auto address = SYZYGY_TRY(read_postgres_url(url, options.connect_timeout));
  address.password_command = options.password_command;
  const auto database = std::ranges::find_if(address.keywords, [](const auto& one) { return one.first == "dbname"; });
  if (database == address.keywords.end()) return not_created("the URL names no database");
  const std::string name = database->second;
  std::string why;
  for (const char* maintenance : {"postgres", "template1"}) {  // as createdb does
    database->second = maintenance;
    const auto connected = connect_postgres(address, options.quit);
    if (connected) return run_create_database(connected->connection.get(), name);
    if (why.empty()) why = connected.error().message;
  }
  return not_created(why);
}

}  // namespace syzygy::db
