// read_ahead.h - answers the queries of one run of Connection::read_ahead()'s body. It does no I/O of its own.
//
// Without expected queries it passes each call on. With them, the first call takes them along and ends the transaction,
// and the later calls get those answers. Either way, all answers come from one snapshot.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "db/connection.h"

namespace syzygy::db {

class ReadAhead {
 public:
  using Send = std::function<Sql<std::vector<Rows>>(const std::vector<Query>&)>;

  explicit ReadAhead(FollowUps expected) : expected_(std::move(expected)) {}

  // `send` is as Connection::query_all().
  Sql<std::vector<Rows>> answer(const std::vector<Query>& queries, const Send& send);

  // Whether a query got no answer although the server might have had one. The body's result is then void.
  [[nodiscard]] bool has_missed() const { return has_missed_; }
  // The queries of all calls but the first.
  [[nodiscard]] const std::vector<Query>& follow_ups() const { return follow_ups_; }

 private:
  Sql<std::vector<Rows>> send_with_expected(std::vector<Query> queries, const Send& send);
  Sql<std::vector<Rows>> look_up(const std::vector<Query>& queries);

  const FollowUps expected_;
  std::map<std::string, Rows> answers_;  // to the expected queries, by their text with literals
  std::vector<Query> follow_ups_;
  bool has_begun_ = false;
  bool has_missed_ = false;
};

}  // namespace syzygy::db
