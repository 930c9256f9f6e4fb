#include "edge-agent/mapping/device_models.h"

#include <fmt/format.h>

#include "common/base/log.h"
#include "edge-agent/mapping/json_text.h"

namespace edgelog::agent {
namespace {

constexpr char model_note = 'm';
constexpr std::size_t modelled_devices_max = 5'000, model_bytes_max = 128;

std::string_view short_text_in(const JsonObject& object, std::string_view name, std::size_t bytes_max) {
  const JsonField* field = object.find(name);
  return field && field->kind == JsonKind::string && field->text.size() <= bytes_max ? field->text : "";
}

}  // namespace

void DeviceModels::learn(const ModelsRule& rule, std::string_view list, const ParseElement& parse) {
  if (!list.starts_with('[')) return;
  InputNotes::Values listed_now;
  const auto elements = elements_of(list, modelled_devices_max + 1);
  bool whole = is_one_value(list) && elements.size() <= modelled_devices_max;
  for (const std::string_view element : elements) {
    const JsonObject* entry = parse(element);
    whole = whole && entry != nullptr;
    if (entry == nullptr) continue;
    const std::string_view device = short_text_in(*entry, rule.list_name, device_name_max);
    const std::string_view model = short_text_in(*entry, rule.list_model, model_bytes_max);
    if (!device.empty() && !model.empty()) listed_now.emplace(device, model);
  }
  cut_off_ = !whole;
  if (!whole)
    LOG(warning, "{} is too long or damaged, so only the models of {} devices are read from it", rule.list_topic,
        listed_now.size());
  for (const auto& [device, model] : by_device_) {
    if (listed_now.contains(device)) continue;
    if (whole || listed_now.size() >= modelled_devices_max)
      note_change(device, {});
    else
      listed_now.emplace(device, model);
  }
  for (const auto& [device, model] : listed_now)
    if (find(device) != model) note_change(device, model);
  by_device_ = std::move(listed_now);
}

void DeviceModels::note_change(std::string_view device, std::string_view model) {
  changes_ += InputNotes::entry(fmt::format("{}{}", model_note, device), model);
}

std::string_view DeviceModels::find(std::string_view device) const {
  const auto found = by_device_.find(device);
  return found == by_device_.end() ? std::string_view() : found->second;
}

void DeviceModels::restore(const InputNotes& notes) {
  for (const auto& [key, value] : notes.values())
    if (key.starts_with(model_note)) by_device_[key.substr(1)] = value;
}

}  // namespace edgelog::agent
