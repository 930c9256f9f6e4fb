#include "common/base/prng.h"
#include "tests/unit/edge-agent/adapters/driver_bench.h"

namespace edgelog::agent {
namespace {

// Waiting for the answer, it would pass through the link's buffer twice.
TEST(LoadedLink, ADoorDoesNotWaitForThePreviousAnswerThoughTheQueueIsEmpty) {
  Config config;
  config.defaults.linger = until_answered;
  Bench b("plain-json", config);
  std::uint64_t confirmed = 0;
  const auto cross_link = [&] {
    b.settle(seconds(1));
    while (confirmed < b.uplink.tickets) b.driver->handed_over(++confirmed);
  };
  const auto open_door = [&] { b.deliver("events/doors/front", R"({"open":true})"); };
  open_door();
  b.deliver("events/climate/hall", R"({"t":20})");
  b.driver->connected();
  b.list_topics({"doors", "climate"});
  cross_link();
  ASSERT_EQ(b.answer_all(), 2);
  open_door();
  cross_link();

  Prng random(1);
  std::string noise;
  while (noise.size() < 15'000) noise += std::to_string(random.next());
  b.deliver("events/climate/hall", R"({"noise":")" + noise + "\"}");
  b.settle(milliseconds(100));
  const auto ends_batch = [](const Sent& sent) {
    const auto piece = uplink::piece_in(sent.payload);
    return piece && piece->is_last();
  };
  ASSERT_EQ(std::ranges::count_if(b.uplink.sent, ends_batch), 1);
  open_door();
  b.settle(milliseconds(1500));
  const std::vector<StreamStatus> streams = b.driver->core().status();
  const auto doors = std::ranges::find_if(streams, [](const StreamStatus& one) { return one.state.topic == "doors"; });
  ASSERT_NE(doors, streams.end());
  EXPECT_EQ(doors->in_flight, 2U);
}

}  // namespace
}  // namespace edgelog::agent
