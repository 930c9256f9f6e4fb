#pragma once
// The bytes that stand for a batch: its real header, and then filler that depends on its content and position.
#include <algorithm>

#include "common/record/batch.h"
#include "tests/sim/edge/content.h"

namespace edgelog::sim::edge {

inline Buffer bytes_of(const Content& content) {
  Buffer bytes(static_cast<std::size_t>(content.bytes));
  record::BatchHeader header;
  header.producer_id = content.producer;
  header.producer_epoch = content.epoch;
  header.base_sequence = content.first;
  header.count = static_cast<std::int32_t>(content.records.size());
  header.last_offset_delta = header.count - 1;
  header.length = static_cast<std::int32_t>(bytes.size() - record::length_end);
  record::store_header(bytes, header);
  for (std::size_t at = record::header_bytes; at + 4 <= bytes.size(); at += 64)
    store_big(bytes.data() + at, content.crc + static_cast<std::uint32_t>(at));
  return bytes;
}

}  // namespace edgelog::sim::edge
