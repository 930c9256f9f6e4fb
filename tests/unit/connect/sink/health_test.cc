#include "connect/sink/health.h"

#include <gtest/gtest.h>

namespace edgelog::connect {
namespace {

// A log whose trouble ends when it is asked while it is up, as with KafkaReader.
class Log : public LogReader {
 public:
  void poll(std::size_t, std::size_t, Duration, std::vector<Record>&) override {}
  std::uint64_t generation() const override { return 1; }
  const std::vector<Place>& assigned() const override { return places; }
  Status read_from(const std::vector<std::pair<Place, std::int64_t>>&) override { return Ok{}; }
  Result<Ends> ends(const Place&) override {
    if (!up) return Error{Code::timeout, "timed out"};
    reason.clear();
    return Ends{};
  }
  Result<std::vector<Place>> partitions(const std::string& topic) override {
    asked_for.push_back(topic);
    return places;
  }
  const Positions& positions() const override { return next; }
  Result<Positions> high_watermarks() override { return next; }
  Result<bool> at_end() override {
    if (const auto found = ends({}); !found) return found.error();
    return !has_unread;
  }
  Result<std::map<Place, std::int64_t>> committed() override { return std::map<Place, std::int64_t>{}; }
  void commit(const std::vector<std::pair<Place, std::int64_t>>&) override {}
  const Place& place(std::uint32_t index) const override { return places[index]; }
  std::string header(const Record&, const std::string&) const override { return {}; }
  std::int64_t lag() const override { return 0; }
  std::string problem() const override { return reason; }

  void break_down() {
    up = false;
    reason = "all brokers are down";
  }

  std::vector<Place> places;
  Positions next;
  std::vector<std::string> asked_for;
  bool up = true, has_unread = false;
  std::string reason;
};

struct HealthTest : testing::Test {
  HealthTest() {
    report.state = [this](const std::string& name, const std::string&) { state = name; };
  }
  void pass(Duration time) { now = now + time; }

  Log log;
  Report report;
  std::string state;
  Instant now{};
  Health health{log, report, [this] { return now; }};
};

TEST_F(HealthTest, AStandbyWaitsOnlyWhileTheLogIsGone) {
  pass(seconds(100));
  health.idle("climate");
  EXPECT_EQ(state, "standby");
  EXPECT_EQ(report.waiting.value(), 0);

  log.break_down();
  pass(seconds(5));
  health.idle("climate");
  EXPECT_EQ(state, "waiting");
  EXPECT_EQ(report.waiting.value(), 5);

  log.up = true;
  pass(seconds(5));
  health.idle("climate");
  EXPECT_EQ(state, "standby");
  EXPECT_EQ(report.waiting.value(), 0);
}

TEST_F(HealthTest, AQuietTopicRunsAgainWithoutARecord) {
  log.places = {{"climate", 0}};
  log.break_down();
  pass(seconds(5));
  health.running("");
  EXPECT_EQ(state, "waiting");
  EXPECT_EQ(report.waiting.value(), 5);

  log.up = true;
  health.running("");
  EXPECT_EQ(state, "running");
  EXPECT_EQ(report.waiting.value(), 0);
}

TEST_F(HealthTest, ARecordThatHasJustArrivedIsNotStuck) {
  log.places = {{"climate", 0}};
  for (int i = 0; i < 2; ++i) {
    pass(seconds(30));
    log.has_unread = true;
    health.running("");
    EXPECT_EQ(state, "running");
    pass(seconds(5));
    health.running("");
    EXPECT_EQ(state, "waiting");
    ++log.next[{"climate", 0}];
    health.running("");
    EXPECT_EQ(state, "running");
  }
}

TEST_F(HealthTest, OnlyTopicsThatAreNotReadAreLookedUp) {
  log.places = {{"climate", 0}};
  log.next[{"doors", 1}] = 0;
  health.look_for({"alarms", "climate", "doors", "energy"});
  EXPECT_EQ(log.asked_for, (std::vector<std::string>{"alarms", "energy"}));
}

TEST_F(HealthTest, AStoppedPartitionCountsAsWaiting) {
  log.places = {{"climate", 0}};
  pass(seconds(30));
  health.running("climate-0: the log ends before the stored offset");
  EXPECT_EQ(state, "stopped");
  EXPECT_EQ(report.waiting.value(), 30);
}

}  // namespace
}  // namespace edgelog::connect
