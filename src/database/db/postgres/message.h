// message.h - several statements as one message of PostgreSQL's simple query protocol. Pure.
//
// The server reads such a message completely before it runs any of it, which a pipeline of the extended protocol does
// not guarantee. It stops at the first error.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "db/connection.h"

namespace syzygy::db {

// The query with its parameters replaced by literals. A $1 inside quotes stays as it is.
std::string with_literals(const Query& query);

// Tells Syzygy's own statements from the application's in pg_stat_statements.
inline constexpr std::string_view kOwnMark = "/* syzygy */";

// A DO statement that runs the PL/pgSQL block.
std::string as_do_block(std::string_view block);

class PostgresMessage {
 public:
  struct Item {
    Origin origin;
    bool submitted = false;   // it is the migration's own text
    std::size_t offset = 0;   // in bytes
    bool is_reading = false;  // it only observes; see counting.h
  };
  struct Place {
    std::size_t item = 0;
    std::size_t line = 0;  // within the item, from 1
  };

  // Each call adds exactly one statement.
  void add(std::string_view sql, const Origin& origin);
  void add(const Submitted& statement);
  void add_reading(std::string_view sql);
  // Puts the statements before all others. REQUIRES: not empty.
  void prepend(const std::vector<std::string>& statements, const Origin& origin);

  [[nodiscard]] const std::vector<Item>& items() const { return items_; }
  [[nodiscard]] bool empty() const { return items_.empty(); }
  [[nodiscard]] std::size_t bytes() const { return body_.size(); }
  // Begins with a comment that quotes the migration, because pg_stat_activity shows only the first kilobyte.
  [[nodiscard]] std::string text() const { return summary_ + body_; }
  // `position` counts the characters of text() from 1, as the server does in an error. REQUIRES: not empty.
  [[nodiscard]] Place place_of(std::size_t position) const;

 private:
  std::string summary_;
  std::string body_;
  std::vector<Item> items_;
};

}  // namespace syzygy::db
