#include "migration/sql/analysis_cache.h"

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
  if (cache == nullptr || cache->analyses_.size() == kEntriesMax) return;
  if (cache->text_bytes_ + statement.size() > kTextBytesMax) return;
  if (cache->analyses_.try_emplace(std::string(statement), analysis).second) cache->text_bytes_ += statement.size();
}

}  // namespace syzygy::migration
