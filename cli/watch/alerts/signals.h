#pragma once
// What one event says about alarms: the fields of the event model, and the results of queries with `alarm`.
#include "cli/model/notice.h"

namespace edgelog::cli {

struct Signal {
  // On and off are states. A happening, such as a forced door, is news each time.
  enum class Says : std::uint8_t { on, off, happened };

  std::string title;
  Says says;
  bool ends_itself = true;
  bool from_query = false, personal = false;
  std::int64_t window_ms = unknown;  // of a query's result
};

class SignalReader {
 public:
  // Most events raise nothing, and this tells so without parsing them.
  static bool may_raise(const EventView& event);
  // Valid until the next call.
  const std::vector<Signal>& read(const EventView& event);

 private:
  void read_device_event();
  void read_query_result(const EventView& event);
  std::string_view field(std::string_view name) const;

  json::Reader reader_;
  std::vector<json::Field> fields_;
  std::vector<Signal> signals_;
};

}  // namespace edgelog::cli
