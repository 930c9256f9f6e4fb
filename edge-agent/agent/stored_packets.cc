#include "edge-agent/agent/stored_packets.h"

#include <algorithm>
#include <array>
#include <bit>
#include <functional>
#include <set>

#include "common/base/bytes.h"

namespace edgelog::agent {
namespace {

constexpr int lap = 65'536;  // of the ids, with the 0 that no packet has
// It covers the window and the queue of 100,000 messages that docs/connect/inputs.md configures.
constexpr int ids_kept = 2 * lap;
// Where messages leave nothing in the log, an entry without a digest follows after so many ids. So even after a kill,
// the first new message lies at most this far ahead of the last entry, unless the server has skipped ids.
constexpr int entry_distance_max = 500;
constexpr std::uint32_t no_digest = 0;
constexpr std::size_t doubted_max = 1000;
constexpr std::size_t run_wanted = 32;  // Even two payloads make billions of such runs.
constexpr std::size_t packet_entry_bytes = 6;
constexpr std::size_t log_changes_max = 20'000, log_bytes_max = packet_entry_bytes * ids_kept * 2;

void append_entry(std::string& entries, std::uint32_t position, std::uint32_t digest) {
  std::array<std::byte, packet_entry_bytes> entry{};
  store_big(entry.data(), static_cast<std::uint16_t>(position));
  store_big(entry.data() + 2, digest);
  entries += as_text(entry);
}

// An id that does not lie ahead has gone all the way round.
int steps_to(std::uint16_t id, std::uint32_t from) { return lap - static_cast<std::uint16_t>(from - id); }

}  // namespace

void StoredPackets::restore(std::string_view entries) {
  ++changes_in_log_;
  bytes_in_log_ += entries.size();
  for (; entries.size() >= packet_entry_bytes; entries.remove_prefix(packet_entry_bytes)) {
    const std::byte* const entry = as_bytes(entries).data();
    advance_to(load_big<std::uint16_t>(entry));
    entries_.push_back({newest_, load_big<std::uint32_t>(entry + 2)});
  }
}

void StoredPackets::disconnected() {
  has_new_message_ = false;
  places_.clear();
  doubted_.clear();
  resends_ = {};
}

void StoredPackets::forget() {
  must_rewrite_ = must_rewrite_ || !entries_.empty();
  entries_.clear();
}

bool StoredPackets::has(const Packet& packet) const {
  return std::ranges::any_of(places_of(packet), [](const Place& one) { return one.is_certain && one.has_message; });
}

// None: the message is new.
std::vector<StoredPackets::Place> StoredPackets::places_of(const Packet& packet) const {
  if (!packet.resent || entries_.empty()) return {};
  if (std::vector<Place> places = places_; !places.empty()) {
    const int steps = steps_to(packet.id, newest_ - static_cast<std::uint32_t>(places.front().age));
    for (Place& place : places) place.age -= steps;
    // The run is over as soon as the message may lie beyond the newest.
    places = places.front().age < 0 ? std::vector<Place>() : fitting(places, packet.digest);
    if (!places.empty() || is_in_doubt()) return places;
  }
  if (lies_just_ahead(packet.id)) return {};
  const int age = age_of(packet.id);
  return fitting({{age, age < window}, {age + lap, false}}, packet.digest);
}

// Beyond the window an id proves nothing, since a server with a full queue skips ids. A place there becomes certain
// with a message that was stored only once, and under this very id. An id without an entry says nothing either way.
std::vector<StoredPackets::Place> StoredPackets::fitting(const std::vector<Place>& places, std::uint32_t digest) const {
  std::vector<Place> left;
  for (Place place : places) {
    if (!place.is_certain && place.age > age_of(entries_.front())) continue;
    const std::uint32_t stored = digest_at(place.age);
    place.has_message = stored != no_digest;
    if (place.has_message && stored != digest) continue;
    const bool is_known = !left.empty() && left.front().is_certain && left.front().has_message;
    place.is_certain = place.is_certain || (place.has_message && !is_known && is_unique({digest}));
    left.push_back(place);
  }
  return left;
}

std::uint32_t StoredPackets::digest_at(int age) const {
  const auto entry =
      std::ranges::lower_bound(entries_, age, std::greater<>(), [this](const Entry& one) { return age_of(one); });
  return entry != entries_.end() && age_of(*entry) == age ? entry->digest : no_digest;
}

bool StoredPackets::lies_just_ahead(std::uint16_t id) const {
  return steps_to(id, newest_) <= entry_distance_max + 1;  // 1 for the id 0
}

// Whether messages with these digests were stored in a row exactly once.
bool StoredPackets::is_unique(const std::vector<std::uint32_t>& digests) const {
  int found = 0;
  for (auto first = entries_.begin(); first != entries_.end() && found < 2 && !digests.empty(); ++first) {
    if (first->digest != digests.front()) continue;
    auto wanted = digests.begin();
    for (auto entry = first; entry != entries_.end() && wanted != digests.end(); ++entry) {
      if (entry->digest == no_digest) continue;
      if (entry->digest != *wanted) break;
      ++wanted;
    }
    found += wanted == digests.end() ? 1 : 0;
  }
  return found == 1;
}

// The digests of the entries that the run meets if it begins at `age`. Nothing: one of them is another.
std::optional<std::vector<std::uint32_t>> StoredPackets::matches(std::span<const Packet> run, int age) const {
  std::vector<std::uint32_t> digests;
  for (std::size_t at = 0; at < run.size() && age >= 0; ++at) {
    if (at > 0) age -= steps_to(run[at].id, run[at - 1].id);
    const std::uint32_t stored = digest_at(age);
    if (stored != no_digest && stored != run[at].digest) return std::nullopt;
    if (stored != no_digest) digests.push_back(stored);
  }
  return digests;
}

// A short run proves nothing, since new messages may repeat it by chance.
// Where new messages have the same ids, the proof must be stronger: a counter may come round together with the ids.
bool StoredPackets::needs_longer(std::span<const Packet> run, bool is_complete) {
  const Packet& first = run.front();
  if (!first.resent || resends_.has_appended || resends_.are_new) return false;
  std::vector<Place> places = places_of(first);
  if (std::ranges::any_of(places, &Place::is_certain)) return false;
  const bool may_be_next = places.empty() && lies_just_ahead(first.id);
  if (may_be_next && digest_at(age_of(first.id)) != no_digest) places = {{age_of(first.id), false}};
  if (places.empty()) return false;
  is_complete = is_complete || run.size() >= doubted_max;
  const bool is_due = is_complete || (run.size() >= run_wanted && std::has_single_bit(run.size()));
  bool has_place = false;
  for (const Place& place : places) {
    const auto digests = matches(run, place.age);
    has_place = has_place || digests;
    if (!digests || !is_due || digests->size() < run_wanted) continue;
    const bool repeats = std::set(digests->begin(), digests->end()).size() < digests->size();
    if ((may_be_next && !repeats) || !is_unique(*digests)) continue;
    places_ = {{place.age + 1, true}};  // as if the message before it had passed there
    return false;
  }
  resends_.are_new = !has_place;
  return has_place && !is_complete;
}

// After any reconnection, new messages may have the DUP flag and equal those of a round of ids ago. But there are no
// more of them than the window.
void StoredPackets::count_suspect(const Packet& packet) {
  const bool is_far = !places_.empty();
  if (!is_far && !resends_.is_doubted && digest_at(age_of(packet.id)) != packet.digest) resends_.are_new = true;
  if (resends_.are_new) return;
  ++resends_.suspects;
  resends_.is_doubted = resends_.is_doubted || is_far || resends_.count > window;
}

void StoredPackets::passed(const Packet& packet, bool stored) {
  places_ = places_of(packet);
  resends_.count += packet.resent ? 1 : 0;
  if (std::ranges::any_of(places_, &Place::is_certain)) return doubted_.clear();
  if (packet.resent && stored) count_suspect(packet);
  if (!places_.empty() && doubted_.size() < doubted_max) return void(doubted_.emplace_back(packet, stored));
  places_.clear();
  for (const auto& [earlier, was_stored] : std::exchange(doubted_, {})) append(earlier, was_stored);
  append(packet, stored);
}

void StoredPackets::advance_to(std::uint16_t id) {
  newest_ += static_cast<std::uint32_t>(steps_to(id, newest_));
  while (!entries_.empty() && age_of(entries_.front()) >= ids_kept) entries_.pop_front();
}

// Where a server takes the lowest free id, an equal new message would pass for a stored one and be lost.
void StoredPackets::append(const Packet& packet, bool stored) {
  if (age_of(packet.id) < window) {
    forget();
    reuses_ids_ = reuses_ids_ || (has_new_message_ && !packet.resent);
  }
  has_new_message_ = !packet.resent;
  resends_.has_appended = true;
  advance_to(packet.id);
  const bool is_due = !entries_.empty() && age_of(entries_.back()) >= entry_distance_max;
  if (reuses_ids_ || (!stored && !is_due)) return;
  entries_.push_back({newest_, stored ? packet.digest : no_digest});
  append_entry(unsaved_, newest_, entries_.back().digest);
}

std::optional<StoredPackets::Change> StoredPackets::take_change() {
  if (unsaved_.empty() && !must_rewrite_) return std::nullopt;
  Change change{std::exchange(unsaved_, {})};
  change.replaces = std::exchange(must_rewrite_, false) || changes_in_log_ >= log_changes_max ||
                    bytes_in_log_ + change.entries.size() > log_bytes_max;
  if (change.replaces) {
    change.entries.clear();
    for (const Entry& entry : entries_) append_entry(change.entries, entry.position, entry.digest);
    changes_in_log_ = bytes_in_log_ = 0;
  }
  ++changes_in_log_;
  bytes_in_log_ += change.entries.size();
  return change;
}

}  // namespace edgelog::agent
