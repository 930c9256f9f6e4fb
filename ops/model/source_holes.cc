#include "ops/model/source_holes.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/base/hash.h"
#include "common/uplink/late_numbers.h"
#include "ops/model/building.h"
#include "ops/model/object.h"

namespace edgelog::ops {
namespace {

constexpr std::size_t hole_ranges_max = 256;

// False: the hole has none of these numbers.
bool fill_hole(SourceHoles::Hole& hole, std::int64_t first, std::int64_t last) {
  std::vector<std::pair<std::int64_t, std::int64_t>> left;
  for (const auto& [from, through] : hole.missing) {
    if (from < first) left.emplace_back(from, std::min(through, first - 1));
    if (through > last) left.emplace_back(std::max(from, last + 1), through);
  }
  if (left == hole.missing) return false;
  if (left.size() <= hole_ranges_max) hole.missing = std::move(left);
  return true;
}

}  // namespace

std::int64_t SourceHoles::Hole::events() const {
  std::int64_t sum = 0;
  for (const auto& [first, last] : missing) sum += last - first + 1;
  return sum;
}

bool SourceHoles::take(const std::string& agent, ProducerId producer, const Object& gap, std::int64_t at_ms) {
  const std::string reason = gap.text("reason");
  const bool arrived = reason == uplink::late_numbers_reason;
  if (!arrived && reason != "source_hole") return false;
  // After a return to 0.6, that version publishes a waiting arrival with the members of a hole.
  const bool has_own_members = gap.has("arrived_first");
  const std::int64_t first = gap.count(has_own_members ? "arrived_first" : "source_first");
  const std::int64_t last = gap.count(has_own_members ? "arrived_last" : "source_last");
  if (first < 0 || last < first) return arrived;
  const std::uint64_t source =
      fnv1a(fmt::format("{}\n{}\n{}\n{}", agent, gap.text("input"), gap.text("incarnation"), gap.text("source")));
  if (!arrived) {
    holes_.push_back({agent, gap.text("input"), sender_of(producer), source, at_ms, {{first, last}}});
    return true;
  }
  // An older hole with these numbers is of an earlier count.
  for (auto hole = holes_.rbegin(); hole != holes_.rend(); ++hole) {
    if (hole->source != source || hole->sender != sender_of(producer) || !fill_hole(*hole, first, last)) continue;
    if (hole->missing.empty()) holes_.erase(std::prev(hole.base()));
    break;
  }
  return true;
}

std::optional<SourceHoles::Hole> SourceHoles::take_excess() {
  if (holes_.size() <= holes_max) return std::nullopt;
  Hole oldest = std::move(holes_.front());
  holes_.pop_front();
  return oldest;
}

}  // namespace edgelog::ops
