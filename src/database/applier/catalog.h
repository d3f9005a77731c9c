// catalog.h - what planning needs to know about the target's schema.
//
// The public functions implement those of the same name in target.h, which states their contracts.
#pragma once

#include <string>

#include "applier/target_session.h"

namespace syzygy::applier {

class CatalogReader {
 public:
  explicit CatalogReader(TargetSession& session) : session_(session) {}

  Result<migration::DependencyGraph> definitions();
  Result<std::string> default_schema();
  Result<bool> holds_data(const migration::ObjectName& table, const std::string& column);

 private:
  TargetSession& session_;
  db::Driver& db_ = session_.db();
};

}  // namespace syzygy::applier
