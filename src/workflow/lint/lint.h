// lint.h - `syzygy lint`: reads a directory, selects the migrations to check, and lints them.
#pragma once

#include <string>
#include <vector>

#include "migration/rules/linter/linter.h"
#include "workflow/context.h"
#include "workflow/database_access.h"
#include "workflow/lint/directory.h"

namespace syzygy::workflow {

struct Linted {
  std::string path;  // of the directory
  LintedDirectory directory;
  migration::LintReport report;
  std::string advice_format;  // see adapt_to_format()
};

// Without `fingerprints`, the findings have none. Every error is one of usage.
Result<Linted> lint_directory(const Context& context, const LintRequest& args, bool fingerprints);

// Lets the rules see the catalog of a PostgreSQL database. It is kept in `live`, which must outlive the options.
Result<void> consult_catalog(const Context& context, const std::string& database,
                             const std::vector<migration::Migration>& migrations, const std::vector<bool>& pending,
                             LiveSchema& live, migration::LintOptions& options);

// Removes the note overwritten-data where keep_changed keeps the rows.
void omit_kept_changes(const Config& config, const std::vector<migration::Migration>& migrations,
                       migration::LintReport& report);

// Adds the findings that depend on the directory's format, and rewrites advice in the syntax of its tool. Returns the
// format if it has rewritten any, and otherwise an empty string.
std::string adapt_to_format(const std::string& format, const std::vector<migration::Migration>& migrations,
                            const std::vector<bool>& selected, migration::LintReport& report);

}  // namespace syzygy::workflow
