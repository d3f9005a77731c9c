// record_batches.h - reads many records with few round trips to the store, and with few of them in memory at a time.
//
// The size of a batch follows the size of the records that were read before it. Both functions block on the store.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "store/store.h"

namespace syzygy::engine {

using RecordRead = Result<std::optional<store::Loaded>>;
using OnRecordRead = std::function<void(std::size_t index, RecordRead read)>;
using LoadBatch = std::function<Result<std::vector<std::optional<store::Loaded>>>(std::span<const std::string> keys)>;

// Visits every key once, in order. An error that concerns one record goes only to its key. If the store is unavailable,
// the remaining keys get that error without another attempt.
void read_in_batches(std::span<const std::string> keys, const LoadBatch& load, const OnRecordRead& visit);

// Visits the records that exist, up to the first error.
Result<void> for_each_record(store::Store& store, std::span<const std::string> keys,
                             const std::function<void(std::size_t index, store::Loaded record)>& visit);

}  // namespace syzygy::engine
