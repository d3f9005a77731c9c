#include "store/private_copy.h"

#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <fstream>
#include <iterator>

namespace syzygy {
namespace {

constexpr off_t kCopiedBytesMax = 1 << 20;

}  // namespace

std::optional<PrivateCopy> PrivateCopy::of(const std::string& original) {
  struct stat about{};
  if (::stat(original.c_str(), &about) != 0 || !S_ISREG(about.st_mode) || about.st_size > kCopiedBytesMax ||
      (about.st_mode & (S_IRWXG | S_IRWXO)) == 0 || (about.st_mode & (S_IWGRP | S_IWOTH)) != 0) {
    return std::nullopt;
  }
  std::ifstream in(original, std::ios::binary);
  std::string content(static_cast<std::size_t>(kCopiedBytesMax), '\0');
  in.read(content.data(), std::ssize(content));
  content.resize(static_cast<std::size_t>(in.gcount()));
  if (content.empty()) return std::nullopt;

  PrivateCopy copy(original, ::memfd_create("secret", MFD_CLOEXEC));
  if (copy.descriptor_ < 0 || ::fchmod(copy.descriptor_, 0600) != 0 ||
      ::write(copy.descriptor_, content.data(), content.size()) != std::ssize(content) ||
      ::access(copy.path().c_str(), R_OK) != 0) {
    return std::nullopt;
  }
  return copy;
}

PrivateCopy::~PrivateCopy() {
  if (descriptor_ >= 0) ::close(descriptor_);
}

std::string PrivateCopy::path() const { return "/proc/self/fd/" + std::to_string(descriptor_); }

std::string PrivateCopy::with_original_name(std::string message) const {
  const std::string quoted = '"' + path() + '"';
  for (auto at = message.find(quoted); at != std::string::npos; at = message.find(quoted, at + 1)) {
    message.replace(at + 1, quoted.size() - 2, original_);
  }
  return message;
}

}  // namespace syzygy
