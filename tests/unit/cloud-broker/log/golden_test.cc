// Yesterday's files must be read: the bytes of every format in a data directory, as docs/internals/formats.md has them,
// stand in tests/golden/broker_data.txt, a name and hex a line; "manifest.1" is one in format 1. EDGELOG_WRITE_GOLDEN=1
// writes those of the present formats, and leaves the older ones.
#include <gtest/gtest.h>

#include <cstdlib>
#include <fstream>
#include <map>
#include <set>

#include "cloud-broker/log/changes.h"
#include "cloud-broker/log/journal.h"
#include "cloud-broker/log/manifest.h"
#include "cloud-broker/log/sealed.h"
#include "cloud-broker/log/segment_index.h"
#include "cloud-broker/producers/producers.h"
#include "tests/support/hex.h"
#include "tests/support/sim_disk.h"

namespace edgelog::broker::disklog {
namespace {

constexpr const char* golden_path = "tests/golden/broker_data.txt";

PartitionId sample_id() {
  PartitionId id;
  for (std::size_t i = 0; i < 16; ++i) id.topic[i] = static_cast<std::byte>(i * 17);
  id.index = PartitionIndex{3};
  return id;
}

// `format` 1 has no voters, holes and epochs of horizons.
Manifest sample_manifest(int format = 2) {
  Manifest m;
  m.partition = sample_id();
  m.applied = 77;
  m.log_start = Offset{5};
  m.segments = {{Offset{0}, 2, 0, Offset{40}, 9000, 1'700'000'000'123, 1'700'000'000'000, 1'700'000'100'000, true},
                {Offset{40}, 0, 0, Offset{40}, 0, -1, -1, 1'700'000'100'000, false}};
  m.epochs = {{LeaderEpoch{1}, Offset{0}}, {LeaderEpoch{4}, Offset{31}}};
  m.marks = {{Offset{0}, 1'700'000'000'000}};
  m.horizons = {{Offset{33}, 1, Offset{12}}};
  m.snapshots = {Offset{20}, Offset{40}};
  m.next_version = 3;
  m.compacted_through = Offset{40};
  m.damage = "none, really";
  if (format > 1) {
    m.segments[1].holes = true;
    m.epochs[1].voters = {NodeId{1}, NodeId{2}, NodeId{3}};
    m.horizons[0].epoch = LeaderEpoch{4};
  }
  return m;
}

Checkpoint sample_checkpoint(int format = 3) {
  Checkpoint c;
  c.epoch = LeaderEpoch{4};
  c.round = 900;
  c.generation = 12;
  c.change = 77;
  c.clean = true;
  c.partitions = {{sample_id(), 6, Offset{40}, 0, 512, Offset{44}, 1'700'000'200'000, 1'700'000'300'000}};
  if (format > 1) {
    c.partitions[0].committed = Offset{43};
    c.partitions[0].term = LeaderEpoch{6};
    c.partitions[0].vote = NodeId{2};
    c.partitions[0].markers = {{LeaderEpoch{5}, Offset{44}, {NodeId{1}}}};
  }
  if (format > 2) c.partitions[0].floor = {true, LeaderEpoch{3}, Offset{17}};
  return c;
}

RoundContents sample_contents(int format = 2) {
  RoundContents contents;
  contents.data = {{sample_id(), Offset{40}, 0, 512, 5, Offset{44}, Offset{45}, 1'700'000'400'000, false, 0x12345678}};
  contents.meta = {{sample_id(), 78, static_cast<std::int8_t>(MetaKind::rolled), 45, 0, 517, 1'700'000'400'000}};
  if (format > 1)
    contents.meta.push_back(pack(sample_id(), 79, MarkerChange{LeaderEpoch{6}, Offset{45}, {NodeId{1}, NodeId{2}}}));
  return contents;
}

Producers sample_producers() {
  Producers state;
  state.apply({ProducerId{7}, ProducerEpoch{0}, Sequence{0}, 3, Offset{10}});
  state.apply({ProducerId{7}, ProducerEpoch{0}, Sequence{3}, 2, Offset{20}});
  state.apply({ProducerId{(std::int64_t{1} << 62) + 5}, ProducerEpoch{32767}, Sequence{0}, 1, Offset{22}});
  return state;
}

SegmentInfo sample_segment() { return sample_manifest().segments[0]; }

SegmentIndex sample_index() {
  SegmentIndex index(Offset{0});
  for (int i = 0; i < 4; ++i) {
    record::BatchHeader header;
    header.base_offset = Offset{i * 10};
    header.max_timestamp = 1000 + i;
    index.add(header, static_cast<std::uint64_t>(i) * 20'000);
  }
  return index;
}

Buffer sample_frame() {
  testing::SimDisk disk;
  EXPECT_TRUE(disk.make_directory(journal_directory));
  Uuid directory{};
  directory[0] = std::byte{9};
  Journal journal(disk, {64 << 10, 2, directory, LeaderEpoch{4}}, 900, 12);
  EXPECT_TRUE(*journal.make_room(4096));
  const Bytes payload = as_bytes("batch");
  EXPECT_TRUE(journal.write(encode(sample_contents()), {&payload, 1}));
  Buffer file = *disk.contents(journal_path(1));
  while (file.back() == std::byte{0}) file.pop_back();  // room for later frames
  return file;
}

std::map<std::string, Buffer> samples() {
  return {{"manifest", seal(SealedKind::manifest, 6, encode(sample_manifest()))},
          {"checkpoint", seal(SealedKind::checkpoint, 41, encode(sample_checkpoint()))},
          {"journal-frame", sample_frame()},
          {"producers", seal(SealedKind::producers, 23, sample_producers().snapshot())},
          {"index", sample_index().encode(sample_segment())}};
}

std::map<std::string, std::string> read_golden() {
  std::ifstream in(golden_path);
  std::map<std::string, std::string> golden;
  for (std::string name, hex; in >> name >> hex;) golden[name] = hex;
  return golden;
}

TEST(Golden, EveryFormatOfADataDirectoryIsWhatItWas) {
  const auto made = samples();
  if (std::getenv("EDGELOG_WRITE_GOLDEN") != nullptr) {
    auto all = read_golden();
    for (const auto& [name, bytes] : made) all[name] = testing::to_hex(bytes);
    std::ofstream out(golden_path);
    for (const auto& [name, hex] : all) out << name << ' ' << hex << '\n';
  }
  const auto golden = read_golden();
  for (const auto& [name, bytes] : made) {
    ASSERT_TRUE(golden.contains(name)) << name;
    EXPECT_EQ(testing::to_hex(bytes), golden.at(name)) << name;
  }
}

TEST(Golden, Format1IsRead) {
  auto golden = read_golden();
  const auto sealed = unseal(SealedKind::manifest, testing::from_hex(golden.at("manifest.1")), "manifest");
  ASSERT_TRUE(sealed);
  EXPECT_EQ(sealed->format, 1);
  Manifest manifest;
  ASSERT_TRUE(decode(sealed->payload, sealed->format, manifest));
  EXPECT_EQ(encode(manifest), encode(sample_manifest(1)));
  const auto positions = unseal(SealedKind::checkpoint, testing::from_hex(golden.at("checkpoint.1")), "checkpoint");
  ASSERT_TRUE(positions);
  Checkpoint checkpoint;
  ASSERT_TRUE(decode(positions->payload, positions->format, checkpoint));
  EXPECT_EQ(encode(checkpoint), encode(sample_checkpoint(1)));

  testing::SimDisk disk;
  ASSERT_TRUE(disk.make_directory(journal_directory));
  const Buffer frame = testing::from_hex(golden.at("journal-frame.1"));
  const Bytes bytes = frame;
  ASSERT_TRUE(disk.write(*disk.open(journal_path(1), port::OpenMode::fresh), 0, {&bytes, 1}));
  Uuid directory{};
  directory[0] = std::byte{9};
  const auto found = find_rounds(disk, directory, 900);
  ASSERT_EQ(found->rounds.size(), 1u);
  EXPECT_EQ(encode(found->rounds[0].contents), encode(sample_contents(1)));
}

TEST(Golden, CheckpointsAndVotesFromBeforeFloorsAreRead) {
  const auto sealed = unseal(SealedKind::checkpoint, testing::from_hex(read_golden().at("checkpoint.2")), "checkpoint");
  ASSERT_TRUE(sealed);
  Checkpoint checkpoint;
  ASSERT_TRUE(decode(sealed->payload, sealed->format, checkpoint));
  EXPECT_EQ(encode(checkpoint), encode(sample_checkpoint(2)));
  EXPECT_EQ(unpack<Vote>({sample_id(), 82, static_cast<std::int8_t>(MetaKind::vote), 6, -2}).floor, VoteFloor{});
}

TEST(Changes, AreUnpackedAsTheyWerePacked) {
  const Truncated cut{Offset{9}, LeaderEpoch{3}, Offset{5}, 700, 1'700'000'000'000, 4};
  const MetaEntry packed = pack(sample_id(), 80, cut);
  EXPECT_EQ(packed.kind, static_cast<std::int8_t>(MetaKind::truncated));
  const auto back = unpack<Truncated>(packed);
  EXPECT_EQ(std::tuple(back.to, back.epoch, back.closed, back.closed_bytes, back.closed_max_timestamp, back.version),
            std::tuple(cut.to, cut.epoch, cut.closed, cut.closed_bytes, cut.closed_max_timestamp, cut.version));
  const auto marker = unpack<MarkerChange>(pack(sample_id(), 81, MarkerChange{LeaderEpoch{2}, Offset{7}, {NodeId{3}}}));
  EXPECT_EQ(marker.voters, std::vector<NodeId>{NodeId{3}});
  MetaEntry old{sample_id(), 82, static_cast<std::int8_t>(MetaKind::horizon), 33, 1, 12};
  EXPECT_EQ(unpack<Horizon>(old).before, Offset{12});
}

TEST(Golden, AndIsReadBack) {
  Manifest manifest;
  ASSERT_TRUE(decode(encode(sample_manifest()), 2, manifest));
  EXPECT_EQ(manifest.segments, sample_manifest().segments);
  EXPECT_EQ(manifest.epochs, sample_manifest().epochs);
  EXPECT_EQ(manifest.damage, sample_manifest().damage);
  Checkpoint checkpoint;
  ASSERT_TRUE(decode(encode(sample_checkpoint()), 3, checkpoint));
  EXPECT_EQ(checkpoint.partitions[0].position, 512u);
  EXPECT_TRUE(checkpoint.clean);
  EXPECT_EQ(
      SegmentIndex::decode(sample_index().encode(sample_segment()), sample_segment())->find_offset(Offset{29}).offset,
      Offset{20});
}

TEST(Sealed, EveryFlippedBitIsSeen) {
  const Buffer good = seal(SealedKind::manifest, 6, encode(sample_manifest()));
  ASSERT_TRUE(unseal(SealedKind::manifest, good, "x"));
  for (std::size_t byte = 0; byte < good.size(); ++byte) {
    for (unsigned bit = 0; bit < 8; ++bit) {
      Buffer bad = good;
      bad[byte] ^= static_cast<std::byte>(1u << bit);
      EXPECT_FALSE(unseal(SealedKind::manifest, bad, "x")) << byte;
    }
  }
}

TEST(Journal, FindsRoundsAndNamesTheMissing) {
  testing::SimDisk disk;
  ASSERT_TRUE(disk.make_directory(journal_directory));
  Uuid directory{};
  Journal journal(disk, {64 << 10, 3, directory, LeaderEpoch{1}}, 10, 0);
  const Buffer big(20'000);
  for (int i = 0; i < 5; ++i) {
    ASSERT_TRUE(*journal.make_room(22'000));
    const Bytes payload = big;
    ASSERT_TRUE(journal.write(encode(sample_contents()), {&payload, 1}));
  }
  auto found = *find_rounds(disk, directory, 10);
  ASSERT_EQ(found.rounds.size(), 5u);
  EXPECT_TRUE(found.missing.empty());
  EXPECT_EQ(found.last_round, 15u);
  disk.flip_bit(journal_path(1), 66, 0);  // contents of the first round
  found = *find_rounds(disk, directory, 10);
  EXPECT_EQ(found.missing, std::vector<std::uint64_t>{11});
  EXPECT_EQ(find_rounds(disk, directory, 13)->rounds.size(), 2u);
  Uuid other{};
  other[5] = std::byte{1};
  EXPECT_TRUE(find_rounds(disk, other, 0)->rounds.empty());
}

TEST(Journal, SmallRoundsSeldomGrowTheFileAndNeverBeyondItsSize) {
  testing::SimDisk disk;
  ASSERT_TRUE(disk.make_directory(journal_directory));
  constexpr std::size_t file_bytes = 64 << 10;
  Journal journal(disk, {file_bytes, 2, Uuid{}, LeaderEpoch{1}}, 0, 0);
  const Buffer contents = encode(RoundContents{});
  std::set<std::size_t> sizes;
  while (*journal.make_room(frame_head_bytes + contents.size()) && journal.generation() == 1) {
    ASSERT_TRUE(journal.write(contents, {}));
    sizes.insert(disk.contents(journal_path(1))->size());
  }
  EXPECT_LE(sizes.size(), 32U);
  EXPECT_EQ(*sizes.rbegin(), file_bytes);
  EXPECT_EQ(find_rounds(disk, Uuid{}, 0)->rounds.size(), file_bytes / (frame_head_bytes + contents.size()));
}

TEST(Journal, AFileIsNotWrittenOverBeforeItIsReleased) {
  testing::SimDisk disk;
  ASSERT_TRUE(disk.make_directory(journal_directory));
  Journal journal(disk, {64 << 10, 2, Uuid{}, LeaderEpoch{1}}, 0, 0);
  const Buffer big(50'000);
  const Bytes payload = big;
  for (int i = 0; i < 2; ++i) {
    ASSERT_TRUE(*journal.make_room(60'000));
    ASSERT_TRUE(journal.write(encode(sample_contents()), {&payload, 1}));
  }
  EXPECT_FALSE(*journal.make_room(60'000));
  journal.release(1);
  EXPECT_TRUE(*journal.make_room(60'000));
}

}  // namespace
}  // namespace edgelog::broker::disklog
