#include "workflow/edit/split_directory.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "migration/rewrite/write/steps_binding.h"
#include "migration/source/steps.h"
#include "migration/source/text.h"
#include "workflow/pending/steps_checks.h"
#include "workflow/project.h"

namespace syzygy::workflow {

SplitDirectory::SplitDirectory(const Config& config, migration::Listing listing)
    : config_(config), listing_(std::move(listing)) {}

void SplitDirectory::add(const migration::LaidFile& file) {
  add_to_listing(file, listing_);
  format_ = nullptr;
}

std::string SplitDirectory::take_other(const std::string& name) {
  format_ = nullptr;
  return std::move(listing_.others.extract(name).mapped());
}

Result<void> SplitDirectory::read() {
  if (format_ != nullptr) return {};
  const migration::Format* format = SYZYGY_TRY(migration::choose_format(listing_, config_.format));
  auto migrations = SYZYGY_TRY(migration::read_listing(listing_, source_options(config_)));
  format_ = format;
  writes_steps_ = config_.steps_files || migration::has_steps_files(migrations);
  written_ = migration::as_written(std::move(migrations));
  tables_.reset();
  stale_.reset();
  return {};
}

void SplitDirectory::add_split(const migration::Migration& subject, const std::vector<migration::LaidFile>& files) {
  for (const migration::LaidFile& file : files) {
    if (!writes_steps_) {
      add(file);
      continue;
    }
    add_to_listing(file, listing_);
    attach_steps(file, written_[&subject - written_.data()]);
    if (stale_) stale_->erase(subject.up.path);
  }
}

Result<std::vector<migration::Migration>> SplitDirectory::after_split(
    const migration::Migration& subject, const std::vector<migration::LaidFile>& files) const {
  if (writes_steps_) {
    std::vector<migration::Migration> migrations = written_;
    for (const migration::LaidFile& file : files) attach_steps(file, migrations[&subject - written_.data()]);
    return migration::as_steps(std::move(migrations));
  }
  migration::Listing listing = listing_;
  for (const migration::LaidFile& file : files) add_to_listing(file, listing);
  return migration::read_listing(listing, source_options(config_));
}

migration::Unreleased SplitDirectory::unreleased_before(const migration::Migration& subject, std::size_t count) {
  return migration::find_unreleased({written().data(), &subject}, count, verdict_options(config_).stages, released_);
}

migration::StepsBinding SplitDirectory::binding_of(const migration::Migration& subject, std::size_t count) {
  const auto is_subject = [&](const migration::Migration& one) { return subjects_.contains(one.up.path); };
  if (!tables_) tables_ = migration::digests_of_tables(dialect_of(config_), written_, is_subject);
  migration::StepsBinding binding{tables_->at(subject.up.path), migration::digest_of_earlier(written_, subject)};
  if (count > 0) {
    binding.companions = migration::digest_of_unreleased({written().data(), &subject}, count,
                                                         verdict_options(config_).stages, released_);
  }
  return binding;
}

bool SplitDirectory::has_steps_for_other_tables(const migration::Migration& subject) {
  const auto is_subject = [&](const migration::Migration& one) { return subjects_.contains(one.up.path); };
  if (!stale_) stale_ = migration::with_stale_steps(dialect_of(config_), written_, is_subject);
  return stale_->contains(subject.up.path);
}

void SplitDirectory::attach_steps(const migration::LaidFile& file, migration::Migration& to) const {
  to.steps_file.reset();
  to.steps_file = std::make_shared<const migration::StepsFile>(
      migration::read_steps_file(dialect_of(config_), file.bytes, (listing_.path / file.name).string(), to));
}

void add_to_listing(const migration::LaidFile& laid, migration::Listing& listing) {
  if (!laid.name.ends_with(".sql")) {
    listing.others[laid.name] = laid.bytes;
    return;
  }
  auto place = std::ranges::lower_bound(listing.files, laid.name, {}, &migration::SourceFile::name);
  if (place == listing.files.end() || place->name != laid.name) {
    place = listing.files.insert(place, {laid.name, listing.path / laid.name, {}, {}});
  }
  place->text = migration::clean_text(laid.bytes, laid.name).value_or(laid.bytes);
  place->bytes = place->text == laid.bytes ? "" : laid.bytes;
}

}  // namespace syzygy::workflow
