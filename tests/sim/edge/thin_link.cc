#include "tests/sim/edge/thin_link.h"

#include <algorithm>
#include <utility>

namespace edgelog::sim::edge {

namespace {

constexpr std::int64_t header_bytes_on_link = 120;  // MQTT, TLS, TCP and IP

}  // namespace

void ThinLink::carry(Instant& busy_until, std::size_t payload_bytes, std::function<void()> arrive) {
  if (!plan_.is_thin()) return arrive();
  busy_until =
      std::max(busy_until, base_.now) + plan_.time_for(static_cast<std::int64_t>(payload_bytes) + header_bytes_on_link);
  base_.at(busy_until + Duration{plan_.round_trip.value() / 2},
           [this, connection = connection_, arrive = std::move(arrive)] {
             if (connection == connection_) arrive();
           });
}

void ThinLink::reset() {
  ++connection_;
  if (!plan_.is_thin()) return;
  for (Instant* busy_until : {&up_, &down_})
    *busy_until = std::min(*busy_until, base_.now + plan_.time_for(plan_.buffer_bytes));
}

void LinkChecker::sent(const Content& content, std::size_t bytes) {
  if (!plan_.link.is_only_fault || plan_.link.resets()) return;
  const std::int64_t all = sent_bytes_[{content.producer, content.first}] += static_cast<std::int64_t>(bytes);
  base_.check(Check::each_byte_once, all <= content.bytes,
              [&] { return fmt::format("{} bytes went for a batch of {} on an unbroken link", all, content.bytes); });
}

void LinkChecker::committed(const std::string& topic, const Content& content) {
  const LinkPlan& link = plan_.link;
  if (!link.is_only_fault) return;
  for (const Record& record : content.records)
    if (record.fact && record.fact->of_backlog) backlog_arrived_.insert(record.fact->id);
  if (topic != "doors" || link.resets()) return;
  first_door_at_ = std::min(first_door_at_, base_.now);
  for (const Record& record : content.records) {
    if (!record.fact || record.fact->made < first_door_at_) continue;  // it waited for the connection
    const Duration delay = base_.now - record.fact->made;
    base_.check(Check::door_is_prompt, delay.value() <= 2 * link.round_trip.value() + seconds(5).value(),
                [&] { return fmt::format("a door event took {} ms", to_millis(delay)); });
  }
}

// The backlog may take half as long again as its bytes need in the time that connections leave.
Instant LinkChecker::backlog_due() const {
  const LinkPlan& link = plan_.link;
  const std::int64_t bytes = link.backlog_events * (LinkPlan::reading_bytes + 20) + link.picture_bytes;
  std::int64_t ms = to_millis(link.time_for(bytes)) * 18 / 10;
  if (link.resets()) ms = ms * (to_millis(link.life) + 1000) / to_millis(link.sending_time);
  return Instant{} + LinkPlan::first_dial + link.handshake() + link.life +
         milliseconds(ms + 10 * to_millis(link.round_trip) + 30'000);
}

void LinkChecker::check_backlog() {
  const std::int64_t wanted = plan_.link.backlog_events;
  base_.check(Check::backlog_drains, std::ssize(backlog_arrived_) == wanted,
              [&] { return fmt::format("{} of {} waiting events have arrived", backlog_arrived_.size(), wanted); });
}

}  // namespace edgelog::sim::edge
