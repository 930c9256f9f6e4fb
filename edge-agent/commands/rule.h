#pragma once
// What a site accepts as a command: one [[command]] table of its own file (docs/connect/commands.md). Pure.
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "common/base/result.h"
#include "common/base/time.h"
#include "edge-agent/commands/payload_shape.h"

namespace edgelog::commands {

inline constexpr std::string_view device_placeholder = "{device}";

struct NumberField {
  double min = 0, max = 0;
};
struct ChoiceField {
  std::vector<std::string> one_of;
};
struct BooleanField {};
using FieldRule = std::variant<NumberField, ChoiceField, BooleanField>;

struct Rule {
  std::string topic;                 // Kafka's
  std::vector<std::string> devices;  // names, with * for any characters but a slash
  std::string publish;               // an MQTT topic, which may hold the placeholder
  std::map<std::string, FieldRule, std::less<>> fields;
  Duration expires = seconds(60);
  bool latest = false;
  std::string input = {};                    // the one whose MQTT server or devices get the command
  std::vector<std::string> logins = {};      // of an input without a server; they may hold the placeholder too
  std::optional<PayloadShape> payload = {};  // without one, the fields go out as one flat object
  bool slashes = false;                      // a device's name may have several levels
  std::string online = {};         // where the receiver says whether it is connected; it may hold the placeholder
  bool online_is_assumed = false;  // The table names none, so its receiver may have no status at all.
};

// A command as it goes to the device.
struct Publication {
  const Rule* rule = nullptr;
  std::string topic, payload;
  std::vector<std::string> logins;
  std::string online = {};
};

// The first rule whose topic and devices fit decides. The payload is rebuilt from the fields that were checked, so a
// device cannot read it in another way than we did. The error is the reason for the refusal.
Result<Publication> admit(std::span<const Rule> rules, std::string_view topic, std::string_view device,
                          std::string_view value);

// Whether MQTT allows a client to publish there. Topics that begin with $ belong to the server.
bool is_publishable(std::string_view mqtt_topic);
std::string with_device(std::string text, std::string_view device);

}  // namespace edgelog::commands
