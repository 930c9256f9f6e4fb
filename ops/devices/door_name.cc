#include "ops/devices/door_name.h"

#include "common/json/object.h"
#include "ops/devices/door_event.h"

namespace edgelog::ops {

std::string door_name_in(const Event& event) {
  if (!event.value) return "";
  const auto told = json::Object::parse(*event.value);
  return told ? std::string(read_door_event(told->fields()).door_name) : "";
}

}  // namespace edgelog::ops
