#pragma once
// The senders that `edgelog-agent subscribe` recognises by the topics at a site's MQTT server. Pure.
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "edge-agent/adapters/enrolment/tasmota_topics.h"

namespace edgelog::agent {

inline constexpr std::size_t seen_of_a_kind_max = 10'000;
inline constexpr std::string_view announced_mapping = "homeassistant", shelly_mapping = "shelly",
                                  tasmota_mapping = "tasmota";

struct SeenSender {
  std::string_view title, mapping;
  std::string base_topic = {};  // empty: the mapping's
  std::string_view advice = {};
  auto operator<=>(const SeenSender&) const = default;
};
using SeenSenders = std::set<SeenSender>;

struct Survey {
  SeenSenders senders;
  std::set<std::string> shelly_prefixes;
  std::set<TasmotaDevice> tasmotas;
  bool is_cut_off = false;           // There were more than it keeps.
  std::vector<std::string> refused;  // filters of the search, if the server has refused #

  bool empty() const { return senders.empty() && shelly_prefixes.empty() && tasmotas.empty(); }
};

// They find the senders under their default topics, and those with one or two further levels.
std::vector<std::string> usual_filters();

void recognise_sender(std::string_view topic, std::string_view payload, Survey& survey);

}  // namespace edgelog::agent
