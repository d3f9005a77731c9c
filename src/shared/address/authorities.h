// authorities.h - finds the certificate authorities that this system trusts.
#pragma once

#include <string>

namespace syzygy::address {

// SSL_CERT_FILE, or else the distribution's file.
std::string system_authorities();

// A bundled OpenSSL looks for the authorities in a directory of the machine that built it. If that does not exist, this
// sets SSL_CERT_FILE. REQUIRES: no other thread has started.
void point_openssl_at_system_authorities();

}  // namespace syzygy::address
