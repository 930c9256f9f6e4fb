#include "edge-agent/proxy/server_window.h"

namespace edgelog::agent {

bool ServerWindow::blocks(std::uint16_t id) const {
  const auto same = sent_.find(id);
  if (same != sent_.end() && (same->second.own || !same->second.answered)) return true;
  return sent_.size() >= size_ && pubacks_awaited_ > 0;
}

// From the top, because devices count from 1.
std::uint16_t ServerWindow::free_id() const {
  std::uint16_t id = UINT16_MAX;
  for (auto used = sent_.rbegin(); used != sent_.rend() && used->first == id; ++used) --id;
  return id;
}

void ServerWindow::add(std::uint16_t id, Sent sent) {
  complete(id);
  sent_.emplace(id, sent);
  if (sent.own || !sent.answered) ++awaited_;
  if (sent.qos == mqtt::Qos::at_least_once) ++pubacks_awaited_;
}

std::optional<ServerWindow::Sent> ServerWindow::answer(std::uint16_t id, bool refused) {
  auto sent = complete(id);
  if (!sent || refused || sent->qos != mqtt::Qos::exactly_once) return sent;
  sent->answered = true;
  add(id, *sent);
  return sent;
}

std::optional<ServerWindow::Sent> ServerWindow::complete(std::uint16_t id) {
  const auto entry = sent_.extract(id);
  if (!entry) return std::nullopt;
  const Sent sent = entry.mapped();
  if (sent.own || !sent.answered) --awaited_;
  if (sent.qos == mqtt::Qos::at_least_once) --pubacks_awaited_;
  return sent;
}

}  // namespace edgelog::agent
