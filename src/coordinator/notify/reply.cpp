#include "notify/reply.h"

#include <algorithm>
#include <functional>
#include <string_view>
#include <vector>

#include "address/address.h"
#include "base/name.h"
#include "base/text.h"

namespace syzygy::notify {
namespace {

constexpr std::size_t kErrorTextBytesMax = 200;
constexpr std::size_t kSecretBytesMin = 4;

}  // namespace

std::string error_text(const Reply& reply, const Url& url) {
  std::string text(trim(reply.body));
  if (text.starts_with('<')) return {};
  std::vector<std::string> secrets;
  for (std::string_view rest = url.target; !rest.empty();) {
    const std::string part(rest.substr(0, rest.find_first_of("/?&=")));
    rest.remove_prefix(std::min(rest.size(), part.size() + 1));
    std::string decoded;
    if (!address::decode(part, decoded)) decoded.clear();
    for (const std::string& spelling : {part, decoded}) {
      if (spelling.size() >= kSecretBytesMin) secrets.push_back(spelling);
    }
  }
  std::ranges::sort(secrets, std::greater{}, &std::string::size);  // one may contain another
  text = address::without(std::move(text), secrets);
  return escape_controls(std::string_view(text).substr(0, kErrorTextBytesMax));
}

}  // namespace syzygy::notify
