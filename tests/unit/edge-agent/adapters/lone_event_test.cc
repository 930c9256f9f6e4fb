// What a lone event costs the disk.
#include <gtest/gtest.h>

#include "edge-agent/adapters/log/acknowledgement_file.h"
#include "tests/unit/edge-agent/adapters/driver_bench.h"

namespace edgelog::agent {
namespace {

class LoneEventTest : public ::testing::Test {
 protected:
  static Config lingering_config() {
    Config config;
    config.defaults.linger = until_answered;
    config.deletion_linger = seconds(300);
    return config;
  }
  void SetUp() override {
    bench.driver->connected();
    bench.driver->stream("doors");
    bench.list_topics({"doors"});
    send_one();
  }
  void send_one() {
    bench.deliver("events/doors/front", R"({"open":true})");
    bench.settle();
    EXPECT_EQ(bench.answer_all(), 1);
    bench.settle();
  }
  std::size_t stored_batches() { return bench.log->store->read_all()->batches.size(); }
  // The process is killed, and the next one finds these. Returns how many batches it sends.
  int batches_after_a_kill(const std::vector<Acknowledgement>& left) {
    AcknowledgementFile(bench.folder, bench.folder).write(left);
    bench.acknowledgements = AcknowledgementFile(bench.folder, bench.folder).read();
    bench.keeps_memory = true;
    bench.uplink.sent.clear();
    bench.handed = bench.uplink.tickets;
    bench.open("plain-json", named_config(), true, 43);
    bench.driver->connected();
    bench.list_topics({"doors"}, 1 << 20, Offset{bench.next_offset});
    bench.settle();
    return bench.answer_all();
  }
  static Config named_config() {
    Config config = lingering_config();
    config.agent = "edge-1";
    return config;
  }
  Bench bench{"plain-json", lingering_config()};
};

TEST_F(LoneEventTest, EachTakesOneCommit) {
  const auto before = bench.driver->core().counts().commits;
  for (int i = 0; i < 10; ++i) send_one();
  EXPECT_EQ(bench.driver->core().counts().commits - before, 10u);
  EXPECT_TRUE(bench.driver->core().all_acknowledged());
  EXPECT_EQ(stored_batches(), 1u);
}

TEST_F(LoneEventTest, ItsDeletionWaitsNoLongerThanTheLinger) {
  bench.settle(seconds(301));
  EXPECT_EQ(stored_batches(), 0u);
}

TEST_F(LoneEventTest, ItsDeletionDoesNotOutlastItsTopic) {
  bench.list_topics({"other"});
  bench.settle(seconds(1));
  EXPECT_EQ(stored_batches(), 0u);
}

TEST_F(LoneEventTest, AKillDoesNotSendItAgain) {
  send_one();
  const auto left = bench.acknowledgements;
  ASSERT_EQ(stored_batches(), 1u);
  EXPECT_EQ(batches_after_a_kill(left), 0);
  EXPECT_EQ(stored_batches(), 0u);
  EXPECT_EQ(bench.driver->core().acknowledgements(), left);
}

TEST_F(LoneEventTest, AKillSendsWhatWasNotAcknowledged) {
  bench.deliver("events/doors/front", R"({"open":false})");
  bench.settle();
  EXPECT_EQ(batches_after_a_kill(bench.acknowledgements), 1);
}

TEST_F(LoneEventTest, AnotherDatabasesAcknowledgementDeletesNothing) {
  Acknowledgement other = bench.acknowledgements.at(0), unknown_stream = other;
  other.producer = ProducerId{other.producer.value() + 1};
  unknown_stream.stream = StreamId{99};
  EXPECT_EQ(batches_after_a_kill({other, unknown_stream}), 1);
}

TEST_F(LoneEventTest, AcknowledgementsThatOthersCanChangeAreNotBelieved) {
  namespace fs = std::filesystem;
  const std::string memory = bench.folder + "/memory";
  fs::create_directory(memory);
  AcknowledgementFile(bench.folder, memory).write(bench.acknowledgements);
  EXPECT_EQ(AcknowledgementFile(bench.folder, memory).read(), bench.acknowledgements);
  fs::permissions(fs::directory_iterator(memory)->path(), fs::perms::others_write, fs::perm_options::add);
  EXPECT_TRUE(AcknowledgementFile(bench.folder, memory).read().empty());
}

TEST_F(LoneEventTest, ItsDeletionDoesNotOutlastAStop) {
  bench.driver->hurry();
  bench.settle(Duration{0});
  EXPECT_EQ(stored_batches(), 0u);
}

}  // namespace
}  // namespace edgelog::agent
