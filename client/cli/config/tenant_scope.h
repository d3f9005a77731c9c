// tenant_scope.h - what each command does in a project with the setting `tenants`. Pure.
#pragma once

#include <string>

#include "client/cli/config/flags.h"

namespace syzygy::cli {

// Adds --tenants to every command that has --database, and --tenant to those that can select one.
void declare_tenant_flags(CLI::App& app, Commands& commands, Settings& s);

// Once every source has been read. Returns why the command refuses these two settings, or an empty string.
std::string resolve_tenants(const Flags& flags, Settings& s, const Arguments& arguments);

}  // namespace syzygy::cli
