#include "cloud-broker/cluster/clocks.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdlib>

#include "common/base/assert.h"

namespace edgelog::broker::cluster {

namespace {

bool clocks_differ(std::int64_t ms) { return std::abs(ms) > to_millis(Clocks::tolerance); }

std::string clock_difference(std::int64_t ms_ahead) {
  return fmt::format("{} s {}", (std::abs(ms_ahead) + 500) / 1000, ms_ahead > 0 ? "ahead" : "behind");
}

}  // namespace

Clocks::Clocks(std::size_t brokers) : brokers_(brokers) { ASSERT(brokers >= 1 && brokers <= brokers_max); }

void Clocks::leave_out(std::set<NodeId> peers) {
  ASSERT(peers.size() < brokers_);
  left_out_ = std::move(peers);
  for (const NodeId peer : left_out_) readings_.erase(peer);
}

WallMillis Clocks::agreed(Instant now, WallMillis own) const {
  std::array<std::int64_t, brokers_max> ahead{};  // a clock that is unknown counts like this broker's
  std::size_t known = 0;
  for (const auto& [peer, reading] : readings_) ahead.at(known++) = reading.ms_ahead_of(now, own);
  if (std::ranges::none_of(ahead, clocks_differ)) return own;
  const std::size_t count = brokers_ - left_out_.size();
  std::vector<std::int64_t> sorted(ahead.begin(), ahead.begin() + static_cast<std::ptrdiff_t>(count));
  std::ranges::sort(sorted);
  const std::int64_t median = std::clamp<std::int64_t>(0, sorted[(count - 1) / 2], sorted[count / 2]);
  return clocks_differ(median) ? WallMillis{own.value() + median} : own;
}

std::vector<std::string> Clocks::notes(Instant now, WallMillis own) const {
  std::vector<std::string> out;
  const WallMillis time = agreed(now, own);
  if (time != own)
    out.push_back(fmt::format("This broker's clock is {}, so it uses the time of the other brokers. Check NTP here.",
                              clock_difference(own.value() - time.value())));
  for (const auto& [peer, reading] : readings_)
    if (const std::int64_t ahead = reading.ms_ahead_of(now, time); clocks_differ(ahead))
      out.push_back(fmt::format("The clock of broker {} is {}, compared with this broker. Check NTP on both.",
                                peer.value(), clock_difference(ahead)));
  return out;
}

}  // namespace edgelog::broker::cluster
