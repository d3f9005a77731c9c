#include "notify/receiver.h"

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <memory>
#include <system_error>

#include "access/identity.h"
#include "base/name.h"
#include "base/text_decoding.h"

namespace syzygy::notify {
namespace {

std::unexpected<Error> no_url(std::string why) {
  return failure(ErrorCode::kInvalidArgument, "URL_INVALID", std::move(why));
}

std::unexpected<Error> unusable(const std::string& key, const std::string& path, const std::string& why) {
  return failure(ErrorCode::kInvalidArgument, "RECEIVER_FILE", key + " " + ascii_excerpt(path, 200) + " " + why);
}

Result<std::string> read_text(const std::string& key, const std::string& path) {
  constexpr std::size_t kBytesMax = 1 << 20;
  std::string bytes(kBytesMax + 1, '\0');
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> file(std::fopen(path.c_str(), "re"), &std::fclose);
  if (file) bytes.resize(std::fread(bytes.data(), 1, bytes.size(), file.get()));
  if (!file || std::ferror(file.get()) != 0) {
    return unusable(
        key, path,
        "cannot be read: " + std::generic_category().message(errno) + "; check the path and its permissions");
  }
  if (bytes.size() > kBytesMax) return unusable(key, path, "is larger than 1 MiB; check the path");
  auto text = decode_text(bytes);
  if (!text) return unusable(key, path, text.error());
  return *std::move(text);
}

}  // namespace

Result<Receiver> with_files_read(Receiver receiver) {
  if (!receiver.url_file.empty()) {
    const auto text = SYZYGY_TRY(read_text("url_file", receiver.url_file));
    receiver.address = only_line(text);
    auto url = read_url(receiver.address);
    if (!url) return unusable("url_file", receiver.url_file, "has a URL that " + url.error().message);
    receiver.url = *std::move(url);
  }
  if (!receiver.secret_file.empty()) {
    const auto text = SYZYGY_TRY(read_text("secret_file", receiver.secret_file));
    receiver.secret = only_line(text);
    if (receiver.secret.size() < 16) {
      return unusable("secret_file", receiver.secret_file, "must hold one line of at least 16 characters");
    }
  }
  if (!receiver.ca_file.empty()) receiver.ca = SYZYGY_TRY(read_text("ca_file", receiver.ca_file));
  return receiver;
}

Result<Url> read_url(std::string_view text) {
  Url url;
  if (text.starts_with("https://")) {
    url.tls = true;
    text.remove_prefix(8);
  } else if (text.starts_with("http://")) {
    text.remove_prefix(7);
  } else {
    return no_url("must begin with https:// or http://");
  }
  if (std::ranges::any_of(text, [](char c) { return c <= ' ' || c >= '\x7f'; })) {
    return no_url("contains a space or another character that must be percent-encoded");
  }
  text = text.substr(0, text.find('#'));
  std::string_view place = text.substr(0, text.find_first_of("/?"));
  url.target = text.substr(place.size());
  if (!url.target.starts_with('/')) url.target.insert(0, "/");
  if (place.contains('@')) return no_url("contains a user name; put secrets in secret_file or in the path");
  std::string_view port;
  if (place.starts_with('[')) {
    const auto end = place.find(']');
    if (end == std::string_view::npos)
      return no_url("has no ] after its IPv6 address; write it as http://[::1]:8080/PATH");
    url.host = place.substr(1, end - 1);
    port = place.substr(end + 1);
  } else {
    url.host = place.substr(0, place.find(':'));
    port = place.substr(url.host.size());
  }
  if (url.host.empty()) return no_url("has no host; write it as https://HOST/PATH");
  if (!port.empty() && (port.size() < 2 || port.size() > 6 || port[0] != ':' ||
                        port.find_first_not_of("0123456789", 1) != std::string_view::npos)) {
    return no_url("has an invalid port; use a number from 1 to 65535");
  }
  url.port = port.empty() ? (url.tls ? "443" : "80") : std::string(port.substr(1));
  return url;
}

std::string Url::place() const {
  const bool usual = port == (tls ? "443" : "80");
  return (host.contains(':') ? "[" + host + "]" : host) + (usual ? "" : ":" + port);
}

std::string Receiver::shown_as() const { return (url.tls ? "https://" : "http://") + escape_controls(url.place()); }

bool Receiver::wants(Kind kind, std::string_view target) const {
  if (kind == Kind::kTest) return true;
  return std::ranges::find(kinds, kind) != kinds.end() &&
         std::ranges::any_of(targets, [&](const std::string& p) { return access::matches(p, target); });
}

}  // namespace syzygy::notify
