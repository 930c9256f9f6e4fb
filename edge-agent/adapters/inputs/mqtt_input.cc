#include "edge-agent/adapters/inputs/mqtt_input.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "common/base/hash.h"
#include "common/base/log.h"
#include "edge-agent/agent/input_coverage.h"
#include "edge-agent/mapping/topic_filters.h"

namespace edgelog::agent {
namespace {

constexpr std::string_view drops_topic = "$SYS/broker/publish/messages/dropped";  // mosquitto(8), "Broker Status"
constexpr std::string_view test_level = "edgelog-test";  // a level of the topics of test messages
// What is on its way takes no place in the server's queue, which in Mosquitto drops all beyond 1,000 by default. So a
// burst during a slow commit survives up to this size.
constexpr std::uint16_t unacknowledged_max = StoredPackets::window;
constexpr Duration test_timeout = seconds(10), test_pause = seconds(60);
// A connection that ends this soon after a refused publish was ended because of it.
constexpr Duration refusal_disconnects_within = seconds(5);
constexpr Duration first_confirmation_pause = seconds(600), confirmation_pause_max = seconds(86'400);
constexpr int tests_cut_off_max = 2;
constexpr Duration snapshots_pause = seconds(1);  // MQTT does not mark the last one

// A topic that the filter matches, and that no device has; empty where the filter has no wildcard.
std::string test_topic(std::string_view filter) {
  std::string topic(filter);
  if (topic.starts_with('$') || topic.find_first_of("+#") == std::string::npos) return {};
  for (std::size_t at = 0; (at = topic.find_first_of("+#", at)) != std::string::npos;) topic.replace(at, 1, test_level);
  return topic;
}

// Of this agent or another one: the payload is a client id, AGENT-INPUT. A device may have the same name.
bool is_test(std::string_view topic, std::string_view payload) {
  if (topic.find(test_level) == std::string_view::npos) return false;
  const bool whole_level = fmt::format("/{}/", topic).find(fmt::format("/{}/", test_level)) != std::string::npos;
  const std::size_t dash = payload.rfind('-', payload.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789._-"));
  return whole_level && dash != std::string_view::npos && dash > 0;
}

}  // namespace

MqttInput::MqttInput(io::Loop& loop, MqttInputOptions options, SessionNotes& notes, Intake& intake, Driver& driver)
    : options_(std::move(options)),
      filters_(options_.filters.empty() ? intake.mapping().filters() : options_.filters),
      name_(intake.options().input),
      identity_(intake.options().identity),
      address_(fmt::format("{}:{}", options_.server.host, options_.server.port)),
      notes_(notes),
      intake_(intake),
      driver_(driver),
      link_(loop, options_.server, session_options(), handlers()),
      test_timeout_(loop, [this] { evaluate_test(); }),
      test_again_(loop, [this] { send_test_messages(); }),
      snapshots_end_(loop, [this] { snapshots_ended(); }) {
  std::vector<std::string> old_and_new = filters_;
  if (const SessionNote* before = notes_.find(identity_); before != nullptr && before->filters != filters_) {
    old_and_new.insert(old_and_new.end(), before->filters.begin(), before->filters.end());
    // The note may list filters that the server no longer has, so each one may be new there.
    for (const std::string& filter : filters_) copies_.adding(filter);
  }
  copies_.subscribed_together(old_and_new);
  if (const SessionNote* before = notes_.find(identity_))
    for (const std::string& former : before->filters)
      for (const std::string& filter : filters_)
        if (!listed(filters_, former) && !listed(before->filters, filter)) copies_.replacing(former, filter);
  if (const SessionNote* before = notes_.find(identity_);
      before != nullptr && before->others_drop && before->dropped > 0U)
    queue_.assume_others_drop(received_at_);
  driver_.add_input(identity_, *this);
}

MqttInput::~MqttInput() { driver_.remove_input(identity_); }

void MqttInput::restore(const InputRows& rows) {
  InputNotes input_coverage;
  for (const NotesRow& row : rows.notes) {
    if (row.input == coverage_notes) input_coverage.apply(row.entries);
    if (row.input == packets_name_) packets_.restore(row.entries);
    if (row.input == place_name_) place_ = row.entries;
  }
  InputNotes place;
  place.apply(place_);
  copies_.restore(place.find("copies"));
  doubles_ = Doubles::decoded(place.find("doubles"));
  if (notes_.find(identity_) != nullptr) restore_absence(place, last_known_alive(input_coverage.find("record")));
}

std::vector<std::string> MqttInput::notes() const {
  std::vector<std::string> all;
  if (server_queues_qos0_)
    all.push_back(fmt::format(
        "in the settings of Mosquitto at {}, replace `queue_qos0_messages true` by "
        "`upgrade_outgoing_qos true`; the old line lets queues grow without limit, and can hold back alarms",
        address_));
  if (!copies_.doubted_filters().empty())
    all.push_back(
        fmt::format("messages may be stored twice: equal ones in a row fit the filters {}, and {} has no subscription "
                    "identifiers; set `filters` that do not overlap",
                    copies_.doubted_filters(), address_));
  if (doubles_.count > 0) all.push_back(doubles_note());
  return all;
}

io::SessionLinkHandlers MqttInput::handlers() {
  io::SessionLinkHandlers out;
  out.session.message = [this](const mqtt::Publish& packet, std::size_t bytes) { return message(packet, bytes); };
  out.session.subscribed = [this](bool kept) { subscribed(kept); };
  out.session.refused = [this](const mqtt::Refusals& news) {
    refused_ = news.filters.empty() ? "" : "subscriptions: " + news.sentence;
    evaluate_test();
  };
  out.session.published = [this](std::uint64_t ticket, std::uint8_t reason) { published(ticket, reason); };
  out.session.granted = [this](const std::string& filter) {
    copies_.granted(filter);
    if (!intake_.mapping().snapshots) snapshots_.granted(filter);
  };
  out.disconnected = [this](const std::string& why) { ended(why); };
  out.received = [this] { received(); };
  return out;
}

mqtt::SessionOptions::Filter MqttInput::filter_for(const std::string& text) const {
  return {.text = text, .retained = true, .identified = true, .follows_retained = !intake_.mapping().snapshots};
}

// Those that the input's own filters lack. They are optional, since an older access list does not allow them.
std::vector<mqtt::SessionOptions::Filter> MqttInput::discovery_filters() const {
  std::vector<mqtt::SessionOptions::Filter> wanted;
  const std::string& status = intake_.mapping().hub.topic;
  if (!status.empty() && !subscribes_to(status)) wanted.push_back({status, mqtt::Qos::at_most_once, true, true});
  if (!intake_.mapping().device_classes) return wanted;
  for (const std::string& text : DeviceClasses::filters())
    if (std::ranges::none_of(filters_, [&](const std::string& own) { return filters_meet(own, test_topic(text)); }))
      wanted.push_back({text, mqtt::Qos::at_most_once, true, true});
  return wanted;
}

mqtt::SessionOptions MqttInput::session_options() const {
  mqtt::SessionOptions out;
  out.expiry = options_.session_expiry;
  out.receive_maximum = unacknowledged_max;
  out.payload_bytes_max = intake_.options().message_bytes_max;
  if (!intake_.mapping().models.list_topic.empty()) out.payload_bytes_max += list_growth_bytes_max;
  out.filters = discovery_filters();
  for (const std::string& filter : filters_) out.filters.push_back(filter_for(filter));
  out.filters.push_back({std::string(drops_topic), mqtt::Qos::at_most_once, true, true});
  if (const SessionNote* before = notes_.find(identity_); before != nullptr && before->server == address_)
    for (const std::string& filter : before->filters)
      if (std::find(filters_.begin(), filters_.end(), filter) == filters_.end()) out.former_filters.push_back(filter);
  return out;
}

// The server's session may have all that the notes name, also those that the input no longer follows.
void MqttInput::start() {
  announced_ = intake_.entities().announced().topics();
  std::erase_if(announced_, [this](const std::string& topic) { return listed(filters_, topic); });
  for (const std::string& topic : announced_) {
    note_overlaps(topic, announced_);
    session_.subscribe(filter_for(topic));
  }
  announced_version_ = 0;
  follow_announced();
  link_.start();
}

void MqttInput::note_overlaps(const std::string& topic, const AnnouncedEntities::Topics& others) {
  const bool is_filter = topic.find('+') != std::string::npos;
  for (const std::string& other : is_filter ? others : announced_filters_) copies_.subscribed_together({topic, other});
  if (!is_filter) return;
  announced_filters_.insert(topic);
  for (const std::string& own : filters_) copies_.subscribed_together({topic, own});
}

// Each by its own name, so that the agent gets no picture or command that lies beside it.
void MqttInput::follow_announced() {
  const AnnouncedEntities& entities = intake_.entities().announced();
  if (std::exchange(announced_version_, entities.version()) == entities.version()) return;
  AnnouncedEntities::Topics wanted;
  if (intake_.mapping().entities.used() && !filters_.empty()) wanted = entities.topics();
  std::erase_if(wanted, [&](const std::string& topic) {
    return !entities.follows(topic) ||
           std::ranges::any_of(filters_, [&](const std::string& own) { return filter_covers(own, topic); });
  });
  if (wanted == announced_) return;
  for (const std::string& topic : wanted)
    if (announced_.erase(topic) == 0) {
      note_overlaps(topic, wanted);
      session_.subscribe(filter_for(topic));
    }
  for (const std::string& topic : std::exchange(announced_, std::move(wanted)))
    if (!listed(filters_, topic)) session_.unsubscribe(topic);
  await_snapshots();
}

void MqttInput::stop() {
  stop_holding();
  // Only with the second SUBSCRIBE is the answer known to come behind the snapshots.
  if (session_.tells_retained()) snapshots_ended();
  stopping_ = true;
  if (const auto time = driver_.core().true_time(driver_.now()); time && !is_behind()) read_until_ = *time;
  review_absence(io::boottime_now());
}

void MqttInput::tend() {
  const SessionNote* const known = notes_.find(identity_);
  if (known != nullptr && known->others_drop != queue_.others_drop(io::boottime_now())) {
    SessionNote note = *known;
    note.others_drop = !note.others_drop;
    notes_.put(identity_, std::move(note));
  }
  follow_announced();
  if (session_.ready() && !session_.blocked()) queue_age_.review(io::boottime_now(), session_.unacknowledged());
  review_resends(io::boottime_now());
  review_absence(io::boottime_now());
  if (stopping_ && all_acknowledged()) link_.leave();
}

void MqttInput::subscribe_to(const std::vector<std::string>& filters) {
  std::vector<std::string> wanted;
  for (const std::string& filter : filters)
    if (!listed(wanted, filter)) wanted.push_back(filter);
  if (wanted == filters_) return subscribe_to_discovery();
  // The note comes first, so that a start after a crash takes back whatever the server may have got.
  if (const SessionNote* known = notes_.find(identity_)) {
    SessionNote note = *known;
    std::ranges::copy_if(wanted, std::back_inserter(note.filters),
                         [&](const std::string& filter) { return !listed(known->filters, filter); });
    notes_.put(identity_, std::move(note));
  }
  for (const std::string& filter : wanted) {
    if (listed(filters_, filter)) continue;
    filters_.push_back(filter);
    copies_.adding(filter);
    session_.subscribe(filter_for(filter));
  }
  copies_.subscribed_together(filters_);
  for (const std::string& filter : filters_)
    if (!listed(wanted, filter)) session_.unsubscribe(filter);
  filters_ = std::move(wanted);
  subscribe_to_discovery();
  await_snapshots();
  if (session_.ready()) send_test_messages();
}

bool MqttInput::subscribes_to(std::string_view topic) const {
  return std::ranges::any_of(filters_, [&](const std::string& filter) { return filters_meet(filter, topic); });
}

void MqttInput::subscribe_to_discovery() {
  if (filters_.empty()) return;
  for (const mqtt::SessionOptions::Filter& filter : discovery_filters()) session_.subscribe(filter);
}

// This comes before the first message of the connection, which may arrive together with the CONNACK.
void MqttInput::forget_lost_session() {
  const bool is_untouched = !has_session_ && session_.last_message() == asked_;
  if (is_untouched && session_.accepted() && !session_.kept()) packets_.forget();
}

void MqttInput::commit_taken() {
  count_doubles();
  if (auto change = packets_.take_change())
    driver_.keep_notes({packets_name_, std::move(change->entries), change->replaces});
  note_place();
  driver_.hold_commits(false);
  if (!session_.subscribing()) snapshots_.clear();
  follow_announced();
  driver_.settle();
}

void MqttInput::received() {
  forget_lost_session();
  commit_taken();
  const Instant now = io::boottime_now(), before = std::exchange(received_at_, now);
  if (session_.accepted() && !std::exchange(has_session_, true)) {
    queue_.waited(away_since_, now);
    queue_age_.waited(away_since_.value_or(before), now);
  }
  waits_for_commit_ = driver_.core().is_busy();
  if (session_.blocked()) queue_.waited(before, now);
  queue_.received(now, std::exchange(arrived_, 0));
  ask_when_durable();
}

void MqttInput::ask_when_durable() {
  const std::uint64_t taken = held_.messages.empty() ? session_.last_message() : held_.after;
  if (taken == asked_) return;
  asked_ = taken;
  if (window_.is_full(session_.unacknowledged())) driver_.hurry();
  driver_.when_durable(*this, asked_);
}

// What cannot be taken now stays in the connection, and behind that at the server.
bool MqttInput::deal_with(const mqtt::Publish& packet, std::size_t payload_bytes) {
  // Test messages are all equal, and a second one does no harm.
  const bool is_copy = copies_.is_copy(packet) && !is_test(packet.topic, as_text(packet.payload));
  if (stopping_ && !is_copy) return false;
  if (!has_session_) queue_age_.waited(away_since_.value_or(received_at_), io::boottime_now());
  // An old snapshot was not published just now, so it has no copies. The intake still notes that the server retains it.
  const bool is_old =
      is_snapshot(packet) && intake_.is_old_snapshot(packet.topic, packet.payload, subscriptions_digest());
  const bool is_noted = may_come_again(packet);
  const StoredPackets::Packet mark = is_noted ? mark_of(packet) : StoredPackets::Packet{};
  if (is_noted) driver_.hold_commits(true);  // until commit_taken() has put the packet ids beside the events
  const bool is_repeat = is_noted && packets_.has(mark);
  if (is_repeat || !is_copy) was_stored_ = is_repeat;
  if (!is_repeat && !(is_old ? take_old_snapshot(packet, payload_bytes) : is_copy || take(packet, payload_bytes)))
    return false;
  if (is_noted) packets_.passed(mark, was_stored_);
  if (is_copy || !is_old) copies_.passed(packet);
  if (!is_copy && !is_old && packet.qos != mqtt::Qos::at_most_once) last_acknowledged_was_stored_ = was_stored_;
  queue_age_.received();
  if (is_snapshot(packet))
    snapshots_.passed(packet);
  else
    ++arrived_;
  if (!session_.ready() && packet.qos == mqtt::Qos::at_most_once && !is_snapshot(packet)) ++queued_at_qos0_;
  if (!is_snapshot(packet)) restart_.received();
  return true;
}

bool MqttInput::is_snapshot(const mqtt::Publish& packet) const {
  return session_.is_snapshot(packet) && !snapshots_.is_new(packet);
}

// Each filter that fits its topic brings it.
bool MqttInput::take_old_snapshot(const mqtt::Publish& packet, std::size_t payload_bytes) {
  return stored_snapshots_.contains(mqtt::digest_of(packet.topic, packet.payload)) || take(packet, payload_bytes);
}

bool MqttInput::take(const mqtt::Publish& packet, std::size_t payload_bytes) {
  if (packet.topic == drops_topic) return server_dropped(as_text(packet.payload), packet.retain), true;
  if (take_uptime(packet)) return true;
  if (is_test(packet.topic, as_text(packet.payload))) return test_message_came(packet.topic, packet.payload), true;
  if (is_unwanted_discovery(packet.topic)) return true;
  const Arrival arrival = arrival_of(packet);
  if (arrival == Arrival::snapshot) await_snapshots();
  const std::uint64_t subscriptions = arrival == Arrival::snapshot ? subscriptions_digest() : 0;
  if (intake_.deliver_subscribed(packet.topic, {packet.payload, payload_bytes}, arrival, subscriptions,
                                 queue_age_.is_old(), earliest_time(arrival)) == Outcome::blocked)
    return false;
  // What makes no event gets no digest, which would give a PIN away.
  was_stored_ = intake_.tally().stored + intake_.tally().dropped > 0;
  if (was_stored_ && arrival != Arrival::snapshot) note_qos(packet.qos);
  if (was_stored_ && arrival == Arrival::snapshot && intake_.mapping().snapshots &&
      stored_snapshots_.size() < retained_topics_max)
    stored_snapshots_.insert(mqtt::digest_of(packet.topic, packet.payload));
  window_.received(io::boottime_now(), session_.unacknowledged());
  return true;
}

Arrival MqttInput::arrival_of(const mqtt::Publish& packet) const {
  if (is_snapshot(packet)) return Arrival::snapshot;
  if (packet.retain) return Arrival::retained;
  return session_.tells_retained() ? Arrival::passing : Arrival::maybe_retained;
}

// The server's session may still have the subscriptions of an earlier mapping.
bool MqttInput::is_unwanted_discovery(std::string_view topic) const {
  const Mapping& mapping = intake_.mapping();
  const bool is_of_hub = mapping.entities.used() || intake_.entities().announced().names(topic) ||
                         topic == "homeassistant/status" || topic.ends_with("/bridge/state");
  if (Captures captures; is_of_hub && !subscribes_to(topic))
    return topic != mapping.hub.topic && !intake_.entities().concerns(mapping, topic) &&
           mapping.match(topic, captures, true) == nullptr;
  return !mapping.device_classes && DeviceClasses::is_discovery(topic) && topic.starts_with("homeassistant/") &&
         std::ranges::none_of(filters_, [&](const std::string& filter) { return filters_meet(filter, topic); });
}

std::uint64_t MqttInput::subscriptions_digest() const {
  std::uint64_t digest = fnv1a(options_.server.user, fnv1a(address_));
  for (const std::string& filter : filters_) digest = fnv1a(filter, digest);
  for (const TopicRule& rule : intake_.mapping().topics)
    digest = fnv1a(rule.pattern.text(), digest + (rule.ignore ? 1 : 0));
  return digest;
}

void MqttInput::await_snapshots() { snapshots_end_.wake_at(io::boottime_now() + snapshots_pause); }

// A filter that is refused, or whose messages are withheld, may still bring old ones.
void MqttInput::snapshots_ended() {
  if (stopping_ || !session_.ready()) return;
  if (session_.blocked() || session_.subscribing()) return await_snapshots();
  awaits_snapshots_ = false;
  if (!refused_.empty() || !tests_.empty()) return await_snapshots();
  intake_.snapshots_ended(subscriptions_digest());
}

void MqttInput::durable(std::uint64_t message) {
  const std::size_t before = session_.unacknowledged();
  session_.acknowledge_through(message);
  if (before > 0 && session_.unacknowledged() == 0) window_.acknowledged_all(io::boottime_now(), before);
}

void MqttInput::resume() {
  if (!session_.blocked() || stopping_) return;
  // A slow commit holds up a busy input all the time, but only for moments.
  if (!waits_for_commit_) queue_age_.waited(received_at_, io::boottime_now());
  link_.resume();
}

// Each message with QoS 0 that Mosquitto has queued takes a place in the connection's window for good. Once none is
// left, it sends nothing with QoS 1 (db__message_dequeue_first in its src/database.c).
bool MqttInput::renews_window() {
  constexpr std::uint32_t surely_queued = 1000;
  server_queues_qos0_ = server_queues_qos0_ || queued_at_qos0_ >= surely_queued;
  if (queued_at_qos0_ < unacknowledged_max / 2) return false;
  LOG(warning, "input {}: connecting again after {} queued messages with QoS 0; {}", name_, queued_at_qos0_,
      notes().front());
  link_.connect_again();
  return true;
}

void MqttInput::subscribed(bool kept) {
  const SessionNote* before = notes_.find(identity_);
  const bool known = before != nullptr && before->server == address_;
  is_first_session_ = !known;
  restart_.subscribed(io::boottime_now(), known && kept);
  if (outage_) outage_ = Outage{outage_->from, io::boottime_now(), outage_->lost_session || (known && !kept)};
  if (known && !kept && options_.session_expiry.value() > 0) {
    sessions_lost_.add();
    LOG(warning,
        "input {}: {} did not keep the session: what devices published while the agent was away is lost. Let the "
        "server "
        "keep sessions (Mosquitto: persistence true), and session_expiry be longer than the agent is away",
        name_, address_);
  }
  notes_.put(identity_,
             {address_, filters_, known ? before->dropped : server_total_, "", queue_.others_drop(io::boottime_now())});
  LOG(info, "input {}: connected to {}{}", name_, address_,
      session_.version() == mqtt::Version::v5 ? "" : ", which speaks MQTT 3.1.1 only");
  if (renews_window()) return;
  queue_age_.review(io::boottime_now(), session_.unacknowledged());
  await_snapshots();
  send_test_messages();
}

// The figure is of all clients since the server started. What came between two readings may be ours.
void MqttInput::server_dropped(std::string_view total, bool retained) {
  std::uint64_t now = 0;
  if (std::from_chars(total.data(), total.data() + total.size(), now).ec != std::errc{}) return;
  server_total_ = now;
  restart_.observe_drop_count();
  const SessionNote* known = notes_.find(identity_);
  if (known == nullptr || known->server != address_) return;
  SessionNote note = *known;
  // Up to 2.0.15, Mosquitto forgets a figure that has not changed for a minute, so no figure means 0.
  const std::uint64_t before = std::exchange(note.dropped, now).value_or(retained && is_first_session_ ? now : 0);
  notes_.put(identity_, std::move(note));
  const std::uint64_t more = now < before ? now : now - before;
  if (more == 0) return;
  dropped_.add(more);
  restart_.doubt();
  queue_.dropped(io::boottime_now(), more);
  LOG(warning,
      "input {}: {} dropped {} messages since its queue for some client was full. If it was this agent's, they are "
      "lost: "
      "raise max_queued_messages there",
      name_, address_, more);
}

// An access list may let a client subscribe and withhold the messages. Nothing but a message shows that.
void MqttInput::send_test_messages() {
  tested_at_ = io::boottime_now();
  tests_.clear();
  // A server of MQTT 3.1.1 hides a refusal, or disconnects. Some servers of MQTT 5 disconnect too.
  if (session_.version() != mqtt::Version::v5 || tests_cut_off_ >= tests_cut_off_max || refusals_disconnect_) {
    LOG(info, "input {}: cannot check whether {} delivers what is subscribed to", name_, address_);
    return evaluate_test();
  }
  for (const std::string& filter : filters_) {
    std::string topic = test_topic(filter);
    if (topic.empty() || unwritable_.contains(topic)) continue;
    if (const auto ticket = session_.publish(topic, as_bytes(options_.server.client_id)))
      tests_.emplace(std::move(topic), *ticket);
  }
  test_ends_ = io::boottime_now() + test_timeout;
  test_timeout_.wake_at(test_ends_);
  evaluate_test();
}

void MqttInput::test_message_came(std::string_view topic, Bytes payload) {
  const auto test = tests_.find(topic);
  if (test == tests_.end() || as_text(payload) != options_.server.client_id) return;  // another agent's
  tests_cut_off_ = 0;
  queue_age_.emptied();  // It has passed through the queue.
  tests_.erase(test);
  evaluate_test();
}

// Who may not write there cannot find out.
void MqttInput::published(std::uint64_t ticket, std::uint8_t reason) {
  const bool refused = reason >= mqtt::reason_failed;
  if (refused) refused_at_ = io::boottime_now();
  const auto test = std::find_if(tests_.begin(), tests_.end(), [&](const auto& one) { return one.second == ticket; });
  if (test == tests_.end()) {
    if (!refused && refused_confirmation_.empty()) return;
    refused_confirmation_ =
        refused ? fmt::format("{} refuses the confirmations for devices ({})", address_, mqtt::refusal_text(reason))
                : "";
    return evaluate_test();
  }
  if (!refused) return;
  LOG(info, "input {}: cannot check whether {} delivers what is subscribed to: it lets nobody write to {}", name_,
      address_, test->first);
  unwritable_.insert(test->first);
  tests_.erase(test);
  evaluate_test();
}

void MqttInput::evaluate_test() {
  if (!session_.ready()) return;
  const bool late = io::boottime_now() >= test_ends_;
  if (!tests_.empty() && !late) return;
  if (!tests_.empty() && (session_.blocked() || queue_age_.has_queue()))  // They wait behind other messages.
    return test_timeout_.wake_at(test_ends_ = io::boottime_now() + test_timeout);
  deaf_since_ = tests_.empty() && refused_.empty()
                    ? std::nullopt
                    : std::optional(deaf_since_.value_or(tests_.empty() ? io::boottime_now() : tested_at_));
  test_ends_ = never;
  if (tests_.empty()) return say(refused_.empty() ? refused_confirmation_ : refused_);
  test_again_.wake_at(io::boottime_now() + test_pause);
  say(
      fmt::format("{} takes the subscriptions, but delivers nothing from {}: let user \"{}\" read it in the server's "
                  "access list",
                  address_, tests_.begin()->first, options_.server.user));
}

// Some servers, such as HiveMQ, end the connection after a refused publish. Messages with QoS 0 are lost until the next
// one, so the agent then stops testing, and tries confirmations less and less often.
void MqttInput::ended(const std::string& why) {
  const Instant now = io::boottime_now(), refused_at = std::exchange(refused_at_, never);
  if (refused_at != never && now - refused_at < refusal_disconnects_within) {
    refusals_disconnect_ = true;
    if (!refused_confirmation_.empty() && now >= confirm_from_) {
      confirmation_pause_ =
          std::clamp(Duration{2 * confirmation_pause_.value()}, first_confirmation_pause, confirmation_pause_max);
      confirm_from_ = now + confirmation_pause_;
    }
  }
  stop_holding();
  packets_.disconnected();
  warned_of_resends_ = false;
  restart_.doubt();
  deaf_since_.reset();
  awaits_snapshots_ = true;
  // After any other end, the server may have got new settings.
  server_queues_qos0_ = std::exchange(queued_at_qos0_, 0) >= unacknowledged_max / 2;
  snapshots_.clear();
  stored_snapshots_.clear();
  // A connection that dies in silence was last known to work when something came.
  if (std::exchange(has_session_, false)) away_since_ = received_at_;
  if (!outage_) outage_ = Outage{received_at_};
  outage_->until = never;
  if (!tests_.empty() && test_ends_ != never) ++tests_cut_off_;
  tests_.clear();
  refused_.clear();
  if (now >= confirm_from_) refused_confirmation_.clear();
  test_again_.wake_at(never);
  say(why);
}

std::optional<MqttInput::Outage> MqttInput::take_outage() {
  return outage_ && outage_->until == never ? outage_ : std::exchange(outage_, std::nullopt);
}

void MqttInput::say(const std::string& problem) {
  if (problem != problem_ && !problem.empty()) LOG(warning, "input {}: {}", name_, problem);
  problem_ = problem;
}

// A confirmation that finds no way is given again when the device repeats itself.
void MqttInput::confirm(std::string_view device, std::string_view incarnation, std::int64_t through) {
  const std::string topic(intake_.confirm_topic(device));
  if (topic.empty() || io::boottime_now() < confirm_from_) return;
  auto published = session_.publish(topic, as_bytes(confirmation(incarnation, through)));
  if (!published) LOG(debug, "input {}: no confirmation to {}: {}", name_, device, published.error().what);
}

}  // namespace edgelog::agent
