#include "client/cli/config/configuration.h"

#include <algorithm>
#include <array>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "base/join.h"
#include "base/text_decoding.h"

namespace syzygy::cli {
namespace {

std::optional<Stage> stage_of(const toml::node& value) {
  const auto* text = value.as_string();
  if (text == nullptr) return std::nullopt;
  if (text->get() == "pre_deploy") return Stage::kPreDeploy;
  if (text->get() == "post_deploy") return Stage::kPostDeploy;
  return std::nullopt;
}

// [stages.group.NAME]: file patterns, and their override or fallback stage.
std::string read_stage_group(const std::string& name, const toml::node& node, migration::StageGroup& group) {
  const std::string where = "[stages.group." + name + "]";
  const toml::table* table = node.as_table();
  if (table == nullptr) return where + " in syzygy.toml is not a table";
  group.name = name;
  for (const auto& [key_node, value] : *table) {
    const std::string key(key_node.str());
    if (key == "files") {
      const toml::array* patterns = value.as_array();
      for (std::size_t i = 0; patterns != nullptr && i < patterns->size(); ++i) {
        const auto* pattern = patterns->get(i)->as_string();
        if (pattern != nullptr && !pattern->get().empty()) group.files.push_back(pattern->get());
      }
      if (patterns == nullptr || group.files.size() != patterns->size()) {
        return where + " files in syzygy.toml must be a list of patterns, such as [\"vendor/*\", \"*_river_*.sql\"]";
      }
    } else if (key == "override" || key == "fallback") {
      const auto stage = stage_of(value);
      if (!stage) return where + " " + key + " in syzygy.toml must be \"pre_deploy\" or \"post_deploy\"";
      (key == "override" ? group.override_all : group.fallback_all) = stage;
    } else {
      return where + " " + key + " in syzygy.toml is not known; valid keys are files, fallback, override";
    }
  }
  if (group.files.empty()) return where + " in syzygy.toml names no files: files = [\"vendor/*\"]";
  if (!group.override_all && !group.fallback_all) {
    return where + " in syzygy.toml gives no stage: fallback = \"pre_deploy\" (or override)";
  }
  return {};
}

// [stages.function]: NAME or "SCHEMA.NAME" = stage.
std::string read_function_stages(const toml::node& node, std::map<std::string, Stage>& functions) {
  const toml::table* table = node.as_table();
  if (table == nullptr)
    return "[stages.function] in syzygy.toml is not a table; write it as a section of key = value lines";
  for (const auto& [key, value] : *table) {
    std::string_view name = key.str();
    const auto stage = stage_of(value);
    if (!stage) {
      return "[stages.function] " + std::string(name) + " in syzygy.toml must be \"pre_deploy\" or \"post_deploy\"" +
             (value.is_table() ? "; quote a name that has a schema: \"schema.name\" = ..." : "");
    }
    if (constexpr std::string_view kPublic = "public."; name.starts_with(kPublic)) name.remove_prefix(kPublic.size());
    if (functions.try_emplace(std::string(name), *stage).first->second != *stage) {
      return "[stages.function] in syzygy.toml gives " + std::string(name) + " two stages; remove one of them";
    }
  }
  return {};
}

std::string invalid_stage(const std::string& key) {
  return "[stages] " + key + " in syzygy.toml must be \"pre_deploy\" or \"post_deploy\"";
}

// [stages.override] or [stages.fallback], as `key` says: ID or "*" = stage.
std::string read_stages_by_id(const std::string& key, const toml::node& node, std::map<std::string, Stage>& by_id,
                              std::optional<Stage>& for_all) {
  const toml::table* table = node.as_table();
  if (table == nullptr)
    return "[stages." + key + "] in syzygy.toml is not a table; write it as a section of key = value lines";
  for (const auto& [id, text] : *table) {
    if (id.str() == "stages_after")
      return "stages_after is under [stages." + key + "] in syzygy.toml; move it to the first line";
    const auto stage = stage_of(text);
    if (!stage) return invalid_stage(key + "." + std::string(id.str()));
    if (id.str() == "*") {
      for_all = stage;
    } else {
      by_id[std::string(id.str())] = *stage;
    }
  }
  return {};
}

std::string read_stage_groups(const toml::node& node, std::vector<migration::StageGroup>& groups) {
  const toml::table* table = node.as_table();
  if (table == nullptr) return "[stages] group in syzygy.toml is not a table; write [stages.group.NAME]";
  for (const auto& [name, group] : *table) {
    if (std::string why = read_stage_group(std::string(name.str()), group, groups.emplace_back()); !why.empty())
      return why;
  }
  return {};
}

std::string read_stage_key(const std::string& key, const toml::node& value, migration::StageRules& rules) {
  if (key == "function") return read_function_stages(value, rules.functions);
  if (key == "override") return read_stages_by_id(key, value, rules.overrides, rules.override_all);
  if (key == "fallback") return read_stages_by_id(key, value, rules.fallbacks, rules.fallback_all);
  if (key == "group") return read_stage_groups(value, rules.groups);
  if (key != "new_constraint" && key != "data") {
    return "[stages] " + key +
           " in syzygy.toml is not known; valid keys are override, fallback, group, new_constraint, data, function";
  }
  const auto stage = stage_of(value);
  if (!stage) return invalid_stage(key);
  if (key == "data") {
    rules.data = stage;
  } else {
    rules.new_constraint = *stage;
    rules.new_constraint_given = true;
  }
  return {};
}

// [stages] of syzygy.toml: new_constraint, data, and the tables function, override, fallback and group.NAME.
std::string read_stages(const toml::table& file, migration::StageRules& rules) {
  const toml::node* node = file.get("stages");
  if (node == nullptr) return {};
  const toml::table* stages = node->as_table();
  if (stages == nullptr) return "[stages] in syzygy.toml is not a table; write it as a section of key = value lines";
  for (const auto& [key, value] : *stages) {
    if (std::string why = read_stage_key(std::string(key.str()), value, rules); !why.empty()) return why;
  }
  return {};
}

// The top-level `exclude`. Under [lint], or as a flag, `exclude` only suppresses lint findings.
std::string read_left_out(const toml::table& file, std::vector<std::string>& patterns) {
  const toml::node* node = file.get("exclude");
  if (node == nullptr) return {};
  const toml::array* list = node->as_array();
  for (std::size_t i = 0; list != nullptr && i < list->size(); ++i) {
    if (const auto* pattern = list->get(i)->as_string()) patterns.push_back(pattern->get());
  }
  if (const auto* one = node->as_string()) {
    patterns.push_back(one->get());
  } else if (list == nullptr || patterns.size() != list->size()) {
    return "exclude in syzygy.toml must be a list of patterns, such as [\"old/*\"]";
  }
  return {};
}

// [lint.severity] of syzygy.toml: rule = "off", "note", "warning" or "error".
std::string read_severities(const toml::table& file, std::vector<std::pair<std::string, std::string>>& severities) {
  const toml::node* node = file["lint"]["severity"].node();
  if (node == nullptr) return {};
  const toml::table* table = node->as_table();
  if (table == nullptr)
    return "[lint.severity] in syzygy.toml is not a table; write it as a section of rule = level lines";
  for (const auto& [rule, level] : *table) {
    const auto* text = level.as_string();
    if (text == nullptr) return "[lint.severity] " + std::string(rule.str()) + " in syzygy.toml must be a string";
    severities.emplace_back(rule.str(), text->get());
  }
  return {};
}

// The keys of [capture] that describe the tool. They have no flags, because `migrate` reads them too.
constexpr std::array<std::string_view, 6> kToolKeys = {"status", "run", "run_to", "history", "ignore", "sources"};

std::string read_tool(const toml::table& file, capture::Tool& tool) {
  std::string history;
  for (const auto& [key, value] : {std::pair{"status", &tool.status},
                                   {"run", &tool.run},
                                   {"run_to", &tool.run_to},
                                   {"history", &history},
                                   {"sources", &tool.sources}}) {
    const auto node = file["capture"][key];
    if (node && !node.is_string()) return std::string("[capture] ") + key + " in syzygy.toml must be a string";
    *value = node.value_or(std::string());
  }
  const auto table = migration::read_tool_table(history);
  if (!history.empty() && !table) {
    return "[capture] history in syzygy.toml must name a table and its ID column, such as "
           "\"schema_migrations.version\"";
  }
  tool.history = table.value_or(migration::ToolTable{});
  if (!tool.run_to.empty() && !tool.run_to.contains("{id}")) {
    return "[capture] run_to in syzygy.toml must contain {id}, or it would apply later migrations too";
  }
  const toml::node* ignore = file["capture"]["ignore"].node();
  if (ignore == nullptr) return {};
  const toml::array* tables = ignore->as_array();
  if (tables == nullptr || !std::ranges::all_of(*tables, [](const toml::node& one) { return one.is_string(); })) {
    return "[capture] ignore in syzygy.toml must be a list of tables, such as [\"ar_internal_metadata\"]";
  }
  for (const toml::node& name : *tables) tool.ignore.push_back(name.as_string()->get());
  return {};
}

// Facts about the project. They have no flags, so that no command can see them differently.
constexpr std::array<std::string_view, 3> kProjectKeys = {"migrates_at_startup", "steps_files", "steps_format"};

std::string read_project_keys(const toml::table& file, Settings& settings) {
  for (const std::string_view key : {"migrates_at_startup", "steps_files"}) {
    if (file[key] && !file[key].is_boolean()) return std::string(key) + " in syzygy.toml must be true or false";
  }
  settings.migrates_at_startup = file["migrates_at_startup"].value<bool>();
  settings.steps_files = file["steps_files"].value_or(false);
  if (!file["steps_format"]) return {};
  if (!file["steps_format"].is_integer())
    return "steps_format in syzygy.toml must be 1 or 2, without quotes: steps_format = 2";
  const std::int64_t format = file["steps_format"].value_exact<std::int64_t>().value_or(0);
  if (format != 1 && format != 2)
    return "steps_format in syzygy.toml must be 1 or 2; a later format needs a newer syzygy";
  if (!settings.steps_files)
    return "steps_format in syzygy.toml has no effect without steps_files = true; add that line";
  settings.steps_format = static_cast<int>(format);
  return {};
}

// Accepts lock-timeout, the spelling of flags and of the daemon's file, for lock_timeout. A section such as
// [can-deploy] keeps the name of its command.
void spell_keys(toml::table& table) {
  std::vector<std::string> others;
  for (const auto& [key, value] : table) {
    if (!value.is_table() && key.str().find('-') != std::string_view::npos) others.emplace_back(key.str());
  }
  for (const std::string& key : others) {
    std::string ours = key;
    std::ranges::replace(ours, '-', '_');
    if (!table.contains(ours)) {
      table.insert(ours, *table.get(key));
      table.erase(key);
    }
  }
}

const toml::node* find(const toml::table& file, const std::string& command, const std::string& key) {
  if (const toml::table* section = file[command].as_table()) {
    if (const toml::node* node = section->get(key)) return node;
  }
  const toml::node* node = file.get(key);
  return node != nullptr && node->is_table() ? nullptr : node;  // [plan] is a command's section, not --plan
}

std::vector<std::string> text_of(const toml::node& node) {
  if (const auto* text = node.as_string()) return {text->get()};
  if (const auto* number = node.as_integer()) return {std::to_string(number->get())};
  if (const auto* yes = node.as_boolean()) return {yes->get() ? "true" : "false"};
  std::vector<std::string> values;
  if (const auto* list = node.as_array()) {
    for (const auto& element : *list) {
      const auto* text = element.as_string();
      if (text == nullptr) return {};
      values.push_back(text->get());
    }
  }
  return values;
}

}  // namespace

Configuration read_configuration(const std::string& path, bool must_exist) {
  Configuration file;
  std::error_code ignored;
  if (!std::filesystem::exists(path, ignored)) {
    if (must_exist) file.wrong = "the configuration file " + path + " does not exist; check the path";
    return file;
  }
  constexpr std::size_t kBytesMax = 1 << 20;
  std::ifstream in(path, std::ios::binary);
  std::string text(kBytesMax + 1, '\0');
  in.read(text.data(), static_cast<std::streamsize>(text.size()));
  text.resize(static_cast<std::size_t>(in.gcount()));
  if (text.empty() && (std::filesystem::is_directory(path, ignored) || !in.is_open())) {
    file.wrong = "the configuration file " + path + " cannot be read: " +
                 (in.is_open() ? "it is a directory; pass a file with --config"
                               : "permission denied; make it readable for this user");
    return file;
  }
  if (text.size() > kBytesMax) {
    file.wrong = "the configuration file " + path + " is larger than 1 MiB; check the path";
    return file;
  }
  const auto decoded = decode_text(text);
  if (!decoded) {
    file.wrong = "the configuration file " + path + " " + decoded.error();
    return file;
  }
  try {
    file.table = toml::parse(*decoded, path);
    spell_keys(file.table);
    for (auto&& [key, value] : file.table) {
      if (value.is_table() && key.str() != "stages") spell_keys(*value.as_table());
    }
  } catch (const toml::parse_error& error) {
    std::ostringstream where;
    where << path << ":" << error.source().begin.line << ":" << error.source().begin.column << ": "
          << error.description() << "; fix the TOML syntax there";
    file.wrong = where.str();
  } catch (const std::exception& error) {
    file.wrong = path + " cannot be read: " + error.what() + "; check that it is a valid TOML file";
  }
  return file;
}

std::string unknown_key(const toml::table& file, const std::map<std::string, std::set<std::string>>& keys) {
  std::set<std::string> all;
  for (const auto& [command, known] : keys) all.insert(known.begin(), known.end());
  for (const auto& [node, value] : file) {
    const std::string key(node.str());
    if (key == "stages" || std::ranges::count(kProjectKeys, key) > 0) continue;
    if (const auto section = keys.find(key); section != keys.end() && value.is_table()) {
      std::vector<std::string> misplaced;  // as by appending to the file
      for (const auto& [inner, unused] : *value.as_table()) {
        const std::string name(inner.str());
        if (key == "lint" && name == "severity") continue;
        if (key == "capture" && std::ranges::count(kToolKeys, name) > 0) continue;
        const bool is_of_command = section->second.contains(name);
        if (std::ranges::count(kProjectKeys, name) > 0 || (!is_of_command && all.contains(name))) {
          misplaced.push_back(name);
        } else if (!is_of_command) {
          return "the key " + name + " under [" + key + "] in syzygy.toml is not known; see syzygy " + key +
                 " --help-all";
        }
      }
      if (!misplaced.empty()) {
        // Every command accepts this key, so it would stay behind without an error.
        if (value.as_table()->contains("regions")) misplaced.emplace_back("regions");
        const bool is_single = misplaced.size() == 1;
        return join_text(misplaced, ", ") + (is_single ? " is" : " are") + " under [" + key +
               "] in syzygy.toml; move " + (is_single ? "it to the first line" : "them to the top of the file");
      }
      continue;
    }
    if (value.is_table() && all.contains(key)) {
      return "the table [" + key + "] in syzygy.toml is not known; " +
             (key == "stage" ? "write [stages], as in [stages.override]" : "see syzygy --help-all");
    }
    if (!all.contains(key)) return "the key " + key + " in syzygy.toml is not known; see syzygy --help-all";
  }
  return {};
}

std::string read_tables(const toml::table& file, Settings& settings) {
  if (std::string wrong = read_stages(file, settings.stages); !wrong.empty()) return wrong;
  if (std::string wrong = read_left_out(file, settings.left_out); !wrong.empty()) return wrong;
  if (std::string wrong = read_tool(file, settings.tool); !wrong.empty()) return wrong;
  if (std::string wrong = read_project_keys(file, settings); !wrong.empty()) return wrong;
  return read_severities(file, settings.lint_severities);
}

std::optional<std::vector<std::string>> configured(const toml::table& file, const std::string& command,
                                                   const std::string& key) {
  const toml::node* node = find(file, command, key);
  // [lint.severity] and [workload] are tables with the name of a flag.
  if (node == nullptr || ((key == "severity" || key == "workload") && node->is_table())) return std::nullopt;
  return text_of(*node);
}

}  // namespace syzygy::cli
