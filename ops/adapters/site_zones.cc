#include "ops/adapters/site_zones.h"

#include <fmt/core.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "common/fleet/records.h"
#include "common/text/numbers.h"
#include "ops/adapters/zones.h"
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

ClusterOptions showing_all(ClusterOptions login) {
  login.shows = {};
  return login;
}

}  // namespace

// Sites must not seem to differ by the two names of UTC.
std::string known_zone(const std::string& name) {
  if (name == "Etc/UTC") return "UTC";
  return minutes_in_zone(name) ? name : "";
}

SiteZoneFollower::SiteZoneFollower(ClusterOptions login)
    : cluster_(showing_all(std::move(login))), follower_(cluster_, std::string(fleet::sites_topic)) {}

void SiteZoneFollower::take(const EventView& record) {
  const auto key = fleet::parse_key(record.key());
  if (!key || (key->kind != fleet::Kind::labels && key->kind != fleet::Kind::report)) return;
  LabelledAgent& agent = agents_[key->agent];
  const LabelledAgent before = agent;
  if (key->kind == fleet::Kind::labels)
    agent.zone = zone_of(fleet::decode_labels(record.value()).value_or(fleet::Labels{}));
  else if (const auto stored = fleet::decode_report_record(record.value()))
    agent.site = stored->report.site;
  has_changed_ |= agent != before;
}

// Labels belong to agents. Until an agent has reported the site with which its keys begin, its name stands for that.
SiteZoneFollower::BySite SiteZoneFollower::zones_by_site() const {
  BySite zones;
  std::map<std::string, std::string> known;  // by label, since loading a zone is dear
  for (const auto& [name, agent] : agents_) {
    if (!known.contains(agent.zone)) known[agent.zone] = known_zone(agent.zone);
    const std::string &site = agent.site.empty() ? name : agent.site, &zone = known[agent.zone];
    if (!zone.empty() && (site == name || !zones.contains(site))) zones[site] = zone;
  }
  return zones;
}

Status SiteZoneFollower::read_on() {
  const Reader::Visit visit = [this](const EventView& record) {
    take(record);
    return true;
  };
  TRY(cluster_.refresh());
  Status read = follower_.read_on(visit);
  if (!read && read.error().code == Code::corrupt) {
    agents_.clear();
    has_changed_ = true;
    read = follower_.read_on(visit);
  }
  if (!read || !std::exchange(has_changed_, false)) return read;
  if (BySite zones = zones_by_site(); zones != *zones_) zones_ = std::make_shared<const BySite>(std::move(zones));
  return Ok{};
}

Result<std::shared_ptr<const SiteZoneFollower::BySite>> SiteZoneFollower::read(Duration age_max) {
  const std::scoped_lock lock(mutex_);
  if (asked_ == never || io::boottime_now() - asked_ >= age_max) {
    outcome_ = read_on();
    asked_ = io::boottime_now();
  }
  if (outcome_) return zones_;
  return Error{outcome_.error().code, "cannot read the sites' time zones: " + outcome_.error().what};
}

Result<SiteZones> read_site_zones(const ClusterOptions& login) {
  const auto by_site = TAKE(SiteZoneFollower(login).read(Duration{}));
  SiteZones zones;
  for (const auto& [site, zone] : *by_site) zones.names.insert(zone);
  return zones;
}

std::string machine_zone() { return known_zone(zone_of_offset(configured_zone())); }

}  // namespace edgelog::ops
