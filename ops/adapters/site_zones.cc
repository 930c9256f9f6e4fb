#include "ops/adapters/site_zones.h"

#include <fmt/core.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "common/fleet/records.h"
#include "common/text/numbers.h"
#include "ops/adapters/zones.h"
#include "ops/kafka/follower.h"
#include "ops/model/building.h"

namespace edgelog::ops {
namespace {

// "/usr/share/zoneinfo/Europe/Amsterdam" gives "Europe/Amsterdam".
std::string zone_in_path(const std::string& path) {
  constexpr std::string_view folder = "zoneinfo/";
  const std::size_t at = path.rfind(folder);
  return at == std::string::npos ? path : path.substr(at + folder.size());
}

// The C library looks in the same places. Only containers tend to have a copy in the place of the link.
std::string configured_zone() {
  const char* const variable = std::getenv("TZ");
  std::string given = variable == nullptr ? "/etc/localtime" : variable;
  if (given.starts_with(':')) given.erase(0, 1);
  if (given.empty()) return "UTC";
  if (given != "/etc/localtime") return zone_in_path(given);
  std::error_code failure;
  if (!std::filesystem::exists(given, failure)) return "UTC";
  if (const auto target = std::filesystem::read_symlink(given, failure); !failure) return zone_in_path(target);
  std::string name;
  std::ifstream("/etc/timezone") >> name;
  return name;
}

// TZ may state a fixed offset, as "CET-1" does. The database has a zone for each whole hour, with the same sign.
std::string zone_of_offset(const std::string& given) {
  const std::size_t letters = given.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZ");
  if (letters < 3 || letters == std::string::npos) return given;
  const auto hours = text::to_number<int>(std::string_view(given).substr(letters + (given[letters] == '+' ? 1 : 0)));
  if (!hours) return given;
  return *hours == 0 ? "UTC" : fmt::format("Etc/GMT{:+}", *hours);
}

// Sites must not seem to differ by the two names of UTC.
std::string known_zone(const std::string& name) {
  if (name == "Etc/UTC") return "UTC";
  return minutes_in_zone(name) ? name : "";
}

}  // namespace

Result<SiteZones> read_site_zones(const ClusterOptions& login) {
  ClusterOptions options = login;
  options.shows = {};
  Cluster cluster(std::move(options));
  std::map<std::string, std::string> by_agent;
  Status read = cluster.refresh();
  if (read)
    read = Follower(cluster, std::string(fleet::sites_topic)).read_on([&by_agent](const EventView& record) {
      const auto key = fleet::parse_key(record.key());
      if (key && key->kind == fleet::Kind::labels)
        by_agent[key->agent] = zone_of(fleet::decode_labels(record.value()).value_or(fleet::Labels{}));
      return true;
    });
  if (!read) return Error{read.error().code, "cannot read the sites' time zones: " + read.error().what};
  std::set<std::string> labels;
  for (const auto& [agent, label] : by_agent) labels.insert(label);
  SiteZones zones;
  for (const std::string& label : labels) zones.names.insert(known_zone(label));
  zones.names.erase("");
  return zones;
}

std::string machine_zone() { return known_zone(zone_of_offset(configured_zone())); }

}  // namespace edgelog::ops
