#include "edge-agent/manage/reporter.h"
#include "tests/unit/edge-agent/adapters/driver_bench.h"

namespace edgelog::agent {
namespace {

// A gateway that answers every heartbeat, and notes which of them carry a stamp.
struct StampedUplink final : MemoryUplink {
  Result<std::uint64_t> announce(const std::string&, Bytes, const uplink::Properties& properties, bool) override {
    if (const auto question = uplink::question_in(properties)) {
      asked = question->number;
      stamps.push_back(uplink::stamp_in(properties));
    }
    return ++tickets;
  }
  std::int32_t asked = 0;
  std::vector<std::optional<uplink::Stamp>> stamps;
};

class ReportingTest : public testing::Test {
 protected:
  ReportingTest() {
    driver.on_document([this](uplink::Carried) { reporter.send(); });
    driver.connected();
    pass(seconds(1), {});
    hear(uplink::encode(uplink::Carried{uplink::Document::report_request, ""}));
  }
  void hear(Bytes payload) { driver.uplink_message(payload); }
  // Returns how many heartbeats carried a stamp meanwhile.
  std::ptrdiff_t pass(Duration time, const std::function<Remarks()>& seen) {
    link.stamps.clear();
    for (const Instant end = bench.moment.now + time; bench.moment.now < end; bench.advance(seconds(1))) {
      reporter.observe(seen ? seen() : Remarks{}, true);
      driver.tend();
      uplink::SiteList list;
      list.number = link.asked;
      list.gateway_time = bench.moment.wall;
      hear(uplink::encode(list));
    }
    return std::ranges::count_if(link.stamps, [](const auto& stamp) { return stamp.has_value(); });
  }
  static Config config() {
    Config made;
    made.agent = "edge-1";
    return made;
  }

  Bench bench{"json"};
  StampedUplink link;
  Driver driver{config(), {}, 1, false, "test", {*bench.log, link, [this] { return bench.moment; }, [](Instant) {}}};
  Reporter reporter{driver, "test", "site", "b0", 1};
};

TEST_F(ReportingTest, TheHeartbeatsOfAnUnchangedSiteCarryNothingMore) {
  EXPECT_EQ(pass(seconds(3600), {}), 0);
  EXPECT_GE(link.stamps.size(), 3U);
}

TEST_F(ReportingTest, ACallOrANewConnectionBringsTheStampAgain) {
  hear(uplink::call_payload);
  EXPECT_EQ(link.stamps.back().value().box, "b0");
  EXPECT_EQ(pass(seconds(1000), {}), 0);
  driver.disconnected();
  driver.connected();
  EXPECT_TRUE(link.stamps.back());
}

TEST_F(ReportingTest, AReasonThatCountsOrFlapsCostsLittle) {
  int count = 0;
  EXPECT_EQ(pass(seconds(9), [] { return Remarks{{{"input a", "down"}}, {}}; }), 0);
  EXPECT_EQ(pass(seconds(3600), [&] { return Remarks{{{"input a", std::to_string(++count)}}, {}}; }), 4);
  const Remarks down{{{"input a", "down"}}, {}}, up{};
  const auto flaps = [&] { return ++count % 30 < 20 ? down : up; };
  EXPECT_LE(pass(seconds(600), flaps), 10);
}

TEST(Health, ARestartIsNoRecoveryAndAnOutageNoProblem) {
  Health health;
  const Remarks seen{{{"input a", "down"}, {"stream doors", "waits"}, {"uplink", "down"}}, {}};
  health.observe(Instant{} + seconds(1), seen, false);
  EXPECT_FALSE(health.known());
  health.observe(Instant{} + seconds(11), seen, false);
  EXPECT_TRUE(health.known());
  EXPECT_EQ(health.reported().problems, (std::vector<fleet::Remark>{{"input a", "down"}}));
}

TEST(Report, ItFitsItsLimitWhateverTheSiteSays) {
  const std::string long_text(5000, '\x01');
  fleet::Report report{long_text, long_text, long_text, "r", {100, {"disk", "\xff" + long_text}}, {100, {"n", "x"}}};
  report.last = {2, long_text, "d", fleet::OrderState::reverted, long_text, 0};
  report.running = {1, long_text, "d", fleet::OrderState::applied, "", 7};
  const auto read = fleet::decode_report_record(fleet::encode_report_record(fleet::encode(report), 5, true));
  ASSERT_TRUE(read);
  EXPECT_EQ(read->report.problems.at(0).subject, "disk");
  EXPECT_EQ(read->report.last.state, fleet::OrderState::reverted);
  EXPECT_EQ(read->report.running.messages, 7);
}

}  // namespace
}  // namespace edgelog::agent
