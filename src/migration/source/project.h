// project.h - a directory's format, and the schemas that its tool's settings (Flyway's defaultSchema, schemas,
// createSchemas and table) assign to unqualified names.
#pragma once

#include <string>
#include <vector>

namespace syzygy::migration {

struct Listing;
struct SourceOptions;

struct ProjectSchemas {
  std::string first;             // first in the session's search_path; empty if not configured
  std::vector<std::string> all;  // all schemas that must exist before a migration runs
  bool create = true;            // create missing schemas; otherwise they are an error
  std::string history;           // the tool's own table, in `first`
};

struct Project {
  std::string format;    // a name from formats(); empty if unknown
  bool certain = false;  // it was given, or the files cannot be another tool's
  ProjectSchemas schemas;
};
// Does no I/O. read_listing() reports invalid settings.
Project project_of(const Listing& listing, const SourceOptions& options);

}  // namespace syzygy::migration
