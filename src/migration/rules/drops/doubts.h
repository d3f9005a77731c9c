// doubts.h - whether a drop is shown to be harmless: its values are removed, carried, or declared to be copied.
//
// It decides from the names that statements read and write, so a statement of an unforeseen shape raises a doubt
// instead of passing. Refers to its Trace; not thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "migration/rules/drops/trace.h"

namespace syzygy::migration::drop_rule {

// A flow whose values reach another place, which outlasts the release.
struct Copy {
  const Flow* flow = nullptr;
  HolderId destination = 0;
  bool has_values = false;  // it reads more than a key or a condition
  // Only in a Doubt: whether triggers copy each write during the rollout, in that direction.
  bool is_forwarded = false;
  bool is_copied_back = false;
};

// Why the values may be needed somewhere, and may not get there.
struct Doubt {
  enum class Kind : std::uint8_t {
    kCopied,          // by the release, and no triggers keep both places current
    kPartlyCopied,    // only from some rows
    kRemovedFirst,    // before the deployment, although the release copies them after it
    kErasesCopy,      // a trigger passes their removal on
    kColumnsLeft,     // triggers carry only the table's other columns
    kCopiedEarlier,   // before the deployment of an earlier release, once
    kCopyEnded,       // triggers kept an earlier release's copy current, and no longer do
    kHandedOver,      // another relation takes the table's name
    kWrittenInto,     // by a trigger of the release, and nothing copies them out
    kNamedByProgram,  // a tool step may have copied them
    kUnreadCode,      // may copy them
    kReplaced,        // the release adds something that could take their place
    kUnknownObject,   // dynamic SQL drops it
  };

  Kind kind = Kind::kCopied;
  Site site = {};                    // of the copy, the code or the addition
  HolderId other = 0;                // the copy's destination, or the addition
  std::vector<Copy> copies = {};     // the release's; the first is at `site`
  const Flow* lossy_copy = nullptr;  // one of them that evidently moves the values, without triggers in both directions
  std::vector<HolderId> left = {};   // of kColumnsLeft
  std::string trigger = {};          // of kWrittenInto and kErasesCopy
  bool trigger_ends = false;         // the release drops it anyway
  bool archive_needs_lock = false;   // running code may write the source even after the deployment
  bool is_declared = false;          // by a comment on a copy

  // The values are lost even if nothing writes during the rollout.
  [[nodiscard]] bool spoils_copy() const { return kind == Kind::kRemovedFirst || kind == Kind::kErasesCopy; }
};

class Judge {
 public:
  explicit Judge(const Trace& trace);

  // Nullopt if the drop is harmless. No comment makes it so.
  std::optional<Doubt> doubt_about(const Removal& drop);

 private:
  using TriggerFilter = std::function<bool(const Trigger&)>;

  [[nodiscard]] const Holder& holder(HolderId id) const { return trace_.holders[id]; }
  [[nodiscard]] bool outlasts_release(HolderId id) const;
  [[nodiscard]] std::optional<HolderId> destination_of(const Flow& flow, HolderId source,
                                                       std::set<HolderId>& seen) const;
  const std::vector<Copy>& copies_of(HolderId source);
  [[nodiscard]] bool writes_into(const Trigger& trigger, HolderId id) const;
  [[nodiscard]] bool is_same_place(HolderId target, HolderId destination, HolderId source) const;
  [[nodiscard]] bool is_written_after_deployment(const Removal& drop, const Flow& copy) const;
  [[nodiscard]] bool loses_writes(const Copy& copy, const Removal& drop) const;
  [[nodiscard]] bool is_archive(const Copy& copy, const Removal& drop) const;
  [[nodiscard]] bool counts_against(const Copy& copy, const Removal& drop) const;
  [[nodiscard]] bool retires_source(const Copy& copy, const Removal& drop) const;
  [[nodiscard]] bool is_overtaken(const Copy& copy, const Removal& drop) const;
  [[nodiscard]] bool exists_during(const Trigger& trigger, const Removal& drop) const;
  [[nodiscard]] const Trigger* eraser_of(const Copy& copy, const Removal& drop) const;

  [[nodiscard]] bool passes_on(HolderId from, HolderId to, bool with_deletes, const TriggerFilter& counts) const;
  [[nodiscard]] bool lasts_through_rollout(const Trigger& trigger) const;
  bool is_carried(HolderId part, const Removal& drop);
  [[nodiscard]] bool is_declared(HolderId source, const std::function<bool(std::size_t)>& by_migration) const;

  void note_eraser(const Trigger& eraser, const Removal& drop, Doubt& doubt) const;
  void note_spoiled_copy(const Removal& drop, Doubt& doubt) const;
  std::optional<Doubt> copy_by_release(const Removal& drop);
  std::optional<Doubt> earlier_copy(const Removal& drop);
  std::optional<Doubt> erased_earlier_copy(const Removal& drop);
  [[nodiscard]] std::optional<Doubt> unread_code(const Removal& drop) const;
  std::optional<Doubt> replacement(const Removal& drop);
  [[nodiscard]] std::optional<Doubt> incoming_trigger(const Removal& drop) const;

  const Trace& trace_;
  std::set<std::size_t> release_;                        // its migrations, as Run::first_step
  std::map<HolderId, std::vector<HolderId>> additions_;  // that outlast the release, by their table
  std::vector<HolderId> added_tables_;
  std::map<HolderId, std::vector<Copy>> copies_;  // by source; on first use
};

}  // namespace syzygy::migration::drop_rule
