#include "transport/listen/tls.h"

#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509.h>

#include <ctime>
#include <memory>

namespace syzygy::transport {
namespace {

using Bio = std::unique_ptr<BIO, decltype(&BIO_free)>;

Bio bio_over(const std::string& text) {
  return {BIO_new_mem_buf(text.data(), static_cast<int>(text.size())), &BIO_free};
}

// An encrypted key would otherwise make OpenSSL ask on the terminal.
int no_password(char* /*buffer*/, int /*size*/, int /*writing*/, void* /*user*/) { return -1; }

std::unexpected<Error> invalid(std::string what) {
  ERR_clear_error();
  return failure(ErrorCode::kInvalidArgument, "TLS_INVALID", std::move(what));
}

}  // namespace

Result<void> check(const Tls& tls) {
  const Bio chain = bio_over(tls.certificate_chain);
  const std::unique_ptr<X509, decltype(&X509_free)> certificate(
      PEM_read_bio_X509(chain.get(), nullptr, no_password, nullptr), &X509_free);
  if (!certificate) {
    return invalid(
        "The TLS certificate is not a certificate in PEM. It must begin with -----BEGIN CERTIFICATE-----, "
        "the server's own first, then its intermediates.");
  }
  const Bio key_text = bio_over(tls.private_key);
  const std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)> key(
      PEM_read_bio_PrivateKey(key_text.get(), nullptr, no_password, nullptr), &EVP_PKEY_free);
  if (!key)
    return invalid(
        "The TLS key is not an unencrypted private key in PEM. Check --tls-key; openssl pkey -in FILE decrypts a key.");
  if (X509_check_private_key(certificate.get(), key.get()) != 1) {
    return invalid(
        "The TLS key does not match the TLS certificate (the first one in its file). Set --tls-key to that "
        "certificate's key.");
  }
  if (tls.client_ca.empty()) return {};
  const Bio ca_text = bio_over(tls.client_ca);
  const std::unique_ptr<X509, decltype(&X509_free)> ca(PEM_read_bio_X509(ca_text.get(), nullptr, no_password, nullptr),
                                                       &X509_free);
  if (!ca)
    return invalid("The client CA (--tls-client-ca) is not a certificate in PEM. Specify the CA's certificate file.");
  return {};
}

std::int64_t ends_at(const Tls& tls) {
  const Bio chain = bio_over(tls.certificate_chain);
  std::int64_t first = 0;
  while (X509* next = PEM_read_bio_X509(chain.get(), nullptr, no_password, nullptr)) {
    const std::unique_ptr<X509, decltype(&X509_free)> certificate(next, &X509_free);
    std::tm when{};
    if (ASN1_TIME_to_tm(X509_get0_notAfter(next), &when) != 1) continue;
    const std::int64_t at = timegm(&when);
    if (first == 0 || at < first) first = at;
  }
  ERR_clear_error();  // the end of the file is an error to OpenSSL
  return first;
}

}  // namespace syzygy::transport
