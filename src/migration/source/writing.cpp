#include "migration/source/writing.h"

#include <algorithm>

#include "migration/source/drizzle.h"
#include "migration/source/order.h"

namespace syzygy::migration {
namespace {

LaidFile index_file(const Listing& listing, const std::string& name, std::string bytes) {
  const auto old = listing.others.find(name);
  const bool replaces = old != listing.others.end();
  return {name, std::move(bytes), replaces, replaces ? old->second : ""};
}

std::string atlas_sum_after(const Listing& listing, const std::vector<LaidFile>& files) {
  Listing after = listing;
  for (const LaidFile& file : files) {
    std::erase_if(after.files, [&](const SourceFile& old) { return old.name == file.name; });
    after.files.push_back({file.name, listing.path / file.name, file.bytes, {}});
  }
  return atlas_sum(after);
}

}  // namespace

std::string migration_text(std::string_view format, const Section& up, const std::optional<Section>& down) {
  const auto outside = [](const Section& section, const char* mark) {
    return std::string(section.no_transaction ? mark : "");
  };
  constexpr const char* kOurMark = "-- syzygy:no-transaction\n";
  if (format == kGoose.name) {
    const bool none = up.no_transaction || (down && down->no_transaction);  // one setting covers both
    return (none ? "-- +goose NO TRANSACTION\n-- +goose Up\n" : "-- +goose Up\n") + up.markers + up.sql +
           (down ? "\n-- +goose Down\n" + down->sql : "");
  }
  if (format == kSqlMigrate.name) {
    return "-- +migrate Up" + outside(up, " notransaction") + "\n" + up.markers + up.sql +
           (down ? "\n-- +migrate Down" + outside(*down, " notransaction") + "\n" + down->sql : "");
  }
  if (format == kDbmate.name) {
    return "-- migrate:up" + outside(up, " transaction:false") + "\n" + up.markers + up.sql +
           (down ? "\n-- migrate:down" + outside(*down, " transaction:false") + "\n" + down->sql : "");
  }
  if (format == kTern.name) {
    constexpr const char* kTernMark = "---- tern: disable-tx ----\n";
    return outside(up, kTernMark) + up.markers + up.sql +
           (down ? "\n---- create above / drop below ----\n\n" + outside(*down, kTernMark) + down->sql : "");
  }
  if (format == kNodePgMigrate.name) {
    return "-- Up Migration\n" + up.markers + outside(up, kOurMark) + up.sql +
           (down ? "\n-- Down Migration\n" + outside(*down, kOurMark) + down->sql : "");
  }
  if (format == kAtlas.name) return outside(up, "-- atlas:txmode none\n\n") + up.markers + up.sql;
  return up.markers + outside(up, format == kFlyway.name ? "" : kOurMark) + up.sql +
         (down ? "\n-- syzygy:down\n" + outside(*down, kOurMark) + down->sql : "");
}

std::string version_of(const Migration& migration) {
  if (!migration.number.empty()) return migration.number;
  return has_number(migration.id) ? migration.id.value.substr(0, migration.id.value.find('-')) : "";
}

std::string next_version(std::string_view version) {
  std::string next(version.substr(0, version.find_first_not_of("0123456789.")));
  const std::size_t first = next.rfind('.') + 1;  // of the last part; 0 if there is only one
  for (std::size_t i = next.size(); i-- > first;) {
    if (next[i] != '9') {
      ++next[i];
      return next;
    }
    next[i] = '0';
  }
  return next.insert(first, "1");
}

bool runs_before(const Format& format, std::string_view a, std::string_view b) {
  return format.order == Order::kText ? a < b : compare_ids(a, b) < 0;
}

Result<std::string> last_version(const Listing& listing, const Format& format,
                                 const std::vector<Migration>& migrations) {
  std::string last;
  if (&format == &kDrizzle) {  // the journal decides the order, so any unused number will do
    for (const SourceFile& file : listing.files) {
      const std::string number = file.name.substr(0, file.name.find_first_not_of("0123456789"));
      if (compare_ids(number, last) > 0) last = number;
    }
    return last;
  }
  const Migration* newest = nullptr;
  for (const Migration& one : migrations) {
    if (!one.repeatable) newest = &one;
  }
  if (newest == nullptr) return last;
  last = version_of(*newest);
  if (!last.empty() && runs_before(format, last, next_version(last))) return last;
  return failure(ErrorCode::kFailedPrecondition, "MIGRATIONS_BAD_NAME",
                 newest->up.path + ": " + std::string(format.name) +
                     " sorts migrations by name, and the next number would sort before this one; create the file "
                     "yourself, with a name that sorts last",
                 {{"path", newest->up.path}});
}

Result<void> add_index(const Listing& listing, const Format& format, Dialect dialect, Instant now,
                       std::vector<LaidFile>& files) {
  if (&format == &kAtlas) files.push_back(index_file(listing, "atlas.sum", atlas_sum_after(listing, files)));
  if (&format != &kDrizzle) return {};
  std::vector<std::string> tags;
  for (const LaidFile& file : files) {
    if (!file.replaces && !file.name.ends_with(".down.sql")) tags.push_back(file.name.substr(0, file.name.rfind('.')));
  }
  if (tags.empty()) return {};
  auto journal = SYZYGY_TRY(journal_with(listing, dialect, tags, now));
  files.push_back(index_file(listing, std::string(kDrizzleJournal), std::move(journal)));
  return {};
}

}  // namespace syzygy::migration
