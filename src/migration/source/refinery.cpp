// refinery's directories and subfolders: V4__name.sql, and U4__name.sql, which may be applied after later ones. There
// are no down migrations or placeholders. Its checksum is Rust's unkeyed SipHash-1-3 of the name, version and text.
#include <algorithm>
#include <array>
#include <bit>
#include <charconv>
#include <cstdint>

#include "migration/source/formats.h"

namespace syzygy::migration {
namespace {

class SipHash {
 public:
  void add(std::string_view bytes) {
    for (const char c : bytes) add(static_cast<std::uint8_t>(c));
  }
  void add(std::uint8_t byte) {
    word_ |= std::uint64_t{byte} << (8 * (size_ % 8));
    if (++size_ % 8 == 0) take();
  }
  std::uint64_t finish() {
    word_ |= std::uint64_t{size_ & 0xff} << 56;
    take();
    v_[2] ^= 0xff;
    for (int i = 0; i < 3; ++i) mix();
    return v_[0] ^ v_[1] ^ v_[2] ^ v_[3];
  }

 private:
  void take() {
    v_[3] ^= word_;
    mix();
    v_[0] ^= word_;
    word_ = 0;
  }
  void mix() {
    auto& [a, b, c, d] = v_;
    a += b;
    b = std::rotl(b, 13) ^ a;
    a = std::rotl(a, 32);
    c += d;
    d = std::rotl(d, 16) ^ c;
    a += d;
    d = std::rotl(d, 21) ^ a;
    c += b;
    b = std::rotl(b, 17) ^ c;
    c = std::rotl(c, 32);
  }

  std::array<std::uint64_t, 4> v_ = {0x736f6d6570736575, 0x646f72616e646f6d, 0x6c7967656e657261, 0x7465646279746573};
  std::uint64_t word_ = 0;
  std::uint64_t size_ = 0;
};

template <class Version>
std::string sum_with(std::string_view prefix, std::string_view name, std::string_view version, std::string_view text) {
  Version number = 0;
  const auto [end, error] = std::from_chars(version.data(), version.data() + version.size(), number);
  if (error != std::errc{} || end != version.data() + version.size()) return "";
  constexpr std::uint8_t kEndOfText = 0xff;
  SipHash hash;
  hash.add(name);
  hash.add(kEndOfText);
  for (std::size_t byte = 0; byte < sizeof(Version); ++byte) {
    hash.add(static_cast<std::uint8_t>(static_cast<std::uint64_t>(number) >> (8 * byte)));
  }
  hash.add(text);
  hash.add(kEndOfText);
  return std::string(prefix) + std::to_string(hash.finish());
}

// "V4__add_email.sql" -> "4", "add_email". nullopt for a file that refinery ignores.
std::optional<NumberedName> refinery_name(const std::filesystem::path& file) {
  const std::string stem = file.stem().string();
  const auto cut = stem.find_first_not_of("0123456789", 1);
  if (cut == 1 || cut == std::string::npos || (stem[0] != 'V' && stem[0] != 'U')) return std::nullopt;
  if (stem.compare(cut, 2, "__") != 0) return std::nullopt;
  const std::string name = stem.substr(cut + 2);
  const auto is_word = [](char c) {
    return c == '_' || (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c & 0x80) != 0;
  };
  if (name.empty() || !std::ranges::all_of(name, is_word)) return std::nullopt;
  return NumberedName{stem.substr(1, cut - 1), name};
}

// Its files alone could be Flyway's, where a U file is a down migration.
bool recognises_refinery(const Listing& listing) {
  return std::ranges::any_of(listing.settings, [](const SourceFile& file) { return file.name == "refinery.toml"; });
}

Result<std::vector<Migration>> read_refinery(const Listing& listing, const SourceOptions& options) {
  std::vector<Migration> migrations;
  for (const SourceFile& file : listing.files) {
    const auto named = refinery_name(file.path);
    if (!named) {
      note_skipped(options, file.path, "refinery reads only names such as V4__name.sql and U4__name.sql");
      continue;
    }
    Sections sections;
    sections.tool = "refinery";
    sections.up_end = file.text.size();
    Migration migration =
        read_or_only_known(file, *named, [&] { return read_sections(file, options.dialect, *named, sections); });
    migration.up.no_transaction =
        migration.up.no_transaction || only_outside_transaction(options.dialect, migration.up);
    migration.any_order = file.path.filename().string().starts_with('U');
    migration.checksum = refinery_sum(named->name, named->number, file.raw()) +
                         refinery_int8_sum(named->name, named->number, file.raw());
    migrations.push_back(std::move(migration));
  }
  for (const auto& [name, unused] : listing.others) {
    const SourceFile file{name, listing.path / name, {}, {}};
    const auto named = name.ends_with(".rs") ? refinery_name(file.path) : std::nullopt;
    if (!named) continue;
    const auto why = bad_name(file, "a migration written in Rust, which only refinery can run; write it as SQL");
    migrations.push_back(only_known(file, *named, why.error()));
  }
  return migrations;
}

}  // namespace

std::string refinery_sum(std::string_view name, std::string_view version, std::string_view text) {
  return sum_with<std::int32_t>(kRefinerySum, name, version, text);
}

std::string refinery_int8_sum(std::string_view name, std::string_view version, std::string_view text) {
  return sum_with<std::int64_t>(kRefineryInt8Sum, name, version, text);
}

const Format kRefinery{.name = "refinery", .recognises = recognises_refinery, .read = read_refinery, .folders = true};

}  // namespace syzygy::migration
