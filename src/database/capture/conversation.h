// conversation.h - one connection through the proxy, as a state machine over PostgreSQL's wire protocol.
//
// It answers the login itself, and then relays every message while it records the statements and their outcomes. After
// each Parse it asks the server for the parameter types, and keeps the answer from the client. Does no I/O, and accepts
// any bytes from either side. What it cannot follow ends the connection, and sets Transcript::refusal.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "capture/transcript.h"

namespace syzygy::capture {

inline constexpr std::size_t kLoginMessageBytesMax = 10'000;  // PostgreSQL's own limit
inline constexpr std::size_t kMessageBytesMax = std::size_t{64} << 20;
inline constexpr std::size_t kUnansweredMax = 100'000;  // messages of a pipeline

using NamedValues = std::vector<std::pair<std::string, std::string>>;

struct Login {
  std::string database;
  std::string password;
};

// Returns the row count that the client is to see for a finished statement, given the real one.
using RowCountFilter = std::function<std::uint64_t(const Sent& statement, std::uint64_t count)>;

class Conversation {
 public:
  enum class State : std::uint8_t {
    kStartup,
    kPassword,
    kNeedsServer,  // call connected() or refuse()
    kRelaying,
    kEnded,  // send what is left, then close both sides
  };

  // The arguments must outlive it. `filter` may be empty.
  Conversation(const Login& login, Transcript& transcript, const RowCountFilter& filter)
      : login_(login), transcript_(transcript), filter_(filter) {}

  void from_client(std::string_view bytes);
  void from_server(std::string_view bytes);
  // `status` is what the server has reported at its login. REQUIRES: kNeedsServer.
  void connected(const NamedValues& status);
  // `why` is for Transcript::refusal.
  void refuse(const std::string& why);
  // Either side has closed the connection, which rolls back its transaction.
  void end();

  [[nodiscard]] State state() const { return state_; }
  // That the client has asked for at its login.
  [[nodiscard]] const NamedValues& settings() const { return settings_; }
  // The caller removes what it has sent.
  std::string& to_client() { return to_client_; }
  std::string& to_server() { return to_server_; }

 private:
  struct Prepared {
    std::string sql;
    std::vector<std::uint32_t> declared = {};
    std::vector<std::uint32_t> types = {};
    bool returns_rows = false;
  };
  struct Portal {
    std::shared_ptr<Prepared> prepared;
    std::vector<Parameter> parameters = {};
    bool recorded = false;
  };
  // A message that the server has yet to answer.
  struct Unanswered {
    enum class Kind : std::uint8_t { kAcknowledged, kDescribe, kOwnDescribe, kExecute, kQuery, kSync };
    Kind kind = Kind::kSync;
    std::shared_ptr<Portal> portal = nullptr;
    std::deque<std::string> statements = {};  // of a kQuery: those that have not finished
    bool returns_rows = false;                // the first of them
  };

  void read_client();
  void on_startup(std::string_view body);
  void on_password(char type, std::string_view body);
  void on_request(char type, std::string_view body);
  void on_parse(std::string_view body);
  void on_bind(std::string_view body);
  void on_query(std::string_view body);
  void expect(Unanswered message);

  void on_reply(char type, std::string_view body);
  bool on_description(char type, std::string_view body);  // false: the client has not asked for it
  std::optional<Sent> take_statement();
  std::string on_complete(std::string_view tag);  // returns the tag for the client
  void on_error();
  void on_ready(std::string_view body);

  bool record(Sent statement);
  void follow_savepoint(std::string_view tag, std::string_view sql);
  void roll_back_to(std::size_t kept);
  void begin_transaction();
  void reject(std::string_view state, const std::string& message);

  const Login& login_;
  Transcript& transcript_;
  const RowCountFilter& filter_;
  State state_ = State::kStartup;
  std::string from_client_;
  std::string from_server_;
  std::string to_client_;
  std::string to_server_;
  std::string database_;
  NamedValues settings_;
  std::size_t connection_ = 0;

  std::map<std::string, std::shared_ptr<Prepared>> prepared_;
  std::map<std::string, std::shared_ptr<Portal>> portals_;
  std::deque<Unanswered> unanswered_;
  bool skipping_ = false;  // after an error, the server discards messages until a Sync

  std::size_t transaction_ = 0;
  bool transaction_failed_ = false;
  std::vector<std::size_t> uncommitted_;                         // positions in the transcript
  std::vector<std::pair<std::string, std::size_t>> savepoints_;  // each with the size of uncommitted_
};

}  // namespace syzygy::capture
