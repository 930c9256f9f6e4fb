#include "cloud-broker/adapters/remote_check.h"

#include <fmt/format.h>

#include <fstream>

#include "cloud-broker/log/names.h"
#include "common/bucket/probe.h"
#include "common/wire/features.h"

namespace edgelog::broker {
namespace {

// If the directory cannot be read, it may have.
bool may_have_history(const std::string& data_directory) {
  errno = 0;
  std::ifstream meta(fmt::format("{}/{}", data_directory, disklog::meta_file));
  if (!meta) return errno != ENOENT;
  for (std::string line; std::getline(meta, line);)
    if (line.starts_with("features=") && line.find(wire::tiered_feature) != std::string::npos) return true;
  return false;
}

}  // namespace

Status check_remote(const bucket::Settings& settings, const std::string& data_directory) {
  if (settings.url.empty()) return Ok{};
  const auto opened = TAKE(bucket::open(settings));
  // A folder that should hold history and has no marker is not mounted, and must not get one.
  if (!may_have_history(data_directory)) TRY(bucket::prepare(settings));
  TRY(bucket::probe(*opened, {seconds(30)}));
  fmt::print("{} stores, reads, lists and deletes objects.\n", opened->url());
  return Ok{};
}

}  // namespace edgelog::broker
