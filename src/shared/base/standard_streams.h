// standard_streams.h - keeps descriptors 0, 1 and 2 from being reused.
//
// The parent may have closed them (`syzygy migrate 2>&-`). The next file or socket would then become standard error and
// receive our messages; at worst, that is a database connection. hold_standard_streams() opens /dev/null in the wrong
// direction on each closed descriptor, so that using it still fails with EBADF. Call it first in main(). A descriptor
// that a library opened earlier (gRPC's eventfd, which accepts no text) keeps its number.
#pragma once

namespace syzygy {

void hold_standard_streams();

}  // namespace syzygy
