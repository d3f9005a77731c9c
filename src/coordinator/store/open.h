// open.h - opens the store that --store names. This is the only place that lists all backends; to add one, add a row to
// the table in open.cpp.
//
// An address is KIND:LOCATION, such as "sqlite:/var/lib/syzygy" or "memory:". It may contain a password, so never print
// it: use Store::describe() or address::redacted(). Threads: any.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "base/result.h"
#include "store/store.h"

namespace syzygy::store {

// Validates an address without opening anything. Errors: kInvalidArgument, reason STORE_ADDRESS_INVALID; the message
// never contains a password.
Result<void> check_store(std::string_view address);

// Opens the store, creating it if necessary. Errors: those of check_store() and of the backend.
Result<std::unique_ptr<Store>> open_store(std::string_view address);

// The directory of an embedded store; empty for other stores.
std::string directory_of_store(std::string_view address);

// Lists the address forms, for help and error messages.
std::string kinds_of_store();

}  // namespace syzygy::store
