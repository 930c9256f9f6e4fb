#include "gateway/core/commands.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/base/backoff.h"
#include "gateway/core/proof.h"

namespace edgelog::gateway {
namespace {

constexpr std::size_t polls_in_a_turn = 200;  // Then the answers to events have theirs.
constexpr Duration offer_repeat_first = seconds(5), offer_repeat_max = seconds(160);
constexpr Duration handover_repeat = seconds(2), outcome_repeat = seconds(30), others_outcome_wait = seconds(5);
constexpr Duration site_record_wait = seconds(30);
constexpr Duration lag_pause = milliseconds(250), no_room_pause = milliseconds(100);

std::string minutes_text(Duration time) {
  const std::int64_t minutes = to_millis(time) / 60'000;
  if (minutes < 1) return "less than a minute";
  return minutes < 60 ? fmt::format("{} min", minutes) : fmt::format("{} h {} min", minutes / 60, minutes % 60);
}

}  // namespace

void Commands::declare(const CommandTopics& topics) {
  log_ = CommandLog(limits_, topics);
  declared_ = true;
  unread_.clear();
  for (const auto& [name, topic] : topics) unread_.insert(name);
  declared_topics_ = unread_;
  handovers_.clear();
  metrics_.open.set(0);
  review_all();
}

void Commands::logged(SiteAssignment assignment) {
  const std::string agent = assignment.agent, site = assignment.site;
  log_.add(std::move(assignment));
  for (const std::string& topic : declared_topics_) changed(CommandChannel{topic, site});
  review_agent(agent);
}

void Commands::caught_up(const std::string& topic, Instant as_of) {
  log_.caught_up(topic, as_of);
  if (std::erase_if(unread_, [this](const std::string& name) { return log_.known_until(name).has_value(); }) > 0)
    review_all();
}

void Commands::set_due(const PollKey& key, Poll& poll, Instant at) {
  due_.erase({std::exchange(poll.due, at), key});
  if (at != never) due_.emplace(at, key);
}

void Commands::review_all() {
  for (auto& [key, poll] : polls_) set_due(key, poll, std::min(poll.due, last_turn_));
}

void Commands::changed(const std::optional<CommandChannel>& channel) {
  metrics_.open.set(static_cast<std::int64_t>(log_.size()));
  const auto agents = channel ? agents_.find(*channel) : agents_.end();
  if (agents == agents_.end()) return;
  for (const std::string& agent : agents->second) {
    auto& [key, poll] = *polls_.find({agent, channel->topic});
    set_due(key, poll, std::min(poll.due, last_turn_));
  }
}

void Commands::own(const Shards& shards) {
  owned_ = shards;
  review_all();
}

void Commands::session_started() {
  polls_.clear();
  agents_.clear();
  due_.clear();
  handovers_.clear();
  room();
}

void Commands::leave_channel(const PollKey& key, const Poll& poll) {
  const CommandChannel channel{key.second, poll.asked.site};
  agents_[channel].erase(key.first);
  if (agents_[channel].empty()) agents_.erase(channel);
  changed(channel);
}

void Commands::polled(Instant now, const std::string& agent, uplink::CommandPoll asked) {
  metrics_.polls.add();
  const PollKey key{agent, asked.topic};
  auto found = polls_.find(key);
  if (found == polls_.end()) {
    const auto own_polls = std::distance(polls_.lower_bound({agent, ""}), polls_.lower_bound({agent + '\0', ""}));
    if (!uplink::valid_agent_id(agent) || polls_.size() >= limits_.polls_max ||
        static_cast<std::size_t>(own_polls) >= limits_.agent_polls_max)
      return;
    found = polls_.emplace(key, Poll{asked, now, now}).first;
  }
  Poll& poll = found->second;
  const bool same_run = asked.run == poll.asked.run && asked.site == poll.asked.site;
  if (same_run && asked.asked_at < poll.asked.asked_at) return;
  if (!same_run) {
    set_due(key, poll, never);
    leave_channel(key, poll);
    handovers_.erase(key);
    poll = {asked, now, now};
  }
  // A copy of a poll keeps the later arrival: `held_ms` may be too short, but never too long.
  poll.asked = std::move(asked);
  poll.came = now;
  poll.offline_since.reset();
  poll.told.reset();
  poll.offers = 0;
  const CommandChannel channel{key.second, poll.asked.site};
  agents_[channel].insert(agent);
  changed(channel);
}

void Commands::offline(WallMillis wall, const std::string& agent) {
  for (auto at = polls_.lower_bound({agent, ""}); at != polls_.end() && at->first.first == agent; ++at) {
    at->second.offline_since = at->second.offline_since.value_or(wall);
    handovers_.erase(at->first);
    changed(CommandChannel{at->first.second, at->second.asked.site});
  }
}

void Commands::twin(const std::string& agent, bool is_twin) {
  if (is_twin ? twins_.insert(agent).second : twins_.erase(agent) > 0) review_agent(agent);
}

void Commands::review_agent(const std::string& agent) {
  for (auto at = polls_.lower_bound({agent, ""}); at != polls_.end() && at->first.first == agent; ++at)
    changed(CommandChannel{at->first.second, at->second.asked.site});
}

uplink::OfferState Commands::state_of(const PollKey& key, const Poll& poll) const {
  const auto& [agent, topic] = key;
  if (!log_.find_topic(topic)) return uplink::OfferState::not_declared;
  if (twins_.contains(agent)) return uplink::OfferState::twins;
  const std::string& site = poll.asked.site;
  if (!log_.sites().serves(agent, site)) return uplink::OfferState::other_agent;  // K6
  for (const std::string& other : agents_.at({topic, site}))
    if (other != agent && !polls_.at({other, topic}).offline_since && log_.sites().serves(other, site))
      return uplink::OfferState::other_agent;
  return uplink::OfferState::open;
}

// A run takes nothing behind its last command. So the others wait while `edgelog watch` records a new site, which only
// then gets those for devices with a slash.
bool Commands::awaits_record(Instant now, const Poll& poll) const {
  const auto is_unclaimed = [&](const std::string& site) { return !agents_.contains({poll.asked.topic, site}); };
  return now < poll.run_came + site_record_wait &&
         std::ranges::any_of(log_.sites_within({poll.asked.topic, poll.asked.site}), is_unclaimed);
}

void Commands::hand_over(Instant now, const PollKey& key, Poll& poll, const CommandLog::Selection& selection) {
  if (*selection.first > poll.handed_through || now >= poll.hand_again_at) {
    handovers_[key] = {{key.second, poll.asked.site}, {key.first, poll.asked.run}, selection.last};
    poll.handed_through = selection.last;
    poll.hand_again_at = now + handover_repeat;
  }
  set_due(key, poll, poll.hand_again_at);
}

void Commands::age_by_log_clock(Instant now, WallMillis wall, std::vector<uplink::Command>& commands) const {
  if (!log_clock_) return;
  const std::int64_t behind_ms = (log_clock_->second + (now - log_clock_->first)).value() - wall.value();
  for (uplink::Command& command : commands)
    if (behind_ms > 0 && command.age_ms >= -to_millis(uplink::command_ahead_max)) command.age_ms += behind_ms;
}

void Commands::add_proofs(const PollKey& key, const Poll& poll, std::vector<uplink::Command>& commands) const {
  for (uplink::Command& command : commands) {
    const fleet::CommandId id{key.second, command.position.epoch, command.position.offset, command.timestamp};
    command.proof = proof_of(secret_, {key.first, poll.asked.site + '/' + command.device, id, command.correlation});
  }
}

std::optional<uplink::CommandOffer> Commands::next_offer(Instant now, WallMillis wall, const PollKey& key, Poll& poll) {
  set_due(key, poll, never);
  if (!declared_ || poll.offline_since || !owned_[uplink::shard_of(key.first)]) return std::nullopt;
  const CommandTopic* const topic = log_.find_topic(key.second);
  uplink::CommandOffer offer{poll.asked.run, poll.asked.asked_at, to_millis(now - poll.came),
                             key.second,     state_of(key, poll), topic ? to_millis(topic->wait) : 0};
  // Until the log is known, so much of the register may be missing that a stranger would stop a site's own agent.
  const auto known_until = log_.known_until(key.second);
  if (!known_until && offer.state == uplink::OfferState::other_agent) return std::nullopt;
  if (offer.state == uplink::OfferState::open) {
    if (!known_until) return std::nullopt;
    auto selection = log_.select(wall, {key.second, poll.asked.site}, {key.first, poll.asked.run}, poll.asked.taken);
    // An earlier run may have published the command and a later one, which this gateway has not read yet (K3).
    const bool is_stale =
        *known_until < poll.run_came && std::ranges::any_of(selection.commands, &uplink::Command::handed_before);
    if (selection.commands.empty()) poll.offers = 0;
    if (selection.lags || is_stale || (selection.first && awaits_record(now, poll))) {
      set_due(key, poll, now + lag_pause);
    } else if (selection.first) {
      hand_over(now, key, poll, selection);
      return std::nullopt;
    } else if (poll.offers > 0 && now < poll.repeat_at) {
      set_due(key, poll, poll.repeat_at);
    } else {
      offer.commands = std::move(selection.commands);
      age_by_log_clock(now, wall, offer.commands);
      add_proofs(key, poll, offer.commands);
    }
  }
  if (offer.commands.empty() && poll.told == offer.state) return std::nullopt;
  return offer;
}

void Commands::sent(Instant now, const PollKey& key, Poll& poll, const uplink::CommandOffer& offer) {
  poll.told = offer.state;
  if (offer.commands.empty()) return;
  metrics_.offered.add(offer.commands.size());
  poll.repeat_at = now + backoff_pause(offer_repeat_first, poll.offers++, offer_repeat_max);
  set_due(key, poll, poll.repeat_at);
}

void Commands::offer(Instant now, WallMillis wall, const Publish& publish) {
  last_turn_ = now;
  log_.expire(now, wall);
  for (std::size_t i = 0; i < polls_in_a_turn && now >= no_room_until_; ++i) {
    if (due_.empty() || due_.begin()->first > now) return;
    const Instant due = due_.begin()->first;
    auto& [key, poll] = *polls_.find(due_.begin()->second);
    const auto next = next_offer(now, wall, key, poll);
    if (!next) continue;
    if (publish(key.first, *next)) {
      sent(now, key, poll, *next);
    } else {
      set_due(key, poll, due);
      no_room_until_ = now + no_room_pause;
    }
  }
}

Instant Commands::deadline(Instant now, WallMillis wall) const {
  return std::min(log_.next_expiry(now, wall), due_.empty() ? never : std::max(due_.begin()->first, no_room_until_));
}

std::vector<Handover> Commands::take_handovers(std::size_t count_max) {
  std::vector<Handover> taken;
  while (!handovers_.empty() && taken.size() < count_max)
    taken.push_back(std::move(handovers_.extract(handovers_.begin()).mapped()));
  return taken;
}

std::string Commands::why_not_handed(WallMillis wall, const CommandChannel& channel) const {
  const auto agents = agents_.find(channel);
  if (agents == agents_.end())
    return fmt::format(
        "no agent of site {} has asked for it: the site is offline, or has no [[command]] for this topic{}",
        channel.site,
        channel.site.find('/') == std::string::npos || log_.sites().has(channel.site)
            ? ""
            : ". If the slash belongs to the device's name, record its site with `edgelog agent move`");
  std::string offline, stranger;
  for (const std::string& agent : agents->second) {
    const auto& [key, poll] = *polls_.find({agent, channel.topic});
    if (!log_.sites().serves(agent, channel.site)) {
      stranger = fmt::format("only agent {} has asked for it, which is not recorded for site {}", agent, channel.site);
      continue;
    }
    if (poll.offline_since) {
      offline = fmt::format("agent {} has been offline for {}", agent, minutes_text(wall - *poll.offline_since));
      continue;
    }
    switch (state_of(key, poll)) {
      case uplink::OfferState::twins: return fmt::format("two machines use the name {}", agent);
      case uplink::OfferState::other_agent:
        return fmt::format("several agents of site {} take this topic", channel.site);
      default: return fmt::format("agent {} is online, but the command ran out before its turn", agent);
    }
  }
  return offline.empty() ? stranger : offline;
}

std::string Commands::why_unanswered(WallMillis wall, const CommandLog::Open& open) const {
  const std::string& topic = open.logged.id.topic;
  std::string reason = open.crowded_out ? "too many commands wait; " : "";
  if (const CommandHolder* const holder = log_.holder_of(open)) {
    const auto poll = polls_.find({holder->agent, topic});
    reason += fmt::format("it was handed to agent {}, which has not answered", holder->agent);
    if (poll != polls_.end() && poll->second.offline_since)
      reason += " and has been offline for " + minutes_text(wall - *poll->second.offline_since);
    return reason;
  }
  if (open.history) return reason + "it is from before the topic's declaration or the log's last restore";
  if (open.may_lack_handover) return reason + "no site has answered, and records of edgelog.handovers were deleted";
  return reason + why_not_handed(wall, {topic, open.site});
}

// The gateway that has the shard of the site's name speaks. The others wait for that, or for the shard.
std::vector<ServerOutcome> Commands::take_outcomes(Instant now, WallMillis wall, std::size_t count_max) {
  std::vector<ServerOutcome> taken;
  log_.expire(now, wall);
  while (const CommandLog::Open* const open = taken.size() < count_max ? log_.next_overdue() : nullptr) {
    const bool speaks = owned_[uplink::shard_of(open->site)], refuses = !open->refusal.empty();
    log_.postpone(*open, now + (speaks ? outcome_repeat : others_outcome_wait));
    if (!speaks) continue;
    (refuses ? metrics_.refused : metrics_.unknown).add();
    taken.push_back({open->logged.key,
                     open->logged.correlation,
                     {open->logged.id, refuses ? fleet::Fate::refused : fleet::Fate::unknown,
                      refuses ? open->refusal : why_unanswered(wall, *open), "", open->logged.value}});
  }
  return taken;
}

}  // namespace edgelog::gateway
