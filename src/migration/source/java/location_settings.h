// location_settings.h - finds Flyway's `locations` in the files of Spring Boot, Quarkus, Maven, Gradle and Flyway.
//
// Each function returns the value as a comma-separated list, or an empty string. It reads the usual ways to write the
// setting, and evaluates no build script. Pure; accepts any bytes.
#pragma once

#include <string>
#include <string_view>

namespace syzygy::migration::java {

// Of the documents in one file, those for no profile count, and those for the profiles prod and production.
std::string locations_in_properties(std::string_view text);  // also flyway.conf
std::string locations_in_yaml(std::string_view text);
std::string locations_in_pom(std::string_view text);  // outside its profiles
std::string locations_in_toml(std::string_view text);
std::string locations_in_script(std::string_view text);  // build.gradle or build.gradle.kts

}  // namespace syzygy::migration::java
