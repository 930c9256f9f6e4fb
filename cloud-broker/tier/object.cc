#include "cloud-broker/tier/object.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "cloud-broker/tier/sealing.h"
#include "common/record/check.h"
#include "common/record/crc32c.h"

namespace edgelog::broker::tier {

namespace {

constexpr int block_compression_level = 3;
constexpr std::size_t footer_size_bytes = sizeof(std::uint32_t);

// The largest timestamp of the run's batches, which are checked on the way.
Result<std::int64_t> check_run(const Run& run) {
  std::int64_t largest = -1;
  Offset due = run.base;
  for (Bytes rest = run.batches; !rest.empty();) {
    const auto batch = record::next_batch(rest);
    const auto header = batch ? record::parse_header(*batch) : std::nullopt;
    if (!header || record::compute_crc(*batch) != header->crc || header->next_offset() <= due ||
        header->next_offset() > run.end)
      return Error{Code::corrupt, fmt::format("the batch at offset {} is damaged", due.value())};
    due = header->next_offset();
    largest = std::max(largest, header->max_timestamp);
  }
  return largest;
}

Bytes part_of(Bytes stored, ByteRange range) {
  return range.at <= stored.size() && range.size <= stored.size() - range.at ? stored.subspan(range.at, range.size)
                                                                             : Bytes{};
}

Status read_times(Bytes stored, Footer& footer) {
  const std::size_t start = seal_message(disklog::SealedKind::tier_footer, footer).size();
  if (stored.size() <= start + footer_size_bytes) return Ok{};
  auto times = TAKE(decode_block_times(footer.key, stored.subspan(start)));
  if (times.size() != footer.blocks.size()) return Error{Code::corrupt, footer.key + ": malformed"};
  footer.times = std::move(times);
  return Ok{};
}

}  // namespace

bool Footer::may_meet(const Block& block, const sites::Period& period) const {
  return times.empty() || times.at(static_cast<std::size_t>(&block - blocks.data())).meets(period);
}

std::vector<AbortedRange> Footer::aborted_between(Offset from, Offset to) const {
  std::vector<AbortedRange> found;
  for (const Aborted& range : aborted) {
    if (range.first >= to || from >= to) break;
    if (range.marker >= from) found.push_back({range.producer, range.first, range.marker, range.first});
  }
  return found;
}

ObjectBuilder::ObjectBuilder(std::string key, Offset base, std::size_t expected_stored_bytes) {
  entry_.key = footer_.key = std::move(key);
  entry_.base = entry_.end = base;
  stored_.reserve(expected_stored_bytes);
}

Status ObjectBuilder::add(const Run& run) {
  ASSERT(run.base == entry_.end && run.end > run.base);  // T2
  const auto largest = TAKE(check_run(run));
  Buffer packed;
  record::Compressor().compress(record::Codec::zstd, run.batches, packed, block_compression_level);
  footer_.blocks.push_back({run.base, run.end, stored_.size(), static_cast<std::uint32_t>(packed.size()),
                            static_cast<std::uint32_t>(run.batches.size()), record::crc32c(packed), largest,
                            run.append_ms});
  footer_.times.push_back(times_in(run.batches));
  append(stored_, packed);
  for (const AbortedRange& range : run.aborted) footer_.aborted.push_back({range.producer, range.first, range.marker});
  entry_.end = run.end;
  entry_.bytes += run.batches.size();
  entry_.stored_bytes = stored_.size();
  entry_.max_timestamp = std::max(entry_.max_timestamp, largest);
  if (entry_.first_append_ms < 0) entry_.first_append_ms = run.append_ms;
  entry_.last_append_ms = std::max(entry_.last_append_ms, run.append_ms);
  return Ok{};
}

Buffer ObjectBuilder::finish() {
  // A transaction that spans several runs came with each. Replicas that began within it name a later first offset.
  // Two markers share an offset where a restore lost the first of them, but not its transaction's records.
  const auto transaction = [](const Footer::Aborted& range) { return std::pair(range.marker, range.producer); };
  auto& aborted = footer_.aborted;
  std::ranges::sort(aborted, {}, [&](const auto& range) { return std::pair(transaction(range), range.first); });
  aborted.erase(std::ranges::unique(aborted, {}, transaction).begin(), aborted.end());
  std::ranges::stable_sort(aborted, {}, &Footer::Aborted::first);

  Buffer footer = seal_message(disklog::SealedKind::tier_footer, footer_);
  append(footer, encode_block_times(footer_.key, footer_.times));
  footer.resize(footer.size() + footer_size_bytes);
  entry_.footer_bytes = static_cast<std::uint32_t>(footer.size());
  store_big(footer.data() + footer.size() - footer_size_bytes, entry_.footer_bytes);
  append(stored_, footer);
  entry_.stored_bytes = stored_.size();
  return std::move(stored_);
}

ByteRange footer_range(const Entry& object) { return {object.stored_bytes - object.footer_bytes, object.footer_bytes}; }

Result<Footer> decode_footer(const Entry& object, Bytes stored) {
  auto footer = unseal_message<Footer>(disklog::SealedKind::tier_footer, stored, object.key);
  if (!footer) return footer;
  const auto& blocks = footer->blocks;
  const auto apart = [](const Block& one, const Block& next) { return one.end != next.base; };
  if (blocks.empty() || blocks.front().base > object.base || blocks.back().end < object.end ||
      std::ranges::adjacent_find(blocks, apart) != blocks.end())
    return Error{Code::corrupt, object.key + ": it lacks offsets that the manifest names"};
  TRY(read_times(stored, *footer));
  return footer;
}

Result<Buffer> decode_block(const std::string& key, const Block& block, Bytes stored) {
  const auto damaged = [&](std::string_view why) {
    return Error{Code::corrupt, fmt::format("{} at byte {}: {}", key, block.position, why)};
  };
  if (stored.size() != block.stored_bytes) return damaged("cut short");
  if (record::crc32c(stored) != block.crc) return damaged("checksum does not match");
  if (block.bytes == 0) return Buffer();
  // The decompressor wants a byte beyond its limit, and growing for it would double the buffer.
  Buffer batches(std::size_t{block.bytes} + 1);
  const auto plain = record::Decompressor().decompress(record::Codec::zstd, stored, block.bytes, batches);
  if (!plain || plain->size() != block.bytes) return damaged("it cannot be decompressed");
  batches.resize(block.bytes);
  return batches;
}

Result<ObjectReader> ObjectReader::open(Entry object, Buffer stored) {
  auto footer = TAKE(decode_footer(object, part_of(stored, footer_range(object))));
  ObjectReader reader;
  reader.entry_ = std::move(object);
  reader.footer_ = std::move(footer);
  reader.stored_ = std::move(stored);
  return reader;
}

Result<Run> ObjectReader::run(std::size_t block, Offset from) const {
  const Block& listed = footer_.blocks.at(block);
  Run run{std::max({listed.base, entry_.base, from}), std::min(listed.end, entry_.end), {}, {}, listed.append_ms};
  run.end = std::max(run.end, run.base);
  if (run.base == run.end) return run;
  const auto batches = TAKE(decode_block(entry_.key, listed, part_of(stored_, listed.range())));
  append(run.batches, batches_between(batches, run.base, run.end));
  run.aborted = footer_.aborted_between(run.base, run.end);
  return run;
}

Bytes batches_between(Bytes batches, Offset from, Offset to) {
  std::size_t first = 0, last = 0;
  while (const auto header = record::parse_header(batches.subspan(last))) {
    if (header->next_offset() > to || header->total_bytes() > batches.size() - last) break;
    last += header->total_bytes();
    if (header->next_offset() <= from) first = last;
  }
  return batches.subspan(first, last - first);
}

}  // namespace edgelog::broker::tier
