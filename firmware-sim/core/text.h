#pragma once
// JSON text of ours, as devices build it: fields one behind the other.
#include <cstdint>
#include <string>
#include <string_view>

namespace edgelog::firmware {

// ,"name":"text" (without the comma in an empty string)
void append_field(std::string& to, std::string_view name, std::string_view text);
// `literal` as it is: a number, true, an object.
void append_literal(std::string& to, std::string_view name, std::string_view literal);

// A name, valid UTF-8, as one level of an MQTT topic: '/', '+', '#' and control characters become '_'.
std::string topic_level(std::string_view name);

// Which of `parts` of a fleet a device belongs to. The low bits of FNV-1a are its worst.
std::uint64_t name_part(std::string_view name, std::uint64_t parts);

}  // namespace edgelog::firmware
