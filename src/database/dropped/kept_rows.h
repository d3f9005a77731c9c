// kept_rows.h - the rows of a copy as a restore inserts them: without those that are back or have lost their parent.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "dropped/filler.h"
#include "dropped/references.h"

namespace syzygy::dropped {

// Rows of a copy, by their ctid.
class Places {
 public:
  // Takes the first value of each. Returns whether one was new.
  bool add(const db::Rows& rows);
  void add(const Places& more) { all_.insert(more.all_.begin(), more.all_.end()); }
  [[nodiscard]] std::size_t size() const { return all_.size(); }
  // A condition on `kept`, for a statement that reads these pages.
  [[nodiscard]] std::string has_row(Pages pages = {}) const;

 private:
  std::set<std::pair<std::uint64_t, std::string>> all_;
};

class KeptRows {
 public:
  // `table` is nullptr if it does not exist yet, and otherwise has all of the copy's columns.
  KeptRows(const Copy& copy, const LiveTable* table, std::vector<Reference> references);

  [[nodiscard]] const Copy& copy() const { return copy_; }
  [[nodiscard]] const std::vector<Reference>& references() const { return references_; }
  [[nodiscard]] std::size_t orphans() const { return orphans_.size(); }
  [[nodiscard]] std::size_t detached() const;
  [[nodiscard]] std::size_t skipped() const;

  // Whether a row refers to one that the parent lacks now.
  Result<bool> lacks_parent(CopySession& session, const Reference& reference) const;
  // Applies ON DELETE to the rows whose parent is neither in its table, nor among the rows of `group`.
  static Result<void> find_orphans(CopySession& session, const std::vector<KeptRows*>& group);
  // Notes which of the `remaining` rows the table has already. `key` is a condition on `live` and `kept`, or empty.
  // Returns the number of other rows that have one of their keys, or without a key, of all other rows. With
  // `trusts_key`, a row that has the key is the same row.
  Result<std::uint64_t> find_present(CopySession& session, const LiveTable& table, const std::string& key,
                                     const std::string& remaining, bool trusts_key);

  [[nodiscard]] std::string insert_into(const LiveTable& table, Pages pages) const;
  // How many of the copy's rows the table lacks, or has with other values.
  Result<std::uint64_t> count_different(CopySession& session, const LiveTable& table) const;

 private:
  struct Column {
    const KeptColumn* kept = nullptr;
    std::string name;
    std::string type;
    bool not_null = false;
    std::string default_value;
  };

  [[nodiscard]] const Column* column(const std::string& name) const;
  [[nodiscard]] std::string orphans_query(const Reference& reference, const KeptRows* parent) const;
  [[nodiscard]] bool can_detach(const Reference& reference, const Column& column) const;
  // The columns that an INSERT assigns, and their values.
  [[nodiscard]] std::pair<std::string, std::string> written(const LiveTable& table, Pages pages) const;

  const Copy& copy_;
  bool has_table_;
  std::vector<Column> columns_;
  std::vector<Reference> references_;
  std::vector<Places> detached_;  // by reference: the rows that get its SET NULL or SET DEFAULT
  Places orphans_;
  Places present_;
};

}  // namespace syzygy::dropped
