#pragma once
// Which sites have had late records for which closed windows. One thread.

#include <map>
#include <string>
#include "common/text/event_columns.h"
#include "streams/core/ranges.h"
#include "streams/query/output.h"

namespace edgelog::streams {

// Of a record. Empty if its key names none; such a record may count anywhere.
inline std::string_view site_of_record(std::string_view key) { return text::event_place(key).site.value_or(""); }
// Of a result whose key is a site, or begins with one.
inline std::string_view site_of_result(std::string_view key) { return key.substr(0, key.find('/')); }

struct LateSites {
  static constexpr std::size_t sites_max = 100'000;

  std::map<std::string, Ranges, std::less<>> windows;  // by site
  Ranges of_all;

  void add(std::string_view site, Range range) {
    auto found = windows.find(site);
    if (found == windows.end() && (site.empty() || windows.size() >= sites_max)) return of_all.add(range);
    if (found == windows.end()) found = windows.emplace(site, Ranges()).first;
    found->second.add(range);
  }

  bool has(std::string_view site, Millis window) const {
    if (of_all.overlaps({window, window + 1})) return true;
    const auto found = windows.find(site);
    return found != windows.end() && found->second.overlaps({window, window + 1});
  }

  bool concerns(std::string_view result_key, Millis window) const {
    const std::string_view site = site_of_result(result_key);
    return site.empty() || has(site, window);
  }
};

// Tells the results that only the past has caused, which raise no alarm, from those of a site's own records.
struct Causes {
  Ranges past;
  LateSites news;

  void add(bool is_past, std::string_view site, Range windows) {
    if (is_past)
      past.add(windows);
    else
      news.add(site, windows);
  }

  // Takes the results of one window, from `first` on.
  void mark(std::vector<Output>& results, std::size_t first, Millis window) const {
    if (!past.overlaps({window, window + 1})) return;
    for (std::size_t i = first; i < results.size(); ++i)
      results[i].again = !news.has(site_of_result(results[i].key), window);
  }
};

}  // namespace edgelog::streams
