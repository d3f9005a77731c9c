// refinery names its files like Flyway. Its checksum is Rust's unkeyed SipHash-1-3 of the name, version and text.
#include <array>
#include <bit>
#include <charconv>
#include <cstdint>

#include "migration/source/formats.h"

namespace syzygy {
namespace {

class SipHash {
 public:
  void add(std::string_view bytes) {
    for (const char c : bytes) add(static_cast<std::uint8_t>(c));
  }
  void add(std::uint8_t byte) {
    word_ |= std::uint64_t{byte} << (8 * (size_ % 8));
    if (++size_ % 8 == 0) take();
  }
  std::uint64_t finish() {
    word_ |= std::uint64_t{size_ & 0xff} << 56;
    take();
    v_[2] ^= 0xff;
    for (int i = 0; i < 3; ++i) mix();
    return v_[0] ^ v_[1] ^ v_[2] ^ v_[3];
  }

 private:
  void take() {
    v_[3] ^= word_;
    mix();
    v_[0] ^= word_;
    word_ = 0;
  }
  void mix() {
    auto& [a, b, c, d] = v_;
    a += b;
    b = std::rotl(b, 13) ^ a;
    a = std::rotl(a, 32);
    c += d;
    d = std::rotl(d, 16) ^ c;
    a += d;
    d = std::rotl(d, 21) ^ a;
    c += b;
    b = std::rotl(b, 17) ^ c;
    c = std::rotl(c, 32);
  }

  std::array<std::uint64_t, 4> v_ = {0x736f6d6570736575, 0x646f72616e646f6d, 0x6c7967656e657261, 0x7465646279746573};
  std::uint64_t word_ = 0;
  std::uint64_t size_ = 0;
};

}  // namespace

std::string refinery_sum(std::string_view name, std::string_view version, std::string_view text) {
  std::int32_t number = 0;
  const auto [end, error] = std::from_chars(version.data(), version.data() + version.size(), number);
  if (error != std::errc{} || end != version.data() + version.size()) return "";
  constexpr std::uint8_t kEndOfText = 0xff;
  SipHash hash;
  hash.add(name);
  hash.add(kEndOfText);
  for (int shift = 0; shift < 32; shift += 8) {
    hash.add(static_cast<std::uint8_t>(static_cast<std::uint32_t>(number) >> shift));
  }
  hash.add(text);
  hash.add(kEndOfText);
  return std::string(kRefinerySum) + std::to_string(hash.finish());
}

}  // namespace syzygy
