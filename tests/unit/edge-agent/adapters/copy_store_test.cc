#include "edge-agent/adapters/log/copy_store.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

#include "common/record/builder.h"

namespace edgelog::agent {
namespace {

class CopyStoreTest : public testing::Test {
 protected:
  using Ranges = std::vector<std::pair<std::int64_t, std::int64_t>>;
  static constexpr ProducerId origin{7};

  CopyStoreTest() { restart(1000); }
  ~CopyStoreTest() override { std::filesystem::remove_all(path); }

  // With a database whose stream `doors` has taken so many events.
  void restart(std::int64_t taken, ProducerRow producer = {StreamId{}, origin}) {
    Persisted database;
    database.producers = {producer};
    StreamRow& doors = database.streams.emplace_back();
    doors.topic = "doors";
    doors.next = EventIndex{taken};
    store.emplace(path, record::Codec::gzip).open(database);
    store->limit_to(1 << 20);
  }
  void keep(const std::string& topic, std::int64_t first, std::int64_t last, LogPlace place = {}) {
    for (std::int64_t index = first; index <= last; ++index) {
      record::BatchBuilder builder;
      record::Compressor compressor;
      builder.append(1000 + index, std::nullopt, as_bytes(std::string(900, 'x')));
      KeepCopy op{{}, place};
      op.row.origin = origin;
      op.row.first = op.row.last = EventIndex{index};
      store->keep(topic, op, builder.finish({}, compressor));
    }
  }
  Ranges refill(const std::string& topic, std::int32_t bytes_max = 1 << 20, Offset log_start = Offset{0}) {
    SealRefill op;
    op.log_start = log_start;
    op.wanted.last = EventIndex{999};
    op.bytes_max = bytes_max;
    Ranges batches;
    for (BatchRow row = store->seal(topic, op, uplink::OriginForm::text); row.count() > 0;
         row = store->seal(topic, op, uplink::OriginForm::text)) {
      batches.emplace_back(row.first.value(), row.last.value());
      op.wanted.first = row.last + 1;
    }
    return batches;
  }

  const std::string path = testing::TempDir() + "copies-" + std::to_string(getpid());
  std::optional<CopyStore> store;
};

TEST_F(CopyStoreTest, LoneEventsAreJoinedUpToTheLimitAndKeptOnce) {
  keep("doors", 0, 4);
  restart(1000);
  keep("doors", 3, 6);
  EXPECT_EQ(refill("doors", 3500), (Ranges{{0, 2}, {3, 5}, {6, 6}}));
}

TEST_F(CopyStoreTest, DamageCostsOnlyTheCopiesThatItTouches) {
  keep("doors", 0, 5);
  const std::string file = path + "/doors/0-0.batches";
  const std::uintmax_t size = std::filesystem::file_size(file);
  std::fstream(file).seekp(static_cast<std::streamoff>(size / 3)) << std::string(512, '\0');
  std::filesystem::resize_file(file, size - 1);
  restart(1000);
  keep("doors", 6, 6);
  EXPECT_EQ(refill("doors"), (Ranges{{0, 1}, {3, 4}, {6, 6}}));
}

TEST_F(CopyStoreTest, CopiesOfAnotherOrALaterDatabaseAreDeleted) {
  keep("doors", 0, 5);
  keep("lifts", 0, 5);
  restart(5);
  EXPECT_TRUE(std::filesystem::is_empty(path));
}

TEST_F(CopyStoreTest, ADatabaseThatHasPassedForeignCopiesDoesNotAdoptThem) {
  for (const ProducerRow& producer : {ProducerRow{StreamId{}, ProducerId{8}}, ProducerRow{StreamId{}, origin, true}}) {
    keep("doors", 0, 5);
    restart(1000, producer);
    EXPECT_TRUE(std::filesystem::is_empty(path));
  }
}

TEST_F(CopyStoreTest, ABatchThatRetentionMayHaveRemovedIsWithheld) {
  keep("doors", 0, 0, {LogPlace::Kind::ends_before, LeaderEpoch{1}, Offset{50}, Offset{10}});
  EXPECT_EQ(refill("doors", 1 << 20, Offset{10}), (Ranges{{0, 0}}));
  EXPECT_EQ(refill("doors", 1 << 20, Offset{11}), Ranges{});
}

TEST_F(CopyStoreTest, ASealedBatchMayHaveLandedAlthoughTheAgentEndsBeforeItsAnswer) {
  keep("doors", 0, 1, {LogPlace::Kind::begins_at, LeaderEpoch{1}, Offset{500}});
  SealRefill first;
  first.bytes_max = 1 << 20;
  first.place = {LogPlace::Kind::unknown, LeaderEpoch{2000}, Offset{25}, Offset{20}};
  ASSERT_EQ(store->seal("doors", first, uplink::OriginForm::text).count(), 1);
  restart(1000);
  EXPECT_EQ(refill("doors", 1 << 20, Offset{20}), (Ranges{{0, 1}}));
  EXPECT_EQ(refill("doors", 1 << 20, Offset{21}), (Ranges{{1, 1}}));
}

TEST_F(CopyStoreTest, TheLargestStreamGivesWayFirst) {
  keep("alarms", 0, 1);
  keep("doors", 0, 499);
  store->limit_to(200'000);
  EXPECT_LE(store->bytes(), 200'000);
  EXPECT_EQ(refill("alarms"), (Ranges{{0, 1}}));
  EXPECT_EQ(refill("doors").back().second, 499);
  store->limit_to(0);
  EXPECT_TRUE(std::filesystem::is_empty(path));
}

TEST_F(CopyStoreTest, AQuietStreamExpiresAcrossRestarts) {
  keep("doors", 0, 0);
  for (int hour = 0; hour <= 3; ++hour) {
    EXPECT_EQ(refill("doors").size(), 1U);
    store->perform("doors", AgeCopies{seconds(3600), seconds(10'800)});
    restart(1000);
  }
  EXPECT_TRUE(std::filesystem::is_empty(path));
}

}  // namespace
}  // namespace edgelog::agent
