#pragma once
// A Tasmota device may have any FullTopic, at any depth. The topic of its retained will shows which. Pure.
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace edgelog::agent {

class TasmotaDevice {
 public:
  // Nothing: this is not the topic of a Tasmota's will.
  static std::optional<TasmotaDevice> of_will(std::string_view topic);

  std::string base_topic() const;  // of an input for it; empty: the mapping's
  std::string readings_topic() const { return topic("tele", name_) + "/SENSOR"; }
  std::string name() const { return topic("tele", name_); }  // for messages
  const std::string& key() const { return name_; }           // behind the site
  // `filters`, and those that they lack for this device and its neighbours.
  std::vector<std::string> completed(std::vector<std::string> filters) const;

  auto operator<=>(const TasmotaDevice&) const = default;

 private:
  // The FullTopic, without its last slash.
  std::string topic(std::string_view prefix, std::string_view name) const;

  std::string front_;  // the levels before both tokens, with their last slash
  std::string name_;   // its %topic%
  bool name_is_first_ = false;
};

}  // namespace edgelog::agent
