#include "migration/source/other_tools.h"

#include <algorithm>
#include <array>
#include <string>

#include "base/name.h"
#include "base/text.h"

namespace syzygy::migration {
namespace {

constexpr std::string_view kDigits = "0123456789";

struct FileName {
  std::string_view whole;
  std::string_view digits;  // at its front
  std::string_view rest;    // "_fill" of 0001_fill.py
  std::string ending;       // ".py"
};

FileName parts_of(std::string_view name) {
  const std::size_t dot = std::min(name.rfind('.'), name.size());
  const std::string_view stem = name.substr(0, dot);
  const std::size_t end = std::min(stem.find_first_not_of(kDigits), stem.size());
  return {name, stem.substr(0, end), stem.substr(end), to_lower(name.substr(dot))};
}

bool is_javascript(const FileName& name) {
  static constexpr std::array<std::string_view, 4> kEndings = {".js", ".ts", ".cjs", ".mjs"};
  return std::ranges::find(kEndings, name.ending) != kEndings.end() && !name.whole.ends_with(".d.ts");
}

// "3f2b8c61d09e_add_email.py", or with the date in front: "2024_01_31_0930-3f2b8c61d09e_add_email.py"
bool is_revision_of_alembic(const FileName& name) {
  if (name.ending != ".py") return false;
  const bool dated =
      name.digits.size() == 4 && name.rest.size() > 1 && name.rest[0] == '_' && kDigits.contains(name.rest[1]);
  return dated || (name.whole.find_first_not_of("0123456789abcdef") == 12 && name.whole[12] == '_');
}

struct OtherTool {
  std::string_view name;
  std::string_view what;     // what its migrations are
  std::string_view way_out;  // an alternative to syzygy exec; may be empty
  bool (*is_its)(const FileName& name);
};

constexpr std::string_view kCaptureAdvice = "record them as SQL in another directory with `syzygy capture`";

// In detection order.
constexpr std::array kTools = {
    OtherTool{"Liquibase", "changelogs", "write them as SQL with `liquibase update-sql`",
              [](const FileName& name) {
                const bool data =
                    name.ending == ".xml" || name.ending == ".yaml" || name.ending == ".yml" || name.ending == ".json";
                return data && to_lower(name.whole).contains("changelog");
              }},
    OtherTool{"Alembic", "programs in Python", kCaptureAdvice,
              [](const FileName& name) { return name.whole == "script.py.mako" || is_revision_of_alembic(name); }},
    OtherTool{"Django", "programs in Python", "use the `manage.py migrate` that syzygy has for Django",
              [](const FileName& name) {
                return name.ending == ".py" && name.digits.size() == 4 && name.rest.starts_with('_');
              }},
    OtherTool{"Rails", "programs in Ruby", kCaptureAdvice,
              [](const FileName& name) {
                return name.ending == ".rb" && !name.digits.empty() && name.rest.starts_with('_');
              }},
    OtherTool{"Ecto", "programs in Elixir", "",
              [](const FileName& name) { return name.ending == ".exs" && !name.digits.empty(); }},
    OtherTool{"Laravel", "programs in PHP", "",
              [](const FileName& name) {
                return name.ending == ".php" && name.digits.size() == 4 && name.rest.starts_with('_');
              }},
    OtherTool{"Phinx", "programs in PHP", "",
              [](const FileName& name) { return name.ending == ".php" && name.digits.size() == 14; }},
    OtherTool{"Doctrine", "programs in PHP", "write them as SQL with `doctrine-migrations migrate --write-sql`",
              [](const FileName& name) { return name.ending == ".php" && name.whole.starts_with("Version"); }},
    OtherTool{"TypeORM", "programs in JavaScript", kCaptureAdvice,
              [](const FileName& name) {
                return is_javascript(name) && name.digits.size() == 13 && name.rest.starts_with('-');
              }},
    OtherTool{"node-pg-migrate", "programs in JavaScript", "",
              [](const FileName& name) {
                return is_javascript(name) && (name.digits.size() == 13 || name.digits.size() == 17) &&
                       name.rest.starts_with('_');
              }},
    OtherTool{"Sequelize", "programs in JavaScript", "",
              [](const FileName& name) {
                return is_javascript(name) && name.digits.size() == 14 && name.rest.starts_with('-');
              }},
    OtherTool{
        "Knex", "programs in JavaScript", kCaptureAdvice,
        [](const FileName& name) { return is_javascript(name) && !name.digits.empty() && name.rest.starts_with('_'); }},
};

// Hasura's folders look like Diesel's. Its config.yaml, or the up.yaml files of its first version, tell them apart.
bool is_hasura(const Listing& listing) {
  const auto is_config = [](const SourceFile& file) {
    return file.name == "config.yaml" && file.text.contains("metadata_directory");
  };
  return std::ranges::any_of(listing.settings, is_config) ||
         std::ranges::any_of(listing.others, [](const auto& other) { return other.first.ends_with("/up.yaml"); });
}

const OtherTool* tool_of(std::string_view path) {
  const FileName name = parts_of(path.substr(path.rfind('/') + 1));
  const auto found = std::ranges::find_if(kTools, [&](const OtherTool& tool) { return tool.is_its(name); });
  return found == kTools.end() ? nullptr : &*found;
}

}  // namespace

std::optional<Error> refuse_other_tool(const Listing& listing, const SourceOptions& options) {
  if (!options.format.empty() && !listing.files.empty()) return std::nullopt;
  const std::string path = listing.path.string();
  const auto refuse = [&](const std::string& why) {
    return Error{ErrorCode::kFailedPrecondition, "MIGRATIONS_FORMAT", path + ": " + why, {{"path", path}}, {}};
  };
  const bool bootstrap =
      std::ranges::any_of(listing.files, [](const SourceFile& f) { return f.name == "bootstrap.sql"; });
  if (bootstrap && std::ranges::any_of(listing.files, [](const SourceFile& f) { return f.text.contains("//@UNDO"); })) {
    return refuse(
        "this is a directory of MyBatis Migrations, which syzygy does not read. Let MyBatis run it, under `syzygy "
        "exec`; or move bootstrap.sql elsewhere, and write -- syzygy:down for each -- //@UNDO");
  }
  if (is_hasura(listing)) {
    return refuse(
        "this is a directory of Hasura, whose history and metadata syzygy does not read. Let Hasura run it, under "
        "`syzygy exec`; or pass --format plain, with the folder of one database (migrations/default) as --dir, and "
        "record what Hasura has applied with `syzygy history adopt --at ID`");
  }
  if (listing.others.contains("sqitch.plan")) {
    return refuse(
        "this is a directory of Sqitch, whose plan syzygy does not read. Let Sqitch run it, under `syzygy exec`; or "
        "number the scripts in deploy/ in the order of the plan, read them with --format plain, and record what Sqitch "
        "has applied with `syzygy history adopt --at ID`");
  }
  if (!listing.files.empty()) return std::nullopt;
  for (const auto& [name, unused] : listing.others) {
    const OtherTool* tool = tool_of(name);
    if (tool == nullptr) continue;
    return refuse("this is a directory of " + std::string(tool->name) + " (" + escape_controls(name) +
                  "), whose migrations are " + std::string(tool->what) + ", and syzygy runs SQL. Let " +
                  std::string(tool->name) + " run them, under `syzygy exec`" +
                  (tool->way_out.empty() ? "" : "; or " + std::string(tool->way_out)));
  }
  return std::nullopt;
}

std::string_view tool_that_runs(std::string_view name) {
  const OtherTool* tool = tool_of(name);
  return tool == nullptr ? std::string_view() : tool->name;
}

}  // namespace syzygy::migration
