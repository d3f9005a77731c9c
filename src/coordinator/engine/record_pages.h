// record_pages.h - loads the records that a scan has listed, in few round trips to the store.
#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
#include <string>
#include <vector>

#include "store/store.h"

namespace syzygy::engine {

// Visits the records of a page that still exist. They are loaded in batches, so that one reply stays small.
inline Result<void> for_each_record(
    store::Store& store, const std::vector<store::Listed>& page,
    const std::function<void(const std::string& key, const std::string& bytes)>& visit) {
  constexpr std::size_t kBatch = 128;
  for (std::size_t from = 0; from < page.size(); from += kBatch) {
    std::vector<std::string> keys;
    for (std::size_t i = from; i < std::min(from + kBatch, page.size()); ++i) keys.push_back(page[i].key);
    const auto records = SYZYGY_TRY(store.load_all(keys));
    for (std::size_t i = 0; i < keys.size(); ++i) {
      if (const auto& record = records[i]) visit(keys[i], record->bytes);
    }
  }
  return {};
}

}  // namespace syzygy::engine
