// release_status.h - the state of a target's release: what is pending, what can be rolled back, and what has gone wrong
// in the regions.
//
// `syzygy status`, the dashboard, alerts and metrics all take it from here. Pure: a function of the record alone.
#pragma once

#include <cstddef>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "round/compatibility.h"
#include "round/round.h"

namespace syzygy::api {

inline constexpr std::size_t kPendingListedMax = 20;
inline constexpr std::size_t kRollbackReleasesMax = 3;  // each is compared with the whole history

struct PendingMigration {
  Step step;
  std::string name;     // "0002_fax"; may be empty
  std::string summary;  // "drop users.fax"; may be empty
  bool running = false;
};

// "0002 (drop users.fax)", or else its name.
std::string describe(const PendingMigration& pending);

// A gathering round can have such a step: a failed run of another plan, or a run without the daemon, has applied it.
bool is_known_as_applied(const round::Record& record, const Step& step);

// The steps of the rounds that have not ended, then the post-deploy migrations of the releases that are deployed or
// being deployed.
std::vector<PendingMigration> pending_migrations(const round::Record& record);

// A migration that runs in steps, of which only the first are applied.
struct UnfinishedMigration {
  StepId id;
  std::size_t steps_done = 0;
  std::size_t step_count = 0;
};

struct ReleaseStatus {
  std::vector<PendingMigration> pending;  // also those of a last round that failed, timed out or was aborted
  std::size_t pending_omitted = 0;
  std::vector<ReleaseName> rollback_to;  // earlier releases that can run on the current schema, newest first
  StepId rollback_until;                 // the pending migration that rules out the first of them; empty: none
  std::string rollback;                  // the same in a sentence; empty: no earlier release is known
  ReleaseName pending_release;           // the newest deployed release that ships the last pending migration
  std::vector<UnfinishedMigration> unfinished;
  bool may_have_dropped = false;  // a post-deploy migration ran last, or rules out the previous release
};

ReleaseStatus release_status(const round::Record& record);

// Whether one of `pending` that is not pre-deploy would break the release.
bool lacks_pending(const round::Record& record, std::span<const PendingMigration> pending, const ReleaseName& release);

// What a party without instances last deployed or ran. Empty if it has instances, or has never reported any.
ReleaseName idle_release(const round::Record& record, const PartyName& party);

// What continuing without any party can break, now or later. Never empty.
std::string excuse_warning(const round::Record& record);
// The same for one party, which is more exact if its release is known.
std::string excuse_warning(const round::Record& record, const PartyName& party);
// Whether the party may be down. One that reports, has scaled to zero or was rolled back is not.
bool may_be_down(const round::Record& record, const PartyName& party);

// A region runs, or last ran, a release that it had replaced with `from`.
struct RegionRollback {
  PartyName party;
  ReleaseName from;
  ReleaseName to;
  Instant at;
};

// Sorted by party.
std::vector<RegionRollback> rollbacks_of(const round::Record& record);

// A release that has running instances, and that an applied migration breaks.
struct IncompatibleRelease {
  ReleaseName release;
  round::Compatibility why;
  std::set<PartyName> parties;
  std::size_t instances = 0;
  Instant since;  // when the oldest of them started
};

std::vector<IncompatibleRelease> incompatible_releases(const round::Record& record);

}  // namespace syzygy::api
