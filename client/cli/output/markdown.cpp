#include "client/cli/output/markdown.h"

#include "base/escaping.h"
#include "base/name.h"

namespace syzygy::cli {
namespace {

constexpr std::size_t kCodeBlockBytesMax = 1'500;

std::string backticks_around(std::string_view text, std::size_t least) {
  std::string fence(least, '`');
  while (text.contains(fence)) fence += '`';
  return fence;
}

}  // namespace

std::string code_span(const std::string& raw) {
  const std::string text = escape_controls(raw);
  const std::string fence = backticks_around(text, 1);
  const std::string padding = text.contains('`') ? " " : "";
  return fence + padding + text + padding + fence;
}

std::string code_block(const std::string& raw) {
  const std::string text =
      sanitize_text(raw.substr(0, kCodeBlockBytesMax)) + (raw.size() > kCodeBlockBytesMax ? " ..." : "");
  const std::string fence = backticks_around(text, 3);
  return fence + "text\n" + text + "\n" + fence + "\n\n";
}

}  // namespace syzygy::cli
