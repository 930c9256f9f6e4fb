#include "cli/backup/original_hosts.h"

#include <fmt/core.h>

#include "common/config/quantity.h"
#include "common/config/table.h"
#include "common/io/files.h"
#include "common/net/rehearsal.h"
#include "common/text/host.h"
#include "common/text/strings.h"
#include "common/worker/pause.h"

namespace edgelog::backup {
namespace {

// Of a list whose items are HOST:PORT or NAME=HOST:PORT.
std::set<std::string> hosts_in(const std::string& settings, const char* key) {
  std::set<std::string> hosts;
  const auto document = config::Document::from_text(settings, key);
  if (!document) return hosts;
  for (const std::string& item : document->root().texts(key, {})) {
    const auto endpoint = config::parse_endpoint(std::string_view(item).substr(item.find('=') + 1));
    if (endpoint && !text::is_loopback(endpoint->host)) hosts.insert(text::lower_case(endpoint->host));
  }
  return hosts;
}

// The settings of an earlier rehearsal look the same, but its pause lists the other servers.
bool has_been_in_cluster(const std::set<std::string>& members, const Path& root) {
  const auto settings = io::read_file(root / broker_settings);
  const auto pause = io::read_file(root / settings_folder / worker::pause_file);
  if (!settings || (pause && pause->find(fmt::format("\n{}", io::other_host_mark)) != std::string::npos)) return false;
  return std::ranges::any_of(hosts_in(*settings, "cluster"),
                             [&](const std::string& host) { return members.contains(host); });
}

}  // namespace

OriginalHosts original_hosts(const ServerFiles& restored, const Path& root) {
  const std::string broker = restored.text(broker_settings);
  const std::set<std::string> members = hosts_in(broker, "cluster");
  OriginalHosts hosts{hosts_in(broker, "advertised_listeners"), members};
  for (const char* const name : {"client", "gateway", "console", "watch", "connect", "streams"})
    (members.empty() ? hosts.own : hosts.others)
        .merge(hosts_in(restored.text(fmt::format("{}/{}.toml", settings_folder, name)), "brokers"));
  for (const std::string& host : hosts.own) hosts.others.erase(host);
  if (has_been_in_cluster(members, root)) hosts.others.clear();
  return hosts;
}

std::string OriginalHosts::pause_lines() const {
  std::string lines;
  for (const std::string& host : own) lines += fmt::format("{}{}\n", io::own_host_mark, host);
  for (const std::string& host : others) lines += fmt::format("{}{}\n", io::other_host_mark, host);
  return lines;
}

}  // namespace edgelog::backup
