// Atlas' directories: 20240131093000_name.sql, `-- atlas:txmode none`, and atlas.sum, which must agree with the files.
#include <algorithm>
#include <boost/archive/iterators/base64_from_binary.hpp>
#include <boost/archive/iterators/transform_width.hpp>
#include <map>

#include "base/name.h"
#include "base/sha256.h"
#include "migration/source/formats.h"
#include "migration/source/markers.h"
#include "migration/sql/text/statements.h"

namespace syzygy::migration {
namespace {

constexpr std::string_view kSumFile = "atlas.sum";

bool recognises_atlas(const Listing& listing) { return listing.others.contains(std::string(kSumFile)); }

std::string base64(std::string_view bytes) {
  namespace iterators = boost::archive::iterators;
  using Digits = iterators::base64_from_binary<iterators::transform_width<const char*, 6, 8>>;
  std::string text(Digits(bytes.data()), Digits(bytes.data() + bytes.size()));
  text.resize((text.size() + 3) / 4 * 4, '=');
  return text;
}

// The file's `-- atlas:NAME VALUE` directives. As in Atlas, they count only in the leading comments, and only if an
// empty line separates those from the first statement.
std::map<std::string, std::pair<std::string, std::size_t>> directives(std::string_view text) {
  std::map<std::string, std::pair<std::string, std::size_t>> found;
  for (const Line& line : lines_of(text)) {
    if (!line.text.starts_with("--") && !line.text.starts_with('#')) {
      return trimmed(line.text).empty() ? found : decltype(found){};
    }
    const auto at = line.text.find("atlas:");
    if (at == std::string_view::npos) continue;
    const std::string_view rest = line.text.substr(at + 6);
    const auto end = std::min(rest.find_first_of(" \t"), rest.size());
    found.try_emplace(std::string(rest.substr(0, end)), std::string(trimmed(rest.substr(end))), line.number);
  }
  return found;
}

struct Sums {
  std::vector<std::pair<std::string, std::string>> of_files;  // name, hash; in the order of the names
  std::string of_all;
};

// The contents of the checksummed files, by name. Atlas ignores `exclude`, so excluded files are included.
std::map<std::string_view, std::string_view> summed(const Listing& listing) {
  std::map<std::string_view, std::string_view> all;
  for (const SourceFile& file : listing.files) all.emplace(file.name, file.raw());
  for (const auto& [name, bytes] : listing.others) {
    if (name.ends_with(".sql")) all.emplace(name, bytes);
  }
  return all;
}

// As Atlas computes them: each file's hash is over all names and bytes so far.
Sums compute(const Listing& listing) {
  Sums sums;
  Sha256 running;
  Sha256 all;
  for (const auto& [name, bytes] : summed(listing)) {
    running.add(name);
    if (bytes.starts_with("-- atlas:sum ignore")) continue;
    running.add(bytes);
    sums.of_files.emplace_back(name, base64(running.digest()));
    all.add(sums.of_files.back().first);
    all.add(sums.of_files.back().second);
  }
  sums.of_all = base64(all.digest());
  return sums;
}

// Whether the hash matches once all line endings are converted to LF, or to CR LF.
bool agrees_with_other_line_ends(const Listing& listing, const std::pair<std::string, std::string>& wanted) {
  for (const bool carriage_return : {false, true}) {
    Listing other;
    for (const auto& [name, as_they_are] : summed(listing)) {
      std::string bytes;
      for (const char c : as_they_are) {
        if (c == '\r') continue;
        if (c == '\n' && carriage_return) bytes += '\r';
        bytes += c;
      }
      other.files.push_back({std::string(name), {}, "", std::move(bytes)});
      if (name == wanted.first) break;
    }
    const Sums sums = compute(other);
    if (!sums.of_files.empty() && sums.of_files.back() == wanted) return true;
  }
  return false;
}

Result<Sums> verified(const Listing& listing) {
  const SourceFile sum_file{std::string(kSumFile), listing.path / kSumFile, {}, {}};
  const auto refuse = [&](std::size_t line, const std::string& why) {
    return bad_line("MIGRATIONS_CHECKSUM", sum_file, line, why);
  };
  const auto found = listing.others.find(std::string(kSumFile));
  if (found == listing.others.end()) {
    return failure(
        ErrorCode::kFailedPrecondition, "MIGRATIONS_CHECKSUM",
        listing.path.string() + ": Atlas' " + std::string(kSumFile) +
            " is missing, so the files cannot be verified; create it with `atlas migrate hash`, or pass --format plain",
        {{"path", listing.path.string()}});
  }
  Sums wanted;
  for (const Line& line : lines_of(found->second)) {
    std::string_view text = trimmed(line.text);
    if (text.ends_with('\r')) text.remove_suffix(1);
    if (text.empty()) continue;
    const auto hash = text.find("h1:");
    if (hash == std::string_view::npos) {
      return refuse(line.number,
                    "not a valid checksum line (NAME h1:HASH); regenerate the file with `atlas migrate hash`");
    }
    const std::string_view name = trimmed(text.substr(0, hash));
    if (name.empty()) {
      wanted.of_all = text.substr(hash + 3);
    } else {
      wanted.of_files.emplace_back(name, text.substr(hash + 3));
    }
  }
  Sums sums = compute(listing);
  const std::string way_out =
      "; restore it, or, if the change is intended and the migration is not applied anywhere yet, run `atlas migrate "
      "hash`";
  const std::string will_run = ". Once restored, a pending migration will run";
  for (std::size_t i = 0; i < std::max(sums.of_files.size(), wanted.of_files.size()); ++i) {
    if (i == wanted.of_files.size()) return refuse(1, sums.of_files[i].first + " is not listed here" + way_out);
    const auto& [name, hash] = wanted.of_files[i];
    if (i == sums.of_files.size() || sums.of_files[i].first > name) {
      return refuse(i + 2, ascii_excerpt(name) + " is listed here but missing from the directory" + way_out + will_run);
    }
    if (sums.of_files[i].first != name) return refuse(i + 2, sums.of_files[i].first + " is not listed here" + way_out);
    if (sums.of_files[i].second != hash) {
      if (agrees_with_other_line_ends(listing, wanted.of_files[i])) {
        return refuse(i + 2,
                      name +
                          " has different line endings than when its checksum was written, probably because git "
                          "converted them. Add \"*.sql text eol=lf\" to .gitattributes, then delete the files and "
                          "restore them with git checkout; `atlas migrate hash` would break other checkouts");
      }
      return refuse(i + 2, name + " was changed after its checksum was written" + way_out + will_run);
    }
  }
  if (sums.of_all != wanted.of_all) {
    return refuse(1, "the directory checksum does not match the lines below it" + way_out);
  }
  return sums;
}

// Reads the Atlas directives that affect execution. Returns true for "no transaction".
Result<bool> read_directives(const SourceFile& file) {
  bool none = false;
  for (const auto& [name, given] : directives(file.text)) {
    const std::string& value = given.first;
    const std::size_t line = given.second;
    const auto refuse = [&](const std::string& why) { return bad_line("MIGRATIONS_FORMAT", file, line, why); };
    if (name == "txmode") {
      if (value != "none" && value != "file") {
        return refuse("-- atlas:txmode " + ascii_excerpt(value) + " is not supported; use none or file");
      }
      none = value == "none";
    } else if (name == "delimiter") {
      // Whitespace and comments are harmless as delimiters, since statements are split at semicolons.
      std::string rest = value;
      for (const std::string_view escape : {"\\n", "\\t", "\\r"}) {
        for (auto at = rest.find(escape); at != std::string::npos; at = rest.find(escape)) rest.erase(at, 2);
      }
      const std::string_view left = trimmed(rest);
      if (!left.empty() && left != ";" && !left.starts_with("--")) {
        return refuse("-- atlas:delimiter " + ascii_excerpt(value) +
                      " is not supported; end statements with semicolons, and put function bodies in dollar quotes");
      }
    } else if (name == "txtar") {
      return refuse("-- atlas:txtar archives are not supported; keep only the migration in the file");
    }
  }
  return none;
}

Result<std::vector<Migration>> read_atlas(const Listing& listing, const SourceOptions& options) {
  auto sums = SYZYGY_TRY(verified(listing));
  const std::map<std::string, std::string> hashes(sums.of_files.begin(), sums.of_files.end());
  std::vector<Migration> migrations;
  for (const SourceFile& file : listing.files) {
    auto named = SYZYGY_TRY(numbered_name(std::string_view(file.name).substr(0, file.name.size() - 4), file));
    Migration migration = read_or_only_known(file, named, [&]() -> Result<Migration> {
      const auto none = SYZYGY_TRY(read_directives(file));
      Sections sections;
      sections.tool = "Atlas";
      sections.up_end = file.text.size();
      sections.up_no_transaction = none;
      auto read = SYZYGY_TRY(read_sections(file, options.dialect, named, sections));
      const auto statements = SYZYGY_TRY(split_statements(options.dialect, read.up.text, read.up.path));
      read.statements = statements.size();
      return read;
    });
    migration.baseline = directives(file.text).contains("checkpoint");
    if (const auto hash = hashes.find(file.name); hash != hashes.end()) migration.checksum = hash->second;
    migrations.push_back(std::move(migration));
  }
  return migrations;
}

}  // namespace

std::string atlas_sum(const Listing& listing) {
  const Sums sums = compute(listing);
  std::string text = "h1:" + sums.of_all + "\n";
  for (const auto& [name, hash] : sums.of_files) text += name + " h1:" + hash + "\n";
  return text;
}

const Format kAtlas{.name = "atlas",
                    .recognises = recognises_atlas,
                    .read = read_atlas,
                    .wants = [](std::string_view name) { return name == kSumFile; },
                    .order = Order::kText};

}  // namespace syzygy::migration
