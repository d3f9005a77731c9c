// copies.h - lists and removes the copies of dropped data in a database, and records a restore's progress in them.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "dropped/description.h"
#include "dropped/session.h"

namespace syzygy::dropped {

// Of this application, or of all if it is empty; the oldest first. Needs no privilege.
Result<std::vector<Copy>> list_copies(CopySession& session, const std::string& application = "");

// Also removes what an unfinished restore has made of it.
Result<void> purge(CopySession& session, const Copy& copy);

// Of options.application, as far as this role owns them. There are none while one of its copies is being restored.
Result<bool> has_expired_copies(CopySession& session);
// Waits for no lock, and leaves a copy that one of options.replicas is reading. Fails if it cannot ask one of those.
// Returns the names of the tables that it has removed.
Result<std::vector<std::string>> remove_expired_copies(CopySession& session);

// The tables that `restore --as` has made of change logs, as SQL.
Result<std::vector<std::string>> list_exports(CopySession& session);
// The login roles that can dump every table but a copy or an export, so that their pg_dump fails.
Result<std::vector<std::string>> roles_that_cannot_dump(CopySession& session);

// Refuses if a crash has emptied the journal of this change log, but not the log.
Result<void> require_journal(CopySession& session, const Copy& log);

// ---- for a restore, inside CopySession::write()

// Deferred. Keeps other restores and purges out until the commit, and fails unless copy.restore is still current.
db::Sql<void> hold_copy(CopySession& session, const Copy& copy);
// Deferred. With nullopt, the restore has ended, and `is_complete` says how.
db::Sql<void> write_mark(CopySession& session, const Copy& copy, const std::optional<RestoreMark>& mark,
                         bool is_complete = false);
// Deferred. Adds it to Copy::completed.
db::Sql<void> write_completed(CopySession& session, const Copy& copy, const CompletedRestore& completed);
// Deferred. Sets Copy::missing_rows.
db::Sql<void> write_missing_rows(CopySession& session, const Copy& log, std::uint64_t rows);
// Deferred. Sets Copy::rows.
db::Sql<void> write_row_count(CopySession& session, const Copy& copy, std::uint64_t rows);
// Keeps a change log for its whole retention from now on, and returns its new expiry.
db::Sql<Instant> restart_retention(CopySession& session, const Copy& log);
// Drops the table or column that copy.restore was filling, unless that existed before, or its working tables.
db::Sql<void> drop_staging(CopySession& session, const Copy& copy);

// What a restore fills until it is complete: a table as SQL, and the name of a column. For a change log, the table is
// its journal, which stays, and whose name begins those of the working tables.
std::string staging_table(const Copy& copy);
std::string staging_column(const Copy& copy);

}  // namespace syzygy::dropped
