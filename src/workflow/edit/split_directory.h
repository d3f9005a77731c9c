// split_directory.h - the directory as one `split` changes it in memory, and what that has computed from its history.
//
// A steps file changes no migration, so the directory is read again only after other files. Not thread-safe.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "migration/rewrite/write/layout.h"
#include "migration/source/checkpoints.h"
#include "workflow/config.h"

namespace syzygy::workflow {

class SplitDirectory {
 public:
  SplitDirectory(const Config& config, migration::Listing listing);

  [[nodiscard]] const migration::Listing& listing() const { return listing_; }
  // The paths of the migrations that will be split, so that one replay serves all of them.
  void expect(const std::string& path) { subjects_.insert(path); }
  // Adds or replaces a file. The members below need a read() after either.
  void add(const migration::LaidFile& file);
  std::string take_other(const std::string& name);

  // Errors: those of read_listing().
  Result<void> read();
  [[nodiscard]] const migration::Format& format() const { return *format_; }
  [[nodiscard]] const std::vector<migration::Migration>& written() const { return written_; }
  [[nodiscard]] bool writes_steps() const { return writes_steps_; }  // instead of migrations

  // In these, `subject` is an expected element of written(), and `files` are those that split lays out for it.
  void add_split(const migration::Migration& subject, const std::vector<migration::LaidFile>& files);
  // What read_listing() would return after add_split().
  [[nodiscard]] Result<std::vector<migration::Migration>> after_split(
      const migration::Migration& subject, const std::vector<migration::LaidFile>& files) const;
  // `count` migrations directly before it ship with it.
  migration::Unreleased unreleased_before(const migration::Migration& subject, std::size_t count);
  migration::StepsBinding binding_of(const migration::Migration& subject, std::size_t count);
  bool has_steps_for_other_tables(const migration::Migration& subject);

 private:
  void attach_steps(const migration::LaidFile& file, migration::Migration& to) const;

  const Config& config_;
  migration::Listing listing_;
  std::set<std::string> subjects_;
  migration::Checkpoints<migration::Schema> released_;

  const migration::Format* format_ = nullptr;  // null while the following are outdated
  std::vector<migration::Migration> written_;
  bool writes_steps_ = false;
  // Of the subjects. Each costs a replay, so it is computed on first use.
  std::optional<std::map<std::string, std::string>> tables_;
  std::optional<std::set<std::string>> stale_;
};

// Adds or replaces the file.
void add_to_listing(const migration::LaidFile& laid, migration::Listing& listing);

}  // namespace syzygy::workflow
