#include "streams/engine/site_histories.h"

#include <fmt/format.h>
#include <algorithm>
#include "common/base/hash.h"
#include "streams/engine/counter_columns.h"
#include "streams/query/reach.h"

namespace edgelog::streams {

SiteHistories::Site* SiteHistories::site_named(std::string_view name) {
  if (const auto found = sites_.find(name); found != sites_.end()) return &found->second;
  return sites_.size() < LateSites::sites_max ? &sites_[std::string(name)] : nullptr;
}

void SiteHistories::note(std::string_view site, const Event& event, const Delivery& delivery) {
  Site* const known = site_named(site);
  if (known == nullptr) return;
  First& first = known->firsts.try_emplace({event.source, event.partition}, First{event.offset}).first->second;
  // The corrections of another query come in no order.
  if (first.received == end_of_time && delivery.in_order && !event.revision) first.received = delivery.received;
  first.by_agent |= delivery.by_agent;
}

void SiteHistories::note_readings(const StoredRow& row) {
  const Source& source = query_.sources[row.source];
  for (const std::size_t field : source.counters) {
    if (!expiry_.deleted_until.contains(source.topic) || !counter_reading(row, field)) continue;
    auto& firsts = first_readings_[{row.source, field}];
    if (const auto found = firsts.find(row.row.key); found != firsts.end())
      found->second = std::min(found->second, row.time());
    else
      firsts.emplace(row.row.key, row.time());
  }
}

std::set<Millis> SiteHistories::finish() {
  const Windows& windows = query_.windows;
  std::set<Millis> all;
  for (const auto& [counter, firsts] : std::exchange(first_readings_, {})) {
    const Source& source = query_.sources[counter.first];
    const Millis until = expiry_.deleted_until.at(source.topic) + source.silence;
    for (const auto& [key, time] : firsts)
      for (Millis window = windows.first_containing(time); window <= time && window < until;
           window = windows.next(window)) {
        all.insert(window);
        if (Site* const site = site_named(site_of_record(key))) site->unbridged.insert(window);
      }
  }
  return all;
}

std::uint32_t SiteHistories::basis_of(std::string_view site) const {
  std::string text;
  if (const auto found = sites_.find(site); found != sites_.end())
    for (const auto& [input, first] : found->second.firsts)
      text += fmt::format("{} {} {},", input.first, input.second, first.offset);
  return static_cast<std::uint32_t>(fnv1a(text) % UINT32_MAX) + 1;
}

Millis SiteHistories::whole_from(const Site& site, bool only_by_agents) const {
  Millis from = no_time;
  for (const auto& [topic, deleted_until] : expiry_.deleted_until) {
    Millis own = no_time;
    for (const auto& [input, first] : site.firsts)
      if (query_.sources[input.first].topic == topic)
        own = std::max(own, first.by_agent || !only_by_agents ? first.received + expiry_.ahead + 1 : end_of_time);
    from = std::max(from,
                    needs_nothing_before(query_, topic, own == no_time ? deleted_until : std::min(own, deleted_until)));
  }
  return from;
}

// Other producers mostly keep the order too, but only an agent's is reason enough to replace a result.
SiteHistories::WritePlan SiteHistories::plan_write(std::string_view site, Millis window, bool has_other_results,
                                                   bool plainly) const {
  static const Site unknown;
  const auto found = sites_.find(site);
  const Site& known = found == sites_.end() ? unknown : found->second;
  const bool may_replace = has_other_results || window < expiry_.results_from;
  const Millis next = query_.windows.next(window);
  if (known.unbridged.contains(window)) return {!may_replace, next};
  if (window >= whole_from(known, may_replace) || (plainly && !may_replace)) return {};
  return {!may_replace, plainly ? next : std::max(next, whole_from(known, false))};
}

}  // namespace edgelog::streams
