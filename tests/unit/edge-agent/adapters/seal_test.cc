#include "edge-agent/agent/seal.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

namespace edgelog::agent {
namespace {

// A batch of `count` readings, `apart` milliseconds between two of them.
Buffer sealed(int count, std::int64_t apart, Sealer sealer = Sealer()) {
  Buffer run;
  for (int i = 0; i < count; ++i)
    append_event(run, i == 0 ? 0 : apart, fmt::format("house/room-{}", i * 7 % 13),
                 fmt::format(R"({{"temperature_c":{}.{},"setpoint_c":21,"humidity":{}}})", 18 + i * 31 % 7, i * 17 % 10,
                             40 + i * 13 % 20),
                 {});
  BatchRow row;
  row.first = EventIndex{0};
  row.last = EventIndex{count - 1};
  const RunPart part{run, EventIndex{0}, WallMillis{1'700'000'000'000}};
  auto batch = sealer.seal(row, {&part, 1}, {});
  EXPECT_TRUE(batch);
  return std::move(*batch);
}

// What may take time is packed tighter: the same events a millisecond apart come in a burst, and are not.
TEST(Seal, AFewEventsOfASecondAreSqueezed) {
  const Buffer slow = sealed(100, 10, Sealer(record::Codec::zstd)), fast = sealed(100, 2, Sealer(record::Codec::zstd));
  EXPECT_LT(slow.size() * 100, fast.size() * 97) << slow.size() << " and " << fast.size();
}

TEST(Seal, BatchesAreGzipUnlessZstdIsChosen) {
  const auto codec = [](const Buffer& batch) {
    return record::codec_of_attributes(record::parse_header(batch)->attributes);
  };
  EXPECT_EQ(codec(sealed(2, 1)), record::Codec::gzip);
  EXPECT_EQ(codec(sealed(2000, 0)), record::Codec::gzip);
  EXPECT_EQ(codec(sealed(100, 1, Sealer(record::Codec::zstd))), record::Codec::zstd);
}

TEST(Seal, ASmallLoneEventIsCompressedOnlyForAMeteredLink) {
  const auto codec = [](std::size_t bytes, LoneEvents lone) {
    Buffer run;
    append_event(run, 0, "house/room", std::string(bytes, '7'), {});
    BatchRow row;
    row.first = row.last = EventIndex{0};
    const RunPart part{run, EventIndex{0}, WallMillis{1'700'000'000'000}};
    const auto batch = Sealer(record::Codec::gzip, lone).seal(row, {&part, 1}, {});
    return record::codec_of_attributes(record::parse_header(*batch)->attributes);
  };
  EXPECT_EQ(codec(300, LoneEvents::plain), record::Codec::none);
  EXPECT_EQ(codec(300, LoneEvents::compressed), record::Codec::gzip);
  EXPECT_EQ(codec(600, LoneEvents::plain), record::Codec::gzip);
}

TEST(Seal, ABatchThatZstdPackedIsResealedWithGzip) {
  BatchRow half;
  half.first = EventIndex{50};
  half.last = EventIndex{99};
  const auto batch = Sealer().reseal(half, sealed(100, 1, Sealer(record::Codec::zstd)), EventIndex{0}, {});
  ASSERT_TRUE(batch);
  EXPECT_EQ(record::parse_header(*batch)->count, 50);
  EXPECT_EQ(record::codec_of_attributes(record::parse_header(*batch)->attributes), record::Codec::gzip);
}

}  // namespace
}  // namespace edgelog::agent
