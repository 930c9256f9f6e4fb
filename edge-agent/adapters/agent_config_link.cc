#include "edge-agent/adapters/agent_config_link.h"

#include <algorithm>
#include <string>

#include "edge-agent/core/rank.h"

namespace edgelog::agent {
namespace {

constexpr Duration metered_linger = seconds(300), metered_pulse = seconds(3600);
// Many NATs forget an idle connection after four minutes.
constexpr Duration normal_keep_alive = seconds(150), metered_keep_alive = seconds(230);
constexpr std::int64_t link_bytes_per_second = 62'500;

void let_readings_linger(AgentConfig& config) {
  Config& core = config.core;
  if (config.linger == Duration{0}) core.defaults.linger = metered_linger;
  for (const std::string& name : config.streams_without_linger) core.streams.at(name).linger = core.defaults.linger;
  const auto send_at_once = [&](std::string_view name) {
    const auto [stream, added] = core.streams.try_emplace(std::string(name), core.defaults);
    if (added || std::ranges::count(config.streams_without_linger, name) > 0) stream->second.linger = Duration{0};
  };
  std::ranges::for_each(safety_streams, send_at_once);
  std::ranges::for_each(mixed_streams, send_at_once);
}

}  // namespace

void apply_link(AgentConfig& config) {
  const bool metered = config.link == "metered";
  config.core.defaults.linger = config.linger;
  config.core.defaults.keep_delivered = usual_keep_delivered;
  if (metered) config.core.pulse = metered_pulse;
  if (metered && config.drain == Duration{0}) let_readings_linger(config);  // an import has nothing to wait for
  const auto at_once = [](StreamSettings& stream) {
    if (stream.linger == Duration{0}) stream.linger = until_answered;
  };
  at_once(config.core.defaults);
  for (auto& [name, stream] : config.core.streams) at_once(stream);
  // A ping cannot overtake a batch, and Paho ends a connection whose ping is late.
  if (config.uplink_keep_alive < seconds(1))
    config.uplink_keep_alive = std::max(metered ? metered_keep_alive : normal_keep_alive,
                                        seconds(config.message_bytes_max.value() / link_bytes_per_second));
}

}  // namespace edgelog::agent
