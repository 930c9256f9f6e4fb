#include "cloud-broker/server/handlers/hidden_fences.h"

#include <array>
#include <cstring>
#include <optional>
#include <utility>

#include "common/base/assert.h"
#include "common/record/builder.h"
#include "common/uplink/names.h"

namespace edgelog::broker {

namespace {

// Clients ignore a control record of a type that they do not know. This one spells "EG".
constexpr std::int16_t fence_control_type = 0x4547;
// kafka-python 2.0 and kafka-go hand control records to the application. Both use earlier versions of Fetch.
constexpr wire::Version first_fetch_with_control_batch = 11;
// kafka-python 2.0 uses this version and skips the records below the offset that it asked for. kafka-go uses later
// ones, and its Batch.Read would hand those records to the application again.
constexpr wire::Version last_fetch_with_repeated_batch = 4;
constexpr int reads_past_fences_max = 1'000, steps_back_max = 16;

bool is_fence(const record::BatchHeader& header) {
  return header.producer_epoch == uplink::fence_epoch && is_agent_producer_id(header.producer_id) && !header.control();
}

Buffer as_control_batch(const record::BatchHeader& fence, record::Compressor& compressor) {
  std::array<std::byte, 2 * sizeof(std::int16_t)> key{};  // version 0, then the type
  store_big(key.data() + sizeof(std::int16_t), fence_control_type);
  std::array<std::byte, sizeof(std::int64_t)> id{};
  store_big(id.data(), fence.producer_id.value());
  const record::HeaderView header{uplink::header_fence, Bytes(id)};
  record::BatchBuilder builder;
  builder.append(fence.max_timestamp, Bytes(key), std::nullopt, {&header, 1});
  return builder.finish({.producer_id = fence.producer_id,
                         .producer_epoch = fence.producer_epoch,
                         .control = true,
                         .base_offset = fence.last_offset(),
                         .leader_epoch = fence.leader_epoch},
                        compressor);
}

// What is left after the fences are removed.
struct Remainder {
  std::optional<record::BatchHeader> final_fence;  // set if no other batch followed it
  std::size_t last_batch_at = 0;
};

Remainder remove_fences(Buffer& batches) {
  Remainder remainder;
  std::size_t kept = 0;
  for (std::size_t at = 0; at < batches.size();) {
    const auto header = record::parse_header(Bytes(batches).subspan(at));
    ASSERT(header && header->total_bytes() <= batches.size() - at);  // A partition reads only whole batches.
    const std::size_t size = header->total_bytes();
    if (is_fence(*header)) {
      remainder.final_fence = *header;
    } else {
      if (kept != at) std::memmove(batches.data() + kept, batches.data() + at, size);
      remainder = {std::nullopt, kept};
      kept += size;
    }
    at += size;
  }
  batches.resize(kept);
  return remainder;
}

record::BatchHeader deleted_fence(Offset offset) {
  record::BatchHeader header;
  header.base_offset = offset;
  header.max_timestamp = 0;
  header.producer_id = ProducerId{std::int64_t{1} << 62};  // the first id of an agent
  header.producer_epoch = uplink::fence_epoch;
  return header;
}

// Lets a batch end at `last` and leaves its records alone, as compaction does when it removes a batch's last records.
// Clients follow transactions by the offsets of their batches, so those stay as they are.
bool widen(MutableBytes batch, Offset last) {
  const auto header = record::parse_header(batch);
  if (!header || header->transactional() || header->control()) return false;
  const std::int64_t delta = last.value() - header->base_offset.value();
  if (delta > INT32_MAX) return false;
  store_big(batch.data() + record::at::last_offset_delta, static_cast<std::int32_t>(delta));
  store_big(batch.data() + record::at::crc, record::compute_crc(batch));
  return true;
}

// The last batch below `offset` that is no fence. Empty if it is not on this disk, or larger than `bytes_max`.
Buffer batch_before(Partition& partition, Offset offset, std::size_t bytes_max) {
  for (int step = 0; step < steps_back_max && offset > partition.local_start(); ++step) {
    ReadResult read = partition.read(offset + -1, bytes_max, false, offset);
    const auto header = record::parse_header(read.batches);
    if (!header) break;
    if (!is_fence(*header)) return std::move(read.batches);
    offset = header->base_offset;
  }
  return {};
}

// A batch without records would not do: alone in a response, it makes kafka-python 2.0 raise IndexError and kafka-go
// return to offset 1.
void cover_fence(Partition& partition, const tier::ColdFetch& fetch, wire::Version version, const Remainder& remainder,
                 Buffer& batches) {
  const Offset fence = remainder.final_fence->last_offset();
  if (!batches.empty()) {
    widen(MutableBytes(batches).subspan(remainder.last_batch_at), fence);
    return;
  }
  if (version > last_fetch_with_repeated_batch) return;
  Buffer earlier = batch_before(partition, fetch.from, fetch.bytes_max);
  if (widen(earlier, fence)) batches = std::move(earlier);
}

}  // namespace

Offset visible_start(const Partition& partition, std::string_view client_id) {
  if (sees_fences(client_id) || !partition.damage().empty()) return partition.log_start();
  return partition.producers().start_of_agents_run(uplink::fence_epoch, partition.log_start());
}

ConsumerRead read_without_fences(Partition& partition, tier::ColdFetch fetch, wire::Version version,
                                 const std::function<tier::ColdRead(const tier::ColdFetch&)>& read,
                                 record::Compressor& compressor) {
  Remainder remainder;
  if (fetch.from < partition.log_start() && fetch.from >= visible_start(partition, {})) {
    fetch.from = partition.log_start();
    remainder.final_fence = deleted_fence(fetch.from + -1);
  }
  ConsumerRead result;
  ReadResult& found = result.records.found;
  tier::ColdFetch next = fetch;
  // A read may end between the fences and the records that follow them. Only a control batch surely gets a client
  // there.
  const bool takes_control_batch = version >= first_fetch_with_control_batch;
  for (int reads = 0; reads < (takes_control_batch ? 1 : reads_past_fences_max); ++reads, next.from = found.next) {
    result.records = read(next);
    if (found.error != 0) return result;
    if (found.batches.empty()) break;
    remainder = remove_fences(found.batches);
    if (!found.batches.empty() || found.next >= fetch.limit) break;
  }
  // The bucket's history of a topic that was once compacted may end in offsets without a batch. An empty answer would
  // mean that the bucket has not delivered yet, so the client is carried past them as past a fence.
  if (!remainder.final_fence && found.batches.empty() && found.next > fetch.from)
    remainder.final_fence = deleted_fence(found.next + -1);
  if (!remainder.final_fence) return result;

  const std::size_t before = found.batches.size();
  if (takes_control_batch)
    append(found.batches, as_control_batch(*remainder.final_fence, compressor));
  else
    cover_fence(partition, fetch, version, remainder, found.batches);
  if (found.next >= fetch.limit) result.filler_bytes = found.batches.size() - before;
  return result;
}

}  // namespace edgelog::broker
