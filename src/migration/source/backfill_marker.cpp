#include "migration/source/backfill_marker.h"

#include "base/name.h"
#include "migration/sql/text/tokens.h"

namespace syzygy::migration {

std::expected<BackfillMarker, std::string> read_backfill_marker(Dialect dialect, std::string_view options) {
  const TokenList tokens(dialect, options);
  BackfillMarker marker;
  for (std::size_t i = 0; i < tokens.size(); ++i) {
    if (tokens[i].is("BACKGROUND") && !marker.background) {
      marker.background = true;
    } else if (tokens[i].is("LOCKED") && !marker.locked) {
      marker.locked = true;
    } else if (tokens[i].is("BY") && marker.by.empty() && tokens[i + 1].text == "=" && tokens.is_name(i + 2)) {
      do {
        i += 2;
        marker.by.push_back(tokens.name(i));
      } while (tokens[i + 1].text == "," && tokens.is_name(i + 2));
    } else {
      return std::unexpected("-- syzygy:backfill does not accept \"" + ascii_excerpt(options.substr(tokens[i].offset)) +
                             "\"; its options are background, locked and by=COLUMN,..., each at most once");
    }
  }
  // A worker runs the queued statement without the locks.
  if (marker.background && marker.locked)
    return std::unexpected("-- syzygy:backfill cannot be both background and locked; remove one of the options");
  return marker;
}

}  // namespace syzygy::migration
