#include "gateway/bridge/obstacles.h"

#include <fmt/format.h>

#include <utility>

#include "common/base/log.h"

namespace edgelog::gateway {
namespace {
constexpr Duration obstacle_memory = seconds(75);  // agents ask again at least once a minute
}

std::string denial_text(std::string_view action, std::string_view topic) {
  return fmt::format(
      "the log does not let this gateway {0} topic {1}: run `edgelog user add USER --role gateway --topics {1}`",
      action, topic);
}

void Obstacles::met(const std::string& subject, std::string reason, Instant now) {
  if (!by_subject_.contains(subject)) LOG(warning, "{}", reason);
  by_subject_[subject] = {std::move(reason), now};
}

std::string Obstacles::problem(Instant now) {
  std::erase_if(by_subject_, [now](const auto& each) { return now - each.second.latest > obstacle_memory; });
  if (by_subject_.empty()) return {};
  const std::string& first = by_subject_.begin()->second.reason;
  return by_subject_.size() == 1 ? first : fmt::format("{} (and {} more)", first, by_subject_.size() - 1);
}

}  // namespace edgelog::gateway
