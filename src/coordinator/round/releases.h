// releases.h - a release as the set of migrations that it ships, and what the daemon knows of the target's history.
//
// Each migration is stored once, in a catalog. A set is a list of ranges of catalog numbers, so a release takes a few
// dozen bytes however many migrations it has. Pure.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/plan.h"
#include "base/time.h"

namespace syzygy::round {

// A migration in a directory or in a history.
struct ListedStep {
  StepId id;
  std::string checksum;           // of the up text. Empty: unknown, which matches any checksum
  Stage stage = Stage::kUnknown;  // not part of a set's identity: not every client can tell

  friend bool operator==(const ListedStep&, const ListedStep&) = default;
};

// The whole migration directory of a release.
struct Manifest {
  std::vector<ListedStep> steps;
  StepId floor;  // the release also contains every step up to this ID that it does not list. Empty: none

  friend bool operator==(const Manifest&, const Manifest&) = default;
};

// Only this many digits of a checksum are compared. They do not depend on the values of placeholders.
inline constexpr std::size_t kChecksumDigits = 16;

// Ordered by the value of the ID, so that "4" and "0004" are one key.
struct StepKey {
  StepId id;
  std::string checksum;

  friend bool operator==(const StepKey&, const StepKey&) = default;
  friend bool operator<(const StepKey& a, const StepKey& b);
};
StepKey key_of(const Step& step);

struct CatalogEntry {
  std::uint64_t number = 0;  // never reused
  Stage stage = Stage::kUnknown;
  bool applied = false;       // true for several checksums of one ID after `history accept`
  std::uint64_t changed = 0;  // Record::order when `applied` last changed: older votes do not count for the step
  Instant first_seen;
  Instant removed_at;  // releases registered since then may lack this applied step. 0: none may

  friend bool operator==(const CatalogEntry&, const CatalogEntry&) = default;
};

struct StepSet {
  struct Range {
    std::uint64_t first = 0;
    std::uint64_t last = 0;

    friend bool operator==(const Range&, const Range&) = default;
  };
  std::vector<Range> ranges;  // of catalog numbers, ascending
  StepId floor;               // as in Manifest

  [[nodiscard]] bool lists(std::uint64_t number) const;
  friend bool operator==(const StepSet&, const StepSet&) = default;
};

struct Release {
  StepSet steps;
  bool exact = false;  // false: known only from the plans that named it, so it may contain more
  Instant registered_at;
  Instant redefined_at;  // when the name last got another set. Instances that started earlier are of an unknown release

  friend bool operator==(const Release&, const Release&) = default;
};

struct ReleaseCatalog {
  std::map<StepKey, CatalogEntry> steps;
  std::map<ReleaseName, Release> releases;
  std::uint64_t next_number = 0;
  bool has_history = false;  // a client has listed the whole history

  [[nodiscard]] const Release* find(const ReleaseName& name) const;
  [[nodiscard]] const CatalogEntry* find(const StepKey& key) const;

  // Whether `set` has this step, with this checksum or one that the history accepted as equal.
  [[nodiscard]] bool contains(const StepSet& set, const StepKey& key) const;
  // Whether `set` has the migration that is applied under this ID.
  [[nodiscard]] bool contains_applied(const StepSet& set, const StepId& id) const;
  [[nodiscard]] bool is_applied(const StepId& id) const;
  // An upper bound of the encoded size.
  [[nodiscard]] std::size_t bytes() const;

  // Adds the steps that are new, and returns their set.
  StepSet add(const Manifest& manifest, Instant now);
  // `exact`: the set is a whole directory. Otherwise it is a plan, which the release is known to contain.
  void define(const ReleaseName& name, StepSet set, bool exact, Instant now);
  // Replaces what is known of the history.
  void set_history(std::span<const ListedStep> applied, std::uint64_t order, Instant now);
  // Records one applied or reverted step.
  void record(const Step& step, std::uint64_t order, Instant now);
  // Forgets the oldest releases that are not `in_use` until the limits hold, then the steps that nothing refers to.
  void prune(const std::set<ReleaseName>& in_use, std::span<const StepSet* const> votes);

  friend bool operator==(const ReleaseCatalog&, const ReleaseCatalog&) = default;
};

inline constexpr std::size_t kReleasesMax = 512;  // not counting those in use
inline constexpr std::size_t kCatalogBytesMax = 3 << 20;

// The steps of a forward plan, as the set of a client that sends no manifest.
Manifest manifest_of(const Plan& plan);

// Copies of a record share the catalog until one of them changes it.
class SharedCatalog {
 public:
  const ReleaseCatalog& operator*() const {
    static const ReleaseCatalog kEmpty;
    return catalog_ ? *catalog_ : kEmpty;
  }
  const ReleaseCatalog* operator->() const { return &**this; }
  void assign(ReleaseCatalog catalog) {
    if (catalog != **this) catalog_ = std::make_shared<const ReleaseCatalog>(std::move(catalog));
  }

  friend bool operator==(const SharedCatalog& a, const SharedCatalog& b) {
    return a.catalog_ == b.catalog_ || *a == *b;
  }

 private:
  std::shared_ptr<const ReleaseCatalog> catalog_;
};

}  // namespace syzygy::round
