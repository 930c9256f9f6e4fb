#pragma once
// Writes what a Sparkplug B payload holds as JSON: numbers by their data type, arrays, data sets and templates as
// arrays and objects, bytes in base64. Pure.
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "common/base/bytes.h"

namespace edgelog::agent {

struct SparkplugMetric {
  std::string_view name;
  std::string_view instance;  // for a member of a template: the name of the metric that holds it
  std::uint32_t type = 0;
  std::uint64_t alias = 0;
  bool has_alias = false;
  bool has_text = false;  // or bytes that may be texts

  // Only its name would show whether it is a password.
  bool is_left_out() const { return has_text && name.empty(); }
};

class SparkplugWriter {
 public:
  SparkplugWriter(std::string& json, std::string_view type);

  void number(std::string_view name, std::uint64_t value);
  void string(std::string_view name, std::string_view value);
  void flag(std::string_view name);
  // Adds one Metric, unless it is left out. `complete` fills in what its birth said. False: malformed.
  bool metric(Bytes message, const std::function<void(SparkplugMetric&)>& complete);
  void finish();

 private:
  std::string& json_;
  std::string metrics_;
};

}  // namespace edgelog::agent
