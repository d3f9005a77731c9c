// The description of a copy of dropped data, which anyone who owns the copy can edit.
#include "dropped/lookup.h"
#include "dropped/references.h"
#include "target.h"

namespace syzygy::fuzz {

SYZYGY_FUZZ_TARGET(copy_description) {
  auto copy = dropped::read_description(input, "1");
  if (!copy) return;
  copy->name = "copy";
  const std::vector<dropped::Copy> copies{*copy};
  if (copy->is_change_log()) {
    const auto logs =
        dropped::choose_logs(copies, dropped::shortest_name(copies, copies.front()), dropped::Purpose::kRestore);
    require(logs && logs->size() == 1, "the suggested name chooses the log");
    return;
  }
  require(!copy->key || copy->key_columns().size() == copy->key->columns.size(), "a key has only columns of the copy");
  require(!copy->objects().empty(), "a copy is of something");
  for (const dropped::KeptDefinition& constraint : copy->constraints) {
    const auto reference = dropped::reference_of(constraint);
    require(!reference || !reference->columns.empty(), "a foreign key has columns", input);
  }
  const auto chosen =
      dropped::choose_copy(copies, dropped::shortest_name(copies, copies.front()), dropped::Purpose::kRestore);
  require(chosen && chosen->column == copies.front().only_column(), "the suggested name chooses the copy");
}

}  // namespace syzygy::fuzz
