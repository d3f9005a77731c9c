// fingerprint.h - keeps the fingerprints of findings stable when their messages are reworded.
//
// A fingerprint hashes the finding's message, and users store fingerprints in baselines and code scanning alerts. The
// hashed wording is therefore a stored format. To reword the message of a finding, or an error about an unreadable
// file, add the new and the hashed phrase to a table in fingerprint.cpp. Pure.
#pragma once

#include <string>
#include <string_view>

#include "migration/rules/rule.h"

namespace syzygy::migration {

// The message in its first wording. Use it only as the input of a hash.
std::string released_wording(const Rule& rule, std::string_view message);
// The same as a build with PostgreSQL 15's parser worded a syntax error. Baselines may hold that fingerprint.
std::string wording_of_source_builds(const Rule& rule, std::string_view message);
// For a file that is not UTF-8, which 0.8.0 took for Windows-1252 instead of Latin-1.
std::string wording_as_windows_1252(std::string_view message);
// For a change-type finding that 0.5.0 reported as narrow-type, as it did from an integer to a float.
std::string wording_as_narrowing(std::string_view message);

}  // namespace syzygy::migration
