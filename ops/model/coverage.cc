#include "ops/model/coverage.h"

#include <algorithm>
#include <array>
#include <map>

namespace edgelog::ops {
namespace {

constexpr std::array<std::string_view, 5> covered_names{"complete", "pending", "unknown", "unheard", "lost"};

void describe_span(Document& out, const CoveredPeriod& period) {
  out.put("from_ms", period.span.from_ms);
  out.put("to_ms", period.span.to_ms);
  out.put("state", name_of(period.state));
}

}  // namespace

std::string_view name_of(Covered state) { return covered_names.at(static_cast<std::size_t>(state)); }

Covered Coverage::state() const {
  return periods.empty() ? Covered::complete : std::ranges::max_element(periods, {}, &CoveredPeriod::state)->state;
}

std::vector<CoveredPeriod> Coverage::bar() const {
  using Counts = std::array<int, covered_names.size()>;
  std::map<std::int64_t, Counts> changes{{asked.from_ms, Counts{}}};
  for (const CoveredPeriod& period : periods) {
    ++changes[std::max(period.span.from_ms, asked.from_ms)].at(static_cast<std::size_t>(period.state));
    --changes[period.span.to_ms].at(static_cast<std::size_t>(period.state));
  }
  std::vector<CoveredPeriod> parts;
  Counts open{};
  for (const auto& [at_ms, change] : changes) {
    if (at_ms >= asked.to_ms) break;
    Covered worst = Covered::complete;
    for (std::size_t i = 0; i < open.size(); ++i) {
      open.at(i) += change.at(i);
      if (open.at(i) > 0) worst = static_cast<Covered>(i);
    }
    if (!parts.empty() && parts.back().state == worst) continue;
    if (!parts.empty()) parts.back().span.to_ms = at_ms;
    parts.push_back({{at_ms, asked.to_ms}, worst});
  }
  return parts;
}

void describe(Document& out, const Coverage& coverage) {
  out.put("site", coverage.site);
  describe_span(out, {coverage.asked, coverage.state()});
  out.put("complete_until_ms", coverage.complete_until_ms);
  out.put_rows("periods", coverage.periods, [&](const CoveredPeriod& period) {
    describe_span(out, period);
    out.put("agent", period.agent);
    out.put("subject", period.subject);
    out.put("reason", period.reason);
    out.put("explanation", period.explanation);
    out.put("events", period.events);
    out.put("events_max", period.events_max);
  });
  out.put_rows("bar", coverage.bar(), [&](const CoveredPeriod& part) { describe_span(out, part); });
}

}  // namespace edgelog::ops
