#include "store/postgres_session.h"

#include <fcntl.h>
#include <libpq-fe.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <charconv>
#include <cstdlib>
#include <exception>
#include <pqxx/pqxx>
#include <set>
#include <string_view>
#include <utility>

#include "address/postgres.h"
#include "address/secret_files.h"
#include "base/name.h"
#include "base/reasons.h"
#include "store/store.h"

namespace syzygy::store::pg {
namespace {

constexpr std::chrono::seconds kTimeoutMax{3'600};
constexpr std::size_t kSchemaBytesMax = 48;
constexpr std::size_t kNameBytesKept = 63;  // libpq warns on stderr about a longer application_name

std::unexpected<Error> bad(std::string message) {
  return failure(ErrorCode::kInvalidArgument, reasons::kStoreAddressInvalid, std::move(message));
}

// A name that needs no quotes anywhere.
bool is_plain_name(std::string_view name) {
  const auto plain = [](char c) { return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '_'; };
  return !name.empty() && name.size() <= kSchemaBytesMax && std::ranges::all_of(name, plain) &&
         !(name[0] >= '0' && name[0] <= '9');
}

// Reads the store's own parameters, schema and timeout.
Result<void> take_own_parameters(const address::Pairs& own, Address& address) {
  for (const auto& [name, value] : own) {
    if (name == "schema") {
      address.schema = value;
      address.schema_given = true;
      if (!is_plain_name(address.schema))
        return bad("The schema in --store must consist of lower-case letters, digits and underscores, have at most " +
                   std::to_string(kSchemaBytesMax) + " bytes, and not begin with a digit, as in ?schema=syzygy.");
      if (address.schema.starts_with("pg_"))
        return bad("The schema in --store must not begin with pg_, which PostgreSQL reserves.");
    } else {
      int seconds = 0;
      const auto [last, error] = std::from_chars(value.data(), value.data() + value.size(), seconds);
      if (error != std::errc{} || last != value.data() + value.size() || seconds < 1 || seconds > kTimeoutMax.count())
        return bad("The timeout in --store must be a number of seconds from 1 to 3600, as in ?timeout=5.");
      address.timeout = std::chrono::seconds(seconds);
    }
  }
  return {};
}

// Reduces a message to one line without secrets.
std::string tidy(std::string_view said, const std::vector<std::string>& secrets) {
  std::string message = address::without(std::string(said), secrets);
  // Drop CONTEXT and the statement that follows it.
  if (const auto context = message.find("\nCONTEXT:"); context != std::string::npos) message.resize(context);
  std::ranges::replace(message, '\n', ' ');
  while (!message.empty() && (message.back() == ' ' || message.back() == '.')) message.pop_back();
  return escape_controls(std::string_view(message).substr(0, 600));
}

// libpqxx 6 keeps the SQLSTATE of most errors, but reports these only by exception type.
std::string state_of(const pqxx::sql_error& error) {
  if (!error.sqlstate().empty()) return error.sqlstate();
  if (dynamic_cast<const pqxx::disk_full*>(&error) != nullptr) return "53100";
  if (dynamic_cast<const pqxx::out_of_memory*>(&error) != nullptr) return "53200";
  if (dynamic_cast<const pqxx::insufficient_privilege*>(&error) != nullptr) return "42501";
  if (dynamic_cast<const pqxx::undefined_table*>(&error) != nullptr) return "42P01";
  if (dynamic_cast<const pqxx::undefined_function*>(&error) != nullptr) return "42883";
  return "";
}

bool ends_the_session(std::string_view state) { return state.starts_with("08") || state.starts_with("57P"); }

void never_reconnect([[maybe_unused]] pqxx::connection& connection) {
#if PQXX_VERSION_MAJOR < 7
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"
  connection.inhibit_reactivation(true);
#pragma GCC diagnostic pop
#endif
}

// `call(parameters...)` with the blob, if any, before the texts.
template <class Call>
pqxx::result with_parameters(const std::vector<std::string>& texts, const std::string* blob, Call call) {
#if PQXX_VERSION_MAJOR < 7
  const auto list = pqxx::prepare::make_dynamic_params(texts);
  return blob == nullptr ? call(list) : call(pqxx::binarystring(*blob), list);
#else
  pqxx::params list;
  if (blob != nullptr) list.append(pqxx::binary_cast(*blob));
  for (const std::string& text : texts) list.append(text);
  return call(list);
#endif
}

Rows rows_of(const pqxx::result& result) {
  Rows rows;
  rows.reserve(static_cast<std::size_t>(result.size()));
  for (const auto& line : result) {
    Row row;
    row.reserve(static_cast<std::size_t>(line.size()));
    for (const auto& field : line) row.emplace_back(field.is_null() ? "" : std::string(field.c_str(), field.size()));
    rows.push_back(std::move(row));
  }
  return rows;
}

class Silence final : public pqxx::errorhandler {
 public:
  using pqxx::errorhandler::errorhandler;
  bool operator()(const char[]) noexcept override { return false; }
};

class Listener final : public pqxx::notification_receiver {
 public:
  Listener(pqxx::connection& connection, const std::string& channel, std::function<void(const std::string&)> hear)
      : pqxx::notification_receiver(connection, channel), hear_(std::move(hear)) {}
  void operator()(const std::string& payload, int) override { hear_(payload); }

 private:
  const std::function<void(const std::string&)> hear_;
};

}  // namespace

Result<Address> read_address(std::string_view url) {
  if (address::kind_of(url) != address::Kind::kPostgres) return bad("The store's URL must begin with postgresql://.");
  auto read = SYZYGY_TRY(address::read_postgres(url, {.flag = "--store",
                                                      .reason = reasons::kStoreAddressInvalid,
                                                      .own = {"schema", "timeout"},
                                                      .schema_is = "schema=NAME"}));
  Address address;
  SYZYGY_TRY(take_own_parameters(read.own, address));
  address.secrets = std::move(read.secrets);
  address.place = "postgresql://" + ascii_excerpt(read.host, 300) +
                  (read.port.empty() ? "" : ":" + ascii_excerpt(read.port, 100)) + "/" +
                  ascii_excerpt(read.database, 100) + "?schema=" + address.schema;
  const std::pair<const char*, std::string> unless_given[] = {
      {"connect_timeout", std::to_string(std::max<std::int64_t>(2, address.timeout.count()))},
      // Of several hosts, choose the writable one, also after a failover.
      {"target_session_attrs", "read-write"},
      {"keepalives_idle", "10"},
      {"keepalives_interval", "5"},
      {"keepalives_count", "4"},
      {"tcp_user_timeout", "30000"},
  };
  for (const auto& [keyword, value] : unless_given) {
    if (!read.has(keyword)) read.keywords.emplace_back(keyword, value);
  }
  if (!read.settings.empty()) {
    const auto given = std::ranges::find(read.keywords, "options", &address::Pairs::value_type::first);
    const std::string before = given == read.keywords.end() ? "" : given->second + " ";
    read.keywords.emplace_back("options", before + address::as_options(read.settings));
  }
  address.handle = mint_commit();
  address.keywords = std::move(read.keywords);
  address.keywords.emplace_back("client_encoding", "UTF8");
  return address;
}

void Address::use_schema(const std::string& other) {
  schema = other;
  place = place.substr(0, place.rfind('=') + 1) + schema;
}

std::string name_prefix(const std::string& schema) { return "syzygyd " + schema + " "; }
std::string Address::name() const { return (name_prefix(schema) + handle).substr(0, kNameBytesKept); }

// ---- Deadlines ----

Deadlines::Deadlines() : thread_([this] { run(); }) {}

Deadlines::~Deadlines() {
  {
    const std::lock_guard lock(mutex_);
    stop_ = true;
  }
  woken_.notify_all();
  thread_.join();
}

void Deadlines::run() {
  std::unique_lock lock(mutex_);
  while (!stop_) {
    const auto due = std::ranges::find_if(sockets_, [](const auto& entry) { return !entry.second.cut; });
    if (due == sockets_.end()) {
      looks_at_ = Steady::max();
      woken_.wait(lock);
    } else if (due->first > std::chrono::steady_clock::now()) {
      looks_at_ = due->first;
      woken_.wait_until(lock, looks_at_);
    } else {
      ::shutdown(due->second.socket, SHUT_RDWR);
      due->second.cut = true;
    }
  }
}

Deadlines::Watch::Watch(Deadlines& deadlines, int socket, Steady when) : deadlines_(deadlines) {
  const std::lock_guard lock(deadlines_.mutex_);
  at_ = deadlines_.sockets_.emplace(when, Socket{socket});
  // Usually the thread is already due to wake up in time, for the deadline of a finished statement.
  if (when < deadlines_.looks_at_) deadlines_.woken_.notify_all();
}

Deadlines::Watch::~Watch() {
  const std::lock_guard lock(deadlines_.mutex_);
  deadlines_.sockets_.erase(at_);
}

// ---- Session ----

struct Session::Inside {
  const Address& address;
  Deadlines& deadlines;
  std::unique_ptr<pqxx::connection> connection;
  std::unique_ptr<Silence> silence;  // destroyed before the connection, as is the listener
  std::unique_ptr<Listener> listener;
  int socket = -1;  // a duplicate: libpq closes its own whenever it likes
  std::set<std::string> prepared;
  bool pooled = false;
  bool lost = false;

  Inside(const Address& a, Deadlines& d) : address(a), deadlines(d) {}
  ~Inside() {
    listener.reset();
    silence.reset();
    connection.reset();
    if (socket >= 0) ::close(socket);
  }
  Inside(const Inside&) = delete;
  Inside& operator=(const Inside&) = delete;

  Failure lose(std::string_view said) {
    lost = true;
    std::string message = tidy(said, address.secrets);
    return {Failure::Kind::kLost, "", message.empty() ? "the connection was lost" : std::move(message), false};
  }

  // Runs `call` under a deadline and converts its exceptions to a Failure.
  template <class Call>
  auto guarded(std::chrono::milliseconds timeout, Call call) -> Answer<decltype(call())> {
    if (lost) return std::unexpected(lose("the connection was already lost"));
    const Steady until = std::chrono::steady_clock::now() + timeout;
    const auto too_late = [&](std::string_view said) {
      if (std::chrono::steady_clock::now() < until) return lose(said);
      Failure late = lose("no response within " + std::to_string(timeout.count()) + " ms");
      late.late = true;
      return late;
    };
    const Deadlines::Watch watch(deadlines, socket, until);
    try {
      return call();
    } catch (const pqxx::serialization_failure& error) {
      return std::unexpected(Failure{Failure::Kind::kRefused, "40001", tidy(error.what(), address.secrets), false});
    } catch (const pqxx::deadlock_detected& error) {
      return std::unexpected(Failure{Failure::Kind::kRefused, "40P01", tidy(error.what(), address.secrets), false});
    } catch (const pqxx::sql_error& error) {
      std::string state = state_of(error);
      if (!connection->is_open() || ends_the_session(state)) return std::unexpected(too_late(error.what()));
      return std::unexpected(
          Failure{Failure::Kind::kRefused, std::move(state), tidy(error.what(), address.secrets), false});
    } catch (const std::exception& error) {
      // Any other exception concerns the connection or libpqxx's view of it, so discard the connection.
      return std::unexpected(too_late(error.what()));
    }
  }
};

Session::Session(std::unique_ptr<Inside> inside) : inside_(std::move(inside)) {}
Session::~Session() = default;

bool Session::pooled() const { return inside_->pooled; }
int Session::server_version() const { return inside_->connection->server_version(); }

Answer<std::unique_ptr<Session>> Session::open(const Address& address, Deadlines& deadlines) {
  auto inside = std::make_unique<Inside>(address, deadlines);
  const address::SecretFiles files(address.keywords);
  try {
    inside->connection =
        std::make_unique<pqxx::connection>(address::conninfo(address.keywords) + address::conninfo(files.overrides()) +
                                           "application_name='" + address.name() + "'");
    never_reconnect(*inside->connection);
    inside->silence = std::make_unique<Silence>(*inside->connection);
  } catch (const std::exception& error) {
    const std::string said = files.with_original_names(error.what());
    return std::unexpected(Failure{Failure::Kind::kLost, "", tidy(said, address.secrets), false});
  }
  inside->socket = ::fcntl(inside->connection->sock(), F_DUPFD_CLOEXEC, 0);
  if (inside->socket < 0) return std::unexpected(inside->lose("out of file descriptors"));
  std::unique_ptr<Session> session(new Session(std::move(inside)));
  const auto backend = SYZYGY_TRY(session->run({"", "select pg_catalog.pg_backend_pid()"}, {}));
  session->inside_->pooled = std::atoi(backend[0][0].c_str()) != session->inside_->connection->backendpid();
  return session;
}

Answer<Rows> Session::run(const Statement& statement, const std::vector<std::string>& texts, const std::string* blob) {
  return inside_->guarded(inside_->address.timeout, [&] {
    pqxx::connection& connection = *inside_->connection;
    // Through a pooler, a prepared statement would remain on a server connection that other clients use.
    const bool prepares = !statement.name.empty() && !inside_->pooled;
    if (prepares && !inside_->prepared.contains(statement.name)) {
      connection.prepare(statement.name, statement.sql);
      inside_->prepared.insert(statement.name);
    }
    pqxx::nontransaction session(connection);
    return rows_of(with_parameters(texts, blob, [&](const auto&... parameters) {
      return prepares ? session.exec_prepared(statement.name, parameters...)
                      : session.exec_params(statement.sql, parameters...);
    }));
  });
}

Answer<Rows> Session::script(const std::string& sql, std::chrono::seconds timeout) {
  return inside_->guarded(timeout, [&] {
    pqxx::nontransaction session(*inside_->connection);
    return rows_of(session.exec(sql));
  });
}

Answer<void> Session::listen(const std::string& channel, std::function<void(const std::string&)> hear) {
  const auto heard = inside_->guarded(inside_->address.timeout, [&] {
    inside_->listener = std::make_unique<Listener>(*inside_->connection, channel, std::move(hear));
    return true;
  });
  if (!heard) return std::unexpected(heard.error());
  return {};
}

Answer<void> Session::wait(int interrupt, std::chrono::milliseconds at_most) {
  if (inside_->lost) return std::unexpected(inside_->lose("the connection was already lost"));
  pollfd both[] = {{inside_->socket, POLLIN, 0}, {interrupt, POLLIN, 0}};
  if (::poll(both, 2, static_cast<int>(at_most.count())) < 0 && errno != EINTR)
    return std::unexpected(inside_->lose("poll failed"));
  if (both[1].revents != 0) return {};
  const auto heard =
      SYZYGY_TRY(inside_->guarded(inside_->address.timeout, [&] { return inside_->connection->get_notifs(); }));
  if (heard > 0) return {};
  // libpqxx also reports no notifications on a dead connection.
  SYZYGY_TRY(run({"", "select 1"}, {}));
  return {};
}

bool Session::quiet() const {
  if (inside_->lost) return false;
  pollfd socket = {inside_->socket, POLLIN, 0};
  return ::poll(&socket, 1, 0) == 0;
}

}  // namespace syzygy::store::pg
