// sha256.h - SHA-256 (FIPS 180-4). Hides OpenSSL's API from the rest of the code.
#pragma once

#include <memory>
#include <string>
#include <string_view>

namespace syzygy {

// 64 lower-case hexadecimal digits. Any bytes, any length.
std::string sha256_hex(std::string_view bytes);

// Incremental SHA-256. digest() may be called at any time, and add() may follow it.
class Sha256 {
 public:
  Sha256();
  ~Sha256();
  Sha256(const Sha256&) = delete;
  Sha256& operator=(const Sha256&) = delete;

  void add(std::string_view bytes);
  [[nodiscard]] std::string digest() const;      // 32 raw bytes
  [[nodiscard]] std::string hex_digest() const;  // as sha256_hex()

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace syzygy
