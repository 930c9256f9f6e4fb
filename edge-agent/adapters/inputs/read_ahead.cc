#include "edge-agent/adapters/inputs/read_ahead.h"

namespace edgelog::agent {

ReadAhead::ReadAhead(Intake& intake, Driver& driver)
    : intake_(intake),
      driver_(driver),
      translator_(intake.mapping(), intake.options().site, intake.options().message_bytes_max, intake.parser()) {
  translator_.sparkplug().births() = intake.sparkplug().births();
  translator_.device_classes().restore(intake.notes());
  translator_.device_models().restore(intake.notes());
  translator_.entities().restore(intake.notes());
}

bool ReadAhead::is_alarm(std::string_view topic, const Payload& payload) {
  if (translator_.shared_mapping() != intake_.shared_mapping()) translator_.exchange(intake_.shared_mapping());
  bool found = false;
  for (const Translated& message :
       translator_.translate(topic, {&payload, 1}, false, driver_.core().best_time(driver_.now())))
    for (const MappedEvent& event : std::span(message.events).first(message.count))
      found = found || event.stream == alarms_stream || driver_.changes_alarm(event.key, event.value);
  translator_.entities().commit();
  translator_.device_classes().forget_missed_alarm();
  // Nobody stores what the copy learns.
  translator_.sparkplug().births().take_changes();
  translator_.device_classes().take_changes();
  translator_.device_models().take_changes();
  translator_.release();
  return found;
}

}  // namespace edgelog::agent
