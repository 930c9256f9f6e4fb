#include "common/text/refill.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <optional>

namespace edgelog::text {
namespace {

constexpr std::size_t restores_max = 8;
constexpr std::int64_t leap_min = 1'000;  // A restore advances the leader epoch at least this far.

std::string_view take_until(std::string_view& text, char separator) {
  const std::string_view part = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(text.size(), part.size() + 1));
  return part;
}

template <std::size_t Count>
std::optional<std::array<std::int64_t, Count>> colon_separated(std::string_view text) {
  std::array<std::int64_t, Count> numbers{};
  for (std::int64_t& number : numbers) {
    const std::string_view digits = take_until(text, ':');
    const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), number);
    if (error != std::errc{} || end != digits.data() + digits.size() || number < 0) return std::nullopt;
  }
  return text.empty() ? std::optional(numbers) : std::nullopt;
}

void append_item(std::string& list, std::initializer_list<std::int64_t> numbers) {
  char separator = ',';
  for (const std::int64_t number : numbers) {
    if (!list.empty()) list += separator;
    list += std::to_string(number);
    separator = ':';
  }
}

}  // namespace

std::string refill_value(std::span<const FormerPlace> places) {
  if (places.empty()) return no_former_place;
  std::string value;
  for (const FormerPlace& place : places) append_item(value, {place.epoch, place.offset});
  return value;
}

std::vector<FormerPlace> former_places(std::string_view refill_value) {
  std::vector<FormerPlace> places;
  while (!refill_value.empty())
    if (const auto n = colon_separated<2>(take_until(refill_value, ','))) places.push_back({(*n)[0], (*n)[1]});
  return places;
}

LostReads::LostReads(std::string_view text) {
  while (!text.empty())
    if (const auto n = colon_separated<4>(take_until(text, ',')))
      ranges_.push_back({(*n)[0], (*n)[1], (*n)[2], (*n)[3]});
}

// Each restore gives the same offsets out again, so a range holds only for the epochs of the log that was read. Those
// lie within a leap of the reader's own. A disk that was rolled back makes no leap, but it has no elections either.
void LostReads::add(const Restore& restore) {
  const std::int64_t read_in = restore.read_in_epoch;
  if (read_in < 0 || restore.fork < 0 || restore.fork >= restore.next) return;
  const std::int64_t after_former = ranges_.empty() ? 0 : std::min(ranges_.back().last_epoch + 1, read_in);
  const bool leapt = restore.present_epoch - read_in >= leap_min;
  ranges_.push_back({std::max(after_former, read_in - leap_min + 1), leapt ? read_in + leap_min - 1 : read_in,
                     restore.fork, restore.next});
  if (ranges_.size() > restores_max) ranges_.erase(ranges_.begin());
}

bool LostReads::has(std::string_view refill_value) const {
  return std::ranges::any_of(former_places(refill_value), [this](const FormerPlace& place) {
    return std::ranges::any_of(ranges_, [&](const Range& range) {
      return range.first_epoch <= place.epoch && place.epoch <= range.last_epoch &&
             range.first_offset <= place.offset && place.offset < range.end_offset;
    });
  });
}

std::string LostReads::text() const {
  std::string list;
  for (const Range& range : ranges_)
    append_item(list, {range.first_epoch, range.last_epoch, range.first_offset, range.end_offset});
  return list;
}

}  // namespace edgelog::text
