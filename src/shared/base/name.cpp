#include "base/name.h"

#include <cstdint>
#include <cstring>
#include <string>

#include "base/hex.h"
#include "base/utf8.h"

namespace syzygy {
namespace {

bool is_control(std::uint32_t point) {
  return point < 0x20 || (point >= 0x7F && point < 0xA0) || point == 0x2028 || point == 0x2029;
}

// Bidirectional marks, embeddings, overrides and isolates, which change the order in which text is displayed.
bool reorders(std::uint32_t point) {
  return point == 0x200E || point == 0x200F || (point >= 0x202A && point <= 0x202E) ||
         (point >= 0x2066 && point <= 0x2069);
}

void append_escaped(std::string& out, char c) { out += "\\x" + in_hex({&c, 1}); }

}  // namespace

bool is_utf8(std::string_view bytes) {
  std::uint32_t point = 0;
  while (!bytes.empty()) {
    // Fast path: skip ASCII eight bytes at a time.
    std::uint64_t eight = 0;
    while (bytes.size() >= sizeof eight) {
      std::memcpy(&eight, bytes.data(), sizeof eight);
      if ((eight & 0x8080808080808080U) != 0) break;
      bytes.remove_prefix(sizeof eight);
    }
    if (bytes.empty()) break;
    if (!next_code_point(bytes, point)) return false;
  }
  return true;
}

std::string escape_controls(std::string_view bytes) {
  std::string out;
  while (!bytes.empty()) {
    std::string_view rest = bytes;
    std::uint32_t point = 0;
    if (!next_code_point(rest, point)) {
      append_escaped(out, bytes.front());
      bytes.remove_prefix(1);
      continue;
    }
    const std::string_view one = bytes.substr(0, bytes.size() - rest.size());
    bytes = rest;
    if (point == '\n' || point == '\r' || point == '\t') {
      out.push_back(' ');
    } else if (is_control(point) || reorders(point)) {
      for (const char c : one) append_escaped(out, c);
    } else {
      out.append(one);
    }
  }
  return out;
}

std::string ascii_excerpt(std::string_view bytes, std::size_t bytes_max) {
  std::string out;
  for (const char c : bytes.substr(0, bytes_max)) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte >= 0x20 && byte < 0x7F && c != '\\') {
      out.push_back(c);
    } else {
      append_escaped(out, c);
    }
  }
  if (bytes.size() > bytes_max) out.append("...");
  return out;
}

Result<void> check_name(std::string_view what, std::string_view name) {
  const auto refuse = [&](const std::string& why) {
    return failure(ErrorCode::kInvalidArgument, "NAME_INVALID",
                   "the " + std::string(what) + " name \"" + ascii_excerpt(name) + "\" " + why + "; use 1 to " +
                       std::to_string(kNameBytesMax) + " bytes of printable UTF-8, such as eu-west",
                   {{"what", std::string(what)}});
  };
  if (name.empty()) return refuse("is empty");
  if (name.size() > kNameBytesMax) return refuse("is " + std::to_string(name.size()) + " bytes long");
  if (name.front() == ' ' || name.back() == ' ') return refuse("starts or ends with a space");
  std::uint32_t point = 0;
  for (std::string_view rest = name; !rest.empty();) {
    if (!next_code_point(rest, point)) return refuse("is not valid UTF-8");
    if (is_control(point)) return refuse("contains a control character or a line break");
  }
  return {};
}

}  // namespace syzygy
