#include "edge-agent/agent/republished.h"

#include <algorithm>

#include "common/base/hash.h"
#include "edge-agent/mapping/device_time.h"

namespace edgelog::agent {
namespace {

constexpr std::size_t devices_max = 10'000;
// A bridge with hundreds of devices announces them all before it publishes their states.
constexpr Duration states_come_within = seconds(300);
constexpr Duration clocks_apart_max = seconds(10);  // the bridge's and the agent's

// FNV-1a over both, with a byte between them that neither has.
std::uint64_t hash_of(std::string_view name, std::string_view value) {
  return fnv1a(value, fnv1a("\xff", fnv1a(name)));
}

std::optional<WallMillis> time_of(std::string_view text) {
  return read_device_time(text, TimeFormat::any, WallMillis{0}, WallMillis{0}).at;
}

}  // namespace

void Republished::watch(std::string_view payload, bool retained, Moment now) {
  if (retained) return;
  if (payload.find("online") == std::string_view::npos) return;  // before 2.0 it could be the word alone
  ++starts_;
  until_ = now.now + states_come_within;
  started_at_ = now.wall;
}

// Heard before it was heard last, or before the bridge started.
bool Republished::is_old(const std::string& seen, const Device* known) const {
  const auto at = time_of(seen);
  if (!at) return false;
  if (const auto last = known == nullptr ? std::nullopt : time_of(known->seen)) return *at < *last;
  return *at + clocks_apart_max < started_at_;
}

bool Republished::repeats(std::string_view device, const JsonObject& payload, Moment now) {
  const auto found = devices_.find(device);
  Device* known = found == devices_.end() ? nullptr : &found->second;
  heard_ = {};
  bool fresh = false, unchanged = known != nullptr;
  for (const JsonField& field : payload.fields) {
    if (field.depth > 1 || listed(rule_.by_the_bridge, field.name)) continue;
    if (field.name == rule_.seen) {
      heard_.seen = field.text;
      continue;
    }
    heard_.fields.push_back(hash_of(field.name, field.raw));
    if (listed(rule_.fresh, field.name) && field.kind != JsonKind::null && !field.text.empty()) {
      fresh = true;
      heard_.fresh = heard_.fields.back();
    }
    unchanged = unchanged && std::binary_search(known->fields.begin(), known->fields.end(), heard_.fields.back());
  }
  if (payload.bare) {  // one field of the message before
    const bool copy = unchanged || (known != nullptr && fresh && known->fresh == heard_.fresh);
    heard_ = {};
    return copy;
  }

  const bool starting = now.now < until_, first = starting && (known == nullptr || known->start != starts_);
  bool again = false;
  if (!fresh && !heard_.seen.empty())
    again = (unchanged && known->seen == heard_.seen) || (first && is_old(heard_.seen, known));
  else if (!fresh)
    again = unchanged && first;
  if (again) {
    if (known != nullptr) known->start = starts_;
    return true;
  }
  std::sort(heard_.fields.begin(), heard_.fields.end());
  if (!fresh && known != nullptr) heard_.fresh = known->fresh;
  heard_.start = starting ? starts_ : 0;
  return false;
}

void Republished::taken(std::string_view device) {
  if (heard_.fields.empty()) return;
  const auto known = devices_.find(device);
  if (known != devices_.end()) {
    known->second = std::move(heard_);
  } else {
    if (devices_.size() >= devices_max) devices_.erase(devices_.begin());
    devices_.emplace(device, std::move(heard_));
  }
  heard_ = {};
}

}  // namespace edgelog::agent
