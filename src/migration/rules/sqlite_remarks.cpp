#include "migration/rules/sqlite_remarks.h"

#include "migration/rules/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {

std::pair<const Rule*, Report::Entry> finding_for(const SqliteReplay::Remark& remark) {
  const std::string column = "column " + remark.column + " of " + describe(remark.table);
  if (remark.kind == SqliteReplay::Remark::Kind::kNotCopied) {
    return {&kReplacedColumn,
            {.message = "rebuilds the table without copying " + column + ", so all its values will be lost",
             .safe = "rebuild the table once, and name " + sql_name(remark.column) + " in its INSERT ... SELECT"}};
  }
  return {
      &kDropCheckedColumn,
      {.message = column + " is dropped, but a CHECK uses it: new code's writes may fail until this migration has run",
       .safe = "rebuild the table without the CHECK in an earlier, pre_deploy migration"}};
}

}  // namespace syzygy::migration
