// help_layout.h - the layout of both programs' complete help.
//
// CLI11's own layout differs between its versions, and the manual pages, the completions and the command reference are
// read from this text (packaging/pages.py). It is all inline, so that only the programs depend on CLI11.
#pragma once

#include <CLI/CLI.hpp>
#include <cstddef>
#include <memory>
#include <set>
#include <string>

#include "base/join.h"

namespace syzygy {

inline constexpr const char* kDefaultOptionGroup = "Options";

class HelpLayout final : public CLI::FormatterBase {
 public:
  // Descriptions start at `column`. REQUIRES: `app` has no commands or options yet, because they inherit from it.
  static void install(CLI::App& app, std::size_t column) {
    app.formatter(std::make_shared<HelpLayout>());
    app.get_formatter()->column_width(column);
    app.option_defaults()->group(kDefaultOptionGroup);
    app.get_help_ptr()->group(kDefaultOptionGroup);
  }

  std::string make_help(const CLI::App* command, std::string path, CLI::AppFormatMode /*mode*/) const override {
    std::string text = command->get_description() + "\nUsage: " + path + usage_of(*command) + "\n";
    text += section("Positionals", positional_rows(*command));
    for (const std::string& group : command->get_groups()) {
      if (!group.empty()) text += section(group, flag_rows(*command, group));  // an empty group hides its members
    }
    text += section("Subcommands", command_rows(*command));
    const std::string footer = command->get_footer();
    return footer.empty() ? text : text + "\n" + footer + "\n";
  }

 private:
  static bool is_positional(const CLI::Option* option) { return option->get_positional(); }

  static bool is_list(const CLI::Option& option) { return option.get_expected_max() > 1; }

  static std::string section(const std::string& title, const std::string& rows) {
    return rows.empty() ? "" : "\n" + title + ":\n" + rows;
  }

  static std::string usage_of(const CLI::App& command) {
    std::string usage = " [OPTIONS]";
    for (const CLI::Option* positional : command.get_options(is_positional)) {
      const std::string name = positional->get_name(/*positional=*/true) + (is_list(*positional) ? "..." : "");
      usage += positional->get_required() ? " " + name : " [" + name + "]";
    }
    if (command.get_subcommands({}).empty()) return usage;
    return usage + (command.get_require_subcommand_min() > 0 ? " SUBCOMMAND" : " [SUBCOMMAND]");
  }

  // Such as " TEXT:{json,text}=text". Empty for a switch.
  static std::string value_of(const CLI::Option& option) {
    if (option.get_expected_max() == 0) return "";
    std::string value = " " + option.get_type_name();
    if (!option.get_default_str().empty()) value += "=" + option.get_default_str();
    return is_list(option) ? value + " ..." : value;
  }

  static std::string conditions_of(const CLI::Option& option) {
    std::string conditions = option.get_required() ? " REQUIRED" : "";
    if (!option.get_envname().empty()) conditions += " (Env:" + option.get_envname() + ")";
    std::set<std::string> excluded;
    for (const CLI::Option* other : option.get_excludes()) excluded.insert(other->get_name());
    return excluded.empty() ? conditions : conditions + " Excludes: " + join_text(excluded, " ");
  }

  [[nodiscard]] std::string row(const std::string& term, const std::string& description) const {
    const std::string head = "  " + term;
    const std::size_t column = get_column_width();
    const bool fits = head.size() + 2 <= column;  // a single space would not show where the term ends
    return head + (fits ? std::string(column - head.size(), ' ') : "\n" + std::string(column, ' ')) + description +
           "\n";
  }

  [[nodiscard]] std::string positional_rows(const CLI::App& command) const {
    std::string rows;
    for (const CLI::Option* positional : command.get_options(is_positional)) {
      if (positional->get_group().empty()) continue;
      rows += row(positional->get_name(/*positional=*/true) + value_of(*positional) + conditions_of(*positional),
                  positional->get_description());
    }
    return rows;
  }

  [[nodiscard]] std::string flag_rows(const CLI::App& command, const std::string& group) const {
    std::string rows;
    for (const CLI::Option* flag : command.get_options()) {
      if (flag->get_group() != group || !flag->nonpositional()) continue;
      rows += row(flag->get_name(/*positional=*/false, /*all_options=*/true) + value_of(*flag) + conditions_of(*flag),
                  flag->get_description());
    }
    return rows;
  }

  [[nodiscard]] std::string command_rows(const CLI::App& command) const {
    std::string rows;
    for (const CLI::App* subcommand : command.get_subcommands({})) {
      if (!subcommand->get_group().empty()) rows += row(subcommand->get_name(), subcommand->get_description());
    }
    return rows;
  }
};

}  // namespace syzygy
