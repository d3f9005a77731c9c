// activity_outbox.h - decides what an ActivityReporter sends next. It keeps only the newest value of each entry, so its
// size does not depend on how often it is called. No I/O; not thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/activity.h"

namespace syzygy::workflow {

class ActivityOutbox {
 public:
  // A new backfill is dropped while activity::kBackfillsMax others of its tenant are waiting to be sent.
  void put(activity::Backfill backfill, const std::string& tenant = {});
  // Supersedes the tenant's earlier values: the backfill of the last progress report may have ended since.
  void put_all(std::vector<activity::Backfill> backfills, const std::string& tenant = {});
  // Ignored above activity::kListedTenantsMax.
  void put_listed(std::vector<std::string> tenants);
  void put(activity::Tenants tenants);
  void put(activity::Hold hold);
  void release_hold();
  // The process is about to exit: its running backfills lose their worker, and its hold and its run end.
  void close();

  // Increases with every change.
  [[nodiscard]] std::uint64_t revision() const { return revision_; }
  [[nodiscard]] bool has_tenants_behind() const { return tenants_ && tenants_->behind > 0; }
  // What to send now, in order. Empty if there is nothing to send or repeat.
  [[nodiscard]] std::vector<activity::Report> reports() const;
  // The reports of that revision were delivered. Only what is still in progress, or has changed since, is kept.
  void delivered(std::uint64_t revision);

 private:
  struct PendingBackfill {
    activity::Backfill value;
    std::uint64_t revision = 0;
  };
  struct PendingBackfills {
    std::optional<activity::TenantBackfills> read;  // from the database; sent first
    std::uint64_t read_revision = 0;
    std::map<std::string, PendingBackfill> own;  // by ID
  };

  std::uint64_t revision_ = 0;
  std::map<std::string, PendingBackfills> backfills_;  // by tenant; "" is the target itself
  std::vector<std::string> listed_;
  std::uint64_t listed_revision_ = 0;
  std::optional<activity::Tenants> tenants_;
  std::uint64_t tenants_revision_ = 0;
  std::optional<activity::Hold> hold_;
  bool hold_released_ = false;
  std::uint64_t hold_revision_ = 0;
};

}  // namespace syzygy::workflow
