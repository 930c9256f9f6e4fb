# Entities without hardware, which the test sets through test/do. It appends the settings from the manual.
homeassistant: {name: Test, latitude: 52, longitude: 5, elevation: 0, unit_system: metric, time_zone: UTC, country: NL}
input_boolean: {smoke: , door: , heater: }
input_text: {gate: {mode: password, initial: none}}
input_number: {celsius: {min: -50, max: 200, step: 0.1, initial: 20}}
template:
  - binary_sensor:
      - {name: Attic, device_class: smoke, state: "{{ is_state('input_boolean.smoke', 'on') }}"}
      - {name: Back door, device_class: door, state: "{{ is_state('input_boolean.door', 'on') }}"}
    sensor:
      - {name: Lounge, device_class: temperature, unit_of_measurement: "°C", state: "{{ states('input_number.celsius') }}"}
climate:
  - {platform: generic_thermostat, name: Lounge, heater: input_boolean.heater, target_sensor: sensor.lounge, target_temp: 20}
automation test:
  - triggers: [{trigger: mqtt, topic: test/do}]
    mode: queued
    actions: [{action: "{{ trigger.payload_json.action }}", data: "{{ trigger.payload_json.data }}"}]
