// statement_head.h - shortens an SQL statement to what cannot be row data. Pure; any text is accepted.
#pragma once

#include <string>
#include <string_view>

namespace syzygy::api {

// The leading keywords and names: "ALTER TABLE users ADD COLUMN plan text DEFAULT ...". Empty: `text` is not a
// statement.
std::string statement_head(std::string_view text);

}  // namespace syzygy::api
