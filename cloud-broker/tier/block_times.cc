#include "cloud-broker/tier/block_times.h"

#include "cloud-broker/sites/batch_tags.h"
#include "cloud-broker/tier/sealing.h"
#include "common/record/check.h"

namespace edgelog::broker::tier {
namespace {

// Batches that unpack to more must not hold up an upload.
constexpr std::size_t block_unpacked_bytes_max = 64 << 20;

struct StoredSpan {
  std::int64_t first = 0, last = 0;
  static void describe(auto& v, auto& m) {
    v.field(m.first);
    v.field(m.last);
  }
};

struct StoredSpans {
  std::vector<StoredSpan> spans;
  static void describe(auto& v, auto& m) { v.field(m.spans); }
};

struct StoredTimes {
  std::string key;
  std::vector<StoredSpans> blocks;
  static void describe(auto& v, auto& m) {
    v.field(m.key);
    v.field(m.blocks);
  }
};

}  // namespace

site_index::TimeSpans times_in(Bytes batches) {
  record::Scratch scratch;
  site_index::BatchTags tags(scratch);
  site_index::TimeSpans times;
  while (const auto batch = record::next_batch(batches)) {
    const auto header = record::parse_header(*batch);
    if (header && tags.unpacked_bytes() < block_unpacked_bytes_max)
      tags.find(*batch, *header, times);
    else
      times.add(site_index::TimeSpans::any_time);
  }
  return times;
}

Buffer encode_block_times(const std::string& key, const BlockTimes& times) {
  StoredTimes message{key, {}};
  for (const site_index::TimeSpans& block : times) {
    StoredSpans& stored = message.blocks.emplace_back();
    for (const auto& [first, last] : block.all()) stored.spans.push_back({first, last});
  }
  return seal_message(disklog::SealedKind::tier_footer, message);
}

Result<BlockTimes> decode_block_times(const std::string& key, Bytes stored) {
  const auto message = TAKE(unseal_message<StoredTimes>(disklog::SealedKind::tier_footer, stored, key));
  BlockTimes times;
  for (const StoredSpans& block : message.blocks) {
    site_index::TimeSpans& spans = times.emplace_back();
    for (const auto& [first, last] : block.spans) spans.add({first, last});
  }
  return times;
}

}  // namespace edgelog::broker::tier
