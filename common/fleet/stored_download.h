#pragma once
// Where the log keeps a download, once for all sites (docs/internals/formats.md, "Upgrades"). Pure.
//
//   edgelog.releases   SHA256/INDEX      its blocks, at consecutive offsets
//   edgelog.sites      download/SHA256   a StoredDownload, written after the last block
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/fleet/upgrade.h"

namespace edgelog::fleet {

inline constexpr std::string_view releases_topic = "edgelog.releases";

struct StoredDownload {
  Download download;
  std::string files;             // the digest of the files that it makes
  std::int64_t files_bytes = 0;  // and their size
  std::int64_t offset = 0;       // of its first block
  std::int64_t stored_ms = 0;
  bool operator==(const StoredDownload&) const = default;
};
std::string encode(const StoredDownload& stored);
std::optional<StoredDownload> decode_stored_download(std::string_view sha256, std::string_view value);

std::string download_key(std::string_view sha256);
// The SHA-256 in such a key; nothing for any other key.
std::optional<std::string> download_of_key(std::string_view key);
std::string block_key(std::string_view sha256, std::int64_t index);

}  // namespace edgelog::fleet
