// syzygy/client.h - the C++ client as it is installed: Client makes the API's calls, Session takes part in a round.
//
// Use find_package(syzygy) and link syzygy::client. Requires C++23.
#pragma once

#include "client/cpp/client.h"
#include "client/cpp/session.h"
