// tenant_flag.h - the flag --tenant in suggested commands. Pure.
//
// With tenants, CommandFlags::database ends with that flag, and suggest() removes it where a command must cover all.
#pragma once

#include <string>

namespace syzygy::migration {

inline constexpr char kTenantFlag[] = " --tenant ";
inline constexpr char kLeadTenant[] = "@lead";  // as its value, selects the lead alone

inline std::string for_all_tenants(const std::string& database_flags) {
  return database_flags.substr(0, database_flags.find(kTenantFlag));
}

}  // namespace syzygy::migration
