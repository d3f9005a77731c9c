#include <algorithm>
#include <map>
#include <system_error>

#include "base/name.h"
#include "base/text.h"
#include "migration/source/drizzle.h"
#include "migration/source/formats.h"
#include "migration/source/order.h"
#include "migration/source/orm.h"
#include "migration/source/other_tools.h"
#include "migration/source/source.h"
#include "migration/source/steps.h"
#include "migration/source/text.h"

namespace syzygy::migration {
namespace {

namespace fs = std::filesystem;

std::unexpected<Error> refuse(ErrorCode code, std::string reason, const std::string& path, std::string why) {
  return failure(code, std::move(reason), path + ": " + std::move(why), {{"path", path}});
}

std::unexpected<Error> unreadable(const std::string& path, const std::error_code& error) {
  const bool denied = error == std::errc::permission_denied;
  return refuse(denied ? ErrorCode::kPermissionDenied : ErrorCode::kFailedPrecondition, "MIGRATIONS_UNREADABLE", path,
                "cannot read the migrations directory: " + error.message() +
                    (denied ? "; give this user permission to list and read it"
                     : error == std::errc::too_many_symbolic_link_levels
                         ? "; the symbolic links form a loop: replace the link with the directory"
                         : "; check the path and its file system, then rerun the command"));
}

// Lists one folder into `listing`, and its subfolders if `deep`. `prefix` is the folder's relative path, such as
// "2024/".
class Lister {
 public:
  Lister(const fs::path& directory, bool deep, const std::set<std::string>& leave_out)
      : deep_(deep), leave_out_(leave_out) {
    listing_.path = directory;
  }

  Result<Listing> list() {
    const std::string shown = listing_.path.string();
    std::error_code error;
    const fs::file_status status = fs::status(listing_.path, error);
    if (status.type() == fs::file_type::not_found) {
      return refuse(ErrorCode::kNotFound, "MIGRATIONS_MISSING", shown, "no such migrations directory; check --dir");
    }
    if (error) return unreadable(shown, error);
    if (status.type() != fs::file_type::directory) {
      return refuse(ErrorCode::kFailedPrecondition, "MIGRATIONS_MISSING", shown,
                    "this is a file, not a migrations directory; pass its directory with --dir");
    }
    SYZYGY_TRY(folder(listing_.path, "", 0));
    if (const fs::directory_entry journal(listing_.path / kDrizzleJournal, error); !deep_ && journal.exists(error)) {
      SYZYGY_TRY(take(journal, std::string(kDrizzleJournal)));
    }
    std::ranges::sort(listing_.files, {}, &SourceFile::name);  // so that the same directory always gives the same error
    return std::move(listing_);
  }

 private:
  static constexpr int kDepthMax = 16;

  Result<void> folder(const fs::path& path, const std::string& prefix, int depth) {
    std::error_code error;
    std::vector<fs::directory_entry> entries;
    fs::directory_iterator found(path, error);
    for (const fs::directory_iterator end; !error && found != end; found.increment(error)) entries.push_back(*found);
    if (error) return unreadable(path.string(), error);
    std::ranges::sort(entries, {}, [](const fs::directory_entry& entry) { return entry.path().native(); });
    for (const fs::directory_entry& entry : entries) {
      const std::string name = entry.path().filename().string();
      if (name == kInterruptedSplit) {
        return refuse(ErrorCode::kFailedPrecondition, "MIGRATIONS_INTERRUPTED", entry.path().string(),
                      "syzygy split was interrupted while moving its files into place, so the directory is incomplete; "
                      "run syzygy split --finish " +
                          path.string());
      }
      if (name.starts_with('.') && !may_be_steps_file(name)) continue;  // an editor's swap file, .gitkeep
      if (deep_ && depth < kDepthMax && entry.is_directory(error) && !entry.is_symlink(error)) {
        SYZYGY_TRY(folder(entry.path(), prefix + name + "/", depth + 1));
        continue;
      }
      SYZYGY_TRY(take(entry, prefix + name));
    }
    return {};
  }

  Result<void> take(const fs::directory_entry& entry, const std::string& name) {
    if (leave_out_.contains(entry.path().string())) {
      std::error_code error;  // not a migration, but Atlas checksums cover all files
      if (!fs::exists(listing_.path / "atlas.sum", error) || entry.path().extension() != ".sql") return {};
      if (auto bytes = read(entry.path())) listing_.others.emplace(name, std::move(*bytes));
      return {};
    }
    const std::string ending = to_lower(entry.path().extension().string());
    if (listing_.files.size() + listing_.others.size() > 2 * kMigrationsMax) {
      return refuse(ErrorCode::kResourceExhausted, "MIGRATIONS_TOO_LARGE", listing_.path.string(),
                    "the directory holds more than " + std::to_string(2 * kMigrationsMax) +
                        " files (the limit); squash the old ones into one, or give another --dir");
    }
    if (ending != ".sql" || holds_sql(entry)) {
      std::error_code error;
      const bool wanted = wanted_beside(name) || (may_be_steps_file(name) && entry.is_regular_file(error));
      auto bytes = SYZYGY_TRY(wanted ? read(entry.path()) : Result<std::string>(""));
      listing_.others.emplace(holds_sql(entry) ? name + "/" : name, std::move(bytes));
      return {};
    }
    SourceFile file{name, entry.path(), {}, {}};
    if (name.starts_with(' ') || name.ends_with(" .sql")) {
      return bad_name(file, "the file name begins or ends with a space; rename it");
    }
    if (!check_name("migration file", file.name)) {
      return bad_name(file,
                      "the file's name is longer than 200 bytes, not UTF-8, or has control characters; rename it");
    }
    if (!file.name.ends_with(".sql")) return bad_name(file, "the file's name must end in lowercase .sql");
    auto bytes = read(file.path);
    if (!bytes && bytes.error().reason == "MIGRATIONS_TOO_LARGE" &&
        bytes.error().metadata.at("path") == file.path.string()) {
      file.refused = bytes.error();
      listing_.files.push_back(std::move(file));
      return {};
    }
    if (!bytes) return std::unexpected(bytes.error());
    if (auto text = clean_text(*bytes, file.path.string())) {
      file.text = std::move(*text);
    } else {
      file.refused = text.error();
    }
    if (file.text != *bytes) file.bytes = std::move(*bytes);
    listing_.files.push_back(std::move(file));
    return {};
  }

  // Whether an unlisted folder contains SQL files.
  static bool holds_sql(const fs::directory_entry& entry) {
    std::error_code error;
    if (!entry.is_directory(error)) return false;
    fs::directory_iterator found(entry.path(), error);
    for (const fs::directory_iterator end; !error && found != end; found.increment(error)) {
      if (found->path().extension() == ".sql") return true;
    }
    return false;
  }

  Result<std::string> read(const fs::path& path) {
    auto bytes = SYZYGY_TRY(read_bytes(path));
    bytes_ += bytes.size();
    if (bytes_ > kDirectoryBytesMax) {
      return refuse(ErrorCode::kResourceExhausted, "MIGRATIONS_TOO_LARGE", listing_.path.string(),
                    "the directory's files have more than " + std::to_string(kDirectoryBytesMax >> 20) +
                        " MiB in all (the limit); squash the old ones, or load their data outside migrations");
    }
    return bytes;
  }

  bool deep_;
  const std::set<std::string>& leave_out_;
  std::size_t bytes_ = 0;
  Listing listing_;
};

// Checks that dependencies name earlier migrations of the directory, and normalises their spelling. A shared number
// names every earlier migration that has it, because which of them has it as its id depends on the history.
Result<void> resolve_depends(std::vector<Migration>& migrations) {
  std::multimap<StepId, const Migration*, IdOrder> named;
  for (const Migration& migration : migrations) {
    named.emplace(migration.number.empty() ? migration.id : StepId{migration.number}, &migration);
    if (!migration.number.empty()) named.emplace(long_id(migration), &migration);
  }
  for (Migration& migration : migrations) {
    if (!migration.depends) continue;
    std::vector<StepId> resolved;
    for (const StepId& id : *migration.depends) {
      const auto refuse_id = [&](const std::string& why) {
        return failure(ErrorCode::kInvalidArgument, "MIGRATIONS_BAD_MARKER",
                       migration.up.path + ": -- syzygy:depends names " + ascii_excerpt(id.value) + ", " + why,
                       {{"path", migration.up.path}});
      };
      auto [found, end] = named.equal_range(id);
      if (found == end) return refuse_id("which is not in this directory; use a migration's number");
      if (found->second >= &migration) {
        return refuse_id("which does not come before it; a migration can only depend on earlier ones");
      }
      for (; found != end && found->second < &migration; ++found) resolved.push_back(found->second->id);
    }
    migration.depends = std::move(resolved);
  }
  return {};
}

// Puts the migrations in the format's order, and gives each an id of its own.
Result<void> order_and_identify(std::vector<Migration>& migrations, const Format& format) {
  if (format.order == Order::kNumber) {
    std::ranges::sort(migrations, [](const Migration& a, const Migration& b) {
      const auto order = compare_ids(a.id.value, b.id.value);
      return order != 0 ? order < 0 : a.up.path < b.up.path;
    });
  }
  std::map<StepId, const Migration*, IdOrder> seen;
  for (Migration& migration : migrations) {
    migration.text_order = format.order == Order::kText;
    if (format.shares_numbers && has_number(migration.id)) migration.number = migration.id.value;
    const auto [first, is_new] = seen.emplace(migration.number.empty() ? migration.id : long_id(migration), &migration);
    if (!is_new) return two_of_one_number(migration.id.value, first->second->up.path, migration.up.path);
  }
  // Dependencies are resolved to ids that are unique, which assign_ids() then shortens.
  for (Migration& migration : migrations) {
    if (!migration.number.empty()) migration.id = long_id(migration);
  }
  SYZYGY_TRY(resolve_depends(migrations));
  assign_ids(migrations);
  return {};
}

// Notes files that look like migrations but that no format reads. Windows, for example, hides the last extension.
void tell_what_looks_like_sql(const Listing& listing, const SourceOptions& options, const Format& format) {
  for (const auto& [name, unused] : listing.others) {
    if (name.ends_with("/")) {
      note_skipped(options, listing.path / name, "migrations in folders are not read in this format");
    } else if (to_lower(name).contains(".sql.") && !name.ends_with(".conf")) {
      note_skipped(options, listing.path / name, "its name does not end in .sql");
    } else if (const std::string_view tool = tool_that_runs(name); !tool.empty() && tool != format.name) {
      note_skipped(options, listing.path / name, "only " + std::string(tool) + " can run it");
    }
  }
}

// Flyway and tern read their settings from the current folder, which is usually above the migrations. The first folder
// that has a settings file wins.
std::vector<SourceFile> find_settings(const fs::path& directory, const std::vector<std::string>& names) {
  constexpr int kFoldersMax = 8;
  std::error_code error;
  std::vector<fs::path> folders = {fs::current_path(error)};
  fs::path folder = fs::absolute(directory, error).lexically_normal();
  if (!folder.has_filename()) folder = folder.parent_path();
  for (int i = 0; i < kFoldersMax && !folder.empty(); ++i, folder = folder.parent_path()) {
    folders.push_back(folder);
    if (fs::exists(folder / ".git", error) || folder == folder.parent_path()) break;
  }
  for (const fs::path& one : folders) {
    std::vector<SourceFile> found;
    for (const std::string& name : names) {
      if (!fs::is_regular_file(one / name, error)) continue;
      auto bytes = read_bytes(one / name);
      if (bytes && is_utf8(*bytes)) found.push_back({name, one / name, std::move(*bytes), {}});
    }
    if (!found.empty()) return found;
  }
  return {};
}

Result<Listing> list_files(const fs::path& directory, const SourceOptions& options) {
  const auto list = [&](bool deep) { return Lister(directory, deep, options.leave_out).list(); };
  if (options.format == kPlain.name) {
    auto listing = list(false);
    if (!listing || !listing->files.empty()) return listing;
    auto deep = list(true);
    return deep && kDiesel.recognises(*deep) ? std::move(deep) : std::move(listing);
  }
  if (!options.format.empty()) {
    return list(std::ranges::any_of(
        formats(), [&](const Format* format) { return format->folders && format->name == options.format; }));
  }
  const auto lies_in_folders = [](const Listing& listing) {
    return std::ranges::any_of(formats(),
                               [&](const Format* format) { return format->folders && format->recognises(listing); });
  };
  // An unnumbered file next to folders is a project script, and the migrations are in the folders.
  const auto has_numbers = [](const Listing& listing) {
    return std::ranges::any_of(
        listing.files, [](const SourceFile& file) { return file.name.front() >= '0' && file.name.front() <= '9'; });
  };
  auto listing = list(false);
  if (!listing || ((has_numbers(*listing) || kDrizzle.recognises(*listing)) && !lies_in_folders(*listing)))
    return listing;
  auto deep = list(true);
  if (!deep || lies_in_folders(*deep)) return deep;
  return listing;
}

// Hasura has NAME/up.sql without Diesel's dashes, in a folder for each database.
bool may_be_hasura(const Listing& listing) {
  return listing.files.empty() || (kDiesel.recognises(listing) && !is_certain(kDiesel, listing));
}

// tern's files can include templates from subfolders.
void take_templates(const fs::path& directory, const SourceOptions& options, Listing& listing) {
  const auto has_one = [](const SourceFile& file) { return file.text.contains("{{"); };
  if (std::ranges::none_of(listing.files, has_one)) return;
  const auto deep = Lister(directory, true, options.leave_out).list();
  if (!deep) return;
  for (const SourceFile& file : deep->files) {
    if (!file.name.contains('/')) continue;
    listing.others.erase(file.name.substr(0, file.name.find('/') + 1));
    listing.others[file.name] = file.text;
  }
}

// Rails applies a migration that is merged after later ones, and so does a captured file under Rails's own number.
bool has_rails_number(const Migration& migration) {
  const std::vector<ToolRecord>& records = migration.up.captured.records;
  return records.size() == 1 && records.front().id == migration.id.value && orm_of(records.front()) == Orm::kRails;
}

}  // namespace

Result<Listing> list_directory(const fs::path& directory, const SourceOptions& options) {
  auto listing = SYZYGY_TRY(list_files(directory, options));
  const auto is = [&](const Format& format) {
    return options.format.empty() ? format.recognises(listing) : options.format == format.name;
  };
  if (is(kFlyway)) {
    listing.settings = find_settings(directory, {"flyway.conf", "flyway.toml", "flyway.user.toml"});
    if (options.format.empty() && listing.settings.empty()) {
      listing.settings = find_settings(directory, {"refinery.toml"});
    }
  } else if (is(kTern)) {
    listing.settings = find_settings(directory, {"tern.conf"});
    take_templates(directory, options, listing);
  } else if (options.format.empty() && may_be_hasura(listing)) {
    listing.settings = find_settings(directory, {"config.yaml"});
  }
  return listing;
}

Result<std::vector<Migration>> read_directory(const fs::path& directory, const SourceOptions& options) {
  const auto listing = SYZYGY_TRY(list_directory(directory, options));
  return read_listing(listing, options);
}

Result<std::vector<Migration>> read_listing(const Listing& listing, const SourceOptions& options) {
  const fs::path& directory = listing.path;
  if (auto refused = refuse_other_tool(listing, options)) return std::unexpected(std::move(*refused));
  if (listing.files.empty()) {
    return refuse(
        ErrorCode::kFailedPrecondition, "MIGRATIONS_EMPTY", directory.string(),
        "the directory contains no migrations (files such as 0001_name.sql or 0001_name.up.sql); check --dir");
  }
  auto format = SYZYGY_TRY(choose_format(listing, options.format));
  auto migrations = SYZYGY_TRY(format->read(listing, options));
  tell_what_looks_like_sql(listing, options, *format);
  if (migrations.empty()) {
    return refuse(ErrorCode::kFailedPrecondition, "MIGRATIONS_EMPTY", directory.string(),
                  "no file in the directory has a name that " + std::string(format->name) +
                      " reads, such as 0001_name.sql or 0001_name.up.sql; rename the files, or check --dir");
  }
  if (migrations.size() > kMigrationsMax) {
    return refuse(ErrorCode::kResourceExhausted, "MIGRATIONS_TOO_LARGE", directory.string(),
                  "the directory holds " + std::to_string(migrations.size()) + " migrations; the limit is " +
                      std::to_string(kMigrationsMax) + "; squash the old ones into one");
  }
  SYZYGY_TRY(order_and_identify(migrations, *format));
  for (Migration& migration : migrations) migration.may_run_late = format->runs_late || has_rails_number(migration);
  take_steps_files(listing, options.dialect, migrations);
  return migrations;
}

}  // namespace syzygy::migration
