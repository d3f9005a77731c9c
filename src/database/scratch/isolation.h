// isolation.h - disables, in the temporary database, whatever could act outside it beyond the reach of a rollback.
//
// Foreign data wrappers, dblink and similar extensions, untrusted languages and the server's administration functions
// are replaced with code that fails. An event trigger does so as soon as one is created, so it does not matter which
// block, function, view or trigger uses it. server_guard.h covers the changes that a rollback undoes.
#pragma once

#include <string>
#include <string_view>

namespace syzygy::scratch {

// The SQLSTATE of an attempt to use something that is disabled.
inline constexpr std::string_view kIsolatedState = "SZ001";

// SQL for a superuser, in a new database.
std::string isolation_script();

}  // namespace syzygy::scratch
