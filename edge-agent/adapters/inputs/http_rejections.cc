#include "edge-agent/adapters/inputs/http_rejections.h"

#include <fmt/format.h>

namespace edgelog::agent {
namespace {

constexpr Duration challenge_timeout = seconds(3), challenge_report_period = milliseconds(500);
constexpr std::size_t challenged_peers_max = 4096;
constexpr int status_unauthorized = 401;

}  // namespace

std::string HttpRejections::complaint(const http::Request& request, std::string_view why) const {
  const std::string what =
      request.method.empty() ? "a request" : fmt::format("{} {:.128}", request.method, request.path);
  const bool get = request.method == "GET" && !accepts_get_;
  return fmt::format("{} from {}: {}{}", what, request.peer, why,
                     get ? "; set accept_get = true for devices that only send GET" : "");
}

void HttpRejections::report(const std::string& complaint, std::uint64_t count, Instant now) {
  count_.add(count);
  if (std::uint64_t suppressed = 0; complaints_.pass(now, suppressed))
    LOG(warning, "input {}: rejected {}{}", input_, complaint,
        suppressed == 0 ? "" : fmt::format(" ({} more were not logged)", suppressed));
}

void HttpRejections::note(const http::Request& request, int status, std::string_view why, Instant now) {
  const std::lock_guard lock(mutex_);
  if (status == status_unauthorized) wrong_logins_.add();
  report(complaint(request, why), 1, now);
}

void HttpRejections::note_challenge(const http::Request& request, std::string_view why, Instant now) {
  const std::lock_guard lock(mutex_);
  if (challenged_.size() == challenged_peers_max && !challenged_.contains(request.peer))
    return report(complaint(request, why), 1, now);
  Challenged& peer = challenged_[request.peer];
  if (peer.count++ == 0) peer = {complaint(request, why), now + challenge_timeout, 1};
}

// Several devices may share an address, so each login gives the others more time.
void HttpRejections::note_login(const std::string& peer, Instant now) {
  const std::lock_guard lock(mutex_);
  const auto found = challenged_.find(peer);
  if (found == challenged_.end()) return;
  found->second.due = now + challenge_timeout;
  if (--found->second.count == 0) challenged_.erase(found);
}

void HttpRejections::report_unanswered_challenges(Instant now) {
  const std::lock_guard lock(mutex_);
  if (now < next_report_) return;
  next_report_ = now + challenge_report_period;
  std::erase_if(challenged_, [&](const auto& entry) {
    if (now < entry.second.due) return false;
    wrong_logins_.add(entry.second.count);
    report(entry.second.complaint, entry.second.count, now);
    return true;
  });
}

}  // namespace edgelog::agent
