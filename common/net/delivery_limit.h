#pragma once
// Bounds how late the peer of a connection can get what is written to it.
#include "common/base/time.h"
#include "common/net/stream.h"

namespace edgelog::io {

// The kernel ends the connection, and drops what it holds, once the peer has not acknowledged bytes for this long. That
// also holds after the stream is closed. Zero restores the system's own limit of about 15 minutes.
void limit_delivery(Stream& stream, Duration longest);

}  // namespace edgelog::io
