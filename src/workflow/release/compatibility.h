// compatibility.h - whether a release can run on the history in --database, by the daemon's rules (round/).
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "history/excused_record.h"
#include "migration/plan/plan.h"
#include "workflow/daemon/calls.h"
#include "workflow/failure.h"

namespace syzygy::workflow {

inline constexpr const char* kAllowIncompatibleAdvice =
    "\nTo continue anyway, pass --allow-incompatible, or set SYZYGY_ALLOW_INCOMPATIBLE=true.";

// A database's history, as it bears on one release. The daemon is asked about it, and never stores it.
struct ComparedHistory {
  v1::AppliedSteps applied;  // a repeatable text is post-deploy only if the release predates it (missed_texts.h)
  history::ExcusedSteps excused = {};  // as `migrate` has recorded them for --release
  StepId index_step = {};  // one that the release lacks, and that `applied` calls pre-deploy as it only changed indexes
};

// False if the directory has every applied text and post-deploy migration, so that nothing more need be read. Pure.
bool may_predate(const std::vector<migration::Migration>& directory,
                 const std::vector<migration::AppliedStep>& applied);

// The applied migrations that the release lacks, and that are not pre-deploy. Pure.
history::ExcusedSteps lacked_steps(const v1::Manifest& manifest, const v1::AppliedSteps& applied);

// The answer of a daemon that knows nothing else, except that only steps with a stage hint count as pending. `release`
// names the manifest in the text, and may be empty. Pure.
v1::Compatibility compatibility_of(const v1::Manifest& manifest, const v1::AppliedSteps& applied,
                                   const std::string& release);

// The same, except that the release may lack the excused migrations. Pure.
v1::Compatibility compatibility_as_recorded(const v1::Manifest& manifest, const ComparedHistory& compared,
                                            const std::string& release);

// The daemon's answer for that history, which also covers running migrations and the operators' declarations. nullopt
// if it gives none within two seconds or by `until`.
std::optional<v1::Compatibility> compatibility_at_daemon(const Context& context, Client& client,
                                                         const v1::Manifest& manifest, const v1::AppliedSteps& applied,
                                                         const std::string& release, BootTime until = BootTime::max());

// The daemon's answer. If `client` is null, or the daemon does not answer or has just lost its store, that of
// compatibility_as_recorded().
v1::Compatibility compatibility_to_start(const Context& context, Client* client, const v1::Manifest& manifest,
                                         const ComparedHistory& compared, const std::string& release,
                                         BootTime until = BootTime::max());

// The same, but it calls `connect` and asks the daemon only if the release lacks a migration.
v1::Compatibility compatibility_with_history(const Context& context, const v1::Manifest& manifest,
                                             const ComparedHistory& compared, const std::string& release,
                                             const Connect& connect);

// Lets a compatible answer name ComparedHistory::index_step, of which the daemon is not told. Pure.
v1::Compatibility with_index_step(v1::Compatibility answer, const ComparedHistory& compared,
                                  const std::string& release);
// Whether the release is compatible, but lacks a step that changed indexes. The answer's text is then a warning.
bool may_be_slow(const v1::Compatibility& answer);

// The answer's text, followed by what to do about it.
std::string compatibility_text(const Config& config, const v1::Compatibility& answer);

}  // namespace syzygy::workflow
