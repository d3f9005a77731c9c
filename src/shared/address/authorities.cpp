#include "address/authorities.h"

#include <openssl/x509.h>
#include <unistd.h>

#include <array>
#include <cstdlib>

namespace syzygy::address {

std::string system_authorities() {
  if (const char* file = std::getenv("SSL_CERT_FILE"); file != nullptr && *file != '\0') return file;
  constexpr std::array kFiles = {"/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt",
                                 "/etc/ssl/ca-bundle.pem", "/etc/ssl/cert.pem"};
  for (const char* file : kFiles) {
    if (::access(file, R_OK) == 0) return file;
  }
  return kFiles.front();
}

void point_openssl_at_system_authorities() {
  if (std::getenv("SSL_CERT_DIR") != nullptr || ::access(X509_get_default_cert_dir(), F_OK) == 0) return;
  const std::string file = system_authorities();
  if (::access(file.c_str(), R_OK) == 0) ::setenv("SSL_CERT_FILE", file.c_str(), /*replace=*/0);
}

}  // namespace syzygy::address
