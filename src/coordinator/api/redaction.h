// redaction.h - removes row data from the text of a client that sends no coded message (message_codes.h).
//
// A database quotes values in its errors and notices, and a statement has literals. So client text is never copied: it
// is rebuilt from the parts that match a known template (phrase.h), and everything else is omitted. A reworded,
// translated or unknown message therefore loses detail, but does not leak. Pure.
//
// The templates are frozen, which tests/architecture/messages_test.py checks. A daemon recognises a repeated request by
// a digest of the redacted text, so it must redact what a client of 0.8.0 sends as a daemon of 0.8.0 does.
#pragma once

#include <string>
#include <string_view>

namespace syzygy::api {

// The message of a report, or the reason for declining an election. Keeps the file and line, the error's template with
// its object names, and the SQLSTATE: that of a last line "SQLSTATE: 23505", or else the template's.
std::string redact_error(std::string_view message);

// A progress note. Keeps the sessions and times of a lock wait, and the leading keywords and names of a statement.
std::string redact_note(std::string_view note);

}  // namespace syzygy::api
