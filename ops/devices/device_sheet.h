#pragma once
// Devices as CSV, with a column for each field of their latest values. The header is known only after the last row.
#include <functional>

#include "common/csv/writer.h"
#include "ops/devices/device_list.h"

namespace edgelog::ops {

class DeviceSheet {
 public:
  static constexpr std::size_t fields_max = 200;  // further ones share the column `other`

  DeviceSheet(std::function<std::string(std::int64_t ms)> time_text, char separator)
      : time_text_(std::move(time_text)), separator_(separator) {}

  void add(const DeviceRow& row);
  // Hands out the file line by line, each with its CR LF.
  void write(const std::function<void(std::string_view)>& line) const;

 private:
  struct Line {
    std::string text;
    std::size_t fields;
  };

  const std::function<std::string(std::int64_t ms)> time_text_;
  const char separator_;
  std::vector<std::string> fields_;
  bool has_other_ = false;
  std::vector<Line> lines_;
};

// Detectors as CSV, one in each row.
class DetectorSheet {
 public:
  DetectorSheet(std::function<std::string(std::int64_t ms)> time_text, char separator);

  void add(const DeviceRow& row);
  std::string take() { return csv::byte_order_mark + out_.take(); }

 private:
  const std::function<std::string(std::int64_t ms)> time_text_;
  csv::Writer out_;
};

}  // namespace edgelog::ops
