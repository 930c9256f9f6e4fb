#include "edge-agent/proxy/recent_pubacks.h"

#include <algorithm>
#include <array>

#include "common/base/bytes.h"

namespace edgelog::agent {
namespace {
constexpr std::size_t saved_puback_bytes = 10;
}

RecentPubacks::Messages::iterator RecentPubacks::find(Messages& messages, std::uint16_t id) {
  return std::find_if(messages.begin(), messages.end(), [id](const Message& one) { return one.id == id; });
}

void RecentPubacks::published(std::uint16_t id) {
  if (const auto old = find(before_, id); old != before_.end()) before_.erase(old);  // it may have restarted
  if (find(now_, id) != now_.end()) {
    now_.clear();
    new_ids_ = 0;
  } else if (!now_.empty() && !counts_up()) {
    ++new_ids_;
  }
}

void RecentPubacks::add(std::uint16_t id, std::uint64_t digest) {
  if (now_.size() >= remembered) now_.erase(now_.begin());
  now_.push_back({digest, id});
}

bool RecentPubacks::sent_again(std::uint16_t id, std::uint64_t digest) {
  if (!counts_up()) return false;
  if (const auto known = find(now_, id); known != now_.end()) return known->digest == digest;
  const auto known = find(before_, id);
  if (known == before_.end() || known->digest != digest) return false;
  add(id, digest);  // this PUBACK may be lost, too
  return true;
}

std::string RecentPubacks::saved() const {
  std::string all;
  if (!counts_up()) return all;
  for (const Message& message : now_) {
    std::array<std::byte, saved_puback_bytes> entry{};
    store_big(entry.data(), message.id);
    store_big(entry.data() + 2, message.digest);
    all += as_text(entry);
  }
  return all;
}

void RecentPubacks::restore(std::string_view saved) {
  for (; saved.size() >= saved_puback_bytes; saved.remove_prefix(saved_puback_bytes)) {
    const std::byte* const entry = as_bytes(saved).data();
    add(load_big<std::uint16_t>(entry), load_big<std::uint64_t>(entry + 2));
    new_ids_ = enough_new_ids;
  }
}

void RecentPubacks::connected() {
  before_ = std::move(now_);
  now_.clear();
}

}  // namespace edgelog::agent
