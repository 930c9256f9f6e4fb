#include "cloud-broker/partition/recent_batches.h"

#include <algorithm>
#include <utility>

#include "common/base/assert.h"
#include "common/record/batch.h"

namespace edgelog::broker {

namespace {
constexpr std::size_t bytes_min = 4 << 10;  // less is read from the disk as quickly

// The part of `batches` that is asked for: whole ones, after those that end at `from` or before.
struct Part {
  std::size_t begin = 0, end = 0;
  Offset next;
};
Part find_part(Bytes batches, Offset from, std::size_t at_most, Offset limit) {
  Part out{0, 0, from};
  while (out.end < batches.size()) {
    const auto header = record::parse_header(batches.subspan(out.end));
    ASSERT(header);  // it was when it was appended
    const std::size_t end = out.end + header->total_bytes();
    if (header->next_offset() <= from) {
      out.begin = out.end = end;
      continue;
    }
    if (header->next_offset() > limit || end - out.begin > at_most) break;
    out.end = end;
    out.next = header->next_offset();
  }
  return out;
}
}  // namespace

void RecentBatches::keep(Buffer batches, Offset next) {
  if (batches.size() < bytes_min || batches.capacity() > Budget::bytes_max / 2)
    return budget_.buffers_.give(std::move(batches));
  const auto first = record::parse_header(batches);
  ASSERT(first);
  budget_.bytes_ += batches.capacity();
  budget_.oldest_.push_back(this);
  pieces_.push_back({first->base_offset, next, std::move(batches)});
  while (budget_.bytes_ > Budget::bytes_max) {
    RecentBatches* const oldest = budget_.oldest_.front();
    budget_.oldest_.pop_front();
    oldest->drop_oldest();
  }
}

void RecentBatches::drop_oldest() {
  budget_.bytes_ -= pieces_.front().batches.capacity();
  budget_.buffers_.give(std::move(pieces_.front().batches));
  pieces_.pop_front();
}

void RecentBatches::clear() {
  if (pieces_.empty()) return;
  std::erase(budget_.oldest_, this);
  while (!pieces_.empty()) drop_oldest();
}

std::optional<RecentBatches::Found> RecentBatches::read(Offset from, std::size_t at_most, Offset limit) const {
  auto piece = std::find_if(pieces_.rbegin(), pieces_.rend(), [&](const Piece& each) { return each.base <= from; });
  if (piece == pieces_.rend() || piece->next <= from) return std::nullopt;
  Found out{{}, from};
  std::vector<Bytes> parts;
  std::size_t bytes = 0;
  for (auto at = std::prev(piece.base()); at != pieces_.end() && at->base <= out.next; ++at) {
    const Part part = find_part(at->batches, out.next, at_most - bytes, limit);
    parts.push_back(Bytes(at->batches).subspan(part.begin, part.end - part.begin));
    bytes += parts.back().size();
    out.next = part.next;
    if (part.end < at->batches.size()) break;
  }
  if (bytes == 0) return std::nullopt;
  out.batches.reserve(bytes);
  for (const Bytes part : parts) append(out.batches, part);
  return out;
}

}  // namespace edgelog::broker
