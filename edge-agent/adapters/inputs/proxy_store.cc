#include "edge-agent/adapters/inputs/proxy_store.h"

#include <algorithm>
#include <vector>

#include "common/text/numbers.h"

namespace edgelog::agent {
namespace {
constexpr std::size_t gone_clients_max = 10'000;  // whose unacknowledged events are remembered
constexpr std::size_t saved_pubacks_bytes_max = 256 << 10;
}  // namespace

ProxyStore::ProxyStore(ProxyStoreOptions options, Intake& intake, Driver& driver, Inlet& inlet)
    : options_(std::move(options)), intake_(intake), driver_(driver), inlet_(inlet), bridged_(options_.bridged_path) {}

// ---- clients

// A note's key is an entry of user and client id, followed by the packet id. Numbers are decimal.
void ProxyStore::restore(const InputRows& rows) {
  for (const NotesRow& row : rows.notes) {
    if (row.input == notes_name_) notes_.apply(row.entries);
    if (row.input == pubacks_name_ && !row.entries.empty()) restore_pubacks(row.entries);
  }
  for (const auto& [key, value] : notes_.values()) {
    std::string_view rest = key, user, client_id;
    if (!InputNotes::next_entry(rest, user, client_id)) continue;
    const auto id = text::to_number<std::uint16_t>(rest);
    const auto digest = text::to_number<std::uint64_t>(value);
    if (id && digest) restored_client(user, client_id)->in_flight.restore(*id, *digest);
  }
}

ProxyStore::ClientRef ProxyStore::restored_client(std::string_view user, std::string_view client_id) {
  const ProxyClient::Name name(user, client_id);
  if (!clients_.contains(name)) gone_.push_back(name);
  return find(name);
}

// They hold only for each client's next connection, so they leave the log with the first commit.
void ProxyStore::restore_pubacks(std::string_view entries) {
  for (std::string_view key, saved, user, client_id; InputNotes::next_entry(entries, key, saved);)
    if (InputNotes::next_entry(key, user, client_id))
      restored_client(user, client_id)->in_flight.restore_pubacks(saved);
  driver_.keep_notes({pubacks_name_, "", true});
}

void ProxyStore::save_pubacks() {
  if (!rounds_.empty() || std::exchange(pubacks_saved_in_, round_) == round_) return;
  std::vector<const ProxyClient*> latest_first;
  for (const auto& [name, client] : clients_) latest_first.push_back(client.get());
  std::ranges::sort(latest_first, std::greater<>(), &ProxyClient::last_round);
  std::string entries;
  for (const ProxyClient* client : latest_first) {
    if (entries.size() >= saved_pubacks_bytes_max) break;
    if (const std::string saved = client->in_flight.saved_pubacks(); !saved.empty())
      entries += InputNotes::entry(InputNotes::entry(client->name.first, client->name.second), saved);
  }
  if (!entries.empty()) driver_.keep_notes({pubacks_name_, std::move(entries), true});
}

// True if there were any.
bool ProxyStore::store_notes(ProxyClient& client) {
  std::string entries;
  for (const InFlight::Note& note : client.in_flight.take_notes(round_ + 1))
    entries += InputNotes::entry(InputNotes::entry(client.name.first, client.name.second) + std::to_string(note.id),
                                 note.digest ? std::to_string(*note.digest) : "");
  if (entries.empty()) return false;
  notes_.apply(entries);
  driver_.keep_notes({notes_name_, std::move(entries)});
  if (auto all = notes_.take_compacted()) driver_.keep_notes({notes_name_, std::move(*all), true});
  unsettled_ = true;
  return true;
}

void ProxyStore::forget(ProxyClient& client) {
  client.in_flight.connected(false);
  store_notes(client);
  clients_.erase(clients_.find(client.name));
}

ProxyStore::ClientRef ProxyStore::find(const ProxyClient::Name& name) {
  if (const auto known = clients_.find(name); known != clients_.end()) return known->second;
  auto client = std::make_shared<ProxyClient>();
  client->name = name;
  if (!name.second.empty()) clients_.emplace(name, client);
  return client;
}

void ProxyStore::changed(const ClientRef& client) {
  if (store_notes(*client)) {
    rounds_.emplace_back(round_ + 1, client);
    hurried_ = needs_commit_now(*client) || hurried_;
  }
  count(*client);
  shed(*client);
  if (client->queue != ProxyClient::Queue::none || client->in_flight.next() == nullptr) return;
  client->queue = ProxyClient::Queue::ready;
  ready_.push_back(client);
}

void ProxyStore::disconnected(const ClientRef& client) {
  client->connection = 0;
  client->in_flight.disconnected();
  changed(client);
  forget_if_done(*client);
  if (clients_.contains(client->name)) gone_.push_back(client->name);
  if (gone_.size() <= gone_clients_max) return;
  // What the oldest resends may become a second event.
  const auto oldest = clients_.find(gone_.front());
  if (oldest != clients_.end() && oldest->second->connection == 0 && oldest->second->in_flight.idle())
    forget(*oldest->second);
  else if (oldest != clients_.end())
    oldest->second->overdue = true;
  gone_.pop_front();
}

void ProxyStore::forget_if_done(const ProxyClient& client) {
  if (client.connection != 0 || !(client.overdue ? client.in_flight.idle() : client.in_flight.empty())) return;
  const auto known = clients_.find(client.name);
  if (known != clients_.end() && known->second.get() == &client) forget(*known->second);
}

// ---- memory

void ProxyStore::count(ProxyClient& client) {
  constexpr std::size_t client_bytes = 2048;
  const std::size_t now = client.in_flight.bytes() == 0 ? 0 : client.in_flight.bytes() + client_bytes;
  bytes_ += now;
  bytes_ -= std::exchange(client.counted_bytes, now);
}

bool ProxyStore::log_is_full(const ProxyClient& client) const {
  return client.queue == ProxyClient::Queue::blocked && !driver_.core().waits_for_commit();
}

bool ProxyStore::exceeds(const ProxyClient& client, std::size_t limit) const {
  return client.in_flight.bytes() > (bytes_ > options_.memory_bytes_max ? 0 : limit);
}

// A slow log slows the device down. A full one must not: its pings and commands are behind its events.
ProxyStore::Pressure ProxyStore::pressure(const ProxyClient& client) const {
  if (!log_is_full(client)) return exceeds(client, options_.client_bytes_max) ? Pressure::pause : Pressure::none;
  return exceeds(client, options_.stranded_bytes_max) && client.in_flight.holds_acknowledgements() ? Pressure::defer
                                                                                                   : Pressure::none;
}

// Events that nobody will resend stop waiting: each is stored if its stream has room, and named by a gap otherwise.
void ProxyStore::shed(ProxyClient& client) {
  while (log_is_full(client) && exceeds(client, options_.stranded_bytes_max)) {
    const auto event = client.in_flight.shed(client.connection == 0 && bytes_ > options_.memory_bytes_max);
    if (!event) return;
    count(client);
    driver_.set_cannot_wait(true);
    const Outcome outcome = deliver(*event);
    driver_.set_cannot_wait(false);
    std::uint64_t suppressed = 0;
    if (outcome == Outcome::dropped && complaints_.pass(driver_.now().now, suppressed))
      LOG(warning, "input {}: the log is full; dropping events of client \"{}\", which edgelog.gaps counts",
          intake_.options().input, client.name.second);
  }
}

// ---- events

Outcome ProxyStore::deliver(const InFlight::Event& event) {
  const bool snapshot = event.maybe_replayed && bridged_.has(event.topic, event.payload);
  driver_.set_proxied(event.before_alarm     ? Proxied::before_alarm
                      : event.unacknowledged ? Proxied::unacknowledged
                                             : Proxied::can_wait);
  const Outcome outcome = intake_.deliver(event.topic, event.payload, snapshot, event.whole_bytes);
  driver_.set_proxied(Proxied::no);
  if (event.bridged && outcome == Outcome::taken) bridged_.put(event.topic, event.payload);
  unsettled_ = unsettled_ || outcome != Outcome::blocked;
  return outcome;
}

std::uint64_t ProxyStore::commit_soon() {
  unsettled_ = hurried_ = true;
  return round_ + 1;
}

void ProxyStore::store() {
  bool awaited = std::exchange(hurried_, false);
  for (const ClientRef& client : std::exchange(ready_, {})) awaited = store(client) || awaited;
  if (blocked_.empty()) read_ahead_.reset();
  if (!std::exchange(unsettled_, false)) return;
  // Events that arrive during this commit share the next one.
  if (awaited) driver_.hurry();
  driver_.when_durable(inlet_, ++round_);
}

// For an event whose acknowledgement the client expects. A script that reconnects for each event has no lasting
// client id, so its host counts as a sender too.
bool ProxyStore::needs_commit_now(const ProxyClient& client) {
  if (!driver_.on_flash() || (options_.has_subscribers && client.in_flight.delays_subscribers())) return true;
  const std::string& input = intake_.options().identity;
  driver_.awaited_by(input, client.host);
  driver_.awaited_by(input, client.host + ' ' + client.name.second);
  return false;
}

// An alarm does not overtake, since an older "no smoke" would then end it. It takes the events before it along.
bool ProxyStore::finds_alarm(ProxyClient& client) {
  if (driver_.core().is_busy()) return false;
  if (!read_ahead_) read_ahead_ = std::make_unique<ReadAhead>(intake_, driver_);
  return client.in_flight.find_alarms([this](const InFlight::Event& event) {
    return read_ahead_->is_alarm(event.topic, {event.payload, event.whole_bytes});
  });
}

// True if one of the events that were taken must be committed at once.
bool ProxyStore::store(const ClientRef& client) {
  client->queue = ProxyClient::Queue::none;
  bool taken = false, awaited = false;
  driver_.hold_commits(true);  // P8
  while (const InFlight::Event* event = client->in_flight.next()) {
    const Outcome outcome = deliver(*event);
    if (outcome == Outcome::blocked && finds_alarm(*client)) continue;
    if (outcome == Outcome::blocked) {
      client->queue = ProxyClient::Queue::blocked;
      blocked_.push_back(client);
      break;
    }
    const std::string_view refusal = outcome == Outcome::dropped ? "dropped: the stream is full" : intake_.refusal();
    if (client->in_flight.taken(round_ + 1, refusal) && needs_commit_now(*client)) awaited = true;
    taken = true;
  }
  taken = store_notes(*client) || taken;
  driver_.hold_commits(false);
  count(*client);
  shed(*client);
  if (taken) rounds_.emplace_back(round_ + 1, client);
  forget_if_done(*client);
  return awaited;
}

void ProxyStore::resume() {
  for (const ClientRef& client : blocked_) client->queue = ProxyClient::Queue::ready;
  ready_.insert(ready_.begin(), blocked_.begin(), blocked_.end());
  blocked_.clear();
}

void ProxyStore::durable(std::uint64_t round, const std::function<void(std::uint64_t, Bytes)>& acknowledge) {
  for (; !rounds_.empty() && rounds_.front().first <= round; rounds_.pop_front()) {
    ProxyClient& client = *rounds_.front().second;
    client.last_round = round;
    Buffer acks;
    client.in_flight.durable(round, acks);
    if (client.connection != 0) acknowledge(client.connection, acks);
    forget_if_done(client);
  }
}

void ProxyStore::save_at_times(Instant now) {
  if (now >= save_at_ && driver_.core().all_durable() && bridged_.save()) save_at_ = now + seconds(60);
}

}  // namespace edgelog::agent
