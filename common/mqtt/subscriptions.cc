#include "common/mqtt/subscriptions.h"

#include <fmt/format.h>

#include "common/mqtt/server_limits.h"

namespace edgelog::mqtt {

bool Subscriptions::add(const std::string& filter) { return filters_.insert(filter).second; }

bool Subscriptions::remove(const std::string& filter) {
  unanswered_.erase(filter);
  refused_.erase(filter);
  return filters_.erase(filter) > 0;
}

void Subscriptions::begin() {
  refused_.clear();
  told_.clear();
  unanswered_.clear();
}

void Subscriptions::asked(const std::vector<std::string>& filters) {
  unanswered_.insert(filters.begin(), filters.end());
}

bool Subscriptions::answered(const std::string& filter, int reason) {
  const bool wanted = filters_.contains(filter);
  if (wanted && reason == unknown_reason) return true;
  unanswered_.erase(filter);
  refused_.erase(filter);
  if (wanted && reason >= first_failure_reason) refused_[filter] = reason;
  return false;
}

std::vector<std::vector<std::string>> Subscriptions::ask(const std::vector<std::string>& filters,
                                                         const ServerLimits& limits) {
  std::vector<std::string> possible;
  for (const std::string& filter : filters) {
    if (const int reason = limits.refusal_of(filter))
      answered(filter, reason);
    else
      possible.push_back(filter);
  }
  asked(possible);
  return limits.subscribe_packets(possible, is_careful() ? 1 : possible.size());
}

std::string Subscriptions::connection_ended() {
  if (all_answered()) {
    if (!is_careful()) cut_off_ = 0;
    return {};
  }
  if (++cut_off_ <= cut_off_max) return {};
  return fmt::format(
      "the server ends the connection when this client subscribes to {}: allow that in its access list, and check its "
      "limit on subscriptions",
      *unanswered_.begin());
}

std::vector<std::string> Subscriptions::refused() const {
  std::vector<std::string> out;
  for (const auto& [filter, reason] : refused_) out.push_back(filter);
  return out;
}

std::optional<Refusals> Subscriptions::news() {
  if (!all_answered() || refused_ == told_) return std::nullopt;
  told_ = refused_;
  Refusals out{{}, refused()};
  if (!refused_.empty())
    out.sentence = fmt::format("{} of {} refused, such as {} ({})", refused_.size(), filters_.size(),
                               refused_.begin()->first, refusal_text(refused_.begin()->second));
  return out;
}

}  // namespace edgelog::mqtt
