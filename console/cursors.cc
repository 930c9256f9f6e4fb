#include "console/cursors.h"

#include <fmt/core.h>

#include <charconv>

#include "common/refill/resume.h"
#include "common/sasl/scram.h"
#include "common/text/strings.h"
#include "ops/kafka/topics.h"

namespace edgelog::ops::console {
namespace {

// A cursor must fit into a URL, also with a thousand partitions. Such a topic's has only the first epoch.
constexpr int cursor_base = 36;
constexpr std::size_t cursor_epochs_max = 256;

// As text: OFFSET.OFFSET._TOPIC.EPOCH.EPOCH_SCOPE_LOST.LOST. Version 0.7 wrote only the offsets, and ignores what
// follows them.
struct CursorParts {
  std::vector<std::int64_t> offsets;
  std::vector<std::int64_t> marks;      // that of the topic, and then each partition's epoch plus one
  std::string scope = {};               // only a viewer's
  std::vector<std::int64_t> lost = {};  // Bookmark::positions

  bool is_of_other_topic(std::int64_t mark) const { return !marks.empty() && marks[0] != mark; }
  EpochOffset place(std::size_t partition) const {
    const std::int64_t epoch = partition + 1 < marks.size() ? marks[partition + 1] - 1 : unknown;
    return {offsets[partition], LeaderEpoch{static_cast<std::int32_t>(epoch)}};
  }
  std::vector<EpochOffset> places() const {
    std::vector<EpochOffset> all;
    all.reserve(offsets.size());
    for (std::size_t i = 0; i < offsets.size(); ++i) all.push_back(place(i));
    return all;
  }
};

std::string cursor_digits(const std::vector<std::int64_t>& numbers) {
  std::string all;
  for (const std::int64_t number : numbers) {
    char digits[16];
    if (!all.empty()) all += '.';
    all.append(digits, std::to_chars(digits, std::end(digits), number, cursor_base).ptr);
  }
  return all;
}

bool read_cursor_digits(std::string_view all, std::vector<std::int64_t>& numbers) {
  while (!all.empty()) {
    const std::string_view digits = text::take_until(all, '.');
    const char* const end = digits.data() + digits.size();
    std::int64_t& number = numbers.emplace_back(unknown);
    if (std::from_chars(digits.data(), end, number, cursor_base).ptr != end || number < 0) return false;
  }
  return true;
}

Result<CursorParts> parse_cursor(std::string_view cursor) {
  CursorParts parts;
  const auto next = [&cursor] { return text::take_until(cursor, '_'); };
  const bool has_places = read_cursor_digits(next(), parts.offsets) && read_cursor_digits(next(), parts.marks);
  parts.scope = next();
  if (!has_places || !read_cursor_digits(cursor, parts.lost))
    return Error{Code::invalid, "expected a cursor from an earlier answer"};
  return parts;
}

// A viewer without a site gets no mark, because its cursor passes nothing.
std::string scope_mark_of(const View& view) {
  std::string all;
  for (const auto& [sender, its_sites] : view.senders)
    for (const auto& [site, shown] : its_sites)
      if (shown) all += fmt::format("{} {}\n", sender, site);
  return all.empty() ? all : text::hex(sasl::digest(sasl::Scram::sha256, all).substr(0, 4));
}

}  // namespace

Status Cursors::begin(std::vector<Range>& ranges) {
  auto end = TAKE(visit_.known_bounds ? visit_.known_bounds->end : end_of_topic(cluster_, visit_.name));
  if (end.offsets.size() < ranges.size()) return Error{Code::timeout, "the topic has just been replaced"};
  end_ = std::move(end);
  topic_mark_ = load_big<std::uint32_t>(end_.id.data());
  for (std::size_t i = 0; i < ranges.size(); ++i) ranges[i].to = std::min(ranges[i].to, end_.offsets[i].offset);
  selected_ = ranges;
  if (!visit_.is_viewer()) return Ok{};
  scope_mark_ = scope_mark_of(*visit_.view());
  return visit_.console.keys.await_read();
}

std::string Cursors::of(const std::vector<Range>& ranges, RangeSide side) const {
  constexpr std::size_t offset_bytes = 9, mark_bytes = 6, other_bytes = 12;
  CursorParts parts{{}, {topic_mark_}, scope_mark_, look_back_.positions(ranges, side)};
  for (std::size_t i = 0; i < selected_.size(); ++i) {
    parts.offsets.push_back(std::min(ranges[i].*side, end_.offsets[i].offset));
    if (i == 0 || selected_.size() <= cursor_epochs_max)
      parts.marks.push_back(std::int64_t{end_.offsets[i].epoch.value()} + 1);
  }
  std::string cursor = fmt::format("{}._{}", cursor_digits(parts.offsets), cursor_digits(parts.marks));
  if (visit_.is_viewer() || !parts.lost.empty()) cursor += '_' + parts.scope;
  if (!parts.lost.empty()) cursor += '_' + cursor_digits(parts.lost);
  if (!visit_.is_viewer()) return cursor;
  // The padding hides how many digits the offsets have.
  const std::size_t padded =
      (parts.offsets.size() + parts.lost.size()) * offset_bytes + parts.marks.size() * mark_bytes + other_bytes;
  cursor.resize(std::max(cursor.size(), padded), ' ');
  return visit_.seal(visit_.name).close(std::move(cursor));
}

Result<std::string> Cursors::opened(std::string_view parameter) const {
  const std::string_view given = visit_.request.parameter(parameter);
  if (!visit_.is_viewer() || given.empty()) return std::string(given);
  for (const std::string& key : visit_.console.keys.all())
    if (const auto cursor = Seal{key, visit_.name}.open(given)) return cursor->substr(0, cursor->find(' '));
  return Error{Code::invalid,
               fmt::format("{}: expected a cursor from an earlier answer about this topic. If it is one, the server "
                           "has lost its key, as after a restore from before the cursor; start again with from_ms.",
                           parameter)};
}

// Returns how far the present log is the one that the cursor has read. Where that is unknown, reading all of it again
// misses nothing.
Result<std::int64_t> Cursors::surviving_offset(std::size_t partition, EpochOffset given) const {
  const EpochOffset& end = end_.offsets[partition];
  if (given.epoch.value() < 0 || given.offset == 0) return std::min(given.offset, end.offset);
  refill::LogFacts log{.end = end.offset};
  if (given.epoch != end.epoch) {
    const auto epoch_end = TAKE(end_of_epoch(cluster_, visit_.name, selected_[partition].partition, given.epoch));
    log = {.end = selected_[partition].to, .fork = std::max<std::int64_t>(epoch_end, 0)};
  }
  const auto start = refill::resume({given.offset}, log);
  if (start.kind != refill::Resumption::waits) return start.next;
  return Error{Code::timeout, "a new leader has not reached this cursor yet"};
}

Bookmark::Age Cursors::age_of(const std::vector<EpochOffset>& places) const {
  std::int64_t epochs = 0;
  for (std::size_t i = 0; i < std::min(places.size(), end_.offsets.size()); ++i)
    if (const std::int64_t epoch = places[i].epoch.value(); epoch >= 0)
      epochs = std::max(epochs, end_.offsets[i].epoch.value() - epoch);
  if (went_back_ || epochs >= lake::restore_leap_min) return Bookmark::Age::before_restore;
  return epochs > 0 ? Bookmark::Age::earlier_epochs : Bookmark::Age::present_epochs;
}

Status Cursors::apply(std::string_view parameter, std::vector<Range>& ranges, RangeSide side) {
  ASSERT(ranges.size() == selected_.size());  // begin() has seen them
  const auto cursor = TAKE(opened(parameter));
  const auto parts = TAKE(parse_cursor(cursor));
  const bool replaced = parts.is_of_other_topic(topic_mark_);
  went_back_ = went_back_ || replaced;
  scope_changed_ = scope_changed_ || (!parts.scope.empty() && parts.scope != scope_mark_);
  for (std::size_t i = 0; i < std::min(ranges.size(), parts.offsets.size()); ++i) {
    const auto offset = TAKE(surviving_offset(i, replaced ? EpochOffset{.offset = 0} : parts.place(i)));
    went_back_ = went_back_ || offset < parts.offsets[i];
    if (side == &Range::from) resumed_at_[i] = std::max(resumed_at_[i], offset);
    ranges[i].*side = std::min(std::max(offset, ranges[i].from), ranges[i].to);
  }
  if (!cursor.empty() && !replaced) applied_.push_back({side, age_of(parts.places()), parts.places(), parts.lost});
  return Ok{};
}

Result<std::string_view> Cursors::overtaken_by() const {
  if (went_back_ || look_back_.has_gone_back()) return std::string_view("restore");
  if (resumed_at_.empty()) return std::string_view();
  const auto starts = TAKE(offsets_at(cluster_, visit_.name, at_start));
  // What lay before the request's period is not missed.
  for (const auto& [i, offset] : resumed_at_)
    if (i < starts.size() && offset < starts[i] && selected_[i].from <= starts[i]) return std::string_view("retention");
  return std::string_view();
}

}  // namespace edgelog::ops::console
