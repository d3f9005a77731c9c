#include "base/sha256.h"

#include <openssl/evp.h>

#include <array>
#include <cstdlib>

#include "base/hex.h"
#include "base/sha384.h"

namespace syzygy {
namespace {

// OpenSSL fails here only if it is broken or out of memory, and continuing without a hash is unsafe.
void must(int done) {
  if (done != 1) std::abort();
}

// Cached: the lookup by name costs as much as hashing a line.
const EVP_MD* sha256() {
  static const EVP_MD* const kFound = EVP_MD_fetch(nullptr, "SHA256", nullptr);
  return kFound != nullptr ? kFound : EVP_sha256();
}

std::string hex_digest(std::string_view bytes, const EVP_MD* algorithm) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest{};
  unsigned int size = 0;
  must(EVP_Digest(bytes.data(), bytes.size(), digest.data(), &size, algorithm, nullptr));
  return in_hex({reinterpret_cast<const char*>(digest.data()), size});
}

}  // namespace

std::string sha256_hex(std::string_view bytes) { return hex_digest(bytes, sha256()); }

std::string sha384_hex(std::string_view bytes) { return hex_digest(bytes, EVP_sha384()); }

struct Sha256::State {
  EVP_MD_CTX* context = EVP_MD_CTX_new();
  State() { must(context != nullptr ? 1 : 0); }
  State(const State&) = delete;
  State& operator=(const State&) = delete;
  ~State() { EVP_MD_CTX_free(context); }
};

Sha256::Sha256() : state_(std::make_unique<State>()) { must(EVP_DigestInit_ex(state_->context, sha256(), nullptr)); }
Sha256::~Sha256() = default;

void Sha256::add(std::string_view bytes) { must(EVP_DigestUpdate(state_->context, bytes.data(), bytes.size())); }

std::string Sha256::digest() const {
  const State copy;
  must(EVP_MD_CTX_copy_ex(copy.context, state_->context));
  std::array<unsigned char, 32> digest{};
  unsigned int size = 0;
  must(EVP_DigestFinal_ex(copy.context, digest.data(), &size));
  return {digest.begin(), digest.end()};
}

std::string Sha256::hex_digest() const { return in_hex(digest()); }

}  // namespace syzygy
