#pragma once
// What the tests of the proxy share: one loop with MQTT peers over loopback, and a log that is durable when the test
// says so.
#include <gtest/gtest.h>

#include <deque>
#include <string>
#include <utility>
#include <vector>

#include "common/net/byte_link.h"
#include "edge-agent/adapters/agent_config.h"
#include "edge-agent/adapters/inputs/mqtt_proxy.h"
#include "edge-agent/adapters/json_parser.h"

namespace edgelog::agent::proxy_bench {

struct SlowLog : EventLog {
  void commit(CommitWork work, std::function<void(CommitDone)> done) override {
    waiting.emplace_back(std::move(work), std::move(done));
  }
  void read_batch(StreamId, EventIndex, std::function<void(Result<Buffer>)>) override {}
  LogUsage usage() const override { return {0, 1 << 30, false}; }
  bool finish() {
    if (waiting.empty()) return false;
    auto [work, done] = std::move(waiting.front());
    waiting.pop_front();
    CommitDone result;
    for (const Op& op : work.transaction.ops) {
      if (std::holds_alternative<Seal>(op)) result.sealed_bytes.push_back(100);
      if (const auto* notes = std::get_if<PutNotes>(&op)) rows.notes.push_back(notes->row);
    }
    result.work = std::move(work);
    done(std::move(result));
    return true;
  }
  std::deque<std::pair<CommitWork, std::function<void(CommitDone)>>> waiting;
  InputRows rows;  // that are durable
};

struct AbsentUplink : Uplink {
  bool connected() const override { return false; }
  Result<std::uint64_t> publish(const std::string&, Bytes, std::optional<std::int32_t>, bool) override {
    return Error{Code::closed, "none"};
  }
};

// One side of MQTT connections, which notes what it gets.
struct Peer {
  explicit Peer(io::Loop& loop, bool answers)
      : link(loop, {.opened = {},
                    .received = [this, answers](Bytes data) { return receive(data, answers); },
                    .closed = [this](const std::string&) { closed = true; }}) {}

  std::size_t receive(Bytes data, bool answers) {
    if (data[0] == std::byte{0x16}) return link.close(), data.size();  // the probe tries TLS
    std::size_t used = 0;
    for (;;) {
      const mqtt::Cut cut = mqtt::cut_packet(data.subspan(used), 1 << 20);
      if (cut.result != mqtt::Cut::Result::packet) return used;
      used += cut.bytes;
      got.push_back(cut.frame.type);
      last.assign(cut.frame.whole.begin(), cut.frame.whole.end());
      if (answers) answer(cut.frame);
    }
  }
  void answer(const mqtt::Frame& frame) {
    mqtt::Publish publish;
    if (mqtt::Connect hello; decode(frame, mqtt::Version::v311, hello)) {
      mqtt::Connack connack;
      connack.reason = hello.level == 5 ? 1 : 0;
      return send(connack);
    }
    if (frame.type == mqtt::Type::pingreq) return send(mqtt::Pingresp{});
    if (!decode(frame, mqtt::Version::v311, publish) || publish.qos != mqtt::Qos::at_least_once) return;
    mqtt::Puback ack;
    ack.id = publish.id;
    send(ack);
  }
  template <class P>
  void send(const P& packet) {
    Buffer bytes;
    encode(packet, mqtt::Version::v311, bytes);
    link.send(bytes);
  }
  std::size_t count(mqtt::Type type) const {
    return static_cast<std::size_t>(std::count(got.begin(), got.end(), type));
  }

  std::vector<mqtt::Type> got;
  Buffer last;  // packet
  bool closed = false;
  io::ByteLink link;
};

struct ProxyBench : ::testing::Test {
  static Config config() {
    Config config;
    config.agent = "edge-1";
    return config;
  }
  static mqtt::Publish event(std::uint16_t id, std::string_view payload = "{}") {
    mqtt::Publish publish;
    publish.topic = "events/doors/front";
    publish.qos = mqtt::Qos::at_least_once;
    publish.id = id;
    publish.payload = as_bytes(payload);
    return publish;
  }
  // Lets the loop work until that holds. False: it does not, however long one waits.
  bool until(const std::function<bool()>& holds) {
    for (int turn = 0; turn < 200'000 && !holds(); ++turn) {
      loop.post([] {});
      loop.run_one();
    }
    return holds();
  }
  void commit() {
    now.now = now.now + seconds(2);
    driver.wake();
    while (log.finish()) driver.settle();
  }
  std::uint64_t taken() const { return driver.core().counts().events_taken; }

  io::Loop loop;
  SlowLog log;
  AbsentUplink uplink;
  Moment now{Instant{1'000'000'000}, WallMillis{1'700'000'000'000}};
  Driver driver{config(), {}, 1, false, "test", {log, uplink, [this] { return now; }, [](Instant) {}}};
  JsonParser parser{64 << 10};
  Intake intake{{"site", "site-a", "edge-1", 64 << 10},
                std::move(*find_mapping("plain-json")),
                driver,
                [this](Bytes document, JsonObject& out) { return parser.parse(document, out); }};
};

}  // namespace edgelog::agent::proxy_bench
