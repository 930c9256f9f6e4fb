#pragma once
// Which meters were imported. docs/internals/formats.md, "Imports", has the record.
#include <map>
#include <set>

#include "ops/model/event.h"
#include "ops/model/log.h"
#include "ops/model/object.h"

namespace edgelog::ops {

struct Meter {
  std::string key, topic;
  std::string field;  // the counter's, even if the meter has only the use of intervals

  auto operator<=>(const Meter&) const = default;
};

class Document;
// As the members `key`, `topic` and `field`.
Meter meter_in(const json::Object& told);
void put_meter(Document& out, const Meter& meter);
// Those in the member `replaces`.
std::vector<Meter> replaced_meters_in(const json::Object& told);

// An import that is not undone.
struct ImportSummary {
  std::string site, topic, zone;
  std::int64_t events = 0, last_ms = 0, imported_ms = 0;
  bool makes_total = false;
  std::optional<std::vector<Meter>> meters = {};  // Version 0.7 did not record them.
  std::vector<std::string> thermometers = {};     // their keys; since 0.9
  std::int64_t total_ms = unknown;                // when `makes_total` was asked for; since 0.10
  bool is_decided = false;  // Its meters count beside the total's others, except those that they replace.
  std::vector<Meter> replaces = {};
};
ImportSummary import_summary_of(const Object& record);

}  // namespace edgelog::ops
