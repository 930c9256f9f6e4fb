#include "edge-agent/commands/dispatcher.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "common/base/backoff.h"
#include "common/uplink/command_order.h"
#include "edge-agent/commands/lifetime.h"

namespace edgelog::commands {
namespace {

using fleet::Fate;

// Replaced and refused commands use no radio, but their outcomes use the link.
constexpr std::int64_t taken_per_publish = 10;
constexpr Duration poll_retry = seconds(1);
constexpr Duration unheard_pause_first = seconds(1), unheard_pause_max = seconds(8);

constexpr const char* is_history = "it is from before the topic's declaration or the last restore of the log";
constexpr const char* is_replaced = "the device has a newer command";

bool is_late(Instant now, Instant expiry) { return now + time_left_min > expiry; }

}  // namespace

Dispatcher::Dispatcher(Instant now, Settings settings, uplink::RunId run, const Notes& notes, Ports ports)
    : settings_(std::move(settings)),
      run_(run),
      started_(now),
      ports_(std::move(ports)),
      ledger_(notes),
      publishes_({settings_.per_second, settings_.per_second - 1}),
      intake_({taken_per_publish * settings_.per_second, taken_per_publish * settings_.per_second}),
      deadline_(now) {
  for (const Rule& rule : settings_.rules) pollers_.try_emplace(rule.topic, now, settings_.pulse);
  for (Received& received : ledger_.interrupted())
    finish({std::move(received)}, Fate::unknown, "the agent ended while it published this command");
}

void Dispatcher::poll_again(Instant now) {
  for (auto& [topic, poller] : pollers_) poller.start_again(now);
  tick(now);
}

void Dispatcher::offered(Instant now, const uplink::CommandOffer& offer) {
  const auto found = pollers_.find(offer.topic);
  if (offer.run != run_ || offer.asked_at < started_ || offer.asked_at > now || found == pollers_.end()) return;  // C1
  Poller& poller = found->second;
  poller.answered(offer);
  const auto is_of_topic = [&](const Pending& one) { return one.received.topic == offer.topic; };
  if (offer.state != uplink::OfferState::open) {
    finish_waiting(is_of_topic, Fate::refused, reason_for(offer.state, offer.topic));
  } else if (!has_room()) {
    poller.poll_at(Instant{});
  } else {
    for (const uplink::Command& command : offer.commands) {
      if (poller.follows_declaration(now, offer, command.position))
        finish_waiting(is_of_topic, Fate::expired, is_history);
      if (!poller.is_new(command.position)) continue;  // C2
      if (!take(now, offer, command, poller)) break;
      poller.took(command.position);
      intake_.spend(now, 1);
    }
  }
  tick(now);
}

// False: the command is left for the next offer.
bool Dispatcher::take(Instant now, const uplink::CommandOffer& offer, const uplink::Command& command, Poller& poller) {
  Pending pending{{offer.topic, command, settings_.site}};
  const auto decide = [&](Fate fate, std::string reason) {
    finish(pending, fate, std::move(reason));
    return true;
  };
  const auto mark = ledger_.find(pending.received);
  if (mark && mark != Ledger::Mark::publishing_latest) return true;  // its outcome is on its way to the log
  pending.in_doubt = mark || command.handed_before;
  if (command.history) return decide(Fate::expired, is_history);
  if (command.age_ms < -to_millis(uplink::command_ahead_max))
    return decide(Fate::refused, "its timestamp lies ahead of the server's clock; check the sender's clock");

  auto admitted = admit(settings_.rules, offer.topic, command.device, command.value);
  if (!admitted) return decide(Fate::refused, admitted.error().what);
  pending.publication = std::move(*admitted);
  const Rule& rule = *pending.publication.rule;
  if (pending.in_doubt && !rule.latest) return decide(Fate::unknown, "it is not published again");  // C3
  if (rule.latest && command.superseded) return decide(Fate::replaced, is_replaced);

  const Duration left = time_left_at_gateway(offer, command, rule.expires);
  pending.expires_at = expires_at(now, offer, left);
  if (is_late(now, pending.expires_at)) {
    if (left > time_left_min && poller.asks_again(now, offer, command.position)) return false;
    return decide(Fate::expired, "it reached the site too late");
  }
  if (rule.latest && !replace_older(pending)) return decide(Fate::replaced, is_replaced);
  enqueue(std::move(pending));
  return true;
}

// False: the device has a newer command at the site, which stays.
bool Dispatcher::replace_older(Pending& pending) {
  const WallMillis sent = pending.received.command.timestamp;
  const auto is_of_device = [&](const Pending& one) { return one.device() == pending.device(); };
  pending.newest_sent = sent;
  for (const Pending& one : pending_)
    if (is_of_device(one)) pending.newest_sent = std::max(pending.newest_sent, one.newest_sent);
  if (uplink::is_outdated(sent, pending.newest_sent)) return false;
  if (sent < pending.newest_sent && ledger_.is_replay(pending.received)) return false;
  const auto newest = std::find_if(pending_.rbegin(), pending_.rend(), is_of_device);
  if (newest != pending_.rend() && uplink::copy_is_replay(sent, newest->received.command.timestamp) &&
      ledger_.has_copy(pending.received))
    return false;
  finish_waiting(is_of_device, Fate::replaced, is_replaced);
  return true;
}

// The longest queue gives way, so that devices which are away cannot keep the others from their commands.
void Dispatcher::enqueue(Pending pending) {
  pending_.push_back(std::move(pending));
  std::map<Device, std::size_t> lengths;
  std::size_t longest = 0;
  auto last = pending_.end();
  for (auto place = pending_.begin(); place != pending_.end(); ++place) {
    const std::size_t length = ++lengths[place->device()];
    if (length < longest) continue;
    longest = length;
    last = place;
  }
  if (longest <= pending_of_device_max && pending_.size() <= pending_max) return;
  finish(*last, Fate::refused,
         fmt::format("too many commands wait at the site: {} for this device, and {} in all", longest - 1,
                     pending_.size() - 1));
  pending_.erase(last);
}

void Dispatcher::finish_waiting(const std::function<bool(const Pending&)>& which, Fate fate,
                                const std::string& reason) {
  for (Pending& one : pending_)
    if (one.stage == Stage::publishing && which(one)) one.withdrawn.emplace(fate, reason);
  std::erase_if(pending_, [&](const Pending& one) {
    if (one.stage == Stage::publishing || !which(one)) return false;
    finish(one, fate, reason);
    return true;
  });
}

void Dispatcher::finish(const Pending& pending, Fate fate, std::string reason) {
  if (pending.in_doubt && fate != Fate::published) {  // C5
    fate = Fate::unknown;
    reason = "it may have been published before a restart or a lost connection, and " + reason;
  }
  const auto& [topic, command, site] = pending.received;
  const bool spent = fate == Fate::published || fate == Fate::unknown;
  const fleet::CommandId id{topic, command.position.epoch, command.position.offset, command.timestamp};
  unstored_.push_back({ledger_.put(pending.received, spent ? Ledger::Mark::spent : Ledger::Mark::dropped),
                       fleet::CommandOutcome{id, fate, std::move(reason), settings_.agent, command.value},
                       site + '/' + command.device, command.correlation, command.proof});
}

void Dispatcher::durable(Instant now, std::uint64_t entries) {
  durable_ = std::max(durable_, entries);
  tick(now);
}

void Dispatcher::delivered(Instant now, std::uint64_t ticket, const Delivery& delivery) {
  const auto pending = std::ranges::find_if(
      pending_, [&](const Pending& one) { return one.stage == Stage::publishing && one.entry == ticket; });
  if (pending == pending_.end()) return;
  const bool has_successor = std::any_of(std::next(pending), pending_.end(),
                                         [&](const Pending& one) { return one.device() == pending->device(); });
  using Kind = Delivery::Kind;
  if (const auto& withdrawn = pending->withdrawn; delivery.kind == Kind::unheard && withdrawn) {
    finish(*pending, withdrawn->first, withdrawn->second);
    pending_.erase(pending);
  } else if (delivery.kind == Kind::unheard) {  // C8
    wait_for_receiver(now, *pending, delivery.reason);
  } else if (delivery.kind == Kind::cut_off && pending->publication.rule->latest && !pending->repeated &&
             !has_successor) {
    pending->in_doubt = pending->repeated = true;
    pending->stage = Stage::waiting;
  } else {
    const Fate failure = delivery.kind == Kind::refused ? Fate::refused : Fate::unknown;
    finish(*pending, delivery.kind == Kind::acknowledged ? Fate::published : failure, delivery.reason);
    pending_.erase(pending);
  }
  tick(now);
}

// All retries together take about half of the rate at most, so that they leave room for the devices that listen.
void Dispatcher::wait_for_receiver(Instant now, Pending& pending, std::string obstacle) {
  const Duration pause = backoff_pause(unheard_pause_first, pending.unheard++, unheard_pause_max);
  const std::int64_t retried = std::ranges::count_if(pending_, [](const Pending& one) { return one.unheard > 0; });
  pending.retry_at = now + std::max(pause, milliseconds(2000 * retried / settings_.per_second));
  pending.obstacle = std::move(obstacle);
  pending.stage = Stage::waiting;
}

void Dispatcher::stop(Instant now) {
  stopping_ = true;
  finish_waiting([](const Pending& one) { return !one.publication.rule->latest; }, Fate::expired,
                 "the agent was stopped before it could publish this command");
  tick(now);
}

void Dispatcher::tick(Instant now) {
  deadline_ = never;
  pending_.remove_if([&](const Pending& pending) { return ends(now, pending); });
  store_entries();
  advance(now);
  store_entries();
  send_polls(now);
}

void Dispatcher::store_entries() {
  for (; !unstored_.empty() && ports_.store(unstored_.front()); ++stored_) unstored_.pop_front();
}

bool Dispatcher::ends(Instant now, const Pending& pending) {
  if (pending.stage == Stage::publishing) {
    if (now < pending.answer_due) return false;
    finish(pending, Fate::unknown, "it was sent, but not acknowledged in time");
    return true;
  }
  if (!is_late(now, pending.expires_at)) return false;  // C4
  finish(pending, Fate::expired,
         pending.obstacle.empty() ? "its time ran out while it waited for its turn"
                                  : "its time ran out while " + pending.obstacle);
  return true;
}

// Only the oldest command of each device moves (C6).
void Dispatcher::advance(Instant now) {
  std::set<Device> devices;
  auto under_way = std::ranges::count_if(pending_, [](const Pending& one) { return one.stage != Stage::waiting; });
  for (auto place = pending_.begin(); place != pending_.end();) {
    Pending& pending = *place;
    const bool is_next = !devices.contains(pending.device());
    const bool may_begin = !stopping_ && unstored_.empty() && std::cmp_less(under_way, under_way_max);
    if (is_next && pending.stage == Stage::waiting && may_begin) {
      if (ledger_.is_replay(pending.received)) {
        finish(pending, Fate::expired, "the device has had a copy of this command, or a newer one");
        store_entries();
        place = pending_.erase(place);
        continue;
      }
      begin(now, pending);
      if (pending.stage == Stage::noting) ++under_way;
    } else if (pending.stage == Stage::noting && pending.entry <= durable_) {  // C7
      publish(now, pending);
    }
    devices.insert(pending.device());
    const Instant last_chance{pending.expires_at.value() - time_left_min.value()};
    wake_at(pending.stage == Stage::publishing ? pending.answer_due : last_chance + milliseconds(1));
    ++place;
  }
}

void Dispatcher::begin(Instant now, Pending& pending) {
  if (now < pending.retry_at) return wake_at(pending.retry_at);
  if (const Duration debt = publishes_.debt(now); debt > Duration{0}) return wake_at(now + debt);
  pending.obstacle = ports_.obstacle(pending.publication);
  if (!pending.obstacle.empty()) return;
  publishes_.spend(now, 1);
  // Its note is still on disk, and hours of retries must not wear a card out.
  if (pending.unheard > 0 && ledger_.find(pending.received)) {
    pending.stage = Stage::noting;
    return wake_at(now);
  }
  const bool latest = pending.publication.rule->latest;
  unstored_.push_back(
      {ledger_.put(pending.received, latest ? Ledger::Mark::publishing_latest : Ledger::Mark::publishing)});
  pending.entry = stored_ + unstored_.size();
  pending.stage = Stage::noting;
  store_entries();
}

void Dispatcher::publish(Instant now, Pending& pending) {
  pending.obstacle = ports_.obstacle(pending.publication);
  pending.stage = pending.obstacle.empty() ? Stage::publishing : Stage::waiting;
  if (pending.stage == Stage::waiting) return;
  pending.answer_due = now + answer_timeout;
  ports_.publish(pending.entry, pending.publication, pending.expires_at - now);
}

void Dispatcher::send_polls(Instant now) {
  if (!has_room()) return;
  const Instant allowed = now + intake_.debt(now);
  for (auto& [topic, poller] : pollers_) {
    if (std::max(poller.due(), allowed) <= now) {
      if (ports_.poll({run_, now, settings_.site, topic, poller.taken()}))
        poller.polled(now);
      else
        poller.poll_at(now + poll_retry);
    }
    wake_at(std::max(poller.due(), allowed));
  }
}

bool Dispatcher::idle() const {
  return unstored_.empty() &&
         std::ranges::all_of(pending_, [](const Pending& one) { return one.stage == Stage::waiting; });
}

std::string Dispatcher::problem() const {
  if (!unstored_.empty()) return "the agent's log has no room for outcomes, so no command is published";
  for (const auto& [topic, poller] : pollers_)
    if (std::string text = poller.problem(topic); !text.empty()) return text;
  return {};
}

std::string Dispatcher::held_up() const {
  const auto is_held = [](const Pending& one) { return !one.obstacle.empty() || one.unheard > 0; };
  const auto first = std::ranges::find_if(pending_, is_held);
  if (first == pending_.end()) return {};
  return fmt::format(
      "a command of {} for {} waits, because {}{}", first->received.topic, first->received.command.device,
      first->obstacle.empty() ? "it has reached nobody" : first->obstacle,
      std::any_of(std::next(first), pending_.end(), is_held) ? "; those for other devices wait too" : "");
}

}  // namespace edgelog::commands
