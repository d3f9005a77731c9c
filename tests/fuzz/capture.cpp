// What syzygy capture reads: both sides of a connection, a tool's statements, and the marker that it writes.
#include <string>

#include "capture/recording.h"
#include "migration/source/formats.h"
#include "migration/sql/editing/edits.h"
#include "target.h"

namespace syzygy::fuzz {
namespace {

// Pieces, each of a byte whose top bit chooses the side and whose other bits are the length, and that many bytes.
SYZYGY_FUZZ_TARGET(capture_wire) {
  const capture::Login login{"d", "p"};
  capture::Transcript transcript;
  transcript.statements_max = 100;
  const capture::RowCountFilter filter = [](const capture::Sent&, std::uint64_t count) { return count + 1; };
  capture::Conversation conversation(login, transcript, filter);
  for (std::string_view rest = input; !rest.empty();) {
    const auto head = static_cast<unsigned char>(rest.front());
    const std::string_view piece = rest.substr(1, head & 0x7FU);
    rest.remove_prefix(1 + piece.size());
    head < 0x80 ? conversation.from_client(piece) : conversation.from_server(piece);
    if (conversation.state() == capture::Conversation::State::kNeedsServer) conversation.connected({});
  }
  conversation.end();
  require(transcript.logins > 0 || (conversation.to_server().empty() && transcript.statements.empty()),
          "nothing is relayed without the password", input);
  require(transcript.statements.size() <= transcript.statements_max, "the transcript is limited", input);
  if (!transcript.refusal.empty()) require_shown(transcript.refusal, "a refusal");
}

// A statement on each line. The text also stands for a migration's code.
SYZYGY_FUZZ_TARGET(capture_statements) {
  const capture::Tool tool{.history = {"", "v", "id"}, .ignore = {"l"}};
  capture::Transcript run;
  for (const migration::Line& line : migration::lines_of(input)) run.statements.push_back({std::string(line.text)});
  require(migration::with_literals(input, {}) == input, "only parameters are replaced", input);
  const bool has_code = capture::has_condition(input) || !capture::outside_input_of(input).empty();
  require(!has_code || !capture::squeezed_code(input).empty(), "a comment is no evidence of a program", input);
  const auto recording = capture::cut_transcript(run, {}, true, tool, {{"pg_class"}, {{"set_config", true}}});
  if (!recording) return require(!recording.error().message.empty(), "a refusal says why", input);
  for (const capture::RecordedMigration& migration : recording->migrations) {
    require(!migration.record.id.empty() && !migration.record.id.contains('\n'), "an ID fits into a marker", input);
    require(capture::matches_digest(migration, capture::digest_of(migration)), "a capture matches itself", input);
  }
}

SYZYGY_FUZZ_TARGET(record_marker) {
  const auto record = migration::read_record_marker(input);
  if (!record) return;
  const std::string marker = migration::markers_of({.records = {*record}});
  const auto again =
      migration::read_record_marker(std::string_view(marker).substr(std::string_view("-- syzygy:record").size()));
  require(again && *again == *record, "a record survives a round trip", input);
}

}  // namespace
}  // namespace syzygy::fuzz
