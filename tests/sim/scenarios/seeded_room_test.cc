// The rules of the agent's room, with random streams, limits, disks, outages and restarts.
#include <set>

#include "common/base/prng.h"
#include "tests/sim/scenarios/bench.h"

namespace edgelog::sim::edge {
namespace {

// A subscriber's site, with a server that answers everything while the site is online.
class RoomySite : public Bench {
 public:
  static constexpr std::int64_t event_bytes = 64, reserve_bytes = 16'000;

  RoomySite() { config.defaults = {.linger = {}, .when_full = agent::WhenFull::block, .borrows = true}; }

  agent::Outcome offer(const std::string& topic, bool alarm = false) {
    step(agent::Usage{store.bytes(), card_is_full, true, disk_bytes, reserve_bytes});
    agent::Taken in;
    in.awaited = true;
    in.alarm = alarm;
    const agent::Outcome outcome = take(topic, in).outcome;
    if (outcome == agent::Outcome::taken) ++taken[topic];
    return outcome;
  }
  void go_online() {
    step(agent::Connected{});
    uplink::TopicList all;
    all.gateway_time = cloud_time();
    for (const char* topic : {"chatty", "meters", "climate", "doors", "alarms", "edgelog.gaps"})
      all.topics.push_back({topic, 1 << 20, {{end_, LeaderEpoch{1}}}});
    step(all);
    serve();
  }
  void serve() {
    while (!batches.empty() || !fences.empty() || !looks.empty()) {
      for (const auto& batch : std::exchange(batches, {})) append(batch);
      for (const auto& fence : std::exchange(fences, {})) {
        fenced_[fence.topic].push_back(fence_at(fence.id, end_.value()));
        answer_fence(fence, std::exchange(end_, end_ + 1));
      }
      for (const auto& look : std::exchange(looks, {})) answer_look(look, end_, fenced_[look.topic]);
    }
  }
  bool is_in_gap(const std::string& topic, std::int64_t index) const {
    return std::ranges::any_of(gaps, [&](const agent::Gap& gap) {
      return gap.stream == topic && gap.first.value() <= index && index <= gap.last.value();
    });
  }

  std::int64_t disk_bytes = 32'000;
  bool card_is_full = false;
  std::map<std::string, std::int64_t> taken;
  std::map<std::string, std::set<std::int64_t>> arrived;

 private:
  void append(const agent::PublishBatch& batch) {
    std::set<std::int64_t>& indexes = arrived[batch.topic];
    EXPECT_TRUE(indexes.empty() || *indexes.rbegin() < batch.batch.first.value()) << "once, and in order";
    for (std::int64_t n = batch.batch.first.value(); n <= batch.batch.last.value(); ++n) indexes.insert(n);
    answer(batch, 0, std::exchange(end_, end_ + batch.batch.count()));
  }

  Offset end_{0};
  std::map<std::string, std::vector<uplink::Sighting>> fenced_;
};

// The quiet streams stay within their limits, and all limits together fit the disk.
class ChattySite : public RoomySite {
 public:
  explicit ChattySite(std::uint64_t seed) : random_(seed) {
    room_ = random_.between(30'000, 50'000);
    disk_bytes = 1 << 30;
    (random_.chance(1, 2) ? disk_bytes : config.log_bytes_max) = room_;
    for (const char* topic : {"meters", "climate", "doors"})
      if (quiet_.empty() || random_.chance(3, 4)) quiet_.emplace_back(topic);
    for (const std::string& topic : quiet_) {
      agent::StreamSettings& settings = add_stream(topic, room_ / 2 / std::ssize(quiet_));
      settings.borrows = random_.chance(1, 3);
      if (!settings.borrows) settings.when_full = static_cast<agent::WhenFull>(random_.below(3));
    }
    add_stream("chatty", room_ / 10);
    open(seed);
  }

  void outage() {
    step(agent::Disconnected{});
    const bool fills_first = random_.chance(2, 3);
    while (fills_first && chatter() == agent::Outcome::taken) {
    }
    if (random_.chance(1, 2)) open(random_.next());
    for (const std::string& topic : quiet_)
      for (std::int64_t n = config.streams[topic].bytes_max / event_bytes * 9 / 10; n > 0; --n) {
        for (auto more = random_.below(4); more > 0; --more) chatter();
        ASSERT_EQ(offer(topic), agent::Outcome::taken) << topic;
        ASSERT_LE(store.bytes(), room_ + room_ / 16);
      }
    go_online();
  }
  void full_card() {
    card_is_full = true;
    for (int n = 0; n < 100; ++n) {
      ASSERT_EQ(offer(quiet_[random_.below(quiet_.size())]), agent::Outcome::taken);
      if (n % 10 == 9) serve();
    }
    card_is_full = false;
  }
  void expect_all_accounted_for() {
    for (const std::string& topic : quiet_) EXPECT_EQ(std::ssize(arrived[topic]), taken[topic]) << topic;
    for (const std::int64_t index : alarms_) EXPECT_TRUE(arrived["chatty"].contains(index)) << "alarm " << index;
    for (std::int64_t n = 0; n < taken["chatty"]; ++n)
      ASSERT_NE(arrived["chatty"].contains(n), is_in_gap("chatty", n)) << n;
  }

 private:
  agent::StreamSettings& add_stream(const std::string& topic, std::int64_t bytes_max) {
    agent::StreamSettings& settings = config.streams[topic] = config.defaults;
    settings.bytes_max = random_.between(bytes_max * 2 / 3, bytes_max);
    settings.priority = static_cast<std::int32_t>(random_.between(-1, 1));
    return settings;
  }
  agent::Outcome chatter() {
    const bool alarm = random_.chance(1, 400);
    if (alarm) alarms_.push_back(taken["chatty"]);
    const agent::Outcome outcome = offer("chatty", alarm);
    EXPECT_TRUE(!alarm || outcome == agent::Outcome::taken);
    return outcome;
  }

  Prng random_;
  std::int64_t room_ = 0;
  std::vector<std::string> quiet_;
  std::vector<std::int64_t> alarms_;
};

TEST(SeededRoom, AChattyStreamAndAFullCardCostNoOtherStreamAnEvent) {
  int gave_way = 0;
  for (std::uint64_t seed = 1; seed <= 16 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    ChattySite site(seed);
    site.outage();
    site.full_card();
    site.outage();
    site.expect_all_accounted_for();
    gave_way += std::ssize(site.arrived["chatty"]) < site.taken["chatty"] ? 1 : 0;
  }
  EXPECT_GE(gave_way, 8);
}

TEST(SeededRoom, ALoneStreamKeepsSevenEighthsOfTheDiskEvenIfThatShrinks) {
  RoomySite site;
  site.config.defaults.bytes_max = 1'000;
  site.open();
  while (site.offer("chatty") == agent::Outcome::taken) {
  }
  EXPECT_GT(site.store.bytes(), site.disk_bytes / 8 * 7 - site.event_bytes);
  site.disk_bytes /= 2;
  EXPECT_EQ(site.offer("chatty"), agent::Outcome::dropped);
  EXPECT_EQ(site.offer("chatty", true), agent::Outcome::taken);
  EXPECT_TRUE(site.gone.empty());
}

TEST(SeededRoom, StoredDoorsNeverGiveWayToReadings) {
  for (const auto when_full : {agent::WhenFull::block, agent::WhenFull::drop_oldest}) {
    RoomySite site;
    site.config.streams["doors"] = site.config.streams["meters"] = site.config.defaults;
    site.config.streams["doors"].when_full = when_full;
    if (when_full == agent::WhenFull::block) site.config.streams["doors"].bytes_max = 1'000;
    site.config.streams["meters"].when_full = agent::WhenFull::drop_oldest;
    site.open();
    for (int n = 0; n < 200; ++n) site.offer("doors");
    for (int n = 0; n < 600; ++n) site.offer("meters"), site.offer("climate");
    site.go_online();
    EXPECT_EQ(site.arrived["doors"].size(), 200U);
  }
}

TEST(SeededRoom, WithoutAcknowledgementsAStreamLeavesTheReserveToDoorsAndAlarms) {
  RoomySite site;
  site.open();
  site.card_is_full = true;
  EXPECT_EQ(site.offer("chatty"), agent::Outcome::dropped) << "offline";
  site.go_online();
  while (site.offer("chatty") == agent::Outcome::taken) ASSERT_LT(site.taken["chatty"], 100);
  EXPECT_EQ(site.offer("chatty"), agent::Outcome::blocked) << "a burst waits for the next answer";
  site.pass(seconds(11));
  EXPECT_EQ(site.offer("chatty"), agent::Outcome::dropped) << "but it holds up no alarm for long";
  EXPECT_EQ(site.offer("doors"), agent::Outcome::taken);
  EXPECT_EQ(site.offer("alarms"), agent::Outcome::taken);
}

}  // namespace
}  // namespace edgelog::sim::edge
