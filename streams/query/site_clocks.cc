#include "streams/query/site_clocks.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

namespace edgelog::streams {
namespace {

constexpr Duration labels_age_max = seconds(2);
constexpr std::size_t site_name_bytes_max = 256;

}  // namespace

std::set<std::string> zones_in(const ZoneLabels& labels) {
  std::set<std::string> zones;
  for (const auto& [site, zone] : labels) zones.insert(zone);
  return zones;
}

std::string common_zone_in(const ZoneLabels& labels) {
  const std::set<std::string> zones = zones_in(labels);
  if (zones.size() > 1) return "";
  return zones.empty() ? "UTC" : *zones.begin();
}

Error lacks_common_zone(const Query& query, const std::set<std::string>& zones) {
  return {Code::invalid,
          fmt::format("{}: its {} need a time zone, and the sites have several ({}); add one, such as zone = \"{}\". "
                      "Each site gets its own only if the SELECT combines no sites, the key of each result begins "
                      "with its site, and the query has neither previous() nor sessions in windows of days",
                      query.path, query.has_days() ? "windows (" + query.grid + ")" : "dates and times of day",
                      fmt::join(zones, ", "), *zones.begin())};
}

Status SiteClocks::give_to(Query& query, Start start) {
  auto sites = std::make_shared<SiteClocks>(std::move(start), query.has_days());
  TRY(sites->set_up(query));
  query.sites = std::move(sites);
  return Ok{};
}

Status SiteClocks::set_up(Query& query) {
  auto labels = TAKE(start_.read_labels(Duration{}));
  take_labels(std::move(labels));
  for (const auto& [site, zone] : start_.former) unsaved_[site];
  std::vector<Windows> grids;
  const std::set<std::string> names = wanted_zones();
  for (const std::string& name : names) {
    Query local = query;
    TRY(local.take_zone(name));
    clocks_.push_back({name, local.zone.value_or(Zone()), local.windows});
    grids.push_back(local.windows);
  }
  turn_to(clocks_.front());
  if (clocks_.size() == 1) return query.take_zone(current_->name);
  query.zone = shown_;
  query.zone_name = fmt::format("{}", fmt::join(names, ","));
  if (!query.has_days()) return Ok{};
  query.windows = Windows::of_all(std::move(grids));
  query.grid += " in " + query.zone_name;
  return Ok{};
}

// Never empty.
std::set<std::string> SiteClocks::wanted_zones() const {
  std::set<std::string> wanted = zones_in(start_.kept);
  const auto add = [&](const std::string& zone) {
    if (!zone.empty() && wanted.size() < zones_max) wanted.insert(zone);
  };
  add(without_label_);
  for (const auto& [site, zone] : *labels_) add(zone);
  if (wanted.empty()) add("UTC");
  return wanted;
}

// A zone that is kept for good must not be a guess, while an alarm must not stop because another site was added.
void SiteClocks::take_labels(std::shared_ptr<const ZoneLabels> labels) {
  if (labels == labels_) return;
  labels_ = std::move(labels);
  without_label_ = keeps_zones_ ? common_zone_in(*labels_) : start_.usual;
  chosen_.clear();
  last_ = nullptr;
  warning_.clear();
  for (const auto& [site, zone] : start_.kept)
    if (const auto label = labels_->find(site); label != labels_->end() && label->second != zone)
      warning_ = fmt::format(
          "the site {} keeps the windows of {}, in which it has been counted, although its zone is {} now; to count it "
          "there, give the query a new name and a new topic in `to`",
          site, zone, label->second);
  const auto is_new = [this](const std::string& zone) { return find(zone) == nullptr; };
  if (clocks_.empty() || std::ranges::none_of(wanted_zones(), is_new)) return;
  has_new_zone_ = true;
  state_ = Error{Code::closed, "a site has a further time zone"};
}

// While the log does not answer, the labels stay as they were.
void SiteClocks::follow_labels() {
  are_labels_fresh_ = false;
  if (auto labels = start_.read_labels(labels_age_max)) take_labels(std::move(*labels));
}

const SiteClocks::Clock* SiteClocks::find(const std::string& name) const {
  const auto clock = std::ranges::find(clocks_, name, &Clock::name);
  return clock == clocks_.end() ? nullptr : &*clock;
}

// A site may have got its label just before its first record.
const SiteClocks::Clock* SiteClocks::choose(const std::string& site) {
  if (const auto kept = start_.kept.find(site); kept != start_.kept.end()) return find(kept->second);
  if (!labels_->contains(site) && !std::exchange(are_labels_fresh_, true)) {
    auto labels = start_.read_labels(Duration{});
    if (labels)
      take_labels(std::move(*labels));
    else
      state_ = labels.error();
  }
  const auto label = labels_->find(site);
  const Clock* const clock = find(label == labels_->end() ? without_label_ : label->second);
  if (clock != nullptr && keeps_zones_) unsaved_[site] = start_.kept[site] = clock->name;
  return clock;
}

// A key without a slash is a site if another query has written it, and otherwise a device or a card of no site.
bool SiteClocks::is_site(std::string_view name, std::string_view key) const {
  if (labels_->contains(name) || start_.kept.contains(name)) return true;
  return name.size() < key.size() && name.size() <= site_name_bytes_max &&
         std::max(chosen_.size(), start_.kept.size()) < sites_max;
}

const SiteClocks::Clock* SiteClocks::of(std::string_view key) {
  std::string_view site = key.substr(0, key.find('/'));
  if (last_ != nullptr && last_->first == site) return last_->second;
  auto found = chosen_.find(site);
  if (found == chosen_.end() && !is_site(site, key)) found = chosen_.find(site = "");
  if (found == chosen_.end()) {
    const Clock* const clock = choose(std::string(site));
    found = chosen_.emplace(site, clock).first;
  }
  last_ = &*found;
  return last_->second;
}

std::string SiteClocks::why_without_zone() const {
  if (clocks_.size() >= zones_max)
    return fmt::format("its site has no time zone, or one beyond the {} that a query can have", zones_max);
  return "its site has no time zone, and the other sites have several; give it one in the column zone of sites.csv, "
         "and run `edgelog replay`";
}

void SiteClocks::turn_to(const Clock& clock) {
  if (std::exchange(current_, &clock) != &clock) shown_.become(clock.zone);
}

}  // namespace edgelog::streams
