#include "migration/rules/common/partitioned.h"

#include "migration/rules/common/messages.h"

namespace syzygy::migration {

const KnownTable* partitioned_table(const Action& action, const Subject& subject) {
  const KnownTable* table = subject.schema.table(table_of(action, subject.schema));
  return table != nullptr && table->partitioned ? table : nullptr;
}

std::string key_by_partitions(const Action& action, std::string_view key) {
  const std::string columns = " (" + sql_names(action.get<op::Constraint>().columns) + ")";
  const std::string name = sql_name(action.part.empty() ? servers_name(action) : action.part);
  return "ALTER TABLE ONLY " + sql_name(action.object) + " ADD CONSTRAINT " + name + " " + std::string(key) + columns +
         ";\n-- then for each partition\n-- syzygy:no-transaction\nCREATE UNIQUE INDEX CONCURRENTLY ... ON ..." +
         columns + ";\n-- and in a separate migration\nALTER TABLE ... ADD CONSTRAINT ... " + std::string(key) +
         " USING INDEX ...;\nALTER INDEX " + name + " ATTACH PARTITION ...;";
}

}  // namespace syzygy::migration
