#include "dropped/restore.h"

#include <fmt/format.h>

#include "base/name.h"
#include "base/shell.h"
#include "dropped/column_restore.h"
#include "dropped/table_restore.h"

namespace syzygy::dropped {

std::unexpected<Error> refuse_lost(const Copy& copy, const std::string& object) {
  return refusal("COPY_LOST", fmt::format("the copy of {} has lost its {} rows: it is unlogged, and a crash or a "
                                          "failover has emptied it. Restore them from a backup",
                                          escape_controls(object), copy.rows));
}

Result<void> require_plain_name(const std::string& name) {
  constexpr std::size_t kIdentifierBytesMax = 63;
  if (name.size() <= kIdentifierBytesMax && !name.contains('.')) return {};
  return refusal("RESTORE_NO_DESTINATION",
                 "--as takes the name of a table or column alone, without a dot and with at most 63 bytes");
}

Result<Restored> restore(CopySession& session, const std::vector<Copy>& copies, const Chosen& chosen,
                         const RestoreOptions& options, const RestoreObserver& observer) {
  const Copy& copy = *chosen.copy;
  const std::string object = escape_controls(copy.name_of(chosen.column == nullptr ? "" : chosen.column->name));
  if (copy.state == Copy::State::kLost) return refuse_lost(copy, object);
  if (copy.state == Copy::State::kUnused) {
    return refusal("COPY_UNUSED", fmt::format("there is nothing to restore: migration {} has not changed {} yet",
                                              escape_controls(copy.migration), object));
  }
  SYZYGY_TRY(require_plain_name(options.as));
  if (chosen.column == nullptr) return restore_table(session, copies, copy, options, observer);
  if (copy.key) return restore_column(session, copies, copy, *chosen.column, options, observer);
  return refusal(
      "RESTORE_NEEDS_TABLE",
      fmt::format("{} cannot be filled by key, because its table had none or the migration changed it. The "
                  "copy has the whole rows; to restore them as a table, run: syzygy dropped restore {} --as {}{}",
                  object, for_shell(copy.name), for_shell(escape_controls(copy.table + "_before")),
                  session.options().command_flags.database));
}

}  // namespace syzygy::dropped
