// tenant_url.h - derives a tenant's URL from the lead's or a shard's. Pure.
//
// Names are percent-encoded, so that none can add a host or a parameter. REQUIRES: read_postgres() accepts `url`.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace syzygy::workflow {

// Replaces the parameter in every spelling that read_postgres() knows.
std::string url_with_parameter(std::string_view url, std::string_view name, std::string_view value);
std::string url_with_search_path(std::string_view url, const std::vector<std::string>& schemas);
std::string url_without_search_path(std::string_view url);
std::string url_with_database(std::string_view url, std::string_view database);

// "EU_2" for the database "eu-2", as in SYZYGY_SHARD_EU_2.
std::string shard_suffix(std::string_view database);

}  // namespace syzygy::workflow
