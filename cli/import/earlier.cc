#include "cli/import/earlier.h"

#include "common/text/history.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "ops/model/building.h"
#include "ops/model/happened.h"

namespace edgelog::ops::importing {

void Earlier::add(const EventView& event) {
  if (!is_key_of(own_.site, event.key())) return;
  const std::string_view id = event.header(text::import_header);
  if (id == own_.id && event.producer == producer_) {
    partition_ = event.partition;
    if (std::string_view mark = event.header(progress_header); !mark.empty())
      progress_ = {text::number_in<std::int64_t>(text::take_until(mark, ',')), text::number_in<std::int64_t>(mark)};
    return;
  }
  add_other({event.key(), event.value(), id, when_happened(event).at_ms});
}

void Earlier::add_other(const StoredEvent& event) {
  const auto [key, value, id, at_ms] = event;
  if (key.size() <= own_.site.size() || !is_key_of(own_.site, key)) return;
  const std::string_view name = key.substr(own_.site.size() + 1);
  const auto device = file_.devices.find(name);
  if (device == file_.devices.end()) {
    if (!id.empty() && !file_.changes.all().empty())
      file_.changes.compare({at_ms, Changes::hash_of(value)}, likeness_[std::string(name)]);
    return;
  }
  Sources& sources = devices_[device->first];
  const auto known = sources.find(id);
  Source& source = known == sources.end() ? sources[std::string(id)] : known->second;
  source.period.add(at_ms);
  if (device->second.period.has(at_ms) && !std::exchange(source.meets_file, true)) ++meetings_;
}

void Earlier::add_absent(const ImportRecord& other) {
  for (const auto& [name, device] : file_.devices) {
    auto found = other.periods.find(device_hash(name));
    if (found == other.periods.end()) found = other.periods.find(ImportRecord::any_device);
    if (found == other.periods.end()) continue;
    const Period& period = found->second;
    if (!period.meets(device.period)) continue;
    devices_[name][other.id] = {period, true};
    ++meetings_;
  }
}

void Earlier::add_changes(const std::string& device, const Changes& changes) {
  if (file_.devices.contains(device) || changes.all().empty()) return;
  Changes::Likeness& likeness = likeness_[device];
  for (const Changes::Change& change : changes.all()) file_.changes.compare(change, likeness);
}

void Earlier::add_names(const ImportRecord& other) {
  for (const auto& [name, device] : file_.devices)
    if (other.periods.contains(device_hash(name))) devices_.try_emplace(name);
}

std::vector<std::string> Earlier::new_devices() const {
  std::vector<std::string> names;
  for (const auto& [name, device] : file_.devices)
    if (!devices_.contains(name)) names.push_back(name);
  return names;
}

std::string Earlier::repeated_device() const {
  const auto found = std::ranges::find_if(likeness_, [](const auto& other) { return other.second.is_repeat(); });
  return found == likeness_.end() ? "" : found->first;
}

bool Earlier::overlaps(const FileEvent& event) const {
  const auto sources = devices_.find(event.device);
  return sources != devices_.end() && std::ranges::any_of(sources->second, [&](const auto& source) {
           return source.second.meets_file && source.second.period.has(event.time_ms);
         });
}

}  // namespace edgelog::ops::importing
