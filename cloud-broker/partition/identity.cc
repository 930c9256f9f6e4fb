// The meta file of a data directory: what it is, of which cluster and node. Text, so that it can be read by people;
// written once, by rename.
#include <fmt/format.h>
#include <algorithm>

#include <map>
#include <string>

#include "cloud-broker/log/sealed.h"
#include "cloud-broker/partition/store_state.h"
#include "common/base/log.h"
#include "common/text/base64.h"
#include "common/wire/features.h"

namespace edgelog::broker {
namespace {

constexpr int meta_format = 1, meta_format_with_features = 2;
constexpr std::string_view first_line = "edgelog broker data";

std::string meta_text(const StoreIdentity& identity) {
  std::string features;
  for (const std::string& name : identity.features) features += (features.empty() ? "features=" : ",") + name;
  return fmt::format("{}\nformat={}\ncluster={}\nnode={}\ndirectory={}\n{}", first_line,
                     features.empty() ? meta_format : meta_format_with_features, identity.cluster_id,
                     identity.node.value(), disklog::hex(identity.directory), features.empty() ? "" : features + "\n");
}

Status parse_features(std::string_view list, StoreIdentity& identity) {
  while (!list.empty()) {
    const std::string_view name = list.substr(0, list.find(','));
    list.remove_prefix(std::min(list.size(), name.size() + 1));
    if (!wire::supports_feature(name))
      return Error{Code::unsupported, fmt::format("{}: this data needs the feature '{}'; run a version that has it",
                                                  disklog::meta_file, name)};
    identity.features.emplace(name);
  }
  return Ok{};
}

Result<StoreIdentity> parse_meta(std::string_view text) {
  const auto bad = [](std::string why) { return Error{Code::corrupt, fmt::format("{}: {}", disklog::meta_file, why)}; };
  if (!text.starts_with(first_line)) return bad("not the meta file of a data directory");
  std::map<std::string, std::string, std::less<>> values;
  while (!text.empty()) {
    const auto line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(text.size(), line.size() + 1));
    if (const auto sign = line.find('='); sign != std::string_view::npos)
      values[std::string(line.substr(0, sign))] = line.substr(sign + 1);
  }
  if (values["format"] != std::to_string(meta_format) && values["format"] != std::to_string(meta_format_with_features))
    return Error{
        Code::unsupported,
        fmt::format("{}: data format '{}' is not known here (this version knows {}): written by a newer version?",
                    disklog::meta_file, values["format"], meta_format_with_features)};
  StoreIdentity identity;
  const auto directory = disklog::parse_hex(values["directory"]);
  char* end = nullptr;
  const long node = std::strtol(values["node"].c_str(), &end, 10);
  if (!directory || values["cluster"].empty() || values["node"].empty() || *end != '\0')
    return bad("a line is missing or malformed");
  identity.cluster_id = values["cluster"];
  identity.node = NodeId{static_cast<std::int32_t>(node)};
  identity.directory = *directory;
  TRY(parse_features(values["features"], identity));
  return identity;
}

}  // namespace

Status StoreState::open_identity() {
  auto bytes = disklog::read_file(disk_, disklog::meta_file, 64 << 10);
  if (bytes) {
    auto identity = parse_meta(as_text(*bytes));
    if (!identity) return std::move(identity).error();
    if (identity->node != context.config.node)
      return Error{Code::unsupported, fmt::format("{}: this directory is node {}'s, not node {}'s", disklog::meta_file,
                                                  identity->node.value(), context.config.node.value())};
    context.identity = std::move(*identity);
    return Ok{};
  }
  if (bytes.error().code != Code::not_found) return std::move(bytes).error();
  // `edgelog restore` builds the log in this folder. An empty log in its place would take writes.
  if (const auto staged = disk_.list("restoring"); staged && !staged->empty())
    return Error{Code::corrupt,
                 "a restore into this directory was interrupted; run `edgelog restore` again, or delete the folder "
                 "`restoring` to start with an empty log"};
  if (auto names = disk_.list(disklog::partitions_directory); names && !names->empty())
    return Error{Code::corrupt, fmt::format("{} is missing, but there are partitions", disklog::meta_file)};
  context.identity.cluster_id =
      context.config.cluster_id.empty() ? text::base64url(context.config.fresh) : context.config.cluster_id;
  context.identity.node = context.config.node;
  context.identity.directory = context.config.fresh;
  TRY(write_identity());
  TRY(disk_.make_directory(disklog::partitions_directory));
  TRY(disk_.make_directory(disklog::journal_directory));
  return disk_.sync_directory("");
}

Status StoreState::adopt_cluster(const std::string& id) {
  if (context.identity.cluster_id == id) return Ok{};
  context.identity.cluster_id = id;
  TRY(write_identity());
  return disk_.sync_directory("");
}

Status StoreState::require_feature(std::string_view feature) {
  if (context.identity.features.contains(feature)) return Ok{};
  const auto added = context.identity.features.emplace(feature).first;
  Status written = write_identity();
  if (written) written = disk_.sync_directory("");
  if (written) return written;
  context.identity.features.erase(added);
  trouble(written.error());
  return written;
}

Status StoreState::write_identity() {
  const std::string made = std::string(disklog::meta_file) + ".new";
  auto file = disklog::write_file(disk_, made, as_bytes(meta_text(context.identity)));
  if (!file) return std::move(file).error();
  auto synced = disk_.sync_now(*file);
  disk_.close(*file);
  TRY(std::move(synced));
  return disk_.rename(made, disklog::meta_file);
}

}  // namespace edgelog::broker
