#include "gateway/core/sites.h"

#include <algorithm>
#include <utility>

#include "common/uplink/names.h"

namespace edgelog::gateway {
namespace {

constexpr std::size_t sites_max = 200'000;  // further ones go unanswered
constexpr std::size_t site_streams_max = 384, named_topics_max = 10'000;
// A poll answers all who asked before it, so polls become rarer as the fleet grows.
constexpr Duration pause_per_site = milliseconds(1), poll_pause_min = milliseconds(50), poll_pause_max = seconds(1);
// An agent waits 12 s for a sign of life during an upload, and the poll takes some of that.
constexpr Duration relist_period = seconds(9);
constexpr Duration poll_age_max = seconds(30);  // an older list must not get a fresh time
// A thousand calls a second, since each brings a heartbeat, a list and perhaps a look.
constexpr std::size_t calls_at_once = 50;
constexpr Duration calls_pause = milliseconds(50);
constexpr Duration recall_first = seconds(10), recall_most = seconds(60);
constexpr std::uint32_t calls_max = 30;  // then the site is gone, and its will was lost
constexpr std::int64_t clock_jump_ms = 30'000;

Duration pause_for(std::size_t sites) { return Duration{static_cast<std::int64_t>(sites) * pause_per_site.value()}; }

void add_deletion(std::vector<uplink::Erasure>& to, const std::map<std::string, WallMillis>* known,
                  const std::string& topic) {
  if (known != nullptr && known->contains(topic)) to.push_back({topic, known->at(topic)});
}

}  // namespace

Sites::Site* Sites::find_or_add(const std::string& agent) {
  if (const auto found = sites_.find(agent); found != sites_.end()) return &found->second;
  if (sites_.size() >= sites_max || !uplink::valid_agent_id(agent)) return nullptr;
  Site& site = sites_[agent];
  site.shard = uplink::shard_of(agent);
  return &site;
}

void Sites::set_call(const std::string& agent, Site& site, Instant at) {
  if (site.call_at != never) calls_.erase({site.call_at, agent});
  site.call_at = at;
  if (at != never) calls_.emplace(at, agent);
}

void Sites::call(Instant now, const std::string& agent, Site& site) {
  if (!owned_[site.shard]) return;
  if (site.uploading) asked_[agent] = site.number;  // its heartbeat would wait behind the batch
  set_call(agent, site, std::min(site.call_at, now));
}

void Sites::session_started(Instant now) {
  for (auto& [agent, site] : sites_) call(now, agent, site);
}

void Sites::own(Instant now, const Shards& shards) {
  const Shards gained = shards & ~std::exchange(owned_, shards);
  for (auto& [agent, site] : sites_) {
    if (gained[site.shard]) call(now, agent, site);
    if (!owned_[site.shard]) set_call(agent, site, never);
  }
}

void Sites::online(Instant now, const std::string& agent) {
  // An agent asks before it says that it is online. So an unknown one connected before this gateway did.
  if (sites_.contains(agent)) return;
  if (Site* const site = find_or_add(agent)) call(now, agent, *site);
}

void Sites::offline(const std::string& agent) {
  const auto found = sites_.find(agent);
  if (found == sites_.end()) return;
  set_call(agent, found->second, never);
  for (Questions* questions : {&asked_, &in_poll_, &to_answer_}) questions->erase(agent);
  sites_.erase(found);
}

void Sites::heartbeat(const std::string& agent, const uplink::Heartbeat& heartbeat,
                      const std::optional<uplink::Question>& question) {
  const std::size_t count = std::min(heartbeat.streams.size(), site_streams_max);
  for (std::size_t i = 0; i < count && named_.size() < named_topics_max; ++i)
    if (uplink::valid_topic(heartbeat.streams[i].topic)) named_.insert(heartbeat.streams[i].topic);
  if (!question || question->partitions.size() != heartbeat.streams.size()) return;
  Site* const site = find_or_add(agent);
  if (site == nullptr) return;
  site->streams.clear();
  for (std::size_t i = 0; i < count; ++i)
    if (uplink::valid_topic(heartbeat.streams[i].topic))
      site->streams.push_back({heartbeat.streams[i].topic, question->partitions[i]});
  site->number = question->number;
  site->uploading = question->uploading;
  site->relist_at = never;
  site->calls = 0;
  set_call(agent, *site, never);
  if (owned_[site->shard]) asked_[agent] = question->number;
}

Instant Sites::poll_due() const {
  const Instant earliest = poll_began_at_ + std::clamp(pause_for(sites_.size()), poll_pause_min, poll_pause_max);
  const Instant for_sites = !asked_.empty() ? earliest : relists_.empty() ? never : relists_.front().first;
  return std::max(earliest, for_sites);
}

void Sites::poll_began(Instant now) {
  poll_began_at_ = now;
  log_.poll_began();
  for (; !relists_.empty() && relists_.front().first <= now; relists_.pop_front()) {
    const auto& [at, agent] = relists_.front();
    const auto site = sites_.find(agent);
    if (site != sites_.end() && site->second.relist_at == at && owned_[site->second.shard])
      asked_[agent] = site->second.number;
  }
  for (const auto& [agent, number] : std::exchange(asked_, {})) in_poll_[agent] = number;
}

void Sites::polled(Instant now, WallMillis wall, const uplink::TopicList& list) {
  for (const auto& [agent, number] : std::exchange(in_poll_, {})) to_answer_[agent] = number;
  LogChanges changes = log_.polled(list);
  if (clock_jumped(now, wall)) {
    changes.all = true;
    // Also a site that has just asked, since only a later heartbeat shows that the two clocks differ.
    for (auto& [agent, site] : sites_) call(now, agent, site);
  }
  if (changes.any()) call_concerned(now, changes);
}

// Sites measure ages by the time that they were told last (rule 8), so they must hear of a correction.
bool Sites::clock_jumped(Instant now, WallMillis wall) {
  const std::int64_t passed_ms = to_millis(now - std::exchange(polled_at_, now));
  const auto before = std::exchange(polled_wall_, wall);
  const std::int64_t jump_ms = before ? wall.value() - before->value() - passed_ms : 0;
  return jump_ms > clock_jump_ms || jump_ms < -clock_jump_ms;
}

void Sites::call_concerned(Instant now, const LogChanges& changes) {
  for (auto& [name, site] : sites_) {
    const std::string& agent = name;
    if (asked_.contains(agent) || to_answer_.contains(agent)) continue;  // it hears of this anyway
    const auto concerned = [&](const Stream& stream) {
      return changes.concerns(stream.topic, log_.partition_for(agent, stream.topic, stream.partition));
    };
    if (std::ranges::any_of(site.streams, concerned)) call(now, agent, site);
  }
}

uplink::SiteList Sites::list_for(const std::string& agent, const Site& site) {
  uplink::SiteList list;
  list.producer_memory_ms = log_.producer_memory_ms();
  list.origin_form = uplink::OriginForm::text;
  for (const Stream& stream : site.streams)
    if (auto told = log_.tell(stream.topic, log_.partition_for(agent, stream.topic, stream.partition)))
      list.topics.push_back(std::move(*told));
  return list;
}

bool Sites::send(Instant now, Stamp stamp, const Publish& publish) {
  return send_lists(now, stamp, publish) && send_calls(now, publish);
}

bool Sites::send_lists(Instant now, Stamp stamp, const Publish& publish) {
  if (now - polled_at_ >= poll_age_max) asked_.merge(std::exchange(to_answer_, {}));
  for (auto next = to_answer_.begin(); next != to_answer_.end(); next = to_answer_.erase(next)) {
    const auto& [agent, number] = *next;
    Site& site = sites_.at(agent);
    uplink::SiteList list = list_for(agent, site);
    list.number = number;
    list.gateway_time = stamp.wall;
    list.spread_ms = static_cast<std::int32_t>(to_millis(stamp.spread));
    if (stamp.assemblies != nullptr) list.assembled = stamp.assemblies->of(agent);
    for (const Stream& stream : site.streams) {  // A site drops its copies even while the topic is missing.
      add_deletion(list.erasures, stamp.erasures, stream.topic);
      add_deletion(list.deletions, stamp.deletions, stream.topic);
    }
    if (!publish(agent, uplink::encode(list))) return false;
    metrics_.lists.add();
    if (!site.uploading) continue;
    site.relist_at = now + relist_period;
    relists_.emplace_back(site.relist_at, agent);
  }
  return true;
}

bool Sites::send_calls(Instant now, const Publish& publish) {
  if (now < calls_paused_until_) return true;
  for (std::size_t sent = 0; sent < calls_at_once && !calls_.empty() && calls_.begin()->first <= now; ++sent) {
    const std::string agent = calls_.begin()->second;
    Site& site = sites_.at(agent);
    if (site.calls >= calls_max) {
      offline(agent);
      continue;
    }
    if (!publish(agent, uplink::call_payload)) return false;
    metrics_.calls.add();
    calls_paused_until_ = now + calls_pause;
    set_call(agent, site, now + std::min(recall_most, Duration{recall_first.value() * ++site.calls}));
  }
  return true;
}

Instant Sites::send_due() const {
  if (!to_answer_.empty()) return Instant{};
  return calls_.empty() ? never : std::max(calls_.begin()->first, calls_paused_until_);
}

}  // namespace edgelog::gateway
