// secret_files.h - lets libpq use a password or key file that is readable by its group.
//
// Kubernetes mounts secrets with group read permission whenever a pod has an fsGroup, and libpq ignores such a file.
// Each copy has mode 0600, exists only in memory, and is gone with the object. One thread.
#pragma once

#include <string>
#include <vector>

#include "address/address.h"

namespace syzygy::address {

class SecretFiles {
 public:
  // Copies `passfile` and `sslkey`, as named by these libpq keywords or by the environment. A file is left to libpq if
  // it is private already, is writable by its group or by others, or cannot be copied.
  explicit SecretFiles(const Pairs& keywords);
  ~SecretFiles();
  SecretFiles(const SecretFiles&) = delete;
  SecretFiles& operator=(const SecretFiles&) = delete;

  // Append these to the keywords: of two values, libpq takes the last.
  [[nodiscard]] Pairs overrides() const;
  // `message` with the quoted path of each copy replaced by that of its original.
  [[nodiscard]] std::string with_original_names(std::string message) const;

 private:
  struct Copy {
    std::string keyword;
    std::string original;
    int descriptor;
  };

  std::vector<Copy> copies_;
};

}  // namespace syzygy::address
