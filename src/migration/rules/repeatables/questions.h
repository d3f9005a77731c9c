// questions.h - what `check` says about repeatable migrations and their objects, and how an author answers. Pure.
#pragma once

#include <string>
#include <vector>

#include "migration/rules/diagnostics/diagnostic.h"
#include "migration/rules/repeatables/objects.h"

namespace syzygy::migration::repeatables {

// Whether an ignore comment of the file has all the names in its reason. The comment stays in a repeatable migration,
// where it must not answer the questions about later edits.
bool is_accepted(Dialect dialect, const Migration& migration, const std::vector<std::string>& names);

// In these, `wanted` has what the release's own repeatable migrations define.
Diagnostic blocked(const Action& action, const Object& by, const Objects& wanted);
Diagnostic never_recreated(const Object& object, bool runs_earlier, const Objects& wanted);
Diagnostic missing_until(const Object& object, const Migration& recreates, const Objects& wanted);

Diagnostic cannot_replace(const Object& view, const std::string& column, bool is_lost);
// `stage` is that of the migration, if it has one.
Diagnostic loses_columns(const Object& view, const ViewChange& change, Stage stage);
Diagnostic cannot_replace_routine(const Object& old);
Diagnostic loses_calls(const Object& old);
Diagnostic added_late(const std::string& what, const std::vector<std::string>& names);
Diagnostic names_removed(const Object& object, const std::string& what);
// `earlier` is the path of a migration with a post-deploy part.
Diagnostic must_follow(Dialect dialect, const Migration& repeatable, const std::string& earlier);

inline constexpr const char* kStartup = "startup";  // for is_accepted()
Diagnostic rerun_at_startup(const Migration& repeatable);

inline constexpr const char* kOrdering = "ordering";  // for is_accepted()
// `first` and `second` are in Syzygy's order, and `edited` is one of them.
Diagnostic runs_in_other_order(const Migration& edited, const Migration& first, const Migration& second);

}  // namespace syzygy::migration::repeatables
