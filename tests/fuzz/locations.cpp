// Flyway's locations in the settings and build files of a Java project.
#include <algorithm>
#include <string>
#include <string_view>

#include "migration/source/java/location_settings.h"
#include "target.h"

namespace syzygy::fuzz {
namespace {

SYZYGY_FUZZ_TARGET(locations) {
  namespace java = migration::java;
  const std::string_view text = Choices(input).rest();
  for (const auto read :
       {java::locations_in_properties, java::locations_in_yaml, java::locations_in_pom, java::locations_in_script}) {
    const std::string list = read(text);
    require(list.size() <= text.size(), "the list is no longer than the file", text);
    require(std::ranges::all_of(list, [&](char c) { return c == ',' || text.contains(c); }), "it comes from the file",
            text);
  }
}

}  // namespace
}  // namespace syzygy::fuzz
