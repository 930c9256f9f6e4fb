#include "gateway/core/stamps.h"

#include <algorithm>

#include "common/base/backoff.h"
#include "common/uplink/names.h"

namespace edgelog::gateway {
namespace {

constexpr std::size_t stamped_sites_max = 200'000;

Duration pause_after(int attempts) { return backoff_pause(seconds(10), attempts, seconds(1280)); }

}  // namespace

bool Stamps::Site::lacks_report(Instant now) const {
  if (!stamp) return report.has_value();  // its stamp went to a gateway that is gone
  if (stamp->report.empty()) return false;
  if (report && report->twin && now < by_stamps.until()) return false;  // each turn would bring another report
  return !report || report->hash != stamp->report || report->twin != (now < twin_until());
}

bool Stamps::Site::lacks_order(Instant now) const {
  return order && stamp && stamp->order && *stamp->order != order->hash && now >= twin_until();
}

bool Stamps::Site::lacks_upgrade(Instant now) const {
  return upgrade && stamp && report && report->upgrade && *report->upgrade != upgrade->hash && now >= twin_until();
}

Stamps::Site* Stamps::find_or_add(const std::string& agent) {
  if (const auto found = sites_.find(agent); found != sites_.end()) return &found->second;
  if (sites_.size() >= stamped_sites_max || !uplink::valid_agent_id(agent)) return nullptr;
  Site& site = sites_[agent];
  site.shard = uplink::shard_of(agent);
  return &site;
}

void Stamps::review(Instant now, const std::string& agent, Site& site) {
  timers_.erase({std::exchange(site.timer, never), agent});
  to_ask_.erase(agent);
  if (site.order) to_send_.erase(site.order->offset);
  if (site.upgrade) to_send_.erase(site.upgrade->offset);
  if (!caught_up_ || !site.online || !owned_[site.shard]) return;
  const auto is_due = [&](Instant at) {
    if (at > now) site.timer = std::min(site.timer, at);
    return at <= now;
  };
  is_due(site.twin_until());
  is_due(site.by_stamps.until());
  if (site.lacks_report(now) && is_due(site.ask.at)) to_ask_.insert(agent);
  if (site.order && site.lacks_order(now) && is_due(site.send.at)) to_send_[site.order->offset] = agent;
  if (site.upgrade && site.lacks_upgrade(now) && is_due(site.send_upgrade.at)) to_send_[site.upgrade->offset] = agent;
  if (site.timer != never) timers_.emplace(site.timer, agent);
}

void Stamps::review_all(Instant now) {
  for (auto& [agent, site] : sites_) review(now, agent, site);
}

void Stamps::own(Instant now, const Shards& shards) {
  owned_ = shards;
  review_all(now);
}

void Stamps::heard(Instant now, const std::string& agent, const std::optional<uplink::Stamp>& stamp) {
  Site* const site = find_or_add(agent);
  if (site == nullptr) return;
  site->online = true;
  if (stamp && stamp != site->stamp) {
    if (!site->stamp || stamp->report != site->stamp->report) site->ask = {};
    if (!site->stamp || stamp->run != site->stamp->run) site->send = site->send_upgrade = {};
    site->by_stamps.heard(now, stamp->run);
    site->stamp = stamp;
    site->sender = {stamp->run, stamp->box};
  }
  review(now, agent, *site);
}

void Stamps::offline(Instant now, const std::string& agent) {
  const auto found = sites_.find(agent);
  if (found == sites_.end()) return;
  found->second.online = false;
  found->second.stamp.reset();
  review(now, agent, found->second);
}

Sender Stamps::sender(const std::string& agent) const {
  const auto found = sites_.find(agent);
  return found == sites_.end() ? Sender{} : found->second.sender;
}

bool Stamps::serves(const std::string& agent) const {
  const auto found = sites_.find(agent);
  return found != sites_.end() && found->second.online && owned_[found->second.shard];
}

void Stamps::logged(Instant now, const std::string& agent, std::optional<LoggedReport> report) {
  Site* const site = find_or_add(agent);
  if (site == nullptr) return;
  if (!caught_up_) site->was_twin_until = report && report->twin ? now + Twins::hold_min : Instant{};
  if (caught_up_ && report) site->by_log.heard(now, report->run);
  site->report = std::move(report);
  review(now, agent, *site);
}

void Stamps::logged(Instant now, const std::string& agent, std::optional<LoggedOrder> order) {
  Site* const site = find_or_add(agent);
  if (site == nullptr) return;
  if (site->order) to_send_.erase(site->order->offset);
  site->order = std::move(order);
  site->send = {};
  review(now, agent, *site);
}

void Stamps::logged_upgrade(Instant now, const std::string& agent, std::optional<LoggedOrder> order) {
  Site* const site = find_or_add(agent);
  if (site == nullptr) return;
  if (site->upgrade) to_send_.erase(site->upgrade->offset);
  site->upgrade = std::move(order);
  site->send_upgrade = {};
  review(now, agent, *site);
}

void Stamps::caught_up(Instant now) {
  if (!std::exchange(caught_up_, true)) review_all(now);
}

void Stamps::forget_log(Instant now) {
  caught_up_ = false;
  review_all(now);
  for (auto& [agent, site] : sites_) {
    site.report.reset();
    site.order.reset();
    site.upgrade.reset();
    site.ask = {};
  }
}

void Stamps::tick(Instant now) {
  while (deadline() <= now) {
    const auto site = sites_.find(timers_.begin()->second);
    review(now, site->first, site->second);
  }
}

void Stamps::asked(Instant now, const std::string& agent) {
  auto& [name, site] = *sites_.find(agent);
  site.awaits_report = true;
  site.ask = {now + pause_after(site.ask.count), site.ask.count + 1};
  review(now, name, site);
}

void Stamps::sent(Instant now, Offset order) {
  auto& [name, site] = *sites_.find(to_send_.at(order));
  Retry& retry = site.upgrade && site.upgrade->offset == order ? site.send_upgrade : site.send;
  retry = {now + pause_after(retry.count), retry.count + 1};
  review(now, name, site);
}

bool Stamps::takes_report(Instant now, const std::string& agent) {
  const auto found = sites_.find(agent);
  if (found == sites_.end() || !std::exchange(found->second.awaits_report, false)) return false;
  Site& site = found->second;
  site.ask.at = std::max(site.ask.at, now + pause_after(0));  // the log needs a moment to show it
  review(now, agent, site);
  return site.lacks_report(now);
}

bool Stamps::lacks_report(Instant now, const std::string& agent) const {
  const auto found = sites_.find(agent);
  return found != sites_.end() && found->second.lacks_report(now);
}

bool Stamps::is_twin(Instant now, const std::string& agent) const {
  const auto found = sites_.find(agent);
  return found != sites_.end() && now < found->second.twin_until();
}

}  // namespace edgelog::gateway
