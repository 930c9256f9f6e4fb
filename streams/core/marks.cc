#include "streams/core/marks.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <charconv>

#include "common/base/assert.h"

namespace edgelog::streams {
namespace {

using MarkSection = std::vector<std::int64_t>;
constexpr std::int64_t mark_version = 1;

// Empty if the text has anything but numbers, commas and semicolons.
std::vector<MarkSection> mark_sections(std::string_view text) {
  std::vector<MarkSection> sections(1);
  for (const char *at = text.data(), *const end = at + text.size(); at != end; ++at) {
    if (*at == ';') sections.emplace_back();
    if (*at == ';' || *at == ',') continue;
    std::int64_t& number = sections.back().emplace_back();
    const auto [next, error] = std::from_chars(at, end, number);
    if (error != std::errc() || number < no_time || number > end_of_time) return {};
    at = next - 1;
  }
  return sections;
}

// Until when a partition is known to have all that was written to it.
Millis whole_until(const Remains& partition, Millis newest) {
  if (partition.last) return partition.last->time;
  return partition.expired_until ? std::max(*partition.expired_until, newest) : 0;
}

}  // namespace

void add_checkpoints(Mark& mark, const std::vector<Checkpoint>& checkpoints, const std::vector<std::int64_t>& ids) {
  ASSERT(!checkpoints.empty() && checkpoints.size() == ids.size());
  for (std::size_t i = 0; i < ids.size(); ++i) {
    const Checkpoint& each = checkpoints[i];
    mark.inputs.push_back({ids[i], each.offset, each.from, each.closed_at, each.open});
  }
  mark.first = checkpoints.front().first;
  mark.dirty = checkpoints.front().dirty;
}

// Differences keep it short, since a result may have a mark all to itself.
std::string write_mark(const Mark& mark) {
  MarkSection ages, windows;
  for (const Millis time : mark.wrote) ages.push_back(time == 0 ? -1 : mark.time - time);
  if (mark.first != no_time || !mark.dirty.empty()) windows.push_back(mark.first);
  for (const Range range : mark.dirty.all()) windows.insert(windows.end(), {range.from, range.to});
  std::string text = fmt::format("{},{};{};{}", mark_version, mark.time, fmt::join(ages, ","), fmt::join(windows, ","));
  for (const Mark::Input& input : mark.inputs) {
    text += fmt::format(";{},{}", input.id, input.offset);
    if (input.from != input.offset || input.open != no_time)
      text += fmt::format(",{},{},{}", input.offset - input.from, input.offset - input.closed_at, input.open);
  }
  return text;
}

std::optional<Mark> read_mark(std::string_view text) {
  const std::vector<MarkSection> sections = mark_sections(text);
  if (sections.size() < 4 || sections[0].size() != 2 || sections[0][0] != mark_version) return std::nullopt;
  Mark mark{sections[0][1], {}};
  for (const std::int64_t age : sections[1]) mark.wrote.push_back(age < 0 ? 0 : mark.time - age);
  const MarkSection& windows = sections[2];
  if (!windows.empty()) mark.first = windows[0];
  for (std::size_t i = 1; i + 1 < windows.size(); i += 2) mark.dirty.add({windows[i], windows[i + 1]});
  for (auto input = sections.begin() + 3; input != sections.end(); ++input) {
    const MarkSection& numbers = *input;
    if (numbers.size() == 2)
      mark.inputs.push_back({numbers[0], numbers[1], numbers[1]});
    else if (numbers.size() == 5)
      mark.inputs.push_back({numbers[0], numbers[1], numbers[1] - numbers[2], numbers[1] - numbers[3], numbers[4]});
    else
      return std::nullopt;
    if (mark.inputs.back().from < 0 || mark.inputs.back().from > numbers[1]) return std::nullopt;
  }
  return mark;
}

std::optional<LostResults> find_lost_results(const std::vector<Remains>& partitions) {
  Millis newest = 0;
  for (const Remains& partition : partitions)
    if (partition.last) newest = std::max(newest, partition.last->time);
  const auto is_whole = [newest](const Remains& partition) {
    return partition.wrote <= whole_until(partition, newest);
  };
  if (std::ranges::all_of(partitions, is_whole)) return std::nullopt;

  const auto has_survived = [&](const Mark& mark) {
    for (std::size_t i = 0; i < mark.wrote.size(); ++i)
      if (mark.wrote[i] > (i < partitions.size() ? whole_until(partitions[i], newest) : 0)) return false;
    return true;
  };
  LostResults lost;
  for (const Remains& partition : partitions)
    if (partition.last && has_survived(*partition.last) &&
        (!lost.last_whole || partition.last->time > lost.last_whole->time))
      lost.last_whole = partition.last;
  lost.some_repeat = (lost.last_whole ? lost.last_whole->time : 0) < newest;
  return lost;
}

void rewind(std::vector<Checkpoint>& checkpoints, const std::vector<std::int64_t>& ids,
            const std::optional<Mark>& mark) {
  const Mark start{0, {}};
  const Mark& target = mark ? *mark : start;
  for (std::size_t i = 0; i < checkpoints.size(); ++i) {
    Checkpoint& checkpoint = checkpoints[i];
    checkpoint.again = std::max(checkpoint.again, checkpoint.offset);
    checkpoint.again_open = std::max(checkpoint.again_open, checkpoint.open);
    const auto found = std::ranges::find(target.inputs, ids[i], &Mark::Input::id);
    const Mark::Input then =
        found != target.inputs.end() ? *found : Mark::Input{0, checkpoint.origin, checkpoint.origin};
    // The recovery may have taken the input back further.
    checkpoint.offset = std::min(checkpoint.offset, then.offset);
    checkpoint.from = std::min(checkpoint.offset, then.from);
    checkpoint.closed_at = std::min(checkpoint.offset, then.closed_at);
    checkpoint.open = std::max(then.open, checkpoint.frozen);
    checkpoint.first = target.first;
    checkpoint.dirty = target.dirty;
    checkpoint.late_from = -1;
    checkpoint.undone = std::min<std::int64_t>(checkpoint.undone, 0);  // The retractions may be among the lost.
    checkpoint.done = checkpoint.due = checkpoint.ends = no_time;
    // The stretch that holds the offset stays, so the timeline's bounds err towards newer records.
    auto& stretches = checkpoint.timeline.stretches;
    const auto last = std::ranges::lower_bound(stretches, checkpoint.offset, {}, &Timeline::Stretch::end);
    if (last == stretches.end()) continue;
    last->end = checkpoint.offset;
    stretches.erase(last + (checkpoint.offset > 0 ? 1 : 0), stretches.end());
  }
}

}  // namespace edgelog::streams
