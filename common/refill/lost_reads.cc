#include "common/refill/lost_reads.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <optional>
#include <utility>

#include "common/base/hash.h"
#include "common/text/history.h"
#include "common/text/results.h"
#include "common/text/strings.h"

namespace edgelog::refill {
namespace {

constexpr std::size_t lost_ranges_max = 520, marked_inputs_max = 256;
constexpr std::int64_t leap_min = 1'000;  // A restore advances the leader epoch at least this far.

template <std::size_t Count>
std::optional<std::array<std::int64_t, Count>> split_numbers(std::string_view text, char separator = ':') {
  std::array<std::int64_t, Count> numbers{};
  for (std::int64_t& number : numbers) {
    const std::string_view digits = text::take_until(text, separator);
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

std::int64_t input_number(std::string_view task, std::int64_t input_id) {
  return static_cast<std::int64_t>(fnv1a(std::to_string(input_id) + ' ' + std::string(task)) % (1ULL << 40)) + 1;
}

// An import has rules of its own for repeats. A window's result replaces a row, which may have changed meanwhile.
bool is_plain_row(const ReadRecord& record, const LostReads::HeaderOf& header_of) {
  return !text::window_of(record.value) && header_of(text::relay_header).empty() &&
         header_of(text::import_header).empty();
}

}  // namespace

std::string refill_value(std::span<const FormerPlace> places) {
  if (places.empty()) return no_former_place;
  std::string value;
  for (const FormerPlace& place : places) {
    append_item(value, {place.epoch, place.offset});
    if (!place.is_exact) value[value.rfind(':')] = '~';
  }
  return value;
}

std::vector<FormerPlace> former_places(std::string_view refill_value) {
  std::vector<FormerPlace> places;
  if (refill_value.find('@') != std::string_view::npos) return places;
  while (!refill_value.empty())
    if (const auto n = split_numbers<2>(text::take_until(refill_value, ','))) places.push_back({(*n)[0], (*n)[1]});
  return places;
}

std::string refill_value_of_result(std::string_view task, std::int64_t input_id, std::string_view value_of_input) {
  constexpr std::size_t value_bytes_max = 2'000;  // Any producer can write the header.
  std::string value;
  while (!value_of_input.empty()) {
    std::string_view list = text::take_until(value_of_input, ' ');
    const std::string_view places = text::take_until(list, '@');
    if (places == no_former_place || value.size() + places.size() > value_bytes_max) continue;
    const auto earlier = split_numbers<1>(list);
    const std::int64_t id = earlier ? chained_input_id(input_id, earlier->front()) : input_id;
    if (!value.empty()) value += ' ';
    value += std::string(places) + '@' + std::to_string(input_number(task, id));
  }
  return value.empty() ? no_former_place : value;
}

// An input with windows has further numbers, and is left out: its results replace their earlier rows anyway.
std::map<std::int64_t, std::int64_t> input_ends_in(std::string_view mark) {
  constexpr int sections_before_inputs = 3;
  std::map<std::int64_t, std::int64_t> ends;
  const std::string_view task = mark.substr(0, mark.rfind(' '));
  mark.remove_prefix(task.size());
  if (!mark.starts_with(" 1,")) return ends;
  for (int i = 0; i < sections_before_inputs; ++i) text::take_until(mark, ';');
  while (!mark.empty())
    if (const auto n = split_numbers<2>(text::take_until(mark, ';'), ',')) ends[input_number(task, (*n)[0])] = (*n)[1];
  return ends;
}

std::int64_t chained_input_id(std::int64_t input_id, std::int64_t earlier_input) {
  return input_number(std::to_string(earlier_input), input_id);
}

LostReads::LostReads(std::string_view text) {
  while (!text.empty()) {
    const std::string_view item = text::take_until(text, ',');
    if (const auto n = split_numbers<5>(item)) ranges_.push_back({(*n)[0], (*n)[1], (*n)[2], (*n)[3], (*n)[4]});
    if (const auto n = split_numbers<3>(item)) returned_.push_back({(*n)[0], (*n)[1], (*n)[2]});
    if (const auto n = split_numbers<2>(item)) input_ends_[(*n)[0]] = (*n)[1];
    last_.read_item(item);
  }
}

void LostReads::note_mark(std::string_view mark) {
  for (const auto& [input, end] : input_ends_in(mark))
    if (input_ends_.size() < marked_inputs_max || input_ends_.contains(input)) input_ends_[input] = end;
}

// Each restore gives the same offsets out again, so a range holds only for the epochs of the log that was read. Those
// lie within a leap of the reader's own. A disk that was rolled back makes no leap, but it has no elections either.
void LostReads::add(const Restore& restore) {
  const std::int64_t read_in = restore.read_in_epoch;
  const bool leapt = restore.present_epoch - read_in >= leap_min;
  if (read_in < 0 || restore.fork < 0 || (restore.fork >= restore.next && !leapt)) return;
  const std::int64_t read_until = std::max(restore.fork, restore.next);  // A reader that is behind reads on.
  const std::int64_t after_former = ranges_.empty() ? 0 : std::min(ranges_.back().last_epoch + 1, read_in);
  const std::int64_t first_epoch = std::max(after_former, read_in - leap_min + 1);
  const std::int64_t last_epoch = leapt ? read_in + leap_min - 1 : read_in;
  last_.lose_from(restore.fork);
  for (Returned& returned : returned_) returned.to = std::min(returned.to, restore.fork);
  // An older backup also takes what had survived the earlier restores.
  for (Range& range : ranges_) {
    if (range.first_offset == range.end_offset) range.end_offset = std::min(range.end_offset, read_until);
    range.first_offset = std::min(range.first_offset, restore.fork);
  }
  for (const auto& [input, end] : std::exchange(input_ends_, {}))
    ranges_.push_back({first_epoch, last_epoch, 0, end, input});
  ranges_.push_back({first_epoch, last_epoch, restore.fork, read_until});
  while (ranges_.size() > lost_ranges_max) ranges_.erase(ranges_.begin());
}

bool LostReads::take_repeat(const ReadRecord& record, const HeaderOf& header_of) {
  if (empty()) return false;
  if (!repeats_by_content(record, header_of)) return has(header_of(refill_header)) || has(header_of(backlog_header));
  last_.take(record);
  return true;
}

bool LostReads::repeats_by_content(const ReadRecord& record, const HeaderOf& header_of) const {
  return last_.repeats(record) && is_plain_row(record, header_of);
}

bool LostReads::has(std::string_view refill_value) const {
  while (!refill_value.empty())
    if (has_any_of(text::take_until(refill_value, ' '))) return true;
  return false;
}

bool LostReads::has_returned(std::int64_t offset) const {
  return std::ranges::any_of(returned_, [=](const Returned& one) { return one.from <= offset && offset < one.to; });
}

bool LostReads::has_any_of(std::string_view places) const {
  std::string bounds(text::take_until(places, '@'));
  std::ranges::replace(bounds, '~', ':');
  const auto input = split_numbers<1>(places.empty() ? "0" : places);
  const auto was_read = [&](const FormerPlace& place) {
    return std::ranges::any_of(ranges_, [&](const Range& range) {
      return range.input == input->front() && range.first_epoch <= place.epoch && place.epoch <= range.last_epoch &&
             range.first_offset <= place.offset && place.offset < range.end_offset;
    });
  };
  return input && std::ranges::any_of(former_places(bounds), was_read);
}

std::string LostReads::text() const {
  std::string list;
  for (const Range& range : ranges_)
    append_item(list, {range.first_epoch, range.last_epoch, range.first_offset, range.end_offset, range.input});
  for (const auto& [input, end] : input_ends_) append_item(list, {input, end});
  for (const Returned& returned : returned_) append_item(list, {returned.from, returned.to, returned.at_ms});
  last_.append_items(list);
  return list;
}

}  // namespace edgelog::refill
