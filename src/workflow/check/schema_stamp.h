// schema_stamp.h - remembers from which inputs the schema file was built, so that `migrate --local` need not replay
// them.
//
// The stamp is a hash in the user's cache directory, one for each schema file. It is not in the file itself, where
// every two branches would conflict over it. Without a usable cache, a file never counts as current. `check` does not
// rely on it.
#pragma once

#include <string>
#include <string_view>

#include "workflow/check/replay_setup.h"

namespace syzygy::workflow {

class SchemaStamp {
 public:
  SchemaStamp(const std::string& schema_file, const ProjectFiles& files);

  // Whether these inputs are known to build that text.
  [[nodiscard]] bool builds(std::string_view text) const;
  void remember(std::string_view text) const;

 private:
  [[nodiscard]] std::string stamp_of(std::string_view text) const;

  std::string path_;  // empty without a cache directory
  std::string inputs_;
};

}  // namespace syzygy::workflow
