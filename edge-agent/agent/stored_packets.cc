#include "edge-agent/agent/stored_packets.h"

#include <algorithm>
#include <array>
#include <functional>
#include <utility>

#include "common/base/bytes.h"

namespace edgelog::agent {
namespace {

constexpr std::size_t packet_entry_bytes = 6;

void append_packet(std::string& entries, const StoredPackets::Packet& packet) {
  std::array<std::byte, packet_entry_bytes> entry{};
  store_big(entry.data(), packet.id);
  store_big(entry.data() + 2, packet.digest);
  entries += as_text(entry);
}

}  // namespace

void StoredPackets::restore(std::string_view entries) {
  for (; entries.size() >= packet_entry_bytes; entries.remove_prefix(packet_entry_bytes)) {
    const std::byte* const entry = as_bytes(entries).data();
    advance_to(load_big<std::uint16_t>(entry));
    packets_.push_back({newest_, load_big<std::uint32_t>(entry + 2)});
    log_has_entries_ = true;
  }
}

bool StoredPackets::has(const Packet& packet) const {
  if (!packet.resent) return false;
  const auto found = std::ranges::lower_bound(packets_, age_of(packet.id), std::greater<>(),
                                              [this](const Packet& one) { return age_of(one.id); });
  return found != packets_.end() && found->id == packet.id && found->digest == packet.digest;
}

// An id that does not lie ahead has gone all the way round.
void StoredPackets::advance_to(std::uint16_t id) {
  const int steps = 65'536 - age_of(id);
  while (!packets_.empty() && age_of(packets_.front().id) + steps >= window) packets_.pop_front();
  ids_since_rewrite_ += steps;
  newest_ = id;
}

// Where a server takes the lowest free id, an equal new message would pass for a stored one and be lost.
void StoredPackets::passed(const Packet& packet, bool stored) {
  const bool is_behind = age_of(packet.id) < window;
  if (packet.resent && is_behind && !packets_.empty()) return;
  reuses_ids_ = reuses_ids_ || (is_behind && has_new_message_);
  has_new_message_ = !packet.resent;
  advance_to(packet.id);
  if (!stored || reuses_ids_) return;
  packets_.push_back(packet);
  append_packet(unsaved_, packet);
}

// The log's entries and the server's messages in flight span at most three windows, so no id occurs twice in them.
std::optional<StoredPackets::Change> StoredPackets::take_change() {
  Change change{std::exchange(unsaved_, {}), ids_since_rewrite_ >= window};
  if (change.entries.empty() && !(change.replaces && log_has_entries_)) return std::nullopt;
  if (change.replaces) {
    change.entries.clear();
    for (const Packet& packet : packets_) append_packet(change.entries, packet);
    ids_since_rewrite_ = 0;
  }
  log_has_entries_ = !change.entries.empty();
  return change;
}

}  // namespace edgelog::agent
