#include "gateway/core/command_log.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/base/assert.h"
#include "common/fleet/command_key.h"
#include "common/fleet/declaration.h"
#include "common/uplink/command_order.h"

namespace edgelog::gateway {
namespace {

constexpr std::size_t channel_holders_max = 16, kept_key_bytes_max = 300;

// A restore advances the leader epochs by a thousand or more (docs/internals/decisions/backup.md).
bool is_before_restore(const CommandTopic& topic, LeaderEpoch epoch) {
  return std::int64_t{topic.epoch.value()} - epoch.value() >= 1000;
}

std::size_t bytes_held_by(const LoggedCommand& command) {
  constexpr std::size_t bookkeeping_bytes = 512;
  return bookkeeping_bytes + 2 * command.key.size() + command.value.size() + command.correlation.value.size();
}

// Timestamps are a producer's, and a Duration holds only 292 years.
Duration age_of(WallMillis timestamp, WallMillis wall) {
  constexpr std::int64_t century_ms = 36'500LL * 86'400'000;
  return wall - std::clamp(timestamp, WallMillis{wall.value() - century_ms}, WallMillis{wall.value() + century_ms});
}

// No site publishes the others.
bool may_be_newest(const CommandLog::Open& open) { return !open.history && !open.age_when_ahead; }

}  // namespace

CommandLog::CommandLog(CommandLimits limits, const CommandTopics& topics) : limits_(limits) {
  for (const auto& [name, topic] : topics) topics_.emplace(name, Topic{topic});
}

const CommandTopic* CommandLog::find_topic(const std::string& topic) const {
  const auto found = topics_.find(topic);
  return found == topics_.end() ? nullptr : &found->second.declared;
}

uplink::CommandPosition CommandLog::position_of(const fleet::CommandId& id) const {
  return {topics_.at(id.topic).declared.declared, id.epoch, id.offset};
}

void CommandLog::caught_up(const std::string& topic, Instant as_of) {
  if (topic == uplink::outcomes_topic) outcomes_until_ = as_of;
  if (topic == fleet::handovers_topic) handovers_until_ = as_of;
  if (const auto found = topics_.find(topic); found != topics_.end()) found->second.read_until = as_of;
}

std::optional<Instant> CommandLog::known_until(const std::string& topic) const {
  const auto found = topics_.find(topic);
  if (found == topics_.end()) return std::nullopt;
  return std::min({found->second.read_until, outcomes_until_, handovers_until_});
}

// The outcomes wait only for commands that are being read, so the two readers never wait for each other.
bool CommandLog::has_room_for_outcomes() const {
  const auto is_awaited = [](const auto& topic) { return !topic.second.read_until && !topic.second.early.empty(); };
  return early_count_ < limits_.early_outcomes_max / 2 || !has_room_for_commands() ||
         std::ranges::none_of(topics_, is_awaited);
}

bool CommandLog::had_early_outcome(Topic& topic, const fleet::CommandId& id) {
  const bool had = topic.early.contains(id);
  for (; !topic.early.empty() && *topic.early.begin() <= id; --early_count_) topic.early.erase(topic.early.begin());
  return had;
}

void CommandLog::supersede(Channel& line, Open& open) {
  open.superseded = true;
  line.superseded.insert(open.logged.id.offset);
  superseded_.emplace(open.logged.id.topic, open.logged.id.offset);
}

// Of a new command and its device's newest that waits, one supersedes the other. Another gateway may decide otherwise,
// since it read them at another time and from another bookmark.
void CommandLog::put_in_order(const CommandChannel& channel, Open& open) {
  const bool is_copy = may_be_newest(open) && !recent_.add(open.logged.id, open.logged.key, open.logged.value);
  open.newest_sent = open.logged.id.sent;
  const auto found = channels_.find(channel);
  if (found == channels_.end()) return;
  Channel& line = found->second;
  const auto newest = line.newest.find(open.logged.key);
  if (newest == line.newest.end()) return;
  Open& earlier = open_.at({channel.topic, newest->second});
  if (!earlier.successor) earlier.successor = position_of(open.logged.id);
  if (!may_be_newest(open)) return;
  open.superseded = uplink::is_outdated(open.logged.id.sent, earlier.newest_sent) ||
                    (is_copy && uplink::copy_is_replay(open.logged.id.sent, earlier.logged.id.sent));
  if (open.superseded) return;
  open.newest_sent = std::max(open.newest_sent, earlier.newest_sent);
  // It may be the copy of a command before the bookmark. The site knows those, so it gets both and decides.
  if (topics_.at(channel.topic).begin.offset > Offset{0} && open.logged.id.sent < earlier.logged.id.sent) return;
  supersede(line, earlier);
  line.newest.erase(newest);
}

std::string CommandLog::refusal_of(const LoggedCommand& command) const {
  const auto sites = sites_.sites_of(command.key);
  if (sites.size() > 1)
    return fmt::format("the key fits both site {} and site {}; give the device a name without a slash", sites[0],
                       sites[1]);
  return fleet::command_fault_at(sites.front(), command.key, command.value);
}

std::optional<CommandChannel> CommandLog::add(WallMillis wall, LoggedCommand command) {
  const fleet::CommandId id = command.id;
  const auto known = topics_.find(id.topic);
  if (known == topics_.end() || id.offset <= known->second.read.offset) return std::nullopt;
  Topic& topic = known->second;
  topic.read = position_of(id);

  const Duration age = age_of(id.sent, wall);
  Open open{std::move(command), "", "", std::min(id.sent, wall) + topic.declared.wait};
  open.refusal = refusal_of(open.logged);
  if (open.refusal.empty()) open.site = sites_.sites_of(open.logged.key).front();
  const bool was_there = topic.declared.end.is_beyond(id);
  open.history = was_there || id.sent < topic.declared.declared || is_before_restore(topic.declared, id.epoch);  // K1
  open.may_lack_handover = (was_there && topic.declared.again) || (misses_handovers_ && !topic.read_until);      // K8
  if (age.value() < -uplink::command_ahead_max.value()) open.age_when_ahead = age;

  const CommandChannel channel{id.topic, open.site};
  if (!open.history) put_in_order(channel, open);
  if (had_early_outcome(topic, id)) return channel;

  if (!open.refusal.empty()) {
    open.logged.key.resize(std::min(open.logged.key.size(), kept_key_bytes_max));
    if (open.logged.value.size() > uplink::command_bytes_max) open.logged.value.clear();
    open.deadline = WallMillis{0};
  }
  start_waiting(open);
  held_bytes_ += bytes_held_by(open.logged);
  open_.emplace(Place{id.topic, id.offset}, std::move(open));
  return channel;
}

// Each command ends up where a gateway that starts now would put it.
void CommandLog::add(SiteAssignment assignment) {
  const std::string site = assignment.site, prefix = site + '/';
  const bool is_new = !sites_.has(site);
  sites_.add(std::move(assignment));
  if (!is_new) return;
  std::vector<Open*> moving;
  for (const auto& [channel, line] : channels_) {
    if (!channel.site.starts_with(prefix) && !site.starts_with(channel.site)) continue;
    for (const Offset offset : line.waiting) {
      Open& open = open_.at({channel.topic, offset});
      if (open.refusal.empty() && open.site != site && refusal_of(open.logged).empty() &&
          sites_.sites_of(open.logged.key).front() == site)
        moving.push_back(&open);
    }
  }
  for (Open* open : moving) {
    if (holder_of(*open)) open->may_lack_handover = true;
    stop_waiting(*open);
    open->site = site;
    start_waiting(*open);
  }
}

std::vector<std::string> CommandLog::sites_within(const CommandChannel& channel) const {
  std::vector<std::string> names;
  if (sites_.has(channel.site)) return names;
  const CommandChannel first{channel.topic, channel.site + '/'};
  for (auto at = channels_.lower_bound(first);
       at != channels_.end() && at->first.topic == first.topic && at->first.site.starts_with(first.site); ++at)
    if (!at->second.waiting.empty() && !sites_.has(at->first.site)) names.push_back(at->first.site);
  return names;
}

void CommandLog::start_waiting(Open& open) {
  const fleet::CommandId& id = open.logged.id;
  const CommandChannel channel{id.topic, open.site};
  Channel& line = channels_[channel];
  line.waiting.insert(id.offset);
  if (open.superseded) supersede(line, open);
  if (may_be_newest(open) && !open.superseded) line.newest[open.logged.key] = id.offset;
  if (line.waiting.size() > limits_.channel_commands_max) crowded_.insert(channel);
  waiting_.emplace(open.deadline, Place{id.topic, id.offset});
  waiting_bytes_ += bytes_held_by(open.logged);
}

void CommandLog::stop_waiting(const Open& open) {
  const fleet::CommandId& id = open.logged.id;
  waiting_.erase({open.deadline, {id.topic, id.offset}});
  waiting_bytes_ -= bytes_held_by(open.logged);
  const auto channel = channels_.find({id.topic, open.site});
  ASSERT(channel != channels_.end());
  Channel& line = channel->second;
  line.waiting.erase(id.offset);
  line.superseded.erase(id.offset);
  superseded_.erase({id.topic, id.offset});
  if (const auto newest = line.newest.find(open.logged.key); newest != line.newest.end() && newest->second == id.offset)
    line.newest.erase(newest);
  if (line.waiting.size() <= limits_.channel_commands_max) crowded_.erase(channel->first);
  if (line.waiting.empty() && line.holders.empty()) channels_.erase(channel);
}

std::optional<CommandChannel> CommandLog::add(const LoggedOutcome& outcome) {
  const fleet::CommandId& id = outcome.id;
  const auto known = topics_.find(id.topic);
  if (known == topics_.end()) return std::nullopt;
  if (Topic& topic = known->second; position_of(id) > topic.read) {
    if (!topic.begin.is_beyond(id) && early_count_ < limits_.early_outcomes_max && topic.early.insert(id).second)
      ++early_count_;
    return std::nullopt;
  }
  const auto found = open_.find({id.topic, id.offset});
  if (found == open_.end() || found->second.logged.id != id) return std::nullopt;
  const Open& open = found->second;
  CommandChannel channel{id.topic, open.site};
  if (open.overdue_since)
    overdue_.erase({*open.overdue_since, found->first});
  else
    stop_waiting(open);
  held_bytes_ -= bytes_held_by(open.logged);
  open_.erase(found);
  return channel;
}

std::optional<Offset> CommandLog::first_open(const std::string& topic) const {
  const auto first = open_.lower_bound({topic, Offset{0}});
  if (first == open_.end() || first->first.first != topic) return std::nullopt;
  return first->first.second;
}

// Dropping the oldest holder gives its commands to one that is not the last, so they stay `handed_before`.
std::optional<CommandChannel> CommandLog::add(const Handover& handover) {
  const CommandTopic* const topic = find_topic(handover.channel.topic);
  const uplink::CommandPosition through = handover.through;
  if (!topic || through.declared < topic->declared) return std::nullopt;
  // This gateway will soon read the later declaration, unless a restore has undone it.
  if (through.declared > topic->declared && is_before_restore(*topic, through.epoch)) return std::nullopt;
  auto& holders = channels_[handover.channel].holders;
  if (!holders.empty()) {
    const auto last = std::prev(holders.end());
    if (through <= last->first) return std::nullopt;
    if (last->second == handover.holder) holders.erase(last);
  }
  holders.emplace(through, handover.holder);
  if (holders.size() > channel_holders_max) holders.erase(holders.begin());
  return handover.channel;
}

const CommandHolder* CommandLog::holder_of(const Open& open) const {
  const auto found = channels_.find({open.logged.id.topic, open.site});
  if (found == channels_.end()) return nullptr;
  const auto covering = found->second.holders.lower_bound(position_of(open.logged.id));
  return covering == found->second.holders.end() ? nullptr : &covering->second;
}

bool CommandLog::went_to_earlier_run(const Channel& line, uplink::CommandPosition position,
                                     const CommandHolder& asker) {
  const auto covering = line.holders.lower_bound(position);
  return covering != line.holders.end() && (covering->second != asker || std::next(covering) != line.holders.end());
}

uplink::Command CommandLog::to_offer(WallMillis wall, const Open& open) const {
  const LoggedCommand& logged = open.logged;
  return {.position = position_of(logged.id),
          .timestamp = logged.id.sent,
          .age_ms = to_millis(open.age_when_ahead.value_or(age_of(logged.id.sent, wall))),
          .history = open.history,
          .superseded = open.superseded,
          .device = logged.key.substr(open.site.size() + 1),
          .value = logged.value,
          .correlation = logged.correlation};
}

CommandLog::Selection CommandLog::select(WallMillis wall, const CommandChannel& channel, const CommandHolder& asker,
                                         uplink::CommandPosition taken) const {
  const auto found = channels_.find(channel);
  if (found == channels_.end() || found->second.waiting.empty()) return {};
  const auto& holders = found->second.holders;
  if (!holders.empty() && holders.rbegin()->first > topics_.at(channel.topic).read) return {.lags = true};

  if (taken.declared != topics_.at(channel.topic).declared.declared) taken = {};
  Selection chosen;
  std::size_t count = 0, bytes = 0;
  for (const Offset offset : found->second.waiting) {
    const Open& open = open_.at({channel.topic, offset});
    const uplink::CommandPosition position = position_of(open.logged.id);
    const CommandHolder* const holder = holder_of(open);
    const bool is_anothers = holder && holder->agent != asker.agent && sites_.serves(holder->agent, channel.site);
    if (position <= taken || wall >= open.deadline || is_anothers) continue;
    if (holder) {
      uplink::Command& command = chosen.commands.emplace_back(to_offer(wall, open));
      const auto was_handed = [&](uplink::CommandPosition at) {
        return open.may_lack_handover || went_to_earlier_run(found->second, at, asker);
      };
      command.handed_before = was_handed(position);  // K2
      // The run before may have published the later command too, and this one may never be offered it.
      command.superseded = command.superseded || (open.successor && was_handed(*open.successor));
    } else if (chosen.commands.empty()) {
      chosen.first = chosen.first.value_or(position);
      chosen.last = position;
    } else {
      break;
    }
    bytes += open.logged.key.size() + open.logged.value.size() + open.logged.correlation.value.size();
    if (++count == uplink::offer_commands_max || bytes >= uplink::offer_bytes_max) break;
  }
  return chosen;
}

void CommandLog::make_overdue(Instant now, Open& open) {
  stop_waiting(open);
  open.overdue_since = now;
  overdue_.emplace(now, Place{open.logged.id.topic, open.logged.id.offset});
}

CommandLog::Place CommandLog::next_to_evict() const {
  if (crowded_.empty()) return superseded_.empty() ? waiting_.begin()->second : *superseded_.begin();
  const Channel& line = channels_.at(*crowded_.begin());
  return {crowded_.begin()->topic, *(line.superseded.empty() ? line.waiting : line.superseded).begin()};
}

// Until the outcomes have been read, most commands only seem to be open.
void CommandLog::expire(Instant now, WallMillis wall) {
  if (!may_expire()) return;
  while (!waiting_.empty() && waiting_.begin()->first <= wall) make_overdue(now, open_.at(waiting_.begin()->second));
  while (!crowded_.empty() || waiting_bytes_ > limits_.waiting_bytes_max) {
    Open& open = open_.at(next_to_evict());
    open.crowded_out = true;
    make_overdue(now, open);
  }
}

Instant CommandLog::next_expiry(Instant now, WallMillis wall) const {
  if (!may_expire() || waiting_.empty()) return never;
  const WallMillis first = waiting_.begin()->first;
  if (first <= wall || !crowded_.empty() || waiting_bytes_ > limits_.waiting_bytes_max) return now;
  return now + (first - wall);
}

const CommandLog::Open* CommandLog::next_overdue() const {
  if (overdue_.empty() || overdue_.begin()->first > outcomes_until_) return nullptr;  // K4
  return &open_.at(overdue_.begin()->second);
}

void CommandLog::postpone(const Open& open, Instant until) {
  const Place place{open.logged.id.topic, open.logged.id.offset};
  overdue_.erase({*open.overdue_since, place});
  open_.at(place).overdue_since = until;
  overdue_.emplace(until, place);
}

}  // namespace edgelog::gateway
