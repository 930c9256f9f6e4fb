#include "ops/kafka/tail.h"

#include <gmock/gmock.h>

#include "common/record/builder.h"
#include "ops/kafka/recent_events.h"

namespace edgelog::ops {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

const SiteHashes north{site_hash("north")};

// Appends one batch, with an event for each key.
void append_batch(Tail& tail, const std::vector<std::string>& keys, std::int64_t log_start = 0,
                  bool is_import = false) {
  TailBatch batch{tail.next() + std::ssize(keys), {}, {}, is_import};
  record::BatchBuilder builder;
  for (const std::string& key : keys) {
    builder.append(1, as_bytes(key), as_bytes(key));
    batch.sites.insert(site_hash(key));
  }
  record::Compressor compressor;
  batch.bytes = builder.finish({.base_offset = Offset{tail.next()}}, compressor);
  tail.append({log_start, batch.next, {std::make_shared<const TailBatch>(batch)}});
}

Range offsets(std::int64_t from, std::int64_t to) { return {PartitionIndex{0}, from, to}; }

TEST(Tail, OnlyTheSitesWithNewsAreWoken) {
  Tail tail(10);
  append_batch(tail, {"north/hall"});
  append_batch(tail, {"south/hall"});
  EXPECT_TRUE(tail.may_have(10, north));
  EXPECT_FALSE(tail.may_have(11, north));
  EXPECT_TRUE(tail.may_have(11, {}));
  EXPECT_FALSE(tail.may_have(12, {}));
  EXPECT_TRUE(tail.may_have(9, {site_hash("east")})) << "it does not know what offset 9 holds";
}

TEST(Tail, ItNeverAnswersForOffsetsThatItHasForgottenOrNotReached) {
  Tail tail(0);
  for (int i = 0; i < 100; ++i) append_batch(tail, {"north/hall"});
  tail.trim(1'000);
  EXPECT_EQ(tail.part_of(offsets(90, 100), north).range.size(), 0);
  EXPECT_EQ(tail.part_of(offsets(98, 200), north).range.to, 100);
  EXPECT_EQ(tail.part_of(offsets(98, 99), north).batches.size(), 1U);
  EXPECT_EQ(tail.part_of(offsets(101, 200), north).range.size(), 0);
  tail.forget();
  EXPECT_FALSE(tail.covers(100)) << "the broker has not confirmed it since";
  EXPECT_EQ(tail.next(), 100);
}

TEST(Tail, DeletedRecordsAndImportsWakeButAreNotKept) {
  Tail tail(0);
  append_batch(tail, {"north/a", "north/b"}, 1);
  tail.trim(SIZE_MAX);
  EXPECT_FALSE(tail.covers(0));
  EXPECT_TRUE(tail.covers(1));
  append_batch(tail, {"north/c"}, 1, true);
  EXPECT_TRUE(tail.may_have(2, north));
  tail.trim(SIZE_MAX);
  EXPECT_FALSE(tail.covers(2));
  EXPECT_TRUE(tail.covers(3));
}

// A lake that answers below `log_start`, and finds nothing.
struct EmptyLake final : EarlierEvents {
  std::int64_t end(PartitionIndex) const override { return log_start; }
  std::optional<std::int64_t> ended_ms(PartitionIndex) const override { return std::nullopt; }
  Result<Step> read_some(const Search&, Range& range, std::size_t) const override {
    range.from = range.to;
    return Step{};
  }
  bool repeats(const EventView& event) override { return event.key() == "north/refilled"; }
  Status renew(Cluster&) override { return Ok{}; }

  std::int64_t log_start = 0;
};

class RecentEventsTest : public testing::Test {
 protected:
  std::vector<std::int64_t> found_in(Range range, std::size_t step_bytes = SIZE_MAX) {
    // For a topic of events, the reader would ask a broker which of them are erased.
    Search search{.topic = "edgelog.gaps", .earlier = &lake};
    const RecentEvents recent(login, search, {tail.part_of(range, north)});
    std::vector<std::int64_t> found;
    while (range.size() > 0) {
      const auto step = recent.read_some(search, range, step_bytes);
      for (const Event& event : step->found) found.push_back(event.offset);
    }
    return found;
  }

  Tail tail{0};
  EmptyLake lake;
  ClusterOptions login;
};

TEST_F(RecentEventsTest, AStepMayBeginAndEndWithinABatch) {
  append_batch(tail, {"north/a", "north/b", "north/c"});
  append_batch(tail, {"south/a"});
  append_batch(tail, {"north/d", "north/e"});
  EXPECT_THAT(found_in(offsets(1, 5)), ElementsAre(1, 2, 4));
  EXPECT_THAT(found_in(offsets(1, 5), 0), ElementsAre(1, 2, 4));
}

TEST_F(RecentEventsTest, EachEventOfABatchIsCheckedForItsReader) {
  append_batch(tail, {"north/a", "south/a", "north/refilled", "north/b"});
  login.shows = [](const std::string&, ProducerId, auto key) { return !key || key->starts_with("north/"); };
  EXPECT_THAT(found_in(offsets(0, 4)), ElementsAre(0, 3));
  login.shows = [](const std::string&, ProducerId, auto key) { return key.has_value(); };
  EXPECT_THAT(found_in(offsets(0, 4)), IsEmpty()) << "the batch's sender is hidden";
}

TEST_F(RecentEventsTest, WhatTheLogHasDeletedIsGoneBeforeTheTailHearsOfIt) {
  append_batch(tail, {"north/a"});
  lake.log_start = 1;
  EXPECT_THAT(found_in(offsets(0, 1)), IsEmpty());
}

}  // namespace
}  // namespace edgelog::ops
