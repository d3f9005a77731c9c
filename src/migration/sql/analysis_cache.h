// analysis_cache.h - keeps the analyses of PostgreSQL statements, for a command that replays a directory several times.
//
// While an AnalysisCache exists, analyze_statement() and analyze_statements() on its thread parse each distinct
// statement once. An analysis depends on nothing but the statement's text, and the whole text is the key, so no result
// can change. It belongs to the thread that creates it; caches on one thread must end in reverse order.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <unordered_map>

#include "migration/sql/analysis.h"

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

 private:
  struct TextHash : std::hash<std::string_view> {
    using is_transparent = void;
  };

  AnalysisCache* outer_;
  std::unordered_map<std::string, Analysis, TextHash, std::equal_to<>> analyses_;
  std::size_t text_bytes_ = 0;
};

}  // namespace syzygy::migration
