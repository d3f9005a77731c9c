// tool_process.h - runs one of a tool's commands, while the calling thread does other work.
#pragma once

#include <functional>
#include <string>

#include "base/result.h"
#include "capture/conversation.h"
#include "capture/tool.h"

namespace syzygy::capture {

struct ToolCall {
  std::string command;        // one of Tool's
  NamedValues environment;    // added to this process's, of which it loses what could lead to another server
  std::string id = {};        // for {id}
  bool shows_output = false;  // on standard error, instead of returning it
};

struct ToolExit {
  int code = 0;                   // 128 + the signal, as in a shell
  std::string output;             // its last lines, fit for a message
  std::string whole_output = {};  // as it was written
};

// Calls `poll`, which should wait briefly, until the command has ended. If that returns false, the command is killed
// with its process group, as it is when this process dies. Error: TOOL_NOT_STARTED.
Result<ToolExit> call_tool(const Tool& tool, const ToolCall& call, const std::function<bool()>& poll);

}  // namespace syzygy::capture
