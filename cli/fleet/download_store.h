#pragma once
// Keeps downloads in the log, each once for all sites (common/fleet/stored_download.h).
#include <optional>
#include <string>

#include "cli/fleet/archive.h"
#include "cli/fleet/site_log.h"

namespace edgelog::ops::cli {

struct PreparedDownload {
  fleet::StoredDownload entry;
  std::string bytes = {};  // empty: the log has them
};

struct DownloadStore {
  Cluster& cluster;
  SiteLog& log;

  // The files with that digest, if the log has all of them.
  Result<std::optional<release::Tree>> files(const std::string& digest) const;
  // The download that the log has for this purpose, so that sites can continue it, or else a new one. It writes
  // nothing.
  Result<PreparedDownload> prepare(const Archive& archive, const release::Tree& base) const;
  Status store(const PreparedDownload& download) const;
  Status remove(const fleet::StoredDownload& entry) const;

 private:
  // Nothing if a block is missing or damaged.
  Result<std::optional<std::string>> read(const fleet::StoredDownload& entry) const;
};

}  // namespace edgelog::ops::cli
