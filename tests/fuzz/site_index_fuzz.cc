// What the index of sites reads: a client's rack, a producer's batch, and its own file after damage.
#include <algorithm>

#include "cloud-broker/sites/chunk.h"
#include "common/base/assert.h"
#include "common/record/crc32c.h"
#include "common/sites/key_tags.h"

namespace edgelog::broker::site_index {
namespace {

void check_rack(Bytes input) {
  const auto selection = sites::selection_in(as_text(input));
  if (!selection) return;
  const auto again = sites::selection_in(sites::as_rack(*selection));
  ASSERT(again && again->tags == selection->tags && again->period == selection->period);
}

// It mends the checksum, or no mutation would get past that.
void check_directory(Bytes input) {
  Buffer bytes(input.begin(), input.end());
  if (bytes.size() < Directory::trailer_bytes) return;
  store_big(bytes.data() + bytes.size() - 4, record::crc32c(Bytes(bytes).first(bytes.size() - 4)));
  const auto directory = Directory::decode(bytes);
  if (!directory) return;
  const auto again = Directory::decode(directory->encode());
  ASSERT(again && again->encode() == directory->encode());
}

bool is_found_by(const OpenChunk& open, std::string_view path) {
  std::vector<sites::Tag> tags;
  sites::add_reader_tags(path, tags);
  std::ranges::sort(tags);
  std::vector<Hit> hits;
  for (const std::size_t list : lists_for(tags)) open.chunk.find(list, open.entries[list], tags, hits);
  return !hits.empty();
}

// S4 and S6: whoever asks for a record's site or time gets its batch.
void check_batch(Bytes input) {
  static record::Scratch scratch;
  auto header = record::parse_header(input);
  if (!header || header->control() || header->total_bytes() != input.size()) return;
  header->base_offset = Offset{0};  // The broker assigns it.
  OpenChunk open;
  BatchTags tags(scratch);
  open.add(*header, 0, tags.find(input, *header, open.chunk.times));
  auto records = record::open_records(input, *header, scratch, 1 << 20);
  for (record::RecordView view; records && records->next(view);) {
    const std::string_view key = as_text(view.key.value_or(Bytes{}));
    ASSERT(is_found_by(open, sites::site_of(key)) && is_found_by(open, sites::path_of(key)));
    std::int64_t time = 0;
    if (__builtin_add_overflow(header->base_timestamp, view.timestamp_delta, &time)) continue;
    if (header->has(record::attribute::log_append_time)) time = header->max_timestamp;
    ASSERT(open.chunk.times.meets({time, std::min(time, INT64_MAX - 1) + 1}));
  }
}

}  // namespace
}  // namespace edgelog::broker::site_index

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const edgelog::Bytes input(reinterpret_cast<const std::byte*>(data), size);
  edgelog::broker::site_index::check_rack(input);
  edgelog::broker::site_index::check_directory(input);
  edgelog::broker::site_index::check_batch(input);
  return 0;
}
