// analysis_cache.h - keeps the analyses of PostgreSQL statements, for a command that replays a directory several times.
//
// While an AnalysisCache exists, analyze_statement(), analyze_statements() and row_writes_of() on its thread parse each
// distinct statement once. An analysis depends on nothing but the statement's text, and the whole text is the key, so
// no result can change. It belongs to the thread that creates it; caches on one thread must end in reverse order.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "migration/sql/analysis.h"
#include "migration/sql/uses/row_writes.h"

namespace syzygy::migration {

class AnalysisCache {
 public:
  // Beyond either limit, further statements are parsed each time.
  static constexpr std::size_t kEntriesMax = 100'000;
  static constexpr std::size_t kTextBytesMax = std::size_t{64} << 20;

  AnalysisCache();
  ~AnalysisCache();
  AnalysisCache(const AnalysisCache&) = delete;
  AnalysisCache& operator=(const AnalysisCache&) = delete;

  // For the statement reader. Without a cache on this thread, find() returns nullptr and keep() does nothing.
  static const Analysis* find(std::string_view statement);
  static void keep(std::string_view statement, const Analysis& analysis);
  // What `read` returns for the code, which is nested in `depth` strings.
  static RowWrites writes(std::string_view code, int depth, const std::function<RowWrites()>& read);

 private:
  struct TextHash : std::hash<std::string_view> {
    using is_transparent = void;
  };

  [[nodiscard]] bool has_room_for(std::string_view text) const;

  AnalysisCache* outer_;
  std::unordered_map<std::string, Analysis, TextHash, std::equal_to<>> analyses_;
  std::map<std::pair<int, std::string>, RowWrites> writes_;
  std::size_t text_bytes_ = 0;
};

}  // namespace syzygy::migration
