#include "cloud-broker/sites/site_indexes.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "common/sites/key_tags.h"
#include "tests/support/store_world.h"

namespace edgelog::broker {
namespace {

constexpr std::int64_t lone_events = 2'000, first_event_ms = 1'699'999'000'000;

// Event N has the offset N, the site N modulo the number of sites, and the time first_event_ms + N.
class SiteIndex : public ::testing::Test {
 protected:
  struct Reading {
    std::vector<std::int64_t> offsets;
    std::size_t by_index = 0;  // of those
    bool has(std::int64_t offset) const { return std::ranges::binary_search(offsets, offset); }
  };

  SiteIndex() {
    world.open();
    world.create(1, {.segment_bytes = 100'000});
  }
  Partition& partition() { return *world.store->find(testing::partition_id(1)); }

  void append(std::string_view key, std::span<const record::HeaderView> headers = {}) {
    record::BatchBuilder builder;
    builder.append(first_event_ms + partition().end().value(), as_bytes(key), as_bytes(std::string(200, 'v')), headers);
    Buffer batch = builder.finish({}, compressor);
    ASSERT_EQ(partition().append(batch, Appender::client, world.wall).error, 0);
    world.commit();
  }
  void fill(std::int64_t sites, std::int64_t end = lone_events) {
    for (std::int64_t n = partition().end().value(); n < end; ++n) append("s" + std::to_string(n % sites) + "/hall");
  }
  // As after a start of the broker.
  void index() {
    indexes.emplace(world.disk, *world.store);
    indexes->read(partition(), {{}, Offset{1}}, Offset{0}, 1, nullptr);
    for (int step = 0; step < 100; ++step) indexes->tick(world.now = world.now + seconds(1));
  }

  // As the handler of Fetch does it.
  Reading read(const std::vector<sites::Tag>& tags, sites::Period period = {}) {
    constexpr std::size_t fetch_bytes = 10'000;
    const sites::Selection selection{tags, partition().committed(), period};
    Reading reading;
    for (Offset at{0}; at < selection.end;) {
      const auto found = indexes->read(partition(), selection, at, fetch_bytes, nullptr).found;
      const ReadResult sent = found ? *found : partition().read(at, fetch_bytes, true, selection.end);
      const std::vector<std::int64_t> offsets = testing::offsets_of(sent.batches);
      reading.offsets.insert(reading.offsets.end(), offsets.begin(), offsets.end());
      reading.by_index += found ? offsets.size() : 0;
      ASSERT(sent.next > at);
      at = sent.next;
    }
    return reading;
  }
  Reading read_site(std::string_view site, sites::Period period = {}) {
    std::vector<sites::Tag> tags;
    sites::add_reader_tags(site, tags);
    return read(tags, period);
  }
  bool finds_all_of_s7() {
    const auto is_own = [](std::int64_t offset) { return offset % 20 == 7; };
    return std::ranges::count_if(read_site("s7").offsets, is_own) == lone_events / 20;
  }

  testing::StoreWorld world;
  record::Compressor compressor;
  std::optional<SiteIndexes> indexes;
};

TEST_F(SiteIndex, LeavesOutOtherSites) {
  fill(20);
  index();
  EXPECT_TRUE(finds_all_of_s7());
  EXPECT_LT(std::ssize(read_site("s7").offsets), lone_events / 4);
}

TEST_F(SiteIndex, LeavesDenseHitsToAnOrdinaryFetch) {
  fill(1);
  index();
  const Reading reading = read_site("s0");
  EXPECT_EQ(std::ssize(reading.offsets), lone_events);
  EXPECT_LT(reading.by_index, reading.offsets.size() / 4);
}

TEST_F(SiteIndex, AnOldPeriodHasItsLateEventAndLittleElseAlsoAfterARestart) {
  const std::string time = std::to_string(first_event_ms + 15), ok = "ok";
  fill(1, 1'200);
  append("s0/hall", {{{"edgelog.time", as_bytes(time)}, {"edgelog.clock", as_bytes(ok)}}});
  fill(1, 2 * lone_events);
  index();
  index();
  const sites::Period period{first_event_ms + 10, first_event_ms + 20};
  for (const Reading& reading : {read({}, period), read_site("s0", period)}) {
    EXPECT_TRUE(reading.has(10) && reading.has(19) && reading.has(1'200));
    EXPECT_FALSE(reading.has(600) || reading.has(3'000));
  }
}

TEST_F(SiteIndex, AResultMayBeOfAnySiteAndTime) {
  fill(20, 500);
  append("s1/total", {{{"edgelog.query", as_bytes(std::string_view("daily.0"))}}});
  append("no-site");
  fill(20);
  index();
  const Reading reading = read({sites::unplaced_tag}, {5, 6});
  EXPECT_TRUE(reading.has(500) && reading.has(501));
  EXPECT_FALSE(reading.has(502));
}

TEST_F(SiteIndex, NoFlippedBitHidesABatch) {
  fill(20);
  index();
  const std::vector<std::string> files = world.disk.files();
  const auto path = std::ranges::find_if(files, [](const std::string& each) { return each.ends_with(".sites"); });
  ASSERT_NE(path, files.end());
  for (std::size_t at = 0, size = world.disk.contents(*path)->size(); at < size; at += 97) {
    index();
    world.disk.flip_bit(*path, at, 3);
    index();
    ASSERT_TRUE(finds_all_of_s7()) << at;
  }
}

TEST(SiteSelection, AReaderThatReliesOnTagsOfFieldsGetsEverything) {
  EXPECT_FALSE(sites::selection_in("edgelog-sites-2 900 0 16"));
  EXPECT_EQ(sites::as_rack({{7}, Offset{900}, {-1, 5}}), "edgelog-sites-3 900 -1 5 7");
}

}  // namespace
}  // namespace edgelog::broker
