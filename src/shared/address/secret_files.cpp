#include "address/secret_files.h"

#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <fstream>
#include <iterator>
#include <optional>
#include <utility>

namespace syzygy::address {
namespace {

constexpr off_t kCopiedBytesMax = 1 << 20;

std::string descriptor_path(int descriptor) { return "/proc/self/fd/" + std::to_string(descriptor); }

// The descriptor of the copy.
std::optional<int> copy_privately(const char* original) {
  struct stat about{};
  if (::stat(original, &about) != 0 || !S_ISREG(about.st_mode) || about.st_size > kCopiedBytesMax ||
      (about.st_mode & (S_IRWXG | S_IRWXO)) == 0 || (about.st_mode & (S_IWGRP | S_IWOTH)) != 0) {
    return std::nullopt;
  }
  std::ifstream in(original, std::ios::binary);
  std::string content(static_cast<std::size_t>(kCopiedBytesMax), '\0');
  in.read(content.data(), std::ssize(content));
  content.resize(static_cast<std::size_t>(in.gcount()));
  if (content.empty()) return std::nullopt;

  const int descriptor = ::memfd_create("secret", MFD_CLOEXEC);
  if (descriptor < 0) return std::nullopt;
  if (::fchmod(descriptor, 0600) == 0 && ::write(descriptor, content.data(), content.size()) == std::ssize(content) &&
      ::access(descriptor_path(descriptor).c_str(), R_OK) == 0) {
    return descriptor;
  }
  ::close(descriptor);
  return std::nullopt;
}

}  // namespace

SecretFiles::SecretFiles(const Pairs& keywords) {
  for (const auto& [keyword, variable] : {std::pair{"passfile", "PGPASSFILE"}, std::pair{"sslkey", "PGSSLKEY"}}) {
    const auto given = std::ranges::find(keywords, keyword, &Pairs::value_type::first);
    const char* path = given != keywords.end() ? given->second.c_str() : std::getenv(variable);
    if (path == nullptr) continue;
    if (const auto descriptor = copy_privately(path)) copies_.push_back({keyword, path, *descriptor});
  }
}

SecretFiles::~SecretFiles() {
  for (const Copy& copy : copies_) ::close(copy.descriptor);
}

Pairs SecretFiles::overrides() const {
  Pairs pairs;
  for (const Copy& copy : copies_) pairs.emplace_back(copy.keyword, descriptor_path(copy.descriptor));
  return pairs;
}

std::string SecretFiles::with_original_names(std::string message) const {
  for (const Copy& copy : copies_) {
    const std::string quoted = '"' + descriptor_path(copy.descriptor) + '"';
    for (auto at = message.find(quoted); at != std::string::npos; at = message.find(quoted, at + 1)) {
      message.replace(at + 1, quoted.size() - 2, copy.original);
    }
  }
  return message;
}

}  // namespace syzygy::address
