#include "edge-agent/adapters/buffer_size.h"

#include <fmt/format.h>

#include "common/base/log.h"
#include "common/io/files.h"
#include "common/text/numbers.h"
#include "common/text/utf8.h"
#include "edge-agent/adapters/storage.h"

namespace edgelog::agent {

std::int64_t settle_buffer_bytes(const std::string& data, std::int64_t former_bytes) {
  const std::string path = data + "/buffer-bytes";
  if (const auto recorded = io::read_file(path)) {
    const auto bytes = text::number_in<std::int64_t>(text::trim(recorded->substr(0, recorded->find('\n'))));
    if (bytes >= buffer_share_of(0)) return bytes;
    LOG(warning, "{}: expected a number of bytes; using {}", path, former_bytes);
    return former_bytes;
  }
  const auto free = usable_bytes(data);
  if (!free || io::file_exists(data + "/agent.db")) return former_bytes;
  const std::int64_t share = buffer_share_of(*free);
  if (const Status written = io::replace_file(path, fmt::format("{}\n", share)); !written) {
    LOG(warning, "{}; the buffer gets {} MiB", written.error().what, former_bytes >> 20);
    return former_bytes;
  }
  LOG(info, "this site's buffer holds up to {} MiB; log_bytes_max sets another size", share >> 20);
  return share;
}

}  // namespace edgelog::agent
