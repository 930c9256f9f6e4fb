#include "streams/query/reach.h"

#include <algorithm>

namespace edgelog::streams {
namespace {

bool forms_sessions(const Query& query, const std::string& topic) {
  return query.session && std::ranges::any_of(query.sources, [&](const Source& source) {
           return !source.around && source.topic == topic;
         });
}

}  // namespace

Range windows_reached(const Query& query, const Source& source, Millis time) {
  const Windows& windows = query.windows;
  if (!query.session || source.around)
    return {windows.first_containing(time - source.after),
            windows.next(time + source.before + source.last + source.silence)};
  // The record may prolong a session that had ended before it, and may join one that lasts until the next cut.
  const Windows& cut = query.session.cut;
  return {windows.pane_of(std::max(time - query.session.gap, cut.pane_of(time))), windows.first_from(cut.next(time))};
}

Millis margin_before(const Query& query, const std::string& topic) {
  Millis margin = 0;
  for (const Source& source : query.sources)
    if (source.topic == topic) margin = std::max(margin, source.before + source.last);
  return margin;
}

Millis needed_from(const Query& query, const std::string& topic, Millis window) {
  Millis by_margin = window - margin_before(query, topic);
  for (const Source& source : query.sources)
    if (source.topic == topic) by_margin = std::min(by_margin, window - source.silence);
  return forms_sessions(query, topic) ? std::min(by_margin, query.session.cut.pane_of(window)) : by_margin;
}

Millis needs_nothing_before(const Query& query, const std::string& topic, Millis time) {
  const Millis by_margin = time + margin_before(query, topic);
  return forms_sessions(query, topic) ? std::max(by_margin, query.session.cut.first_from(time)) : by_margin;
}

Millis reach_of(const Query& query, const std::string& topic) {
  // A calendar's lengths are the usual ones, and a month may have a thirtieth more.
  const auto longest = [](const Windows& windows) {
    return windows.size + (windows.calendar || windows.zones ? windows.size / 30 : 0);
  };
  const Millis session = forms_sessions(query, topic) ? longest(query.session.cut) : 0;
  return longest(query.windows) + query.after + std::max(margin_before(query, topic), session);
}

bool only_looks_back_at(const Query& query, const std::string& topic) {
  return std::ranges::all_of(query.sources, [&](const Source& source) {
    return source.topic != topic || (source.around && source.after == 0);
  });
}

bool looks_back(const Query& query) {
  return query.session || std::ranges::any_of(query.sources, [](const Source& source) {
           return source.before + source.last + source.silence > 0;
         });
}

}  // namespace edgelog::streams
