#pragma once
// The agent's portable archive, and its signature in the file ARCHIVE.sig. Errors have Code::invalid.
#include <string>
#include <string_view>
#include <vector>

#include "common/enrol/pki.h"
#include "common/fleet/upgrade.h"
#include "common/release/tree.h"

namespace edgelog::ops::cli {

inline constexpr std::string_view signature_suffix = ".sig";

struct Archive {
  std::string path;
  release::Tree files;
  fleet::Release release;  // its `key` is empty until it is signed
  std::string signed_release = {};
};

// `bytes` is a tar file, which may be compressed with gzip. `path` is for messages.
Result<Archive> parse_archive(const std::string& path, std::string_view bytes);
// Leaves out the signatures that a pattern of the shell has brought along.
Result<std::vector<Archive>> read_archives(const std::vector<std::string>& paths);

void sign_archive(Archive& archive, const enrol::Key& key);
// Checks that the signature is about these very files. Only the sites can tell who has made it.
Status take_signature(Archive& archive, std::string_view signed_text);

struct UpgradeArchives {
  std::vector<Archive> newest;  // of one version number, with their signatures; one for each processor
  std::vector<Archive> older;   // they serve only to compute differences
};
Result<UpgradeArchives> read_upgrade_archives(const std::vector<std::string>& paths);

}  // namespace edgelog::ops::cli
