#include "db/postgres/read_ahead.h"

#include "db/postgres/message.h"

namespace syzygy::db {

Sql<std::vector<Rows>> ReadAhead::answer(const std::vector<Query>& queries, const Send& send) {
  const bool is_first = !std::exchange(has_begun_, true);
  if (!is_first) follow_ups_.insert(follow_ups_.end(), queries.begin(), queries.end());
  if (!expected_) return send(queries);
  return is_first ? send_with_expected(queries, send) : look_up(queries);
}

Sql<std::vector<Rows>> ReadAhead::send_with_expected(std::vector<Query> queries, const Send& send) {
  const std::size_t asked = queries.size();
  queries.insert(queries.end(), expected_->begin(), expected_->end());
  queries.push_back({"commit"});
  auto all = send(queries);
  has_missed_ = !all;  // an expected query may read a table that has been dropped since
  if (!all) return all;
  for (std::size_t i = asked; i + 1 < queries.size(); ++i) answers_[with_literals(queries[i])] = std::move((*all)[i]);
  all->resize(asked);
  return all;
}

Sql<std::vector<Rows>> ReadAhead::look_up(const std::vector<Query>& queries) {
  std::vector<Rows> all;
  for (const Query& query : queries) {
    const auto found = answers_.find(with_literals(query));
    if (found == answers_.end()) {
      has_missed_ = true;
      return std::unexpected(SqlError{SqlError::Kind::kRefused, "the query was not read ahead", "", 0});
    }
    all.push_back(found->second);
  }
  return all;
}

}  // namespace syzygy::db
