#include "edge-agent/agent/link_meter.h"

#include <algorithm>
#include <utility>

namespace edgelog::agent {
namespace {

constexpr std::int64_t message_overhead_bytes = 130;  // MQTT's topic and header, TLS, TCP and IP
constexpr std::int64_t tiny_message_bytes = 520, small_message_bytes = 1200;
constexpr std::int64_t piece_bytes_min = 256;
constexpr std::int64_t queued_tenths = 22;          // of a piece, that may wait before the link
constexpr Duration drain_time_max = seconds(3600);  // keeps the product with a rate in range
// With less than both, jitter would decide the rate.
constexpr std::int64_t measurable_bytes = 16 << 10;
constexpr Duration measurable_time = seconds(3);
constexpr std::int64_t link_rate_max = 1'000'000'000;
constexpr std::int64_t growth_max = 4;         // the estimate exceeds a proven rate by at most this factor
constexpr std::size_t link_samples_max = 256;  // on a thin link, even the smallest messages reach the horizon first
constexpr Duration sample_horizon = seconds(6), path_jitter = milliseconds(200);
constexpr Duration quiet_jitter = milliseconds(25);  // of an idle link with a short round trip
constexpr Duration estimate_lifetime = seconds(2);   // after a PUBACK, beyond a round trip

std::int64_t rate_of(std::int64_t bytes, Duration time) {
  return std::clamp<std::int64_t>(bytes * 1'000'000 / std::max<std::int64_t>(time.value() / 1000, 1), 1, link_rate_max);
}

// A much longer round trip means another link, such as a modem that has fallen back to 2G.
bool is_jump(Duration round_trip, Duration took) { return took.value() > 2 * round_trip.value() + path_jitter.value(); }

}  // namespace

void LinkMeter::sent(Instant now, std::uint64_t ticket, std::size_t payload_bytes) {
  const Instant counted_from = flights_.empty() ? now : std::max(confirmed_at_, flights_.front().sent);
  flights_.push_back(
      {ticket, now, static_cast<std::int64_t>(payload_bytes) + message_overhead_bytes, under_way_, counted_from});
  under_way_ += flights_.back().bytes;
}

void LinkMeter::forget(std::uint64_t ticket) {
  const auto flight = std::ranges::find(flights_, ticket, &Flight::ticket);
  if (flight == flights_.end()) return;
  under_way_ -= flight->bytes;
  flights_.erase(flight);
}

// A link serves one message after the other. It begins with one when it has finished the one before, or when that
// message reaches it. So this measures the rate even while the link is not kept full.
Duration LinkMeter::busy_with(const Flight& flight, Instant now) const {
  return std::max(now - std::max(confirmed_at_, flight.sent + round_trip_), Duration{0});
}

// The round trip includes the transfer of a small message. So if the link was idle, that many bytes have taken no time
// beyond it.
LinkMeter::Sample LinkMeter::sample_of(const Flight& flight, Instant now) const {
  const std::int64_t included = flight.sent + round_trip_ > confirmed_at_ ? round_trip_bytes_ : 0;
  const std::int64_t proven = rate_of(flight.ahead + flight.bytes, now - flight.counted_from);
  if (flight.bytes <= included) return {0, Duration{0}, proven};
  return {flight.bytes - included, busy_with(flight, now), proven};
}

void LinkMeter::confirmed(Instant now, std::uint64_t ticket) {
  const auto found = std::ranges::find(flights_, ticket, &Flight::ticket);
  if (found == flights_.end()) return;
  const Flight flight = *found;
  forget(ticket);
  const Duration took = std::max(now - flight.sent, microseconds(1));
  // A larger message spends much of its time on its own bytes, so it counts only if those cannot explain the delay.
  const Duration transfer = microseconds(flight.bytes * 1'000'000 / std::max<std::int64_t>(rate_, 1));
  const bool is_telling =
      flight.bytes <= tiny_message_bytes ||
      (flight.bytes <= small_message_bytes && is_jump(round_trip_, Duration{took.value() - transfer.value()}));
  const bool shows_round_trip = round_trip_ == Duration{0} || (flight.ahead == 0 && is_telling);
  if (took < round_trip_) {
    round_trip_ = took;
    round_trip_bytes_ = flight.bytes;
  }
  const Sample sample = sample_of(flight, now);
  // A message that had the link to itself, and is far later than the estimate allows, overrules what came before.
  const Duration late{took.value() - round_trip_.value()};
  if (flight.ahead == 0 && late.value() > 4 * transfer.value() + round_trip_.value() / 4 + quiet_jitter.value())
    samples_.clear();
  if (shows_round_trip) note_round_trip(took, flight.bytes);
  if (!shows_round_trip)
    add(sample);
  else if (sample.proven > rate_ || samples_.empty())
    add({0, Duration{0}, sample.proven});
  confirmed_at_ = now;
}

void LinkMeter::note_round_trip(Duration took, std::int64_t bytes) {
  if (round_trip_ > Duration{0} && !is_jump(round_trip_, took)) {
    round_trip_ = Duration{(3 * round_trip_.value() + took.value()) / 4};
    round_trip_bytes_ = (3 * round_trip_bytes_ + bytes) / 4;
    return;
  }
  round_trip_ = took;
  round_trip_bytes_ = bytes;
  samples_.clear();
}

void LinkMeter::add(Sample sample) {
  if (sample.proven > growth_max * rate_) samples_.clear();  // they are of a slower link, or of a dead server
  samples_.push_back(sample);
  std::int64_t bytes = 0, busy = 0, proven = 0;
  std::size_t kept = 0;
  while (kept < std::min(samples_.size(), link_samples_max) &&
         busy < sample_horizon.value() + 3 * round_trip_.value()) {
    const Sample& one = samples_[samples_.size() - ++kept];
    bytes += one.bytes;
    busy += one.busy.value();
    proven = std::max(proven, one.proven);
  }
  samples_.erase(samples_.begin(), samples_.end() - static_cast<std::ptrdiff_t>(kept));
  rate_ = std::min(rate_of(bytes, Duration{busy}), growth_max * proven);
  // PUBACKs come in bunches, so a single sample overrules the mean only if it is far above it.
  if (2 * sample.proven > 3 * rate_) rate_ = sample.proven;
  if (bytes >= measurable_bytes || Duration{busy} >= measurable_time) measured_rate_ = rate_;
}

void LinkMeter::disconnected(Instant now) {
  if (!flights_.empty() && round_trip_ > Duration{0}) {
    const Flight& oldest = flights_.front();
    const Duration busy = busy_with(oldest, now);
    if (const std::int64_t at_most = rate_of(oldest.bytes, busy); at_most < rate_ && busy > seconds(1)) {
      samples_.assign(1, {oldest.bytes, busy, at_most});
      rate_ = at_most;
    }
  }
  flights_.clear();
  under_way_ = 0;
}

bool LinkMeter::is_current(Instant now) const {
  const Instant tested = flights_.empty() ? std::max(confirmed_at_, probed_at_) : confirmed_at_;
  return now <= tested + round_trip_ + estimate_lifetime;
}

// A long round trip allows longer pieces, which spend less on headers.
std::int64_t LinkMeter::piece_ms() const { return 900 + to_millis(round_trip_) / 5; }

std::int64_t LinkMeter::piece_bytes_on_link() const {
  return std::max(rate_ * piece_ms() / 1000, piece_bytes_min + message_overhead_bytes);
}

// The pace is above the estimate, so that PUBACKs set the speed of a link that is kept full.
std::int64_t LinkMeter::pace() const { return rate_ + rate_ / 4; }

// How many bytes may still join the queue before the link, which is assumed to empty at the pace.
std::int64_t LinkMeter::room_in_queue(Instant now) const {
  const auto drained = [this](std::int64_t bytes, Duration time) {
    return std::max<std::int64_t>(bytes - pace() * to_millis(std::min(time, drain_time_max)) / 1000, 0);
  };
  std::int64_t queued = 0;
  Instant at = flights_.empty() ? now : flights_.front().sent;
  for (const Flight& flight : flights_)
    queued = drained(queued, flight.sent - std::exchange(at, flight.sent)) + flight.bytes;
  return piece_bytes_on_link() * queued_tenths / 10 - drained(queued, now - at);
}

Instant LinkMeter::next_piece_at(Instant now) const {
  if (rate_ == 0) return never;
  const std::int64_t lacking = piece_bytes_on_link() - room_in_queue(now);
  return lacking > 0 ? now + milliseconds(lacking * 1000 / pace() + 1) : never;
}

// The link stays full with a round trip's worth of bytes and two pieces. Those two pieces are all that an urgent event
// has to wait for, as long as the round trip's worth is not sent in one burst.
LinkBudget LinkMeter::budget(Instant now) const {
  if (rate_ == 0) return {};
  const std::int64_t all = rate_ * (to_millis(round_trip_) + piece_ms() * queued_tenths / 10) / 1000;
  const std::int64_t room =
      under_way_ == 0 ? LinkBudget::unlimited : std::min(all - under_way_, room_in_queue(now)) - message_overhead_bytes;
  return {std::min(piece_bytes_on_link() - message_overhead_bytes, LinkBudget::unlimited),
          is_current(now) ? room : std::min(room, untested_bytes_max - under_way_)};
}

}  // namespace edgelog::agent
