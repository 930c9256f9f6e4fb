#include "cli/fleet/waves.h"

#include <algorithm>
#include <array>

namespace edgelog::ops::cli {

void Waves::Done::add(std::int64_t its_messages) {
  ++sites;
  messages += std::clamp<std::int64_t>(its_messages, 0, 1);
}

Waves::Waves(std::vector<std::string> waiting, Done done, bool needs_messages, Failed earlier)
    : waiting_(waiting.begin(), waiting.end()),
      total_(waiting.size() + done.sites),
      needs_messages_(needs_messages),
      done_(done),
      retries_(earlier.retries),
      still_failed_(earlier.offline) {}

std::vector<std::string> Waves::next() {
  if (waiting_.empty()) return {};
  const std::array<std::size_t, 5> stages{0, 1, (total_ + 99) / 100, (total_ + 9) / 10, total_};
  const std::size_t served = total_ - waiting_.size();
  const auto* const end = std::ranges::upper_bound(stages, served);
  std::size_t count = is_proven() ? *end - served : 1;
  is_retry_ = retries_ > 0;
  if (is_retry_) {
    count = std::min(count, retries_);
    retries_ -= count;
  }
  stage_sites_ = is_proven() ? std::min(*end - *(end - 1), served + count) : 1;
  std::vector<std::string> wave(waiting_.begin(), waiting_.begin() + static_cast<std::ptrdiff_t>(count));
  waiting_.erase(waiting_.begin(), waiting_.begin() + static_cast<std::ptrdiff_t>(count));
  return wave;
}

std::string Waves::finish(Done applied, std::size_t failed) {
  done_.sites += applied.sites;
  done_.messages += applied.messages;
  // The failures that stopped one wave are judged together again, however they are split now.
  if (is_retry_) still_failed_ += failed;
  failed_ = are_too_many_failures(is_retry_ && failed > 0 ? still_failed_ : failed, stage_sites_);
  if (failed_) return "more than 5 % of the wave failed";
  if (is_proven() || waiting_.empty()) return {};
  return "no site has mapped a message with it; repeat the command to try the next site, or add --allow-idle";
}

}  // namespace edgelog::ops::cli
