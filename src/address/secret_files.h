// private_copy.h - lets libpq use a password or key file that is readable by its group.
//
// Kubernetes mounts secrets with group read permission whenever a pod has an fsGroup, and libpq ignores such a file.
// The copy has mode 0600, exists only in memory, and is gone with the object. One thread.
#pragma once

#include <optional>
#include <string>
#include <utility>

namespace syzygy {

class PrivateCopy {
 public:
  // nullopt if the file is private already, is writable by its group or by others, or cannot be copied. The caller
  // then passes the original to libpq, which reports what is wrong with it.
  static std::optional<PrivateCopy> of(const std::string& original);

  PrivateCopy(PrivateCopy&& other) noexcept
      : original_(std::move(other.original_)), descriptor_(std::exchange(other.descriptor_, -1)) {}
  PrivateCopy(const PrivateCopy&) = delete;
  PrivateCopy& operator=(const PrivateCopy&) = delete;
  PrivateCopy& operator=(PrivateCopy&&) = delete;
  ~PrivateCopy();

  [[nodiscard]] std::string path() const;
  // `message` with the quoted path of the copy replaced by that of the original.
  [[nodiscard]] std::string with_original_name(std::string message) const;

 private:
  PrivateCopy(std::string original, int descriptor) : original_(std::move(original)), descriptor_(descriptor) {}

  std::string original_;
  int descriptor_;
};

}  // namespace syzygy
