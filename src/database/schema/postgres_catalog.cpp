#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdlib>
#include <span>
#include <unordered_map>
#include <utility>

#include "base/join.h"
#include "db/quote.h"
#include "schema/catalog.h"
#include "schema/postgres_queries.h"
#include "schema/postgres_text.h"

namespace syzygy::schema {
namespace {

// Printing a view locks its tables until the transaction ends, and a server has room for a few thousand locks.
constexpr std::size_t kViewsPerQueryMax = 100;

class PostgresCatalog {
 public:
  PostgresCatalog(const ReadRows& read, Duration lock_timeout, const std::string& only_schema)
      : read_(read),
        settings_(fmt::format("{} union all select pg_catalog.set_config('lock_timeout', '{}', true) "
                              "union all select pg_catalog.set_config('syzygy.only_schema', {}, true)",
                              kCatalogSettings, lock_timeout.count(), db::quoted_literal(only_schema))) {}

  db::Sql<Description> describe() {
    each_row("select current_setting('server_version_num')",
             [&](db::Row& row) { description_.major = std::atoi(row[0].c_str()) / 10'000; });
    for (const std::string_view query : object_queries()) each_row(query, [&](db::Row& row) { add_object(row); });
    for (const std::string_view query : part_queries()) each_row(query, [&](db::Row& row) { add_part(row); });
    add_view_queries();
    each_row(kInvalidIndexes, [&](db::Row& row) { description_.invalid_indexes.push_back(std::move(row[0])); });
    if (failure_) return std::unexpected(std::move(*failure_));
    return std::move(description_);
  }

 private:
  // Does nothing after a failure.
  template <class Visit>
  void each_row(std::string_view query, const Visit& visit) {
    if (failure_) return;
    auto rows = read_({settings_, std::string(kCatalogScope).append(query)});
    if (!rows) {
      failure_ = std::move(rows.error());
      return;
    }
    for (db::Row& row : *rows) visit(row);
  }

  void add_object(db::Row& row) {
    if (row[1].ends_with("view")) views_.push_back(row[0].substr(1));
    Object& object = description_.objects[{std::move(row[1]), std::move(row[2])}];
    object.definition = canonical_postgres(std::move(row[3]));
    object.owner = std::move(row[4]);
    by_id_.emplace(std::move(row[0]), &object);
  }

  void add_part(db::Row& row) {
    const auto object = by_id_.find(row[0]);
    if (object == by_id_.end()) return;  // it belongs to an extension, or was created meanwhile
    object->second->parts.try_emplace({std::move(row[1]), std::move(row[2])}, canonical_postgres(std::move(row[3])));
  }

  void add_view_queries() {
    for (std::span<const std::string> rest = views_; !rest.empty();) {
      const auto batch = rest.first(std::min(rest.size(), kViewsPerQueryMax));
      rest = rest.subspan(batch.size());
      each_row(fmt::format("{}('{{{}}}')", kViewQueries, fmt::join(batch, ",")), [&](db::Row& row) {
        std::string& definition = by_id_.at(row[0])->definition;
        append_item(definition, " AS ", canonical_postgres(std::move(row[1])));
      });
    }
  }

  const ReadRows& read_;
  const std::string settings_;
  Description description_;
  std::unordered_map<std::string, Object*> by_id_;
  std::vector<std::string> views_;  // OIDs
  std::optional<db::SqlError> failure_;
};

}  // namespace

db::Sql<Description> read_postgres_catalog(const ReadRows& read, Duration lock_timeout,
                                           const std::string& only_schema) {
  return PostgresCatalog(read, lock_timeout, only_schema).describe();
}

}  // namespace syzygy::schema
