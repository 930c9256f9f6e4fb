#include "ops/devices/device_sheet.h"

namespace edgelog::ops {
namespace {

constexpr std::array<std::string_view, 7> own_columns{"site",           "device",          "status",     "last_event",
                                                      "silent_after_s", "battery_percent", "battery_low"};

}  // namespace

void DeviceSheet::add(const DeviceRow& row) {
  std::vector<const Reading*> cells;
  std::vector<Reading> other;
  // Names and rooms get columns like values, so a sheet without any keeps its form.
  std::vector<Reading> readings;
  if (!row.given.name.empty()) readings.push_back({"given_name", "", json::Kind::string, row.given.name});
  if (!row.given.room.empty()) readings.push_back({"given_room", "", json::Kind::string, row.given.room});
  for (const Reading& reading : row.readings) {
    // `edgelog device set --file` would take a person's name in an event for that of the device.
    const bool is_taken = reading.name == "given_name" || reading.name == "given_room";
    readings.emplace_back(reading).name.insert(0, is_taken ? "value." : "");
  }
  for (const Reading& reading : readings) {
    if (reading.name == "battery_percent" || reading.name == "battery_low") continue;
    const auto column = static_cast<std::size_t>(std::ranges::find(fields_, reading.name) - fields_.begin());
    if (column == fields_max) {
      other.push_back(reading);
      continue;
    }
    if (column == fields_.size()) fields_.push_back(reading.name);
    cells.resize(std::max(cells.size(), column + 1));
    cells[column] = &reading;
  }
  const Device& device = row.device;
  const auto known = [](std::int64_t figure) { return figure < 0 ? "" : std::to_string(figure); };
  csv::Writer out(separator_);
  out.text(row.site)
      .text(device.name)
      .text(row.state_name())
      .text(device.last_ms < 0 ? "" : time_text_(device.last_ms));
  out.number(known(row.silent_after_ms < 0 ? unknown : row.silent_after_ms / 1000));
  out.number(known(device.battery_percent));
  out.text(device.low_battery() ? "true" : device.battery_percent >= 0 || device.battery_flag >= 0 ? "false" : "");
  if (!other.empty()) cells.resize(fields_max);
  for (const Reading* cell : cells) {
    if (cell && cell->kind == json::Kind::number)
      out.number(cell->text);
    else
      out.text(cell && cell->kind != json::Kind::null ? cell->text : "");
  }
  if (!other.empty()) out.text(readings_text(other));
  has_other_ = has_other_ || !other.empty();
  lines_.push_back({out.take(), cells.size() + (other.empty() ? 0 : 1)});
}

void DeviceSheet::write(const std::function<void(std::string_view)>& line) const {
  csv::Writer header(separator_);
  for (const std::string_view name : own_columns) header.text(name);
  for (const std::string& name : fields_)
    header.text(std::ranges::count(own_columns, name) > 0 || name == "other" ? "value." + name : name);
  if (has_other_) header.text("other");
  header.end_row();
  line(csv::byte_order_mark + header.take());
  const std::size_t width = fields_.size() + (has_other_ ? 1 : 0);
  for (const auto& [text, fields] : lines_) line(text + std::string(width - fields, separator_) + "\r\n");
}

DetectorSheet::DetectorSheet(std::function<std::string(std::int64_t ms)> time_text, char separator)
    : time_text_(std::move(time_text)), out_(separator) {
  for (const char* name : {"site", "device", "status", "key", "kind", "state", "last_went_off", "field", "rule",
                           "given_name", "given_room"})
    out_.text(name);
  out_.end_row();
}

void DetectorSheet::add(const DeviceRow& row) {
  for (const DetectorRow& one : row.detectors) {
    const Detector& detector = one.detector;
    out_.text(row.site).text(row.device.name).text(row.state_name()).text(one.key);
    out_.text(detector.title).text(detector.state_name());
    out_.text(detector.went_off_ms < 0 ? "" : time_text_(detector.went_off_ms));
    out_.text(detector.field).text(one.condition).text(row.given.name).text(row.given.room).end_row();
  }
}

}  // namespace edgelog::ops
