#pragma once
// How many messages an hour each input of a site refused before its upgrade. An agent of 0.6 does not tell its
// successor, so the command counts the site's dead letters and adds them to the order. Pure.
#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "common/json/builder.h"
#include "common/json/object.h"

namespace edgelog::fleet {

using UsualRefusals = std::map<std::string, std::int64_t>;

// `order` is an encoded UpgradeOrder.
inline std::string with_refusals(std::string order, const UsualRefusals& refusals) {
  if (refusals.empty()) return order;
  std::vector<std::string> rows;
  for (const auto& [input, hourly] : refusals)
    rows.push_back(json::Builder().text("input", input).integer("hourly", hourly).json());
  order.back() = ',';
  return order + json::Builder().array("refusals", rows).json().substr(1);
}

inline UsualRefusals refusals_in(std::string_view order) {
  UsualRefusals refusals;
  if (const auto fields = json::Object::parse(order))
    for (const json::Object& row : fields->objects("refusals"))
      refusals[row.text("input")] = std::clamp<std::int64_t>(row.integer("hourly"), 0, INT32_MAX);
  return refusals;
}

}  // namespace edgelog::fleet
