// base/sha256.h and base/sha384.h, computed by the host.
#include <utility>

#include "base/hex.h"
#include "base/sha256.h"
#include "base/sha384.h"
#include "client/wasm/platform/host.h"

namespace syzygy {

std::string sha256_hex(std::string_view bytes) { return in_hex(wasm::ask_host({"hash", "sha256", bytes}).at(0)); }

std::string sha384_hex(std::string_view bytes) { return in_hex(wasm::ask_host({"hash", "sha384", bytes}).at(0)); }

struct Sha256::State {
  std::string key = std::to_string(reinterpret_cast<std::uintptr_t>(this));  // of the host's state
  std::string unsent;
};

Sha256::Sha256() : state_(std::make_unique<State>()) { wasm::ask_host({"start_hash", state_->key, "sha256"}); }

Sha256::~Sha256() { wasm::ask_host({"end_hash", state_->key}); }

void Sha256::add(std::string_view bytes) { state_->unsent += bytes; }

std::string Sha256::digest() const {
  return wasm::ask_host({"extend_hash", state_->key, std::exchange(state_->unsent, {})}).at(0);
}

std::string Sha256::hex_digest() const { return in_hex(digest()); }

}  // namespace syzygy
