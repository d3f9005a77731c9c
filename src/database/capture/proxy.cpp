#include "capture/proxy.h"

#include <libpq-fe.h>
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "base/owned_fd.h"

namespace syzygy::capture {
namespace {

// What a server reports at login. libpq cannot list them.
constexpr std::array kReportedSettings = {"application_name",
                                          "client_encoding",
                                          "DateStyle",
                                          "default_transaction_read_only",
                                          "in_hot_standby",
                                          "integer_datetimes",
                                          "IntervalStyle",
                                          "is_superuser",
                                          "search_path",
                                          "server_encoding",
                                          "server_version",
                                          "session_authorization",
                                          "standard_conforming_strings",
                                          "TimeZone"};

pollfd interest_in(int socket, bool reads, bool writes) {
  return {socket, static_cast<short>((reads ? POLLIN : 0) | (writes ? POLLOUT : 0)), 0};
}

bool is_readable(const pollfd& polled) { return (polled.revents & (POLLIN | POLLHUP | POLLERR)) != 0; }

}  // namespace

struct Proxy::Client {
  Client(std::unique_ptr<OwnedFd> accepted, Proxy& proxy)
      : socket(std::move(accepted)), conversation(proxy.login_, proxy.transcript_, proxy.filter_) {}
  ~Client() {
    conversation.end();
    // libpq must not write into a partial message.
    if (const int to_server = server_socket(); to_server >= 0) ::shutdown(to_server, SHUT_RDWR);
  }
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  [[nodiscard]] int server_socket() const { return server == nullptr ? -1 : PQsocket(server.get()); }

  std::unique_ptr<OwnedFd> socket;
  Conversation conversation;
  db::PostgresConnection server;
};

Proxy::Proxy(LoopbackPort port, db::PostgresAddress server, Login login, Transcript& transcript, RowCountFilter filter)
    : port_(std::move(port)),
      server_(std::move(server)),
      login_(std::move(login)),
      transcript_(transcript),
      filter_(std::move(filter)) {}

Proxy::~Proxy() = default;

Result<std::unique_ptr<Proxy>> Proxy::open(db::PostgresAddress server, Login login, Transcript& transcript,
                                           RowCountFilter filter) {
  for (const std::string keyword : {"sslmode", "gssencmode"}) {
    const auto given = std::ranges::find(server.keywords, keyword, &address::Pairs::value_type::first);
    if (given == server.keywords.end()) {
      server.keywords.emplace_back(keyword, "disable");
    } else if (given->second == "prefer" || given->second == "allow") {
      given->second = "disable";
    } else if (given->second != "disable") {
      return failure(ErrorCode::kFailedPrecondition, "SCRATCH_UNSUITABLE",
                     "capture cannot relay an encrypted connection; remove " + keyword + " from --scratch");
    }
  }
  auto port = SYZYGY_TRY(LoopbackPort::open());
  return std::unique_ptr<Proxy>(
      new Proxy(std::move(port), std::move(server), std::move(login), transcript, std::move(filter)));
}

void Proxy::serve(Duration wait, const std::stop_token& quit) {
  std::vector<pollfd> polled{interest_in(port_.listener->get(), clients_.size() < kProxyConnectionsMax, false)};
  for (Client& client : clients_) {
    const std::size_t to_client = client.conversation.to_client().size();
    const std::size_t to_server = client.conversation.to_server().size();
    // Before its login, a client's own messages cause the replies.
    const std::size_t caused = client.server == nullptr ? to_client : to_server;
    polled.push_back(interest_in(client.socket->get(), caused < kProxyUnsentBytesMax, to_client > 0));
    polled.push_back(interest_in(client.server_socket(), to_client < kProxyUnsentBytesMax, to_server > 0));
  }
  if (::poll(polled.data(), polled.size(), static_cast<int>(wait.count())) <= 0) return;

  auto events = polled.begin() + 1;
  for (Client& client : clients_) {
    Conversation& conversation = client.conversation;
    if (is_readable(*events++)) {
      const auto bytes = receive_available(client.socket->get());
      bytes ? conversation.from_client(*bytes) : conversation.end();
    }
    if (const pollfd& server = *events++; is_readable(server)) {
      const auto bytes = receive_available(server.fd);
      bytes ? conversation.from_server(*bytes) : conversation.end();
    }
    if (conversation.state() == Conversation::State::kNeedsServer) connect_server(client, quit);
    if (const int server = client.server_socket();
        server >= 0 && conversation.state() == Conversation::State::kRelaying) {
      send_available(server, conversation.to_server());
    }
    send_available(client.socket->get(), conversation.to_client());
  }
  clients_.remove_if([](const Client& client) { return client.conversation.state() == Conversation::State::kEnded; });

  if (auto accepted = is_readable(polled.front()) ? port_.accept() : nullptr)
    clients_.emplace_back(std::move(accepted), *this);
}

void Proxy::connect_server(Client& client, const std::stop_token& quit) {
  db::PostgresAddress address = server_;
  address.options +=
      " " + address::as_options(server_.settings) + " " + address::as_options(client.conversation.settings());
  auto connected = db::connect_postgres(address, quit);
  if (!connected)
    return client.conversation.refuse("could not be connected to the server: " + connected.error().message);
  client.server = std::move(connected->connection);
  NamedValues status;
  for (const char* name : kReportedSettings) {
    if (const char* value = PQparameterStatus(client.server.get(), name)) status.emplace_back(name, value);
  }
  client.conversation.connected(status);
}

}  // namespace syzygy::capture
