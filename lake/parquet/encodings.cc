#include "lake/parquet/encodings.h"

#include <algorithm>
#include <array>
#include <cstring>

namespace edgelog::lake {
namespace {

__extension__ using BitQueue = unsigned __int128;

constexpr std::size_t packed_group = 8;
constexpr std::size_t run_min = 16;  // A shorter run costs more as a run of its own than among packed values.
constexpr std::size_t miniblock = 32, miniblocks = 4, delta_block = miniblock * miniblocks;

std::uint64_t bits_of(std::int64_t value) { return static_cast<std::uint64_t>(value); }
// Differences wrap around, as the format says.
std::int64_t minus(std::int64_t a, std::int64_t b) { return static_cast<std::int64_t>(bits_of(a) - bits_of(b)); }
std::int64_t plus(std::int64_t a, std::int64_t b) { return static_cast<std::int64_t>(bits_of(a) + bits_of(b)); }

std::size_t run_length(std::span<const std::int64_t> values, std::size_t limit) {
  limit = std::min(limit, values.size());
  std::size_t length = 1;
  while (length < limit && values[length] == values[0]) ++length;
  return length;
}

void put_delta_block(std::string& out, std::span<const std::int64_t> with_previous) {
  const std::size_t count = with_previous.size() - 1;
  std::array<std::int64_t, delta_block> deltas{};
  std::int64_t least = INT64_MAX;
  for (std::size_t i = 0; i < count; ++i) {
    deltas[i] = minus(with_previous[i + 1], with_previous[i]);
    least = std::min(least, deltas[i]);
  }
  std::array<std::uint64_t, miniblocks> used_bits{};
  for (std::size_t i = 0; i < count; ++i) {
    deltas[i] = minus(deltas[i], least);
    used_bits[i / miniblock] |= bits_of(deltas[i]);
  }
  put_signed(out, least);
  for (const std::uint64_t bits : used_bits) out += static_cast<char>(std::bit_width(bits));
  for (std::size_t at = 0; at < count; at += miniblock)
    put_packed(out, std::span(deltas).subspan(at, miniblock),
               static_cast<unsigned>(std::bit_width(used_bits[at / miniblock])));
}

// A value begins at most 7 bits into its first byte, so one load has all of it.
void take_by_words(const char* bytes, std::span<std::int64_t> values, unsigned width) {
  const std::uint64_t mask = (std::uint64_t{1} << width) - 1;
  for (std::size_t i = 0, bit = 0; i < values.size(); ++i, bit += width) {
    std::uint64_t word = 0;
    std::memcpy(&word, bytes + bit / 8, sizeof word);
    values[i] = static_cast<std::int64_t>(word >> bit % 8 & mask);
  }
}

// `translate` may change values as they are read. It gets only the first of a run.
void take_translated_runs(Cursor& from, std::span<std::int64_t> values, unsigned width, const auto& translate) {
  while (!values.empty() && from.expect(width <= 32)) {
    const std::uint64_t head = from.take_unsigned(), length = head / 2;
    if (!from.expect(length > 0 && length <= values.size())) return;
    const bool packed = head % 2 == 1;
    const auto part = values.first(std::min(packed ? length * packed_group : length, values.size()));
    if (packed) {
      Cursor groups(from.take(length * width));
      const std::size_t leading = part.size() - std::min(part.size(), 8 * packed_group + part.size() % packed_group);
      take_packed(groups, part.first(leading), width);  // Bytes follow these, so they take the fast way.
      take_packed(groups, part.subspan(leading), width);
      translate(part);
    } else {
      take_packed(from, part.first(1), (width + 7) / 8 * 8);
      translate(part.first(1));
      std::ranges::fill(part.subspan(1), part[0]);
    }
    values = values.subspan(part.size());
  }
}

}  // namespace

void put_packed(std::string& out, std::span<const std::int64_t> values, unsigned width) {
  BitQueue queue = 0;
  unsigned queued = 0;
  for (const std::int64_t value : values) {
    queue |= BitQueue{bits_of(value)} << queued;
    queued += width;
    if (queued < 64) continue;
    put_little(out, static_cast<std::uint64_t>(queue));
    queue >>= 64;
    queued -= 64;
  }
  const auto last = static_cast<std::uint64_t>(queue);
  out.append(reinterpret_cast<const char*>(&last), (queued + 7) / 8);
}

void take_packed(Cursor& from, std::span<std::int64_t> values, unsigned width) {
  if (!from.expect(width <= 64)) return;
  const std::string_view bytes = from.take((values.size() * width + 7) / 8);
  if (!from.sound()) return;
  constexpr unsigned word_width_max = 57;
  if (width <= word_width_max && from.rest().size() >= sizeof(std::uint64_t))
    return take_by_words(bytes.data(), values, width);
  const BitQueue mask = (BitQueue{1} << width) - 1;
  BitQueue queue = 0;
  unsigned queued = 0;
  std::size_t next = 0;
  for (std::int64_t& value : values) {
    for (; queued < width; queued += 8) queue |= BitQueue{static_cast<std::uint8_t>(bytes[next++])} << queued;
    value = static_cast<std::int64_t>(queue & mask);
    queue >>= width;
    queued -= width;
  }
}

void put_runs(std::string& out, std::span<const std::int64_t> values, unsigned width) {
  while (!values.empty()) {
    std::size_t count = run_length(values, values.size());
    if (count >= run_min || count == values.size()) {
      put_unsigned(out, count * 2);
      put_packed(out, values.first(1), (width + 7) / 8 * 8);
    } else {
      count = packed_group;
      while (count < values.size() && run_length(values.subspan(count), run_min) < run_min) count += packed_group;
      put_unsigned(out, count / packed_group * 2 + 1);
      const std::size_t end = out.size() + count / packed_group * width;
      count = std::min(count, values.size());
      put_packed(out, values.first(count), width);
      out.resize(end);
    }
    values = values.subspan(count);
  }
}

void take_runs(Cursor& from, std::span<std::int64_t> values, unsigned width) {
  take_translated_runs(from, values, width, [](std::span<std::int64_t>) {});
}

void take_indexed_runs(Cursor& from, std::span<std::int64_t> values, unsigned width,
                       std::span<const std::int64_t> entries) {
  take_translated_runs(from, values, width, [&from, entries](std::span<std::int64_t> indexes) {
    for (std::int64_t& value : indexes) {
      if (static_cast<std::size_t>(value) >= entries.size()) return void(from.expect(false));
      value = entries[static_cast<std::size_t>(value)];
    }
  });
}

void put_deltas(std::string& out, std::span<const std::int64_t> values) {
  for (const std::size_t number : {delta_block, miniblocks, values.size()}) put_unsigned(out, number);
  put_signed(out, values[0]);
  for (std::size_t at = 0; at + 1 < values.size(); at += delta_block)
    put_delta_block(out, values.subspan(at, std::min(delta_block + 1, values.size() - at)));
}

void take_deltas(Cursor& from, std::span<std::int64_t> values) {
  for (const std::size_t number : {delta_block, miniblocks, values.size()}) from.expect(from.take_unsigned() == number);
  if (!from.expect(!values.empty())) return;
  values[0] = from.take_signed();
  for (std::size_t at = 1; at < values.size() && from.sound();) {
    const std::int64_t least = from.take_signed();
    for (const char width : from.take(miniblocks)) {
      if (at == values.size()) break;
      std::array<std::int64_t, miniblock> deltas{};
      take_packed(from, deltas, static_cast<std::uint8_t>(width));
      for (std::size_t i = 0; i < miniblock && at < values.size(); ++i, ++at)
        values[at] = plus(values[at - 1], plus(least, deltas[i]));
    }
  }
}

}  // namespace edgelog::lake
