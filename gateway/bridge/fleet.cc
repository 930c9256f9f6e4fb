#include "gateway/bridge/fleet.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <utility>

#include "common/json/writer.h"
#include "common/uplink/names.h"

namespace edgelog::gateway {
namespace {

constexpr Duration failure_pause = seconds(5);
constexpr Duration write_timeout = seconds(10);
constexpr std::array stream_states{"flowing", "fencing", "looking", "refused", "full", "waiting", "refilling"};

// Why nothing of a stream reaches the log, where its state does not say it.
std::string_view waits_for(std::int8_t state) {
  switch (static_cast<uplink::StreamPhase>(state)) {
    case uplink::StreamPhase::topic_not_listed: return "the gateway to list the topic";
    default: return "";
  }
}

std::string stream_json(const uplink::StreamState& stream) {
  const auto known = static_cast<std::size_t>(stream.state);
  const char* const state = stream.state >= 0 && known < stream_states.size() ? stream_states[known] : "unknown";
  const std::string_view reason = waits_for(stream.state);
  return fmt::format(
      R"({{"topic":{},"oldest":{},"newest":{},"acknowledged":{},"backlog":{},"bytes":{},"oldest_ms":{},"state":"{}"{}}})",
      json::quoted(stream.topic), stream.oldest.value(), stream.newest.value(), stream.acknowledged.value(),
      stream.newest - stream.acknowledged, stream.bytes, stream.oldest_ms, state,
      reason.empty() ? "" : fmt::format(R"(,"waits_for":"{}")", reason));
}

}  // namespace

void trim(uplink::Heartbeat& heartbeat, std::size_t streams_max) {
  constexpr std::size_t version_max = 64;
  std::erase_if(heartbeat.streams, [](const auto& stream) { return !uplink::valid_topic(stream.topic); });
  if (heartbeat.streams.size() > streams_max) heartbeat.streams.resize(streams_max);
  if (heartbeat.software_version.size() > version_max) heartbeat.software_version.resize(version_max);
}

std::string fleet_json(const std::string& agent, const AgentState& state, const std::string& gateway,
                       const SiteName& name) {
  std::string out =
      fmt::format(R"({{"v":1,"agent":{},"online":{},"since_ms":{},"seen_ms":{},"gateway":{})", json::quoted(agent),
                  state.online, state.since.value(), state.seen.value(), json::quoted(gateway));
  if (!name.site.empty()) out += fmt::format(R"(,"site":{})", json::quoted(name.site));
  if (name.twin) out += R"(,"twin":true)";
  if (state.pulse > Duration{0}) out += fmt::format(R"(,"pulse_ms":{})", to_millis(state.pulse));
  if (state.report_due) out += R"(,"report_due":true)";
  if (state.throttled) out += R"(,"throttled":true)";
  if (state.link) out += fmt::format(R"(,"link_round_trip_ms":{})", to_millis(state.link->round_trip));
  if (state.link && state.link->bytes_per_second > 0)
    out += fmt::format(R"(,"link_bytes_per_s":{})", state.link->bytes_per_second);
  if (const auto& beat = state.heartbeat) {
    if (beat->clock_trusted == uplink::clock_confirmed) out += R"(,"clock_confirmed":true)";
    out += fmt::format(R"(,"software":{},"agent_time_ms":{},"clock_trusted":{},"disk_free_bytes":{},"streams":[)",
                       json::quoted(beat->software_version), beat->agent_time.value(), beat->clock_trusted != 0,
                       beat->disk_free_bytes);
    for (std::size_t i = 0; i < beat->streams.size(); ++i) out += (i > 0 ? "," : "") + stream_json(beat->streams[i]);
    out += ']';
  }
  return out + '}';
}

Fleet::Entry* Fleet::find(const std::string& agent) {
  if (const auto found = agents_.find(agent); found != agents_.end()) return &found->second;
  if (!uplink::valid_agent_id(agent) || agents_.size() >= config_.agents_max) {
    metrics_.refused.add();
    return nullptr;
  }
  Entry& entry = agents_[agent];
  metrics_.agents.set(static_cast<std::int64_t>(agents_.size()));
  return &entry;
}

void Fleet::mark(const std::string& agent, Entry& entry, bool urgent) {
  unmark(agent, entry);
  entry.urgent |= urgent;
  if (!owned_[uplink::shard_of(agent)]) {
    entry.urgent = true;  // for when it comes over
    return;
  }
  entry.changed = true;
  changed_.insert({!entry.urgent, entry.written, agent});
}

void Fleet::unmark(const std::string& agent, Entry& entry) {
  if (!entry.changed) return;
  changed_.erase({!entry.urgent, entry.written, agent});
  entry.changed = false;
}

void Fleet::heartbeat(const std::string& agent, uplink::Heartbeat heartbeat, WallMillis wall, Duration pulse) {
  Entry* const entry = find(agent);
  if (!entry) return;
  metrics_.heartbeats.add();
  trim(heartbeat, config_.streams_max);
  entry->state.seen = wall;
  entry->state.pulse = pulse;
  entry->state.heartbeat = std::move(heartbeat);
  const bool comes = !entry->state.online;  // its word that it is online was lost
  if (comes) set_online(*entry, true, wall);
  mark(agent, *entry, comes);
}

void Fleet::state(const std::string& agent, bool online, WallMillis wall, Duration pulse) {
  Entry* const entry = find(agent);
  if (!entry) return;
  if (online) entry->state.pulse = pulse;
  const bool turns = entry->state.online != online || entry->state.since.value() == 0;
  if (turns) set_online(*entry, online, wall);
  mark(agent, *entry, turns);
}

void Fleet::named(const std::string& agent, SiteName name, bool at_start) {
  constexpr std::size_t site_bytes_max = 64;
  if (name.site.size() > site_bytes_max || (names_.size() >= config_.agents_max && !names_.contains(agent))) return;
  if (std::exchange(names_[agent], name) == name) return;
  const auto found = agents_.find(agent);
  if (found != agents_.end() && (found->second.state.online || at_start)) mark(agent, found->second, true);
}

void Fleet::link(const std::string& agent, const uplink::LinkFigures& link) {
  if (const auto found = agents_.find(agent); found != agents_.end()) found->second.state.link = link;
}

void Fleet::throttled(const std::string& agent, bool throttled) {
  Entry* const entry = find(agent);
  if (!entry) return;
  entry->state.throttled = throttled;
  if (entry->state.online) mark(agent, *entry, true);
}

void Fleet::forgotten(const std::string& agent, bool forgotten) {
  if (!forgotten) return void(forgotten_.erase(agent));
  if (forgotten_.size() < config_.agents_max) forgotten_.insert(agent);
  // The will may have been written before the mark was read.
  if (const auto found = agents_.find(agent); found != agents_.end()) mark(agent, found->second, true);
}

void Fleet::set_online(Entry& entry, bool online, WallMillis wall) {
  if (entry.state.online != online) metrics_.online.set(metrics_.online.value() + (online ? 1 : -1));
  entry.state.online = online;
  entry.state.since = wall;
}

void Fleet::own(const Shards& shards) {
  const Shards fresh = shards & ~owned_;
  owned_ = shards;
  for (auto& [agent, entry] : agents_) {
    const auto shard = uplink::shard_of(agent);
    if (!owned_[shard]) unmark(agent, entry);
    if (fresh[shard]) mark(agent, entry, false);
  }
}

Instant Fleet::due_at(const Place& place) const {
  return place.calm ? place.written + config_.record_interval : Instant{};
}

Instant Fleet::deadline() const {
  const Instant flush = changed_.empty() || writing_ ? never : std::max(next_flush_, due_at(*changed_.begin()));
  return std::min(flush, refresh_due());
}

Instant Fleet::refresh_due() const {
  if (written_.empty()) return never;
  const Duration by_fleet{std::ssize(agents_) * config_.refresh_per_agent.value()};
  return written_.front().first + std::max(config_.refresh_interval, by_fleet);
}

void Fleet::refresh(Instant now) {
  for (; refresh_due() <= now; written_.pop_front()) {
    const auto& [at, agent] = written_.front();
    Entry& entry = agents_.at(agent);
    if (entry.written == at && entry.state.online) mark(agent, entry, false);
  }
}

void Fleet::tick(WallMillis wall) {
  const Instant now = timer_.now();
  refresh(now);
  if (writing_ || changed_.empty() || now < next_flush_) return;
  if (auto agents = due(); !agents.empty()) {
    next_flush_ = now + config_.flush_interval;
    write(std::move(agents), wall);
  }
}

std::vector<std::string> Fleet::due() const {
  std::vector<std::string> out;
  for (const Place& place : changed_) {
    if (out.size() >= config_.flush_records_max || due_at(place) > timer_.now()) break;
    out.push_back(place.agent);
  }
  return out;
}

// As many of them as one batch takes; the others stay for the next.
void Fleet::write(std::vector<std::string> agents, WallMillis wall) {
  builder_.reset();
  for (std::size_t i = 0; i < agents.size(); ++i) {
    if (i > 0 && builder_.plain_bytes() >= config_.flush_bytes_max) agents.resize(i);
    if (i == agents.size()) break;
    const std::string& agent = agents[i];
    Entry& entry = agents_.at(agent);
    entry.state.report_due = entry.state.online && hooks_.awaits_report(agent);
    const auto name = names_.find(agent);
    const std::string value =
        fleet_json(agent, entry.state, gateway_, name == names_.end() ? SiteName{} : name->second);
    const bool listed = entry.state.online || !forgotten_.contains(agent);
    if (listed) hooks_.written(agent, value);
    builder_.append(wall.value(), as_bytes(agent), listed ? std::optional(as_bytes(value)) : std::nullopt);
    unmark(agent, entry);
    entry.urgent = false;
    entry.written = timer_.now();
    if (entry.state.online && entry.state.heartbeat && entry.state.pulse > Duration{0})
      written_.emplace_back(entry.written, agent);
  }
  writing_ = true;
  auto batch = std::make_shared<const Buffer>(builder_.finish({.codec = record::Codec::gzip}, compressor_));
  client_.produce({std::string(uplink::fleet_topic), PartitionIndex{0}}, 0, std::move(batch),
                  timer_.now() + write_timeout, [this, agents](const client::ProduceResult& result) {
                    writing_ = false;
                    denied_ = result.error == wire::ErrorCode::topic_authorization_failed;
                    if (result.error == wire::ErrorCode::none) return metrics_.records.add(agents.size());
                    metrics_.failures.add();
                    next_flush_ = timer_.now() + failure_pause;
                    for (const std::string& agent : agents) {
                      mark(agent, agents_.at(agent), true);
                    }
                  });
}

}  // namespace edgelog::gateway
