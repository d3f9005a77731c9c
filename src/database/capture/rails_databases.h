// rails_databases.h - reads Rails's config/database.yml, as far as that is possible without running its Ruby. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace syzygy::capture {

// Those in which Rails migrates a database named `primary`, and another one. The names need no quotes in a shell.
std::vector<std::string> environments_with_several_databases(std::string_view settings);

}  // namespace syzygy::capture
