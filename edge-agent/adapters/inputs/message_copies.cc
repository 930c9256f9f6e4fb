#include "edge-agent/adapters/inputs/message_copies.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "common/base/hash.h"
#include "common/mqtt/filter_ids.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "edge-agent/mapping/topic_pattern.h"

namespace edgelog::agent {
namespace {

std::string_view without_share(std::string_view filter) {
  constexpr std::string_view prefix = "$share/";  // The name of a group follows it.
  return filter.starts_with(prefix) ? filter.substr(filter.find('/', prefix.size()) + 1) : filter;
}

std::uint32_t filter_of(const mqtt::Publish& packet) {
  return mqtt::only_subscription_id(packet.properties) & ~mqtt::snapshot_id_bit;
}

std::size_t qos_of(const mqtt::Publish& packet) { return packet.qos == mqtt::Qos::at_most_once ? 0 : 1; }

// Not std::hash, which has only 32 bits on ARMv7: a collision would drop a message.
std::uint64_t digest(const mqtt::Publish& packet) { return 31 * fnv1a(packet.topic) + fnv1a(as_text(packet.payload)); }

}  // namespace

void MessageCopies::subscribed_together(const std::vector<std::string>& filters) {
  for (const std::string& one : filters)
    for (const std::string& other : filters)
      if (one != other && filters_meet(without_share(one), without_share(other))) {
        overlapping_.insert(one);
        overlaps_.emplace(mqtt::filter_id(one), mqtt::filter_id(other));
        replaced_.erase({mqtt::filter_id(one), mqtt::filter_id(other)});
      }
}

void MessageCopies::replacing(const std::string& former, const std::string& filter) {
  replaced_.emplace(mqtt::filter_id(former), mqtt::filter_id(filter));
}

std::vector<std::string_view> MessageCopies::fitting(std::string_view topic) const {
  std::vector<std::string_view> found;
  for (const std::string& filter : overlapping_)
    if (filters_meet(without_share(filter), topic)) found.emplace_back(filter);
  return found;
}

void MessageCopies::adding(const std::string& filter) { adding_.insert(filter); }

void MessageCopies::granted(const std::string& filter) {
  if (adding_.erase(filter) == 0) return;
  for (LastMessage& last : last_) last.filters.push_back(mqtt::filter_id(filter));
}

bool MessageCopies::is_copy(const mqtt::Publish& packet) const {
  const LastMessage& last = last_.at(qos_of(packet));
  const std::uint32_t filter = filter_of(packet);
  return !last.filters.empty() && overlaps_.contains({last.filters.front(), filter}) &&
         !replaced_.contains({last.filters.front(), mqtt::only_subscription_id(packet.properties)}) &&
         std::ranges::count(last.filters, filter) == 0 && digest(packet) == last.digest;
}

void MessageCopies::passed(const mqtt::Publish& packet) {
  if (overlaps_.empty()) return;  // Most inputs need no digests.
  LastMessage& last = last_.at(qos_of(packet));
  if (!is_copy(packet)) {
    last.filters.clear();
    const std::uint64_t before = std::exchange(last.digest, digest(packet));
    const std::vector<std::string_view> filters = fitting(packet.topic);
    last.fitting = filters.size();
    if (before == last.digest && filters.size() > 1 && doubted_.empty() &&
        mqtt::subscription_ids(packet.properties).count == 0)
      doubted_ = fmt::format("{} and {}", filters[0], filters[1]);
  }
  last.filters.push_back(filter_of(packet));
}

std::string MessageCopies::awaited() const {
  const LastMessage& last = last_.back();
  if (last.filters.empty() || last.filters.size() >= last.fitting || last.filters.front() == 0) return {};
  return fmt::format("{} {} {}", last.digest, last.fitting, fmt::join(last.filters, " "));
}

void MessageCopies::restore(std::string_view awaited) {
  if (overlaps_.empty()) return;
  const auto next = [&] { return text::to_number<std::uint64_t>(text::take_until(awaited, ' ')).value_or(0); };
  LastMessage& last = last_.back();
  last.digest = next();
  last.fitting = static_cast<std::size_t>(next());
  while (!awaited.empty()) last.filters.push_back(static_cast<std::uint32_t>(next()));
}

}  // namespace edgelog::agent
