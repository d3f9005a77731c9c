// shared_json.h - reads the answers of the shared SQL. Pure.
#pragma once

#include <boost/json.hpp>
#include <string>

namespace syzygy::db {

// Null if it is not JSON. Names have the database's encoding, which may be SQL_ASCII.
inline boost::json::value parse_shared_json(const std::string& text) {
  boost::json::parse_options options;
  options.allow_invalid_utf8 = true;
  boost::system::error_code ignored;
  return boost::json::parse(text, ignored, {}, options);
}

}  // namespace syzygy::db
