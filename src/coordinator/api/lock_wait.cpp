#include "api/lock_wait.h"

#include <string>

namespace syzygy::api {

NextCommand suggest_termination(int pid) {
  return {"psql \"DATABASE-URL\" -c 'SELECT pg_terminate_backend(" + std::to_string(pid) + ")'",
          "Terminate the session that holds the lock, if that is safe"};
}

}  // namespace syzygy::api
