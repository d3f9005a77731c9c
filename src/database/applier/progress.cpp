#include "applier/progress.h"

#include <utility>

namespace syzygy::applier {
namespace {

constexpr std::size_t kShownBytesMax = 160;  // of a statement, in messages

}  // namespace

void report(const OnProgress& progress, const Progress& event) {
  if (progress) progress(event);
}

void report(const OnProgress& progress, Progress::Kind kind, std::string text, CodedMessage coded) {
  report(progress, {.kind = kind, .text = std::move(text), .coded = std::move(coded), .blocker = std::nullopt});
}

std::string statement_excerpt(std::string_view statement) {
  std::string line;
  for (const char c : statement) {
    const bool space = c == ' ' || c == '\n' || c == '\t' || c == '\r' || c == '\f' || c == '\v';
    if (space && (line.empty() || line.back() == ' ')) continue;
    line += space ? ' ' : c;
  }
  if (line.size() <= kShownBytesMax) return line;
  std::size_t cut = kShownBytesMax;
  while (cut > 0 && (static_cast<unsigned char>(line[cut]) & 0xC0u) == 0x80u) --cut;  // never inside a character
  return line.substr(0, cut) + "…";
}

}  // namespace syzygy::applier
