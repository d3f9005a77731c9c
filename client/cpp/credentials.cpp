#include "client/cpp/credentials.h"

#include <openssl/bio.h>
#include <openssl/pem.h>
#include <openssl/x509.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <ctime>
#include <memory>
#include <optional>
#include <system_error>

#include "base/text_decoding.h"

namespace syzygy {

namespace {

std::unexpected<Error> bad_file(const char* reason, const char* what, const std::string& file, const std::string& why) {
  return failure(ErrorCode::kInvalidArgument, reason, std::string(what) + " " + file + ": " + why, {{"file", file}});
}

// Reads up to `bytes_max` + 1 bytes, so that the caller can detect an oversized file. The error is a message.
std::expected<std::string, std::string> read_file(const std::string& file, std::size_t bytes_max) {
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> in(std::fopen(file.c_str(), "re"), &std::fclose);
  if (!in) return std::unexpected("cannot be opened: " + std::generic_category().message(errno));
  std::string bytes(bytes_max + 1, '\0');
  errno = 0;
  bytes.resize(std::fread(bytes.data(), 1, bytes.size(), in.get()));
  if (std::ferror(in.get()) != 0) return std::unexpected("cannot be read: " + std::generic_category().message(errno));
  return bytes;
}

// Of the first certificate in `pem`, if there is one.
std::optional<std::string> expiry_if_past(const std::string& pem) {
  if (!pem.contains("-----BEGIN CERTIFICATE-----")) return std::nullopt;
  const std::unique_ptr<BIO, int (*)(BIO*)> bio(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())), &BIO_free);
  const std::unique_ptr<X509, void (*)(X509*)> certificate(PEM_read_bio_X509(bio.get(), nullptr, nullptr, nullptr),
                                                           &X509_free);
  if (!certificate) return std::nullopt;
  const ASN1_TIME* end = X509_get0_notAfter(certificate.get());
  std::tm utc{};
  if (X509_cmp_current_time(end) >= 0 || ASN1_TIME_to_tm(end, &utc) != 1) return std::nullopt;
  std::string text(32, '\0');
  text.resize(std::strftime(text.data(), text.size(), "%Y-%m-%d %H:%M:%S UTC", &utc));
  return text;
}

}  // namespace

Result<std::string> read_token(const std::string& file) {
  constexpr std::size_t kMax = 8'192;
  const auto bad = [&](const std::string& why) { return bad_file("TOKEN_FILE", "The token file", file, why); };
  auto read = read_file(file, kMax);
  if (!read) return bad(read.error() + ". Set --token-file to the file that contains the bearer token.");
  if (read->size() > kMax)
    return bad("is larger than 8 KiB: it is not a bearer token. Set --token-file to the file that contains the token.");
  const auto text = decode_text(*read);
  if (!text) return bad(text.error() + ".");
  // During a rotation the daemon's own file has two lines, and either token works.
  std::string token(only_line(*text));
  if (const auto end = token.find('\n'); end != std::string::npos && token.find('\n', end + 1) == std::string::npos) {
    token.resize(token.find_last_not_of(" \r\n", end) + 1);
  }
  if (token.empty()) return bad("is empty. It must hold the bearer token, on one line.");
  if (!std::ranges::all_of(token, [](char c) { return c > 0x20 && c < 0x7f; })) {
    return bad("contains spaces, line breaks or non-ASCII bytes. It must hold the bearer token, on one line.");
  }
  return token;
}

Result<std::string> read_ca(const std::string& file) {
  constexpr std::size_t kMax = 4 << 20;
  if (file.empty()) {
    for (const char* system : {"/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt"}) {
      if (auto read = read_file(system, kMax); read && read->size() <= kMax && !read->empty()) return std::move(*read);
    }
    return std::string();
  }
  const auto bad = [&](const std::string& why) { return bad_file("CA_FILE", "The CA file", file, why); };
  auto read = read_file(file, kMax);
  if (!read) return bad(read.error() + ". Check the path in --ca-file and its permissions.");
  if (read->size() > kMax)
    return bad("is larger than 4 MiB: it is not a CA. Set --ca-file to the CA's certificate in PEM form.");
  const std::unique_ptr<BIO, int (*)(BIO*)> bio(BIO_new_mem_buf(read->data(), static_cast<int>(read->size())),
                                                &BIO_free);
  const std::unique_ptr<X509, void (*)(X509*)> certificate(PEM_read_bio_X509(bio.get(), nullptr, nullptr, nullptr),
                                                           &X509_free);
  if (!certificate)
    return bad(
        "holds no certificate in PEM form (-----BEGIN CERTIFICATE-----). Set --ca-file to the CA's certificate.");
  return std::move(*read);
}

Result<std::string> read_pem(const std::string& file) {
  constexpr std::size_t kMax = 1 << 20;
  const auto bad = [&](const std::string& why) { return bad_file("CERT_FILE", "The file", file, why); };
  auto read = read_file(file, kMax);
  if (!read) return bad(read.error() + ".");
  if (read->size() > kMax || !read->contains("-----BEGIN "))
    return bad("holds neither a certificate nor a key in PEM form.");
  if (const auto ended = expiry_if_past(*read)) {
    return bad("the client certificate expired at " + *ended + ". Replace it with a renewed one.");
  }
  return std::move(*read);
}

}  // namespace syzygy
