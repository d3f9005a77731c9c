// loopback.h - a non-blocking listener on 127.0.0.1, whose address a migration tool gets as its database URL.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/owned_fd.h"
#include "base/result.h"
#include "capture/conversation.h"

namespace syzygy::capture {

struct LoopbackPort {
  std::unique_ptr<OwnedFd> listener;
  std::uint16_t number = 0;

  // Chooses a free one. Error: TOOL_NOT_STARTED.
  static Result<LoopbackPort> open();
  // nullptr: no client is waiting.
  [[nodiscard]] std::unique_ptr<OwnedFd> accept() const;
  // DATABASE_URL and the PG* variables.
  [[nodiscard]] NamedValues environment(const std::string& scheme, const std::string& user, const Login& login) const;
};

// SQLAlchemy chooses its driver by the scheme. This is the first that names one, of `url` and of this process's
// DATABASE_URL: "postgresql+asyncpg". Otherwise "postgresql", because SQLAlchemy does not know "postgres".
std::string scheme_for_tool(std::string_view url = {});

// nullopt: the peer has gone.
std::optional<std::string> receive_available(int socket);
// Removes what it has sent. A peer that has gone is noticed when it is read.
void send_available(int socket, std::string& bytes);

}  // namespace syzygy::capture
