#include "migration/source/source.h"

namespace syzygy::migration {

Result<std::vector<Statement>> statements_of(Dialect dialect, const Script& script) {
  if (script.cannot_run) return std::unexpected(*script.cannot_run);
  return split_statements(dialect, script.text, script.path, script.first_line);
}

}  // namespace syzygy::migration
