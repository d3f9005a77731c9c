// markdown.h - shows any text in Markdown as code, so that it cannot add markup, links or mentions. Pure.
#pragma once

#include <string>

namespace syzygy::cli {

std::string code_span(const std::string& raw);
// A long text is cut short. Ends with an empty line.
std::string code_block(const std::string& raw);

}  // namespace syzygy::cli
