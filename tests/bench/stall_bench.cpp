// An application at work on the tables orders and customers, which knows nothing of migrations.
//
//   stall_bench URL QUERIES_A_SECOND REPORT_MS [ROWS]
//
// Queries fall due at a fixed pace, whether those before them were answered or not: what one waits is counted from when
// it was due. One in four changes a row. REPORT_MS above 0: a transaction that has read both tables stays open for so
// long. Prints "ready" when all of this is under way; when its input ends, it takes no new queries, waits for those
// that are due, and prints one line of JSON, in nanoseconds: what each waited, and when the report was over.
#include <libpq-fe.h>

#include <fmt/ranges.h>
#include <algorithm>
#include <atomic>
#include <cstdlib>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "tests/bench/processes.h"

namespace syzygy::bench {
namespace {

constexpr int kConnections = 24;
constexpr std::int64_t kRows = 1'000'000;  // of orders, by id, unless ROWS is given

using Connection = std::unique_ptr<PGconn, void (*)(PGconn*)>;

void ask(const Connection& connection, const std::string& sql) {
  const std::unique_ptr<PGresult, void (*)(PGresult*)> result(PQexec(connection.get(), sql.c_str()), PQclear);
  const ExecStatusType status = PQresultStatus(result.get());
  if (status != PGRES_TUPLES_OK && status != PGRES_COMMAND_OK) {
    give_up("{}: {}", sql, PQerrorMessage(connection.get()));
  }
}

Connection connect(const char* url) {
  Connection connection(PQconnectdb(url), PQfinish);
  if (PQstatus(connection.get()) != CONNECTION_OK) give_up("{}", PQerrorMessage(connection.get()));
  ask(connection, "set synchronous_commit = off");  // locks are measured here, not the disk
  return connection;
}

int stall(const char* url, std::int64_t rate, std::int64_t report_ms, std::int64_t rows) {
  std::atomic<std::int64_t> next{0};
  std::atomic<bool> over{false};
  std::mutex mutex;
  std::vector<std::int64_t> waits;
  std::vector<Connection> connections;
  for (int i = 0; i < kConnections; ++i) {
    connections.push_back(connect(url));
    // Each has asked once: what a session reads of the catalogue at first is not what is measured.
    ask(connections.back(), "select customer_id from orders where id = 1");
    ask(connections.back(), "update orders set amount = amount where id = 1");
  }
  std::int64_t report_ended = 0;
  std::thread report;
  if (report_ms > 0) {
    const auto held = std::make_shared<Connection>(connect(url));
    ask(*held, "begin");
    ask(*held, "select count(*) from orders join customers on customers.id = orders.customer_id where orders.id < 10");
    report = std::thread([held, report_ms, &report_ended] {
      pause_ns(report_ms * 1'000'000);
      ask(*held, "commit");
      report_ended = now_ns();
    });
  }
  const std::int64_t began = now_ns();
  std::vector<std::thread> threads;
  threads.reserve(connections.size());
  for (const Connection& connection : connections) {
    threads.emplace_back([&] {
      std::vector<std::int64_t> mine;
      for (;;) {
        const std::int64_t number = next++;
        const std::int64_t due = began + number * 1'000'000'000 / rate;
        if (const std::int64_t early = due - now_ns(); early > 0) pause_ns(early);
        if (over) break;
        const std::string row = std::to_string(number * 7'919 % rows + 1);
        ask(connection, number % 4 == 3 ? "update orders set amount = amount + 1 where id = " + row
                                        : "select customer_id, amount from orders where id = " + row);
        mine.push_back(now_ns() - due);
      }
      const std::lock_guard lock(mutex);
      waits.insert(waits.end(), mine.begin(), mine.end());
    });
  }
  fmt::print("ready\n");
  std::fflush(stdout);
  while (std::getchar() != EOF) {
  }
  over = true;
  for (std::thread& thread : threads) thread.join();
  if (report.joinable()) report.join();
  fmt::print("{{\"waits\": [{}], \"report_ended\": {}}}\n", fmt::join(waits, ","), report_ended);
  return 0;
}

}  // namespace
}  // namespace syzygy::bench

int main(int argc, char** argv) {
  if (argc != 4 && argc != 5) syzygy::bench::give_up("usage: stall_bench URL QUERIES_A_SECOND REPORT_MS [ROWS]");
  const std::int64_t rows = argc == 5 ? std::atol(argv[4]) : syzygy::bench::kRows;
  return syzygy::bench::stall(argv[1], std::atol(argv[2]), std::atol(argv[3]), rows);
}
