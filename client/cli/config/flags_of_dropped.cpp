// The command `dropped`, and the settings with which other commands keep copies for it.
#include "client/cli/config/flags.h"

namespace syzygy::cli {

void add_keep_dropped(Flags& flags, Settings& s) {
  const Flags::Group group(flags, "Dropped data");
  flags.duration("--keep-dropped", s.keep_dropped,
                 "Copy what a step drops, truncates or converts, and keep it for this long. 0: no copies [7d]");
  flags.size("--keep-dropped-limit", s.keep_dropped_limit, "A step whose copy would be larger does not run [1GB]");
  flags.one_of(
      "--keep-changed", s.keep_changed,
      "Also keep the rows that a step overwrites or deletes. Where they cannot be kept, as in a tool step, try warns "
      "and require stops [try]",
      {"try", "require", "off"});
  flags.list("--discard-dropped", s.discard_dropped, "Tables or columns of which to keep no copy, e.g. users.fax");
}

void declare_dropped(CLI::App& app, Commands& commands, Settings& s) {
  auto& args = commands.arguments_of<DroppedArgs>("dropped");
  const auto add = [&](CLI::App& parent, const std::string& name, const std::string& help) {
    const auto added = add_command(commands, parent, name, help);
    add_database(*added.second, s);
    add_output(*added.second, s);
    return added;
  };
  CLI::App* dropped = add(app, "dropped", "List, restore or remove the copies of dropped data").first;
  dropped->require_subcommand(0, 1);
  dropped->footer(R"(Example:
  syzygy dropped --database postgresql://orders@db/orders

It needs no daemon, and shows the copies of every application. Without --database, DATABASE_URL is used.)");

  const char* name_help = "A table, a column, a migration or a copy, as syzygy dropped lists them: users.fax";
  auto [restore, restore_flags] =
      add(*dropped, "restore", "Bring back a table, a column, or the rows that a migration changed");
  restore->add_option("name", args.name, name_help)->required();
  restore->add_option(
      "--as", args.as,
      "Restore under this name instead of the original one; for a migration, only list its rows in that table");
  restore->add_flag("--partial", args.partial,
                    "For a migration, also restore the other values of a row in which one was written later");
  restore->add_flag("--into-existing", args.into_existing,
                    "Fill a column that exists where it is NULL or has its constant default, or add rows to a table");
  restore->add_flag("--overwrite", args.overwrite,
                    "With --into-existing, also replace a column's other values, and keep a copy of them. For a "
                    "migration, also overwrite moved values whose source cannot return");
  restore->add_flag("--allow-outdated", args.allow_outdated,
                    "Restore a column whose values have moved to another, without the later writes");
  restore->add_flag("--allow-triggers", args.allow_triggers, "Fire the table's triggers for every restored row");
  restore->add_flag("--same-key", args.same_key,
                    "Confirm that a key which was replaced or restarted still identifies the same rows");
  restore->add_flag("--dry-run", args.dry_run, "Only print how many values would change");
  restore_flags->duration("--lock-patience", s.lock_patience, "How long to keep trying for a lock. 0: no limit [5m]");
  restore_flags->text("--target", s.target, "Only for the commands that it suggests")->group("");
  restore->footer(R"(Example:
  syzygy dropped restore users.fax --database postgresql://orders@db/orders

After an interruption, the same command continues where it stopped.
Exit codes: 0 restored; 2 usage; 65 refused, or no value was restored; 66 database error; 128+n interrupted by signal n.)");

  CLI::App* purge = add(*dropped, "purge", "Remove a copy before it expires").first;
  purge->add_option("name", args.name, name_help)->required();
  purge->footer(R"(Example:
  syzygy dropped purge users.fax --database postgresql://orders@db/orders

Exit codes: 0 removed; 2 usage; 65 no such copy, or several; 66 database error.)");
}

}  // namespace syzygy::cli
