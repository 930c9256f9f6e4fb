#include "ops/devices/own_name.h"

#include "ops/devices/door_event.h"
#include "ops/devices/names.h"
#include "ops/model/object.h"

namespace edgelog::ops {

// Another maker's `name` may be a person's.
std::string own_name_in(const Event& event) {
  if (!event.value) return "";
  json::Reader reader;
  const Object told = Object::parse(reader, *event.value);
  if (told.has("dev_eui") || told.has("decoded")) return told.text("name", DeviceName::bytes_max);
  return std::string(read_door_event(told.fields()).door_name);
}

}  // namespace edgelog::ops
