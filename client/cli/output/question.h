// question.h - asks the author of a migration to choose one of a problem's fixes.
#pragma once

#include <cstddef>
#include <iosfwd>
#include <optional>
#include <string>

#include "migration/rules/diagnostics/diagnostic.h"

namespace syzygy::cli {

// Returns the answer, trimmed and printable; empty at the end of the input.
std::string typed_line(const std::string& prompt, std::istream& in, std::ostream& out);

// Returns the fix with its placeholders filled; nullopt after an empty line, or at the end of the input.
std::optional<migration::Fix> choose_fix(const migration::Diagnostic& question, std::size_t columns, std::istream& in,
                                         std::ostream& out);

}  // namespace syzygy::cli
