#include "cloud-broker/sites/chunk.h"

#include <algorithm>
#include <bit>

#include "common/record/crc32c.h"

namespace edgelog::broker::site_index {
namespace {

// An entry has eight bytes: 16 bits of the tag, then the batch's place in the chunk and the bit width of its size.
constexpr std::size_t entry_bytes = 8, chunk_entries_max = 16 << 10;
constexpr int position_bits = 23, offset_bits = 20, width_bits = 5;

constexpr std::uint32_t directory_magic = 0x454c5333;  // "ELS3"
constexpr std::size_t directory_chunk_bytes = 3 * 8 + list_count * 8 + TimeSpans::count_max * 16;
constexpr std::size_t directory_fixed_bytes = 8 + record::header_bytes + Directory::trailer_bytes;

std::uint64_t take_bits(std::uint64_t& from, int bits) {
  const std::uint64_t taken = from & ((std::uint64_t{1} << bits) - 1);
  from >>= bits;
  return taken;
}

template <class T>
void put_number(Buffer& to, T number) {
  to.resize(to.size() + sizeof number);
  store_big(to.data() + to.size() - sizeof number, number);
}

template <class T>
T take_number(Bytes& from) {
  const T number = load_big<T>(from.data());
  from = from.subspan(sizeof number);
  return number;
}

void put_times(Buffer& to, const TimeSpans& times) {
  constexpr TimeSpans::Span unused{0, -1};
  for (std::size_t i = 0; i < TimeSpans::count_max; ++i) {
    const TimeSpans::Span span = i < times.all().size() ? times.all()[i] : unused;
    put_number(to, span.first);
    put_number(to, span.last);
  }
}

}  // namespace

std::uint64_t Chunk::list_at(std::size_t list) const {
  std::uint64_t at = stored_at;
  for (std::size_t i = 0; i < list; ++i) at += lists[i].bytes;
  return at;
}

void Chunk::find(std::size_t list, Bytes entries, std::span<const sites::Tag> tags, std::vector<Hit>& hits) const {
  // Nearly all entries are other sites', and one byte rules most of those out.
  std::array<bool, 256> may_match{};
  may_match.fill(list == common_list);
  for (const sites::Tag tag : tags) may_match[tag / tag_lists >> 8] = true;
  for (; entries.size() >= entry_bytes; entries = entries.subspan(entry_bytes)) {
    if (!may_match[std::to_integer<std::size_t>(entries.front())]) continue;
    const auto tag = static_cast<sites::Tag>(load_big<std::uint16_t>(entries.data()) * tag_lists + list);
    if (list != common_list && !std::ranges::binary_search(tags, tag)) continue;
    auto entry = load_big<std::uint64_t>(entries.data());
    const std::uint64_t bytes_max = std::uint64_t{1} << take_bits(entry, width_bits);
    const Offset offset = base + static_cast<std::int64_t>(take_bits(entry, offset_bits));
    hits.push_back({position + take_bits(entry, position_bits), bytes_max, offset});
  }
}

std::vector<std::size_t> lists_for(std::span<const sites::Tag> tags) {
  std::vector<std::size_t> lists{common_list};
  for (const sites::Tag tag : tags)
    if (std::ranges::count(lists, tag % tag_lists) == 0) lists.push_back(tag % tag_lists);
  return lists;
}

bool OpenChunk::has_room(const record::BatchHeader& header, std::uint64_t position) const {
  return count == 0 || (count < chunk_entries_max && (position - chunk.position) >> position_bits == 0 &&
                        (header.base_offset.value() - chunk.base.value()) >> offset_bits == 0);
}

void OpenChunk::add(const record::BatchHeader& header, std::uint64_t position, const std::vector<sites::Tag>* tags) {
  if (count == 0) {
    chunk.position = position;
    chunk.base = header.base_offset;
  }
  chunk.end = header.next_offset();
  const auto delta = static_cast<std::uint64_t>(header.base_offset.value() - chunk.base.value());
  const auto width = std::min<std::uint64_t>(static_cast<std::uint64_t>(std::bit_width(header.total_bytes())), 31);
  const std::uint64_t place = ((position - chunk.position) << offset_bits | delta) << width_bits | width;
  count += tags == nullptr ? 1 : std::max<std::size_t>(1, tags->size());
  if (tags == nullptr) return put_number(entries[common_list], place);
  for (const std::uint64_t tag : *tags)
    put_number(entries[tag % tag_lists], (tag / tag_lists) << (position_bits + offset_bits + width_bits) | place);
}

Buffer Directory::encode() const {
  Buffer bytes(last_header.begin(), last_header.end());
  put_number(bytes, last_position);
  for (const Chunk& chunk : chunks) {
    put_number(bytes, chunk.position);
    put_number(bytes, chunk.base.value());
    put_number(bytes, chunk.end.value());
    for (const Chunk::List& list : chunk.lists) {
      put_number(bytes, list.bytes);
      put_number(bytes, list.crc);
    }
    put_times(bytes, chunk.times);
  }
  put_number(bytes, static_cast<std::uint32_t>(chunks.size()));
  put_number(bytes, directory_magic);
  put_number(bytes, record::crc32c(bytes));
  return bytes;
}

std::uint64_t Directory::size_by(Bytes trailer) {
  return directory_fixed_bytes + std::uint64_t{load_big<std::uint32_t>(trailer.data())} * directory_chunk_bytes;
}

std::optional<Directory> Directory::decode(Bytes bytes) {
  if (bytes.size() <= directory_fixed_bytes || size_by(bytes.last(trailer_bytes)) != bytes.size() ||
      load_big<std::uint32_t>(bytes.last(8).data()) != directory_magic ||
      load_big<std::uint32_t>(bytes.last(4).data()) != record::crc32c(bytes.first(bytes.size() - 4)))
    return std::nullopt;
  Directory directory;
  std::ranges::copy(bytes.first(record::header_bytes), directory.last_header.begin());
  bytes = bytes.subspan(record::header_bytes);
  directory.last_position = take_number<std::uint64_t>(bytes);
  while (bytes.size() > trailer_bytes) {
    Chunk chunk{take_number<std::uint64_t>(bytes), Offset{take_number<std::int64_t>(bytes)},
                Offset{take_number<std::int64_t>(bytes)}, directory.stored_at()};
    for (Chunk::List& list : chunk.lists) list = {take_number<std::uint32_t>(bytes), take_number<std::uint32_t>(bytes)};
    for (std::size_t i = 0; i < TimeSpans::count_max; ++i)
      chunk.times.add({take_number<std::int64_t>(bytes), take_number<std::int64_t>(bytes)});
    directory.chunks.push_back(chunk);
  }
  return directory;
}

}  // namespace edgelog::broker::site_index
