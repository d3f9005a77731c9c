// postgres_session.h - one connection to PostgreSQL, and the store's only use of libpqxx.
//
// libpqxx 6 reconnects silently and waits forever for a response. A Session does neither: once its connection is lost
// it stays lost, and Deadlines shuts down the socket of a statement that takes too long, so a hung server looks like a
// lost connection. No exception escapes, and no error contains the password. Use a session from one thread at a time.
#pragma once

#include <chrono>
#include <condition_variable>
#include <expected>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "base/result.h"

namespace syzygy::store::pg {

using Steady = std::chrono::steady_clock::time_point;

// A parsed store URL. Each read_address() call generates a new handle, and so counts as a separate user of the store.
struct Address {
  std::vector<std::pair<std::string, std::string>> keywords;  // for libpq; includes the password
  std::vector<std::string> secrets;
  std::string place;  // for display: "postgresql://db:5432/orders?schema=syzygy"
  std::string schema = "syzygy";
  bool schema_given = false;        // ?schema=NAME
  std::string handle;               // random; identifies this user of the schema, also in pg_stat_activity
  std::chrono::seconds timeout{5};  // for each statement and for connecting

  void use_schema(const std::string& other);
  // The sessions' application_name, by which the users of a store detect each other. It starts with name_prefix() and
  // is truncated to the server's limit.
  [[nodiscard]] std::string name() const;
};
std::string name_prefix(const std::string& schema);
// Errors: kInvalidArgument STORE_ADDRESS_INVALID.
Result<Address> read_address(std::string_view url);

// Shuts down the sockets of statements that exceed their deadline. Runs its own thread; sessions may share one
// instance.
class Deadlines {
 public:
  Deadlines();
  ~Deadlines();
  Deadlines(const Deadlines&) = delete;
  Deadlines& operator=(const Deadlines&) = delete;

  struct Socket {
    int socket = -1;
    bool cut = false;
  };
  // Shuts down `socket` at `when`, unless it is destroyed first. The socket must stay open while the Watch exists.
  class Watch {
   public:
    Watch(Deadlines& deadlines, int socket, Steady when);
    ~Watch();
    Watch(const Watch&) = delete;
    Watch& operator=(const Watch&) = delete;

   private:
    Deadlines& deadlines_;
    std::multimap<Steady, Socket>::iterator at_;
  };

 private:
  void run();

  std::mutex mutex_;
  std::condition_variable woken_;
  std::multimap<Steady, Socket> sockets_;
  Steady looks_at_ = Steady::max();  // when the thread next wakes up
  bool stop_ = false;
  std::thread thread_;
};

struct Failure {
  enum class Kind {
    kLost,     // no connection, or it was lost: the statement's outcome is unknown
    kRefused,  // the server returned an error; nothing was changed
  };
  Kind kind = Kind::kLost;
  std::string state;    // SQLSTATE, if known
  std::string message;  // the server's or libpq's message, on one line, without secrets
  bool late = false;    // lost because of a timeout
};
template <class T>
using Answer = std::expected<T, Failure>;

using Row = std::vector<std::string>;  // NULL reads as ""
using Rows = std::vector<Row>;

// A statement that a session prepares under `name`, unless the name is empty or the session is pooled.
struct Statement {
  std::string name;
  std::string sql;
};

class Session {
 public:
  static Answer<std::unique_ptr<Session>> open(const Address& address, Deadlines& deadlines);
  ~Session();
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  // One statement, autocommitted. `blob`, if any, is its first parameter, as bytea.
  Answer<Rows> run(const Statement& statement, const std::vector<std::string>& texts,
                   const std::string* blob = nullptr);
  // Several statements without parameters, as one transaction.
  Answer<Rows> script(const std::string& sql, std::chrono::seconds timeout);

  // Subscribes to `channel`. `hear` runs on the thread that calls wait().
  Answer<void> listen(const std::string& channel, std::function<void(const std::string& payload)> hear);
  // Waits until notifications arrive, `interrupt` becomes readable, or the time is up. If nothing arrived, checks that
  // the connection is alive.
  Answer<void> wait(int interrupt, std::chrono::milliseconds at_most);

  // Whether an idle session is reusable: false if the server has closed it or sent unsolicited data.
  [[nodiscard]] bool quiet() const;
  // Whether the connection goes through a pooler.
  [[nodiscard]] bool pooled() const;
  [[nodiscard]] int server_version() const;  // 150018

 private:
  struct Inside;
  explicit Session(std::unique_ptr<Inside> inside);
  std::unique_ptr<Inside> inside_;
};

}  // namespace syzygy::store::pg
