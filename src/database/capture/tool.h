// tool.h - describes a tool whose migrations are code: [capture] in syzygy.toml. Plain values.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "migration/source/captured.h"

namespace syzygy::capture {

// The commands are for a shell, and get the database in DATABASE_URL and the PG* variables. In each, {tmp} stands for
// an empty directory.
struct Tool {
  std::string status = {};  // reads the history table, and changes nothing else
  std::string run = {};     // applies every pending migration
  std::string run_to = {};  // applies the migration {id}, and no later one
  migration::ToolTable history = {};
  std::vector<std::string> ignore = {};  // the tool's other tables, without their schema
  std::string sources = {};              // the directory of its migrations; empty: the usual ones (sources.h)
  std::filesystem::path root = ".";      // in which the commands run
};

}  // namespace syzygy::capture
