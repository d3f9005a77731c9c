// The errors and progress notes that clients send.
#include "api/redaction.h"

#include "api/message_codes.h"
#include "target.h"

namespace syzygy::fuzz {

SYZYGY_FUZZ_TARGET(redaction) {
  const std::string text(input);
  const std::string value = "k7qx9";
  if (text.contains(value)) return;
  require(!api::redact_error(text + "\n" + value).contains(value), "a later line of an error is omitted");
  require(!api::redact_note("NOTICE:  " + text + value).contains(value), "a notice is omitted");
  require(!api::redact_note(text + "\n'" + value).contains(value), "a literal is omitted");
  const CodedMessage coded{
      text, {{"error", text + "\n" + value}, {"statement", text + "\n'" + value}, {"waited", text}, {"row", value}}};
  require(!api::describe(coded).contains(value), "the values in a coded message are omitted");
}

}  // namespace syzygy::fuzz
