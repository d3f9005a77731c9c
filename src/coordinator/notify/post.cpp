#include "notify/post.h"

#include <curl/curl.h>
#include <fmt/format.h>
#include <openssl/ssl.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <memory>
#include <system_error>
#include <utility>

#include "base/name.h"

namespace syzygy::notify {
namespace {

constexpr std::size_t kHeadBytesMax = 64 << 10;
constexpr std::size_t kBodyBytesRead = 4 << 10;
constexpr int kPollMs = 1'000;  // libcurl returns earlier when it has work

using Easy = std::unique_ptr<CURL, decltype(&::curl_easy_cleanup)>;
using Multi = std::unique_ptr<CURLM, decltype(&::curl_multi_cleanup)>;
using HeaderList = std::unique_ptr<curl_slist, decltype(&::curl_slist_free_all)>;

// What the callbacks collect.
struct Transfer {
  CURL* easy = nullptr;
  Reply reply;  // its status is 0 until the final response's headers are complete
  std::size_t head_bytes = 0;
  std::array<char, CURL_ERROR_SIZE> detail{};

  template <class Value>
  [[nodiscard]] Value info(CURLINFO what) const {
    Value value{};
    curl_easy_getinfo(easy, what, &value);
    return value;
  }
};

std::size_t on_header(char* bytes, std::size_t /*one*/, std::size_t size, void* context) {
  auto& transfer = *static_cast<Transfer*>(context);
  transfer.head_bytes += size;
  if (transfer.head_bytes > kHeadBytesMax) return CURL_WRITEFUNC_ERROR;
  const std::string_view line(bytes, size);
  const auto status = transfer.info<long>(CURLINFO_RESPONSE_CODE);
  if ((line != "\r\n" && line != "\n") || status < 200) return size;
  transfer.reply.status = static_cast<int>(status);
  const auto seconds = transfer.info<curl_off_t>(CURLINFO_RETRY_AFTER);
  transfer.reply.retry_after = std::chrono::seconds(std::clamp<curl_off_t>(seconds, 0, kRetryAfterMax.count()));
  return status < 400 ? CURL_WRITEFUNC_ERROR : size;  // only a failure's body is worth waiting for
}

std::size_t on_body(char* bytes, std::size_t /*one*/, std::size_t size, void* context) {
  std::string& body = static_cast<Transfer*>(context)->reply.body;
  body.append(bytes, std::min(size, kBodyBytesRead - body.size()));
  return body.size() < kBodyBytesRead ? size : CURL_WRITEFUNC_ERROR;
}

// libcurl's own default is a path of the machine that built it, and ignores SSL_CERT_FILE and SSL_CERT_DIR.
CURLcode trust_system_authorities(CURL* /*easy*/, void* tls, void* /*context*/) {
  return ::SSL_CTX_set_default_verify_paths(static_cast<SSL_CTX*>(tls)) == 1 ? CURLE_OK : CURLE_SSL_CACERT_BADFILE;
}

// Returns the error of the first option that libcurl rejects.
CURLcode configure(Transfer& transfer, const Request& request, const curl_slist* headers) {
  CURLcode code = CURLE_OK;
  const auto set = [&](CURLoption option, auto value) {
    if (code == CURLE_OK) code = curl_easy_setopt(transfer.easy, option, value);
  };
  set(CURLOPT_URL, ((request.url.tls ? "https://" : "http://") + request.url.place() + request.url.target).c_str());
  set(CURLOPT_PATH_AS_IS, 1L);
  set(CURLOPT_PROTOCOLS_STR, "http,https");
  set(CURLOPT_HTTP_VERSION, long{CURL_HTTP_VERSION_1_1});
  set(CURLOPT_USERAGENT, "syzygyd");
  set(CURLOPT_HTTPHEADER, headers);
  set(CURLOPT_POSTFIELDS, request.body.c_str());
  set(CURLOPT_POSTFIELDSIZE, static_cast<long>(request.body.size()));

  // Empty strings keep libcurl from reading the environment.
  set(CURLOPT_NOPROXY, "");
  set(CURLOPT_PROXY, request.proxy ? fmt::format("http://{}", request.proxy->url.place()).c_str() : "");
  if (request.proxy) set(CURLOPT_PROXYPORT, std::stol(request.proxy->url.port));  // place() omits port 80
  if (request.proxy && !request.proxy->login.empty()) set(CURLOPT_PROXYUSERPWD, request.proxy->login.c_str());
  set(CURLOPT_SUPPRESS_CONNECT_HEADERS, 1L);

  set(CURLOPT_SSLVERSION, long{CURL_SSLVERSION_TLSv1_2});
  set(CURLOPT_CAINFO, nullptr);
  set(CURLOPT_CAPATH, nullptr);  // or the system's authorities would count beside ca_file
  if (request.ca.empty()) {
    set(CURLOPT_SSL_CTX_FUNCTION, &trust_system_authorities);
  } else {
    std::string pem = request.ca;
    curl_blob blob{pem.data(), pem.size(), CURL_BLOB_COPY};
    set(CURLOPT_CAINFO_BLOB, &blob);
  }

  set(CURLOPT_TIMEOUT_MS, static_cast<long>(request.timeout.count()));
  set(CURLOPT_NOSIGNAL, 1L);
  set(CURLOPT_QUICK_EXIT, 1L);  // do not wait for getaddrinfo(), which takes half a minute without a name server
  set(CURLOPT_ERRORBUFFER, transfer.detail.data());
  set(CURLOPT_HEADERFUNCTION, &on_header);
  set(CURLOPT_HEADERDATA, &transfer);
  set(CURLOPT_WRITEFUNCTION, &on_body);
  set(CURLOPT_WRITEDATA, &transfer);
  return code;
}

// Like curl_easy_perform(), but returns CURLE_ABORTED_BY_CALLBACK as soon as `stop` is readable.
CURLcode perform(CURL* easy, int stop) {
  const Multi multi(::curl_multi_init(), &::curl_multi_cleanup);
  if (::curl_multi_add_handle(multi.get(), easy) != CURLM_OK) return CURLE_FAILED_INIT;
#if CURL_AT_LEAST_VERSION(8, 20, 0)  // where the resolver's threads belong to this handle
  curl_multi_setopt(multi.get(), CURLMOPT_QUICK_EXIT, 1L);
#endif
  curl_waitfd stopped{stop, CURL_WAIT_POLLIN, 0};
  int left = 1;
  while (stopped.revents == 0 && ::curl_multi_perform(multi.get(), &left) == CURLM_OK && left > 0) {
    if (::curl_multi_poll(multi.get(), &stopped, stop < 0 ? 0 : 1, kPollMs, nullptr) != CURLM_OK) break;
  }
  CURLcode code = stopped.revents != 0 ? CURLE_ABORTED_BY_CALLBACK : CURLE_FAILED_INIT;
  if (const CURLMsg* done = ::curl_multi_info_read(multi.get(), &left)) code = done->data.result;
  ::curl_multi_remove_handle(multi.get(), easy);
  return code;
}

// libcurl's detail may quote a URL, so it is shown only for TLS errors, where it names at most the host.
std::string why_not_sent(CURLcode code, const Transfer& transfer) {
  if (const auto status = transfer.info<long>(CURLINFO_HTTP_CONNECTCODE); status >= 300)
    return fmt::format("the proxy returned {} for CONNECT", status);
  if (transfer.head_bytes > kHeadBytesMax) return "the response's headers exceed 64 KiB; check the URL";
  const std::string detail = escape_controls(transfer.detail.data());
  switch (code) {
    case CURLE_ABORTED_BY_CALLBACK:
      return "the daemon is shutting down";
    case CURLE_COULDNT_RESOLVE_HOST:
    case CURLE_COULDNT_RESOLVE_PROXY:
      return "cannot resolve the host name; check the host name and DNS on the daemon's host";
    case CURLE_OPERATION_TIMEDOUT:
      return "timed out waiting for a response; check DNS, and that the receiver is reachable from the daemon's host";
    case CURLE_PEER_FAILED_VERIFICATION:
      return "certificate verification failed: " + detail +
             "; check the receiver's certificate, or set ca_file for a private CA";
    case CURLE_SSL_CACERT_BADFILE:
      return "the CA certificates cannot be read; check that ca_file holds PEM certificates";
    case CURLE_SSL_CONNECT_ERROR:
      return "TLS handshake failed: " + detail + "; check the URL's scheme and port";
    case CURLE_GOT_NOTHING:
      return "the connection was closed without a response; check the URL's scheme and port";
    case CURLE_OK:                    // the headers never ended
    case CURLE_UNSUPPORTED_PROTOCOL:  // libcurl takes other bytes for HTTP/0.9
    case CURLE_WEIRD_SERVER_REPLY:
      return "the response is not HTTP; check the URL's scheme and port";
    default:
      const auto error = static_cast<int>(transfer.info<long>(CURLINFO_OS_ERRNO));
      return error != 0 ? std::generic_category().message(error) : ::curl_easy_strerror(code);
  }
}

}  // namespace

Result<Reply> post(const Request& request, int stop) {
  static const CURLcode kInitialized = ::curl_global_init(CURL_GLOBAL_DEFAULT);
  HeaderList headers(nullptr, &::curl_slist_free_all);
  headers.reset(::curl_slist_append(nullptr, "Expect:"));  // send a large body without asking first
  for (const std::string& header : request.headers)
    headers.reset(::curl_slist_append(headers.release(), header.c_str()));
  Transfer transfer;  // outlives the handle, which points to it
  const Easy easy(::curl_easy_init(), &::curl_easy_cleanup);
  transfer.easy = easy.get();
  CURLcode code = kInitialized == CURLE_OK ? configure(transfer, request, headers.get()) : kInitialized;
  if (code == CURLE_OK) code = perform(easy.get(), stop);
  if (transfer.reply.status != 0) return std::move(transfer.reply);
  return failure(ErrorCode::kUnavailable, "POST_FAILED", why_not_sent(code, transfer));
}

}  // namespace syzygy::notify
