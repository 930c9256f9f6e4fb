#include "edge-agent/proxy/login_turns.h"

#include <algorithm>

namespace edgelog::agent {
namespace {
constexpr std::size_t login_origins_max = 2048;  // further ones count as one
}

void LoginTurns::add(std::uint64_t connection, const std::string& origin) {
  const std::string key = origins_.size() < login_origins_max || origins_.contains(origin) ? origin : "";
  origins_[key].waiting.insert(connection);
  waiting_.emplace(connection, key);
}

void LoginTurns::remove(std::uint64_t connection) {
  if (const auto found = waiting_.extract(connection)) origins_.at(found.mapped()).waiting.erase(connection);
}

std::optional<LoginTurns::Turn> LoginTurns::next(Instant now) {
  std::erase_if(origins_, [now](const auto& one) {
    return one.second.waiting.empty() && !one.second.checking && one.second.mistakes.full(now);
  });
  for (auto& [key, origin] : origins_) {
    if (origin.checking || origin.waiting.empty() || origin.mistakes.debt(now) > Duration{0}) continue;
    origin.checking = true;
    const std::uint64_t connection = *origin.waiting.begin();
    remove(connection);
    return Turn{connection, key};
  }
  return std::nullopt;
}

void LoginTurns::finish(const Turn& turn, bool right, Instant now) {
  Origin& origin = origins_.at(turn.origin);
  origin.checking = false;
  if (!right) origin.mistakes.spend(now, 1);
}

Instant LoginTurns::deadline(Instant now) const {
  Instant first = never;
  for (const auto& [key, origin] : origins_)
    if (!origin.checking && !origin.waiting.empty()) first = std::min(first, now + origin.mistakes.debt(now));
  return first;
}

}  // namespace edgelog::agent
