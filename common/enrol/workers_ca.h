#pragma once
// The public copy of the sites' CA, with which a server's workers verify the pipeline. `edgelog setup` makes it.
#include <filesystem>
#include <string>

#include "common/enrol/pki.h"
#include "common/io/files.h"

namespace edgelog::enrol {

inline constexpr const char* workers_ca_file = "/etc/edgelog/sites-ca.pem";

// For root, after the CA in ROOT/var/lib/edgelog-enrol was replaced. It does nothing where there is no copy.
inline Status refresh_workers_ca(const std::filesystem::path& folder) {
  const std::string copy = (folder / "../../..").lexically_normal().string() + (workers_ca_file + 1);
  if (folder.filename() != "edgelog-enrol" || !io::file_exists(copy)) return Ok{};
  const auto pem = TAKE(io::read_file(folder / "ca.pem"));
  const auto certificate = Certificate::from_pem(pem);
  if (!certificate) return Error{Code::corrupt, folder.string() + "/ca.pem: expected a certificate"};
  return io::replace_file(copy, certificate->pem(), 0644);
}

}  // namespace edgelog::enrol
