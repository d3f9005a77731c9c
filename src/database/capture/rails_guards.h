// rails_guards.h - keeps the tests for existence that Rails evaluates in Ruby, such as add_column's if_not_exists.
//
// Rails sends such a statement without its condition, so the SQL would fail where Rails does nothing. Pure.
#pragma once

#include "capture/recording.h"

namespace syzygy::capture {

// Adds IF [NOT] EXISTS to the statements that the code guards. If SQL cannot express a guard, or its statement is not
// certain, the migration becomes a program instead. A migration of another tool is returned as it is.
RecordedMigration with_rails_guards(RecordedMigration migration);

}  // namespace syzygy::capture
