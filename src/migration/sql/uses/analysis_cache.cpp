#include "migration/sql/uses/analysis_cache.h"

#include <utility>

namespace syzygy::migration {
namespace {

thread_local AnalysisCache* current_cache = nullptr;

}  // namespace

AnalysisCache::AnalysisCache() : outer_(std::exchange(current_cache, this)) {}

AnalysisCache::~AnalysisCache() { current_cache = outer_; }

const Analysis* AnalysisCache::find(std::string_view statement) {
  if (current_cache == nullptr) return nullptr;
  const auto found = current_cache->analyses_.find(statement);
  return found != current_cache->analyses_.end() ? &found->second : nullptr;
}

void AnalysisCache::keep(std::string_view statement, const Analysis& analysis) {
  AnalysisCache* const cache = current_cache;
  if (cache == nullptr || !cache->has_room_for(statement)) return;
  if (cache->analyses_.try_emplace(std::string(statement), analysis).second) cache->text_bytes_ += statement.size();
}

RowWrites AnalysisCache::writes(std::string_view code, int depth, const std::function<RowWrites()>& read) {
  AnalysisCache* const cache = current_cache;
  if (cache == nullptr) return read();
  std::pair key(depth, std::string(code));
  if (const auto found = cache->writes_.find(key); found != cache->writes_.end()) return found->second;
  if (!cache->has_room_for(code)) return read();
  cache->text_bytes_ += code.size();
  return cache->writes_.emplace(std::move(key), read()).first->second;
}

bool AnalysisCache::has_room_for(std::string_view text) const {
  return analyses_.size() + writes_.size() < kEntriesMax && text_bytes_ + text.size() <= kTextBytesMax;
}

}  // namespace syzygy::migration
