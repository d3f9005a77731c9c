// replay.h - the file written when an invariant fails: the record, the commands and the time.
//
// The file is self-contained, including settings. Like the record, it holds names, plans and hosts but no secrets.
// `syzygyd --replay FILE` repeats the fold and prints the result.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/result.h"
#include "round/barrier.h"
#include "round/command.h"
#include "round/round.h"

namespace syzygy::engine {

struct Replay {
  bool is_barrier = false;
  std::string broken;  // the original failure
  Instant now;
  round::Settings round_settings;
  barrier::Settings barrier_settings;
  std::string record;                 // encoded
  std::vector<std::string> commands;  // encoded
};

std::string encode(const Replay& replay);
// Errors: kDataLoss, reasons REPLAY_VERSION and REPLAY_CORRUPT.
Result<Replay> decode_replay(std::string_view bytes);

// Writes the file under a unique name in `directory`, which is created if needed, and returns its path. Error:
// kUnavailable REPLAY_NOT_WRITTEN.
Result<std::string> write_replay(const std::string& directory, const std::string& name, const Replay& replay);

// Repeats the fold. `broken` is the failed invariant, or empty if none fails now; `text` describes the input.
struct Replayed {
  std::string broken;
  std::string text;
};
Result<Replayed> replay(const std::string& path);

}  // namespace syzygy::engine
