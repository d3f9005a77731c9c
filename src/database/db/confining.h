// confining.h - what a database with schemas offers to keep a step within one tenant's (applier/confinement.h).
#pragma once

#include <set>
#include <string>
#include <string_view>

#include "db/connection.h"
#include "migration/tenants/boundary.h"

namespace syzygy::db {

class Confining {
 public:
  virtual ~Confining() = default;

  // The objects of these names on the search path and in the lead's schema. The lead also gets those of its tenants.
  // REQUIRES: no transaction.
  virtual Sql<migration::NamedObjects> find(const std::set<std::string>& names,
                                            const migration::TenantLayout& layout) = 0;

  // A statement that runs `creation` with a shared schema as the default one.
  [[nodiscard]] virtual std::string in_shared_schema(std::string_view creation) const = 0;

  // Deferred, in one transaction. check() fails if the statements since watch() have changed another schema, or made an
  // object depend on another tenant's. Triggers may write to shared tables.
  virtual Sql<void> watch(const migration::TenantLayout& layout) = 0;
  virtual Sql<void> check(const migration::TenantLayout& layout, const StepId& migration) = 0;

  // Deferred. Fails, with an error that names the schema, if that no longer exists.
  virtual Sql<void> require_schema(const std::string& schema) = 0;
};

}  // namespace syzygy::db
