// edgelog-sites: thousands of synthetic sites at a real Mosquitto, each with its own TLS connection and certificate.
// A site has the agent's will, subscriptions, keep-alive, pulse, sealed batches, choice of QoS and rules for retrying,
// but no log on disk, and a lighter MQTT client than Paho. It makes an event every INTERVAL seconds, and sends all that
// wait as one batch. Used by tests/bench/gateway.py.
//
//   edgelog-sites enrol FOLDER < CODES       writes FOLDER/NAME.pem with key and certificate, and ca.pem
//   edgelog-sites run FOLDER PORT SITES SECONDS INTERVAL [KILLS]
//   edgelog-sites windows FOLDER PORT SITES RATE < SECONDS     RATE events a second from each site; a divisor of 500
//
// `run` prints a line of JSON after each phase: all are connected; SECONDS have passed; all are back after the caller
// has restarted Mosquitto, for each of KILLS. The last line waits until every event is answered. Its times are those of
// CLOCK_BOOTTIME. `windows` prints one when all are connected, and one after each window, whose length is a line of its
// input. Between windows, the sites are silent.
#include <fmt/format.h>
#include <sys/resource.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <deque>
#include <fstream>
#include <iostream>

#include "common/enrol/client.h"
#include "common/enrol/pki.h"
#include "common/io/files.h"
#include "common/mqtt/io/loop_mqtt_client.h"
#include "common/uplink/names.h"
#include "common/uplink/spread.h"
#include "common/uplink/unconfirmed.h"
#include "common/window/window.h"
#include "edge-agent/agent/pulse.h"
#include "edge-agent/agent/seal.h"
#include "edge-agent/core/config.h"

namespace edgelog::bench {
namespace {

constexpr std::string_view event_topic = "events";
constexpr std::int64_t slots_per_second = 500;
constexpr Duration keep_alive = seconds(150), overdue_after = seconds(5);  // as the agent has them
constexpr Duration slot_time = milliseconds(1000 / slots_per_second), phase_timeout = seconds(600);

struct Tally {
  std::size_t connected = 0;
  std::size_t listed = 0;  // sites that are connected and know the topic
  std::size_t behind = 0;  // sites with unanswered events from before they came back
  std::uint64_t made = 0, answered = 0, sent_again = 0, refused = 0, disconnects = 0;
  std::uint64_t heartbeats = 0;
  std::uint64_t failures = 0;              // of connections and of attempts
  std::vector<std::int64_t> latencies_us;  // of each event, since it was due
};

class Site {
 public:
  Site(io::Loop& loop, const io::MqttOptions& options, std::uint32_t seed, Tally& tally)
      : name_(options.client_id),
        up_topic_(uplink::up_topic(name_, event_topic)),
        id_(uplink::make_producer_id(name_, seed)),
        window_(window::Backoff{}, seed),
        tally_(tally),
        client_(loop, with_crowd(options), handlers()) {
    client_.subscribe(uplink::ack_topic(name_), mqtt::Qos::at_most_once);
    client_.start();
  }

  const std::deque<Instant>& waiting() const { return waiting_; }
  void learn_fleet_size_from(const Site& other) { spread_ = other.spread_; }

  void make_event(Instant due) {
    waiting_.push_back(due);
    ++tally_.made;
  }

  // Once a second.
  void tend(Instant now) {
    if (!client_.connected()) return;
    if (pulse_.due(now, vitals(now))) send_heartbeat(now);
  }

  void send_what_is_due(Instant now) {
    if (!partition_) return;
    if (window_.empty() && !waiting_.empty()) {
      window_.admit();
      in_batch_ = waiting_.size();
    }
    if (now >= probe_at_) {
      probe_at_ = never;
      std::ignore = client_.publish(uplink::ack_topic(name_), as_bytes("test"));
    }
    const auto number = window_.due(now);
    if (!number || !publish_batch(now)) return;
    if (window_.sendings(*number) > 0) ++tally_.sent_again;
    window_.sent(*number, now);
  }

 private:
  agent::Vitals vitals(Instant now) const {
    return {placed_ ? "placed" : "", !waiting_.empty(), !waiting_.empty() && now - waiting_.front() > overdue_after};
  }

  void say_online() {
    std::ignore = client_.publish(uplink::state_topic(name_), as_bytes("online"), true,
                                  uplink::properties_of(agent::Config{}.pulse));
  }

  void send_heartbeat(Instant now) {
    uplink::Heartbeat beat{.software_version = "bench", .agent_time = io::wall_now(), .clock_trusted = 1};
    const EventIndex answered{first_};
    beat.streams.emplace_back().topic = uplink::gaps_topic;
    beat.streams.push_back({std::string(event_topic), answered, answered + std::ssize(waiting_), answered});
    uplink::Question question = pulse_.question(now);
    question.partitions = {PartitionIndex{-1}, PartitionIndex{placed_.value_or(-1)}};
    const auto ticket =
        client_.publish(uplink::heartbeat_topic(name_), uplink::encode(beat), false, uplink::properties_of(question));
    if (!ticket) return;
    pulse_.asked(now, *ticket, vitals(now));
    ++tally_.heartbeats;
  }

  bool publish_batch(Instant now) {
    const Buffer bytes = batch();
    if (pulse_.must_announce(now, bytes.size())) send_heartbeat(now);
    const io::UserProperties properties{{"p", std::to_string(*partition_)}};
    const bool unconfirmed = std::exchange(all_answered_, false) && bytes.size() <= uplink::unconfirmed_bytes_max;
    probe_at_ = unconfirmed ? now + uplink::unconfirmed_timeout : never;
    const auto ticket = unconfirmed ? client_.publish_unconfirmed(up_topic_, bytes, properties)
                                    : client_.publish(up_topic_, bytes, false, properties);
    if (ticket) pulse_.published(*ticket, bytes.size());
    return static_cast<bool>(ticket);
  }

  io::MqttOptions with_crowd(io::MqttOptions options) {
    options.pong_timeout = options.keep_alive = keep_alive;
    options.timeouts = std::make_shared<io::HandshakeTimeouts>();
    options.reconnect_spread = [this] { return uplink::reconnect_spread(spread_); };
    return options;
  }

  io::MqttHandlers handlers() {
    io::MqttHandlers made;
    made.connected = [this] {
      connected_ = true;
      ++tally_.connected;
      std::ignore = client_.publish(uplink::ack_topic(name_), as_bytes("test"));
      pulse_.connected();
      send_heartbeat(io::boottime_now());
      say_online();
    };
    made.disconnected = [this](const std::string&) { lost(); };
    made.published = [this](std::uint64_t ticket, int) { pulse_.taken(io::boottime_now(), ticket); };
    made.message = [this](const io::MqttMessage& message) { heard(message); };
    return made;
  }

  void heard(const io::MqttMessage& message) {
    if (uplink::SiteList own; uplink::decode(message.payload, own)) {
      if (!pulse_.answered(own)) return;
      spread_ = uplink::bounded_spread(own.spread_ms);
      listed(uplink::as_topic_list(own));
    } else if (uplink::is_call(message.payload)) {
      pulse_.called();
    } else {
      answered(message.payload);
    }
  }

  void lost() {
    ++tally_.failures;
    if (std::exchange(connected_, false)) --tally_.connected;
    all_answered_ = false;
    probe_at_ = never;
    if (!std::exchange(partition_, std::nullopt)) return;
    --tally_.listed;
    ++tally_.disconnects;
    if (std::exchange(back_at_, never) == Instant{0}) ++tally_.behind;
    window_.resend_all();
  }

  void listed(const uplink::TopicList& list) {
    if (partition_) return;
    const auto topic = std::ranges::find(list.topics, event_topic, &uplink::TopicEntry::name);
    if (topic == list.topics.end() || topic->partitions.empty()) return;
    placed_ = partition_ = uplink::partition_of(name_, static_cast<std::int32_t>(topic->partitions.size())).value();
    ++tally_.listed;
    if (back_at_ == never) back_at_ = io::boottime_now();
    note_caught_up();
    send_what_is_due(io::boottime_now());
  }

  void answered(Bytes payload) {
    uplink::Answers answers;
    if (!uplink::decode(payload, answers)) return;
    const Instant now = io::boottime_now();
    for (const uplink::BatchAnswer& answer : answers.batches) {
      if (answer.error != 0) ++tally_.refused;
      if (answer.error != 0 || window_.empty() || answer.batch.first.value() != first_) continue;
      window_.answered(window_.begin(), now);
      all_answered_ = true;
      probe_at_ = never;
      for (; in_batch_ > 0; --in_batch_, ++first_, ++tally_.answered, waiting_.pop_front())
        tally_.latencies_us.push_back((now - waiting_.front()).value() / 1000);
    }
    note_caught_up();
    send_what_is_due(now);
  }

  void note_caught_up() {
    if (back_at_ == Instant{0} || back_at_ == never || (!waiting_.empty() && waiting_.front() <= back_at_)) return;
    back_at_ = Instant{0};
    --tally_.behind;
  }

  // The same bytes each time. `n` counts the site's events.
  Buffer batch() const {
    static agent::Sealer sealer;
    agent::BatchRow row;
    row.origin = row.producer = id_;
    row.sequence = first_;
    row.first = EventIndex{first_};
    row.last = row.first + (static_cast<std::int64_t>(in_batch_) - 1);
    Buffer events;
    for (std::int64_t n = first_; n <= row.last.value(); ++n)
      agent::append_event(events, 1000, name_ + "/thermostat",
                          fmt::format(R"({{"n":{},"temperature":20.5,"setpoint":21.0,"heating":true}})", n), {});
    const agent::RunPart part{events, row.first, WallMillis{began_ms_} + seconds(first_)};
    return std::move(*sealer.seal(row, {&part, 1}, {}));
  }

  const std::string name_, up_topic_;
  const ProducerId id_;
  const std::int64_t began_ms_ = io::wall_now().value();
  window::Window window_;  // of one batch
  Tally& tally_;
  std::optional<std::int32_t> partition_;  // once this connection has brought the list of topics
  std::optional<std::int32_t> placed_;     // since the first list
  agent::Pulse pulse_{agent::Config{}.pulse};
  std::deque<Instant> waiting_;  // when each unanswered event was due
  std::size_t in_batch_ = 0;
  std::int32_t first_ = 0;
  Duration spread_{0};
  bool connected_ = false;
  bool all_answered_ = false;  // on this connection, and at least one
  Instant probe_at_ = never;
  Instant back_at_{0};  // 0: it has caught up; never: it is away
  io::LoopMqttClient client_;
};

class Sites {
 public:
  Sites(const std::string& folder, std::uint16_t port, std::size_t count, std::int64_t interval_s)
      : interval_s_(interval_s) {
    tick();
    for (std::size_t i = 0; i < count; ++i) {
      const std::string name = fmt::format("site-{:05}", i), file = fmt::format("{}/{}.pem", folder, name);
      const io::MqttOptions options{.port = port,
                                    .client_id = name,
                                    .user = name,
                                    .tls = {true, folder + "/ca.pem", file, file},
                                    .will = io::MqttWill{uplink::state_topic(name), "offline", true}};
      sites_.emplace_back(loop_, options, static_cast<std::uint32_t>(i + 1), tally_);
      // Not all at once: that comes later. Meanwhile the connected ones must answer.
      if (!run_until([&] { return tally_.connected + 20 > i && tally_.listed + 1000 > i; })) return;
    }
  }

  bool run(Duration steady, std::int64_t kills) {
    if (!run_until([this] { return tally_.listed == sites_.size(); })) return false;
    report(fmt::format(R"("connected": {})", tally_.listed));
    // In a real fleet, the next periodic heartbeat tells each site of those that came after it.
    for (Site& site : sites_) site.learn_fleet_size_from(sites_.back());
    making_ = true;
    next_slot_at_ = io::boottime_now();
    const Instant end = next_slot_at_ + steady;
    run_until([end] { return io::boottime_now() >= end; });
    report(fmt::format(R"("events_per_s": {}, "p50_ms": {:.1f}, "p99_ms": {:.1f}, "max_ms": {:.1f}, "disconnects": {})",
                       tally_.answered * 1000 / to_millis(steady), percentile_ms(50), percentile_ms(99),
                       percentile_ms(100), tally_.disconnects));
    for (; kills > 0; --kills)
      if (!come_back(kills == 1)) return false;
    return true;
  }

  bool run_windows(std::int64_t rate) {
    period_slots_ = slots_per_second / rate;
    if (!run_until([this] { return tally_.listed == sites_.size(); })) return false;
    report(fmt::format(R"("connected": {})", tally_.listed));
    for (std::int64_t length_s = 0; std::cin >> length_s;) {
      tally_.latencies_us.clear();
      next_slot_at_ = io::boottime_now();
      making_ = true;
      run_until([this, end = slots_ + length_s * slots_per_second] { return slots_ >= end; });
      making_ = false;
      if (!run_until([this] { return tally_.answered == tally_.made; })) return false;
      report(fmt::format(R"("events": {}, "p50_ms": {:.1f}, "p99_ms": {:.1f}, "disconnects": {})",
                         tally_.latencies_us.size(), percentile_ms(50), percentile_ms(99), tally_.disconnects));
    }
    return true;
  }

 private:
  bool come_back(bool last) {
    const std::uint64_t before = tally_.disconnects, failures_before = tally_.failures;
    const auto now_ms = [] { return to_millis(io::boottime_now() - Instant{}); };
    if (!run_until([&] { return tally_.disconnects >= before + sites_.size() && tally_.listed == sites_.size(); }))
      return false;
    const std::int64_t back_ms = now_ms();
    if (!run_until([this] { return tally_.behind == 0; })) return false;
    const std::int64_t caught_up_ms = now_ms();
    making_ = !last;
    if (last && !run_until([this] { return tally_.answered == tally_.made; })) return false;
    const std::uint64_t disconnects = tally_.disconnects - before;
    report(
        fmt::format(R"("back_at_ms": {}, "caught_up_at_ms": {}, "disconnects": {}, "failed_attempts": {}, "made": {})",
                    back_ms, caught_up_ms, disconnects, tally_.failures - failures_before - disconnects, tally_.made));
    return true;
  }

  template <class Done>
  bool run_until(Done done) {
    const Instant limit = io::boottime_now() + phase_timeout;
    while (!done() && !failed_) {
      loop_.run_one();
      failed_ = next_slot_at_ > limit;
    }
    if (failed_)
      fmt::print(stderr, "edgelog-sites: gave up with {} sites connected, {} behind\n", tally_.listed, tally_.behind);
    return !failed_;
  }

  // An event is due at its slot's time, also if this program is late: its own delay counts as latency.
  void tick() {
    const Instant now = io::boottime_now();
    for (; next_slot_at_ <= now; next_slot_at_ = next_slot_at_ + slot_time, ++slots_) {
      const std::int64_t second = slots_ / slots_per_second;
      if (slots_ % (10 * slots_per_second) == 0 && tally_.listed < sites_.size())
        fmt::print(stderr, "  {} sites are connected\n", tally_.listed);
      for (std::int64_t i = slots_ % period_slots_; i < std::ssize(sites_); i += period_slots_) {
        Site& site = sites_[static_cast<std::size_t>(i)];
        if (making_ && (second + i + i / slots_per_second) % interval_s_ == 0) site.make_event(next_slot_at_);
        site.send_what_is_due(now);
        site.tend(now);
      }
    }
    ticker_.wake_at(next_slot_at_);
  }

  // Events that still wait count with their age so far.
  double percentile_ms(std::size_t percent) const {
    std::vector<std::int64_t> values = tally_.latencies_us;
    for (const Site& site : sites_)
      for (const Instant due : site.waiting()) values.push_back((io::boottime_now() - due).value() / 1000);
    if (values.empty()) return 0;
    const auto at = values.begin() + static_cast<std::ptrdiff_t>((values.size() - 1) * percent / 100);
    std::nth_element(values.begin(), at, values.end());
    return static_cast<double>(*at) / 1000;
  }

  void report(const std::string& figures) {
    fmt::print("{{{}, \"sent_again\": {}, \"refused\": {}, \"heartbeats\": {}}}\n", figures,
               std::exchange(tally_.sent_again, 0), std::exchange(tally_.refused, 0),
               std::exchange(tally_.heartbeats, 0));
    std::fflush(stdout);
  }

  const std::int64_t interval_s_;  // between two events of a site
  io::Loop loop_;
  Tally tally_;
  std::deque<Site> sites_;
  io::Alarm ticker_{loop_, [this] { tick(); }};
  Instant next_slot_at_ = io::boottime_now();
  std::int64_t slots_ = 0;
  std::int64_t period_slots_ = slots_per_second;  // between two turns of a site
  bool making_ = false, failed_ = false;
};

Status enrol_all(const std::string& folder) {
  for (std::string code; std::getline(std::cin, code);) {
    const auto invitation = TAKE(enrol::Invitation::from_code(code, enrol::Guest::site));
    const enrol::Key key = enrol::Key::generate();
    const auto answer =
        TAKE(enrol::call(invitation.service, "/v1/enrol", {{"secret", invitation.secret}, {"key", key.public_pem()}}));
    const std::string name = enrol::Certificate::from_pem(answer.text("certificate")).value().name();
    std::ofstream(fmt::format("{}/{}.pem", folder, name)) << answer.text("certificate") << key.private_pem();
    if (!io::file_exists(folder + "/ca.pem")) TRY(io::replace_file(folder + "/ca.pem", answer.text("ca")));
  }
  return Ok{};
}

}  // namespace
}  // namespace edgelog::bench

int main(int argc, char** argv) {
  using namespace edgelog;
  if (argc == 3 && std::string_view(argv[1]) == "enrol") {
    const Status status = bench::enrol_all(argv[2]);
    if (!status) fmt::print(stderr, "edgelog-sites: {}\n", status.error().what);
    return status ? 0 : 1;
  }
  const bool windows = argc == 6 && std::string_view(argv[1]) == "windows";
  if (argc != 7 && argc != 8 && !windows)
    return std::fputs("edgelog-sites enrol|run|windows ...: see the head of tests/bench/sites.cc\n", stderr), 2;
  rlimit files{};
  ::getrlimit(RLIMIT_NOFILE, &files);
  files.rlim_cur = std::min<rlim_t>(files.rlim_max, 1 << 20);
  ::setrlimit(RLIMIT_NOFILE, &files);
  const auto number = [argv](int i) { return std::strtol(argv[i], nullptr, 10); };
  bench::Sites sites(argv[2], static_cast<std::uint16_t>(number(3)), static_cast<std::size_t>(number(4)),
                     windows ? 1 : std::max(number(6), 1L));
  if (windows) std::_Exit(sites.run_windows(std::clamp(number(5), 1L, bench::slots_per_second)) ? 0 : 1);
  std::_Exit(sites.run(seconds(number(5)), argc == 8 ? number(7) : 1) ? 0 : 1);  // without ten thousand goodbyes
}
