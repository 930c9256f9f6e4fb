#include "ops/use/total.h"

#include "common/meter/fields.h"
#include "ops/use/calendar.h"

namespace edgelog::ops::use {
namespace {

std::optional<meter::Span> span_of_day(const std::string& day, const MomentsOfLocal& zone) {
  const auto date = parse_date(day);
  return date ? std::optional(calendar_of(Unit::day, *date, *date, zone)->spans[0]) : std::nullopt;
}

std::int64_t begin_of(const MeterUse& use) { return std::max(use.service.counted.from_ms, use.lifetime->from_ms); }

void limit_to_days(MeterUse& use, const MomentsOfLocal& zone) {
  meter::Service& service = use.service = {};
  use.returns.clear();
  if (const auto day = span_of_day(use.membership.first_day, zone))
    std::tie(service.counted.from_ms, service.expected.from_ms) = std::pair(day->from_ms, day->to_ms);
  if (const auto day = span_of_day(use.membership.last_day, zone))
    std::tie(service.expected.to_ms, service.counted.to_ms) = std::pair(day->from_ms, day->to_ms);
}

// If both begin at once, the one that was added as the other's replacement counts.
bool takes_over(const MeterUse& later, const MeterUse& earlier) {
  const auto names = [](const MeterUse& one, const MeterUse& other) {
    return std::ranges::count(one.membership.replaces, other.meter) > 0;
  };
  if (!names(later, earlier) && !names(earlier, later)) return false;
  return std::tuple(begin_of(later), names(later, earlier), later.membership.added_ms) >
         std::tuple(begin_of(earlier), names(earlier, later), earlier.membership.added_ms);
}

// Meters that begin together, as two tariffs do, are no successors.
bool is_undecided_newcomer(const MeterUse& later, const MeterUse& earlier) {
  return !later.membership.is_decided_with(earlier.membership) &&
         begin_of(later) - begin_of(earlier) > meter::long_pause_ms;
}

// Before version 0.10 nobody was asked. A meter that ended just as another began leaves nothing to decide.
bool continues(const MeterUse& later, const MeterUse& earlier, std::int64_t now_ms) {
  const std::int64_t end_ms = earlier.lifetime->to_ms;
  return is_undecided_newcomer(later, earlier) && std::abs(end_ms - begin_of(later)) <= meter::long_pause_ms &&
         now_ms - end_ms > meter::long_pause_ms;
}

void relate(MeterUse& use, std::span<const MeterUse> members, std::int64_t now_ms) {
  std::optional<std::int64_t> handover_ms;
  for (const MeterUse& other : members) {
    if (&other == &use || !other.lifetime) continue;
    const bool is_newcomer = use.membership.first_day.empty() && begin_of(use) - begin_of(other) > meter::long_pause_ms;
    if (is_newcomer || takes_over(use, other))
      use.service.expected.from_ms = std::max(use.service.expected.from_ms, begin_of(use));
    if (takes_over(other, use)) handover_ms = std::min(handover_ms.value_or(INT64_MAX), begin_of(other));
    if (continues(other, use, now_ms))
      use.service.expected.to_ms = std::min(use.service.expected.to_ms, begin_of(other));
  }
  if (!handover_ms) return;
  use.service.expected.to_ms = *handover_ms;
  use.service.counted.to_ms = std::min(use.service.counted.to_ms, *handover_ms);
}

// The time for which a meter measures what an older one does too.
struct Relief {
  std::size_t member = 0;
  meter::Span span;
  bool is_over = false;  // Its last day has passed. Otherwise its next reading may only be on its way.
};

// Those that take over from this member, or from such a one. Call it before any meter has handed over.
std::vector<Relief> reliefs_of(const MeterUse& use, std::span<const MeterUse> members, std::int64_t now_ms) {
  std::vector<Relief> reliefs;
  for (std::size_t next = 0; next <= reliefs.size(); ++next) {
    const MeterUse& earlier = next == 0 ? use : members[reliefs[next - 1].member];
    for (std::size_t i = 0; i < members.size(); ++i) {
      const MeterUse& other = members[i];
      const bool is_known = &other == &use || std::ranges::count(reliefs, i, &Relief::member) > 0;
      if (is_known || !other.lifetime || !takes_over(other, earlier)) continue;
      const std::int64_t last_day_ms = other.service.counted.to_ms;
      reliefs.push_back({i, {begin_of(other), std::min(last_day_ms, other.lifetime->to_ms)}, last_day_ms <= now_ms});
    }
  }
  std::ranges::sort(reliefs, {}, [](const Relief& one) { return one.span.from_ms; });
  return reliefs;
}

// A member counts again from the end of its reliefs to the next one, if it has readings then.
void plan_returns(MeterUse& use, std::span<const Relief> reliefs) {
  const meter::Span readings = use.lifetime.value_or(meter::Span{}).within(use.service.counted);
  Relief last{0, {0, meter::all_time.from_ms}};
  for (std::size_t i = 0; i < reliefs.size(); ++i) {
    if (reliefs[i].span.to_ms >= last.span.to_ms) last = reliefs[i];
    const std::int64_t next_ms = i + 1 < reliefs.size() ? reliefs[i + 1].span.from_ms : meter::all_time.to_ms;
    const meter::Span free{std::max(last.span.to_ms, reliefs[i].span.from_ms), next_ms};
    if (free.within(readings).length_ms() > (last.is_over ? 0 : meter::long_pause_ms))
      use.returns.push_back({free.within(use.service.counted), free.within(use.service.expected)});
  }
}

// A relief that has ended is not missed. Nor may it count beside the former meter if it sends again before its
// lifetime is read anew.
void end_service(MeterUse& use, std::int64_t end_ms) {
  const auto end = [end_ms](meter::Service& service) {
    service.counted.to_ms = std::min(service.counted.to_ms, end_ms);
    service.expected.to_ms = std::min(service.expected.to_ms, end_ms);
  };
  end(use.service);
  std::ranges::for_each(use.returns, end);
}

void end_reliefs(const MeterUse& use, std::span<const Relief> reliefs, std::span<MeterUse> members) {
  for (const meter::Service& again : use.returns)
    for (const Relief& relief : reliefs)
      if (relief.span.from_ms <= again.counted.from_ms) end_service(members[relief.member], again.counted.from_ms);
}

bool fills_a_hundredth(meter::Span part, meter::Span bar) {
  return part.within(bar).length_ms() > bar.length_ms() / 100;
}

void mark_undecided(MeterUse& later, const MeterUse& earlier) {
  if (!later.lifetime || !earlier.lifetime || !is_undecided_newcomer(later, earlier)) return;
  const meter::Span both = earlier.lifetime->within(earlier.service.counted).within({begin_of(later), INT64_MAX});
  for (std::size_t i = 0; i < later.bars.size(); ++i)
    if (later.bars[i].used && earlier.bars[i].used && fills_a_hundredth(both, later.spans[i]))
      later.bars[i].remarks.push_back({"undecided", begin_of(later)});
}

void mark_missing(std::span<MeterUse> members, std::size_t bar) {
  if (std::ranges::none_of(members, [bar](const MeterUse& use) { return use.bars[bar].used.has_value(); })) return;
  for (MeterUse& use : members) {
    const auto check = [&use, bar](const meter::Service& service) {
      if (!use.bars[bar].used && fills_a_hundredth(service.expected, use.spans[bar]))
        use.bars[bar].remarks.push_back({"missing", std::max(use.spans[bar].from_ms, service.expected.from_ms)});
    };
    if (!use.lifetime && !use.is_listed) continue;  // Its import was undone.
    check(use.service);
    std::ranges::for_each(use.returns, check);
  }
}

}  // namespace

void plan_service(std::span<MeterUse> members, const MomentsOfLocal& zone, std::int64_t now_ms) {
  for (MeterUse& use : members) limit_to_days(use, zone);
  std::vector<std::vector<Relief>> reliefs(members.size());
  for (std::size_t i = 0; i < members.size(); ++i) {
    if (members[i].lifetime) reliefs[i] = reliefs_of(members[i], members, now_ms);
    plan_returns(members[i], reliefs[i]);
  }
  for (MeterUse& use : members)
    if (use.lifetime) relate(use, members, now_ms);
  for (std::size_t i = 0; i < members.size(); ++i) end_reliefs(members[i], reliefs[i], members);
}

void check_total(std::span<MeterUse> members) {
  if (members.size() < 2) return;
  for (std::size_t bar = 0; bar < members[0].bars.size(); ++bar) mark_missing(members, bar);
  for (MeterUse& later : members)
    for (const MeterUse& earlier : members) mark_undecided(later, earlier);
}

Total total_of(std::span<const MeterUse> members, std::size_t bar) {
  Total total;
  for (const MeterUse& use : members) {
    const meter::Bar& own = use.bars.at(bar);
    const auto has = [&own](std::string_view kind) {
      return std::ranges::count(own.remarks, kind, &meter::Remark::kind) > 0;
    };
    if (own.used) total.used = total.used.value_or(0) + *own.used / meter::quantity_of(use.meter.field)->per_unit;
    total.in_doubt |= !own.remarks.empty();
    total.lacks_meter |= has("missing");
    total.skips_replaced |= has("replaced");
    total.is_undecided |= has("undecided");
  }
  return total;
}

}  // namespace edgelog::ops::use
