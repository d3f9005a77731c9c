// redis_version.h - the text form of a Version in Redis: "EPOCH:COUNTER:COMMIT". Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "store/store.h"

namespace syzygy::store {

std::string redis_text_of(const Version& version);
std::optional<Version> redis_version_of(std::string_view text);  // nullopt if malformed

}  // namespace syzygy::store
