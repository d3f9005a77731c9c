#include "db/postgres/connect.h"

#include <libpq-fe.h>
#include <netdb.h>
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <chrono>
#include <cstdlib>
#include <optional>
#include <utility>

#include "address/secret_files.h"
#include "base/name.h"
#include "base/text.h"
#include "db/pacing.h"
#include "db/postgres/password_command.h"

namespace syzygy::db {
namespace {

constexpr Duration kConnectTurn{50};  // between two checks for a stop request
constexpr Duration kConnectRetryAfter{200};

using address::Pairs;

std::string* find(Pairs& pairs, std::string_view name) {
  const auto found = std::ranges::find(pairs, name, &Pairs::value_type::first);
  return found == pairs.end() ? nullptr : &found->second;
}

std::vector<std::string> listed(std::string_view text) {
  std::vector<std::string> parts;
  for (;;) {
    const std::size_t comma = std::min(text.find(','), text.size());
    parts.emplace_back(text.substr(0, comma));
    if (comma == text.size()) return parts;
    text.remove_prefix(comma + 1);
  }
}

// The numeric addresses of a name, or why it has none.
std::expected<std::vector<std::string>, std::string> resolve_host(const std::string& host) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (const int error = ::getaddrinfo(host.c_str(), nullptr, &hints, &found); error != 0) {
    return std::unexpected("could not resolve the host " + ascii_excerpt(host, 200) + " (" + ::gai_strerror(error) +
                           ")");
  }
  std::vector<std::string> numeric;
  for (const addrinfo* one = found; one != nullptr; one = one->ai_next) {
    char text[NI_MAXHOST];
    if (::getnameinfo(one->ai_addr, one->ai_addrlen, text, sizeof(text), nullptr, 0, NI_NUMERICHOST) == 0) {
      if (std::ranges::find(numeric, text) == numeric.end()) numeric.emplace_back(text);
    }
  }
  ::freeaddrinfo(found);
  return numeric;
}

// Splits "host=a,b port=1,2" by host. libpq does so too, but does not report when it is waiting for a silent one.
std::vector<Pairs> hosts_of(const Pairs& keywords) {
  Pairs all = keywords;
  const std::string* host = find(all, "host");
  const std::string* numeric = find(all, "hostaddr");
  const std::size_t count = listed(host != nullptr ? *host : numeric != nullptr ? *numeric : "").size();
  std::vector<Pairs> one_by_one;
  for (std::size_t i = 0; i < count; ++i) {
    Pairs one = keywords;
    for (const std::string_view name : {"host", "hostaddr", "port"}) {
      std::string* value = find(one, name);
      if (value == nullptr) continue;
      const std::vector<std::string> parts = listed(*value);
      if (parts.size() == count) *value = parts[i];  // a single port is that of all hosts
    }
    one_by_one.push_back(std::move(one));
  }
  return one_by_one;
}

std::expected<PostgresConnection, NotConnected> attempt(const std::string& conninfo, Duration timeout,
                                                        const std::stop_token& quit) {
  PostgresConnection connection(PQconnectStart(conninfo.c_str()));
  if (connection == nullptr) return std::unexpected(NotConnected{"out of memory", ""});
  PQsetErrorVerbosity(connection.get(), PQERRORS_VERBOSE);
  const Deadline deadline(timeout);
  PostgresPollingStatusType next = PGRES_POLLING_WRITING;
  while (PQstatus(connection.get()) != CONNECTION_BAD && next != PGRES_POLLING_FAILED) {
    if (next == PGRES_POLLING_OK) {
      PQsetErrorVerbosity(connection.get(), PQERRORS_DEFAULT);
      return connection;
    }
    if (quit.stop_requested()) return std::unexpected(NotConnected{"stopped while connecting", ""});
    if (timeout.count() > 0 && deadline.over()) {
      const auto seconds = std::chrono::ceil<std::chrono::seconds>(timeout).count();
      return std::unexpected(NotConnected{"no answer within " + std::to_string(seconds) + " s", ""});
    }
    pollfd one{PQsocket(connection.get()), static_cast<short>(next == PGRES_POLLING_WRITING ? POLLOUT : POLLIN), 0};
    if (::poll(&one, 1, static_cast<int>(kConnectTurn.count())) > 0) next = PQconnectPoll(connection.get());
  }
  return std::unexpected(read_verbose(PQerrorMessage(connection.get())));
}

// Sets the password of one host's keywords. Cloud tokens are valid for one host and user, so the command gets those.
std::expected<void, NotConnected> fetch_password(const std::string& command, Pairs& keywords,
                                                 const std::stop_token& quit) {
  Pairs variables;
  for (const auto& [keyword, variable] : {std::pair{"host", "PGHOST"}, std::pair{"port", "PGPORT"},
                                          std::pair{"user", "PGUSER"}, std::pair{"dbname", "PGDATABASE"}}) {
    const std::string* value = find(keywords, keyword);
    if (value != nullptr && !value->empty()) variables.emplace_back(variable, *value);
  }
  auto password = run_password_command(command, variables, quit);
  if (!password) return std::unexpected(NotConnected{"--password-command " + password.error(), "", true});
  std::erase_if(keywords, [](const auto& pair) { return pair.first == "password"; });
  keywords.emplace_back("password", std::move(*password));
  return {};
}

bool is_state(std::string_view text) {
  return text.size() == 5 && std::ranges::all_of(text, [](char c) {
           return std::isdigit(static_cast<unsigned char>(c)) != 0 || (c >= 'A' && c <= 'Z');
         });
}

// "LOCATION:  auth_failed, auth.c:326", in any language.
bool names_source(std::string_view line) {
  const std::size_t file = line.rfind(".c:");
  return file != std::string_view::npos && line.contains(":  ") && line.rfind(", ", file) != std::string_view::npos &&
         line.find_first_not_of("0123456789", file + 3) == std::string_view::npos;
}

// As a sentence that another can follow.
std::string sentence(std::string message) {
  if (!message.empty() && !std::string_view(".?!").contains(message.back())) message += '.';
  return message;
}

}  // namespace

void ClosePostgres::operator()(pg_conn* connection) const { PQfinish(connection); }

std::string one_line(std::string_view message) {
  std::string line;
  while (!message.empty()) {
    const std::string_view part = message.substr(0, message.find('\n'));
    message.remove_prefix(std::min(message.size(), part.size() + 1));
    const std::string_view text = trim(part, " \t\r");
    if (text.empty()) continue;
    const bool continues = text.front() >= 'a' && text.front() <= 'z';
    if (!line.empty()) line += continues || std::string_view(".?!:;,").contains(line.back()) ? " " : ". ";
    line += text;
  }
  return line;
}

NotConnected read_verbose(std::string_view verbose) {
  NotConnected read;
  std::string message;
  while (!verbose.empty()) {
    std::string line(verbose.substr(0, verbose.find('\n')));
    verbose.remove_prefix(std::min(verbose.size(), line.size() + 1));
    if (names_source(line)) continue;
    // The server sends a severity, two spaces and the SQLSTATE. libpq's own messages have one space.
    const std::size_t gap = line.find(":  ");
    if (gap != std::string::npos && is_state(std::string_view(line).substr(gap + 3, 5)) &&
        std::string_view(line).substr(gap + 8).starts_with(": ")) {
      read.state = line.substr(gap + 3, 5);
      line.replace(gap, 10, ": ");
    }
    message += line + "\n";
  }
  read.message = one_line(message);
  return read;
}

Result<PostgresAddress> read_postgres_url(const std::string& url, Duration connect_timeout, std::string_view flag) {
  auto read = SYZYGY_TRY(address::read_postgres(url, {.flag = flag, .reason = "DATABASE_URL_INVALID"}));
  PostgresAddress address;
  address.flag = flag;
  address.timeout = connect_timeout;
  if (const std::string* given = find(read.keywords, "connect_timeout"); given != nullptr) {
    address.timeout = std::chrono::seconds(std::max(0, std::atoi(given->c_str())));  // 0: for ever, as libpq has it
  }
  const std::string database = !read.database.empty() ? read.database
                               : !read.user.empty()   ? read.user
                                                      : "(the default database)";
  address.place = "PostgreSQL " + ascii_excerpt(database, 100) + " at " +
                  (read.host.empty() ? "the local socket" : ascii_excerpt(read.host, 200)) +
                  (read.port.empty() ? "" : ":" + ascii_excerpt(read.port));
  // Keepalives detect a vanished server within half a minute instead of two hours.
  const std::pair<const char*, const char*> unless_given[] = {
      {"application_name", "syzygy"}, {"keepalives_idle", "10"},     {"keepalives_interval", "5"},
      {"keepalives_count", "4"},      {"tcp_user_timeout", "30000"},
  };
  for (const auto& [keyword, value] : unless_given) {
    if (!read.has(keyword)) read.keywords.emplace_back(keyword, value);
  }
  // Copies the hosts from the environment, so that each is tried separately.
  if (!read.has("host") && !read.has("hostaddr") && !read.has("service") && !read.host.empty()) {
    read.keywords.emplace_back("host", read.host);
    if (!read.has("port") && !read.port.empty()) read.keywords.emplace_back("port", read.port);
  }
  std::erase_if(read.keywords, [](const auto& pair) { return pair.first == "client_encoding"; });
  read.keywords.emplace_back("client_encoding", "UTF8");  // migrations are UTF-8, whatever the environment says
  const char* environment = std::getenv("PGOPTIONS");
  const std::string* options = find(read.keywords, "options");
  address.options = options != nullptr ? *options : environment != nullptr ? environment : "";
  address.keywords = std::move(read.keywords);
  address.settings = std::move(read.settings);
  address.secrets = std::move(read.secrets);
  return address;
}

std::expected<PostgresConnected, NotConnected> connect_postgres(const PostgresAddress& address,
                                                                const std::stop_token& quit) {
  std::optional<NotConnected> first;  // the first error from a server, or else the first of any kind
  const address::SecretFiles files(address.keywords);
  for (const Pairs& host : hosts_of(address.keywords)) {
    Pairs one = host;
    if (!address.password_command.empty()) SYZYGY_TRY(fetch_password(address.password_command, one, quit));
    const std::string* name = find(one, "host");
    std::vector<std::string> numeric = {""};
    const bool by_name = name != nullptr && !name->empty() && !name->starts_with('/') && !name->starts_with('@') &&
                         find(one, "hostaddr") == nullptr;
    if (by_name) {
      auto found = resolve_host(*name);
      if (!found && !first) first = NotConnected{found.error(), ""};
      numeric = found ? std::move(*found) : std::vector<std::string>{};
    }
    for (const std::string& where : numeric) {
      std::string conninfo = address::conninfo(one);
      if (!where.empty()) conninfo += address::conninfo({{"hostaddr", where}});
      auto connection = attempt(conninfo + address::conninfo(files.overrides()), address.timeout, quit);
      if (connection) {
        if (!where.empty()) one.emplace_back("hostaddr", where);
        return PostgresConnected{std::move(*connection), std::move(one)};
      }
      NotConnected why = std::move(connection.error());
      why.message = address::without(files.with_original_names(std::move(why.message)), address.secrets);
      if (!first || (first->state.empty() && !why.state.empty())) first = std::move(why);
      if (quit.stop_requested()) return std::unexpected(std::move(*first));
    }
  }
  return std::unexpected(first.value_or(NotConnected{"the address names no host", ""}));
}

Error to_error(const PostgresAddress& address, const NotConnected& why) {
  // The server is starting, stopping or out of connections, so a retry may succeed.
  const bool soon = why.state.empty() || why.state.starts_with("57P") || why.state.starts_with("53");
  Error error;
  error.code = soon ? ErrorCode::kUnavailable : ErrorCode::kPermissionDenied;
  error.reason = soon ? "DATABASE_UNREACHABLE" : "DATABASE_REFUSED";
  error.message = address.place +
                  (why.state.empty() ? " cannot be reached: "
                   : soon            ? " is not ready: "
                                     : " rejected the connection: ") +
                  sentence(why.message);
  if (why.no_password) {
    error.message += " Run that command in a shell: it must print only the password, and exit 0.";
  } else if (why.state.starts_with("28") && !address.password_command.empty()) {
    error.message += " Check the user in " + address.flag + " and the output of --password-command.";
  } else if (why.state.starts_with("28")) {
    error.message += " Check the user and password in " + address.flag +
                     ". Special characters must be percent-encoded, such as %40 for @.";
  } else if (why.state == "3D000") {
    error.message += " Check the database name in " + address.flag + ", or create the database.";
  } else if (!soon || why.state.empty()) {
    error.message += " Check the URL in " + address.flag + ", and whether psql can connect to it.";
  }
  error.metadata = {{"database", address.place}};
  if (why.state == "3D000") error.metadata["missing"] = "true";
  // In a pipeline, a token service may recover. At a terminal, the user most likely has to log in to it.
  const bool needs_user = why.no_password && ::isatty(STDERR_FILENO) != 0;
  if (soon && !needs_user) error.retry_after = kConnectRetryAfter;
  return error;
}

void append_rows(const PGresult* result, Rows& rows) {
  for (int i = 0; i < PQntuples(result); ++i) {
    Row& row = rows.emplace_back();
    row.reserve(static_cast<std::size_t>(PQnfields(result)));
    for (int j = 0; j < PQnfields(result); ++j) {
      row.emplace_back(PQgetvalue(result, i, j), static_cast<std::size_t>(PQgetlength(result, i, j)));
    }
  }
}

}  // namespace syzygy::db
