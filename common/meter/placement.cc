#include "common/meter/placement.h"

#include "common/meter/running_counter.h"

namespace edgelog::meter {
namespace {

using Exchange = RunningCounter::Exchange;

std::vector<Exchange> exchanges_in(std::span<const Reading> readings, std::string_view field,
                                   std::span<const Replacement> replacements) {
  Step unused;
  RunningCounter counter(field, 0, [&unused](std::size_t) -> Step& { return unused; }, replacements);
  for (const Reading& reading : readings) counter.add(reading);
  return counter.exchanges();
}

Error no_jump_for(const Replacement& told) {
  if (told.old_last && told.new_first)
    return {Code::invalid,
            "These readings fit no jump of this meter within 45 days of that time. Check both readings and the date. "
            "If the new meter has not reported yet, record the replacement once it has."};
  return {Code::invalid,
          "This meter does not jump within two days of that time. Check the date, or give both readings. If the new "
          "meter has not reported yet, record the replacement once it has."};
}

Error misfit(std::string_view member, std::string_view side) {
  return {Code::invalid, std::string(member) + ": this does not fit what the meter reported just " + std::string(side) +
                             " its jump. Check the digits and the decimal point, or leave it empty."};
}

}  // namespace

Result<Replacement> place_replacement(Replacement told, std::span<const Reading> readings, std::string_view field,
                                      std::span<const Replacement> others) {
  if (readings.empty())
    return Error{
        Code::invalid,
        "This meter has no readings of a counter around that time. Amounts for intervals need no replacement."};
  const std::vector<Exchange> found = exchanges_in(readings, field, {&told, 1});
  if (found.empty()) return no_jump_for(told);
  const auto rank = [&](const Exchange& one) {
    const std::int64_t early_ms = readings[one.index - 1].time_ms - told.at_ms;
    return std::pair(!one.old_last_fits || !one.new_first_fits,
                     std::max(early_ms, told.at_ms - readings[one.index].time_ms));
  };
  const Exchange best = std::ranges::min(found, {}, rank);
  if (std::ranges::count(exchanges_in(readings, field, others), best.index, &Exchange::index) > 0)
    return Error{Code::invalid, "A replacement is already recorded for this jump. To correct it, change that one."};
  if (!best.old_last_fits) return misfit("old_last", "before");
  if (!best.new_first_fits) return misfit("new_first", "after");
  if (told.at_ms <= readings[best.index - 1].time_ms || told.at_ms > readings[best.index].time_ms)
    told.at_ms = readings[best.index].time_ms;
  return told;
}

}  // namespace edgelog::meter
