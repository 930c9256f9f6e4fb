#include <gtest/gtest.h>

#include "cloud-broker/controller/records.h"
#include "cloud-broker/tier/backup.h"
#include "cloud-broker/tier/garbage.h"
#include "cloud-broker/tier/object.h"
#include "cloud-broker/tier/sealing.h"
#include "tests/support/batches.h"
#include "tests/support/hex.h"

namespace edgelog::broker::tier {
namespace {

// Batches of two records each, from `base` on.
Run run_of(std::int64_t base, int batches) {
  Run run{Offset{base}, Offset{base}, {}, {}, 77};
  for (int i = 0; i < batches; ++i, run.end = run.end + 2) {
    Buffer batch = testing::make_batch({.records = 2, .timestamp = 1'000 + run.end.value()});
    record::stamp(batch, run.end, LeaderEpoch{3});
    append(run.batches, batch);
  }
  return run;
}

Status read_whole(const Entry& entry, const Buffer& stored, Buffer& batches) {
  const auto reader = TAKE(ObjectReader::open(entry, stored));
  for (std::size_t block = 0; block < reader.blocks(); ++block) {
    const auto run = TAKE(reader.run(block));
    append(batches, run.batches);
  }
  return Ok{};
}

TEST(TierObject, GivesBackItsBatchesAndNoticesEveryFlippedBit) {
  ObjectBuilder builder("k", Offset{10}, 0);
  ASSERT_TRUE(builder.add(run_of(10, 3)));
  ASSERT_TRUE(builder.add(run_of(16, 2)));
  Buffer stored = builder.finish(), batches;
  ASSERT_TRUE(read_whole(builder.entry(), stored, batches));
  EXPECT_EQ(batches, run_of(10, 5).batches);
  EXPECT_EQ(builder.entry().max_timestamp, 1'019);
  for (std::size_t at = 0; at + sizeof(std::uint32_t) < stored.size();
       ++at) {  // the manifest repeats the footer's size
    stored[at] ^= std::byte{4};
    EXPECT_FALSE(read_whole(builder.entry(), stored, batches)) << at;
    stored[at] ^= std::byte{4};
  }
  Entry other = builder.entry();
  other.key = "another";
  EXPECT_FALSE(read_whole(other, stored, batches));
}

TEST(TierObject, KeepsTwoAbortsWhoseMarkersShareAnOffsetAfterARestore) {
  tier::Run before = run_of(0, 1), after = run_of(2, 2);
  before.aborted = {{ProducerId{1}, Offset{0}, Offset{5}, Offset{0}}};
  after.aborted = {before.aborted.front(), {ProducerId{2}, Offset{2}, Offset{5}, Offset{2}}};
  ObjectBuilder merged("k", Offset{0}, 0);
  ASSERT_TRUE(merged.add(before));
  ASSERT_TRUE(merged.add(after));
  const Buffer stored = merged.finish();
  const auto aborted = ObjectReader::open(merged.entry(), stored)->run(1)->aborted;
  ASSERT_EQ(aborted.size(), 2U);
  EXPECT_EQ(aborted.back().producer, ProducerId{2});
}

TEST(TierObject, KnowsTheTimesOfItsBlocksUnlessAnEarlierReleaseWroteIt) {
  ObjectBuilder builder("k", Offset{10}, 0);
  ASSERT_TRUE(builder.add(run_of(10, 3)));
  const Buffer stored = builder.finish();
  const auto footer = decode_footer(builder.entry(), Bytes(stored).last(builder.entry().footer_bytes));
  ASSERT_TRUE(footer);
  EXPECT_TRUE(footer->may_meet(footer->blocks[0], {0, 1'011}));
  EXPECT_FALSE(footer->may_meet(footer->blocks[0], {0, 1'010}));

  Buffer without_times = seal_message(disklog::SealedKind::tier_footer, *footer);
  without_times.resize(without_times.size() + sizeof(std::uint32_t));
  const auto released = decode_footer(builder.entry(), without_times);
  ASSERT_TRUE(released);
  EXPECT_TRUE(released->may_meet(released->blocks[0], {0, 1'010}));
}

TEST(TierObject, RefusesADamagedBatch) {
  tier::Run run = run_of(0, 2);
  run.batches.back() ^= std::byte{1};
  EXPECT_FALSE(ObjectBuilder("k", Offset{0}, 0).add(run));
}

TEST(TierFormats, KeepTheirBytes) {
  const Entry entry{"o", false, Offset{1}, Offset{9}, 500, 200, 90, 1'000, 70, 77};
  const Writer writer{ProducerId{5}, ProducerEpoch{6}, Offset{1}, Offset{8}, 76, {LeaderEpoch{2}, Offset{40}}, true};
  const Manifest manifest{"m", Offset{2}, Offset{9}, {entry}, {{LeaderEpoch{3}, Offset{0}, {NodeId{1}}}},
                          "p", {writer}};
  EXPECT_EQ(testing::to_hex(encode(manifest)),
            "454c4f4754010000f27ed51c00000000000000000000000000000000000000ad00016d000000000000000200000000000000"
            "090000000100016f000000000000000001000000000000000900000000000001f400000000000000c80000005a0000000000"
            "0003e80000000000000046000000000000004d00000001000000030000000000000000000000010000000100017000000001"
            "0000000000000005000600000000000000010000000000000008000000000000004c00000002000000000000002801000000"
            "0000000000");
  EXPECT_EQ(decode_manifest(encode(manifest), "m")->entries, manifest.entries);

  const TierRecord record{{Uuid{std::byte{7}}, PartitionIndex{3}}, successor({"f/"}, manifest, LeaderEpoch{4})};
  const EncodedMetadata stored = broker::encode(MetadataRecord{record});
  EXPECT_EQ(testing::to_hex(stored.key), "01070700000000000000000000000000000000000003");
  EXPECT_EQ(testing::to_hex(*stored.value),
            "010002662f00000000000000000100016d000000000000000200000000000000090000000400000000000001f40000000000"
            "0000c8000000000000004d0000000000000001000000000000000900000000000001f4000000000000004d");
  EXPECT_EQ(decode_metadata(stored.key, *stored.value), MetadataRecord{record});
}

TEST(TierFormats, ABackupKeepsItsBytes) {
  const Generation generation{"g", LeaderEpoch{2}, {"b"}, {"o"}, "s"};
  const Backup backup{"k",
                      WallMillis{77},
                      "c",
                      {NodeId{1}},
                      LeaderEpoch{3},
                      {{WallMillis{10}, WallMillis{20}}},
                      generation,
                      {{{std::byte{1}}, {std::byte{2}}}}};
  EXPECT_EQ(testing::to_hex(encode(backup)),
            "454c4f474201000095680728000000000000000000000000000000000000005400016b000000000000004d00016300000001"
            "000000010000000300000001000000000000000a000000000000001400016700000002000000010001620000000100016f00"
            "01730000000100000001010000000102");
  EXPECT_EQ(encode(*decode_backup(encode(backup), "k")), encode(backup));
  EXPECT_EQ(backup_key("g", {Offset{9}, LeaderEpoch{3}}, WallMillis{77}, std::uint64_t{0xab} << 32),
            "g/backups/0000000000000009-3-00000000000077-000000ab.backup");

  const EncodedMetadata record = encode(generation);
  EXPECT_EQ(testing::to_hex(record.key), "010a");
  EXPECT_EQ(testing::to_hex(*record.value), "0100016700000002000000010001620000000100016f000173");
  EXPECT_EQ(decode_generation(*record.value), generation);
}

TEST(TierGarbage, IsOnlyWhatNoManifestWillEverName) {
  const TierKey partition{Uuid{std::byte{7}}, PartitionIndex{3}};
  const auto key = [&](std::string_view generation, std::int64_t birth, std::int64_t version) {
    return next_key({folder_name(generation, partition, Offset{birth}), false, version - 1}, 1, KeyKind::batches);
  };
  const Baseline baseline{
      Offset{100}, {{partition, {folder_name("g", partition, Offset{50}), false, 5}}}, "g", {"old"}};
  const std::set<std::string> named{key("g", 50, 4), key("old", 9, 1)};
  for (const std::string& each : {key("g", 50, 5), key("g", 20, 9), key("old", 9, 2)})
    EXPECT_TRUE(is_garbage(baseline, named, each)) << each;
  for (const std::string& each : {key("g", 50, 4), key("g", 50, 6), key("g", 100, 1), key("old", 9, 1),
                                  key("other", 9, 2), key("g", 50, 5) + ".bak", std::string("g/data/notes.txt")})
    EXPECT_FALSE(is_garbage(baseline, named, each)) << each;
}

}  // namespace
}  // namespace edgelog::broker::tier
