#include "gateway/core/assemblies.h"

#include <algorithm>

#include "common/base/assert.h"
#include "common/record/crc32c.h"

namespace edgelog::gateway {
namespace {

constexpr Duration assembly_lifetime = seconds(600);
constexpr Duration abandoned_after = seconds(120);  // without a piece; its room may then go to another batch
constexpr Duration forwarding_pause = seconds(1);   // an empty piece must not buy a large batch's work at any rate
constexpr std::size_t site_assemblies_max = 32;
constexpr std::ptrdiff_t stream_assemblies_max = 5;  // an agent has no more in flight
constexpr std::int64_t assembly_overhead_bytes = 1 << 10;

Assemblies::Outcome receipt_for(const uplink::Piece& piece, std::int64_t bytes) {
  return {.receipt = uplink::PieceReceipt{{piece.id, static_cast<std::int32_t>(bytes)}, piece.pass}};
}

}  // namespace

// The whole batch counts from its first piece on. If only the bytes so far counted, a crowd of sites would push each
// other out just before the end, and none would finish.
std::int64_t Assemblies::Assembly::cost() const { return total + assembly_overhead_bytes; }

Assemblies::Assemblies(AssemblyLimits limits) : limits_(limits) {
  limits_.site_bytes_max = std::max(limits.site_bytes_max, 2 * (limits.batch_bytes_max + assembly_overhead_bytes));
  limits_.bytes_max = std::max(limits.bytes_max, 4 * limits_.site_bytes_max);
}

Assemblies::Outcome Assemblies::take(Instant now, const std::string& agent, const std::string& topic,
                                     const uplink::Piece& piece) {
  metrics_.pieces.add();
  if (piece.total > limits_.batch_bytes_max) return receipt_for(piece, uplink::PieceReceipt::send_whole);
  if (const auto place = find(agent, topic, piece)) return extend(now, *place, piece);
  if (piece.offset > 0) {
    metrics_.holes.add();
    return receipt_for(piece, 0);
  }
  Assembly wanted{agent, topic, piece.id, piece.partition, piece.total, now};
  if (make_room_at_site(now, wanted) && make_room(now, wanted)) return extend(now, add(std::move(wanted)), piece);
  metrics_.no_room.add();
  return receipt_for(piece, uplink::PieceReceipt::no_room);
}

std::optional<Assemblies::Place> Assemblies::find(const std::string& agent, const std::string& topic,
                                                  const uplink::Piece& piece) const {
  const auto site = sites_.find(agent);
  if (site == sites_.end()) return std::nullopt;
  for (const Place& place : site->second.places)
    if (place->id == piece.id && place->total == piece.total && place->partition == piece.partition &&
        place->topic == topic)
      return place;
  return std::nullopt;
}

// Only a last piece forwards the batch, so that the batch is no older than a message that came whole (rule 10).
Assemblies::Outcome Assemblies::extend(Instant now, Place place, const uplink::Piece& piece) {
  Queue& queue = queue_of(place);
  queue.splice(queue.end(), queue, place);
  place->touched = now;
  const std::int64_t known = std::ssize(place->bytes) - piece.offset;
  if (known < 0) {
    metrics_.holes.add();
    return receipt_for(piece, std::ssize(place->bytes));
  }
  if (known < std::ssize(piece.bytes)) append(place->bytes, piece.bytes.subspan(static_cast<std::size_t>(known)));
  if (!piece.is_last()) return {};
  if (place->forwarded != never) {
    if (now - place->forwarded < forwarding_pause) return {};
  } else if (static_cast<std::int32_t>(record::crc32c(place->bytes)) == place->id.crc) {
    metrics_.batches.add();
    finished_.splice(finished_.end(), unfinished_, place);
  } else {
    metrics_.damaged.add();
    remove(place);
    return receipt_for(piece, 0);
  }
  place->forwarded = now;
  return {.batch = place->bytes};
}

// A site gives up what it has finished or abandoned, the oldest first.
bool Assemblies::make_room_at_site(Instant now, const Assembly& wanted) {
  const auto same_stream = [&](const Place& place) { return place->topic == wanted.topic; };
  const auto spare = [&](const Place& place) {
    return place->forwarded != never || now - place->touched >= abandoned_after;
  };
  for (auto site = sites_.find(wanted.agent); site != sites_.end(); site = sites_.find(wanted.agent)) {
    const std::vector<Place>& places = site->second.places;
    const bool stream_full = std::ranges::count_if(places, same_stream) >= stream_assemblies_max;
    if (!stream_full && places.size() < site_assemblies_max &&
        site->second.bytes + wanted.cost() <= limits_.site_bytes_max)
      return true;
    const auto oldest = stream_full ? std::ranges::find_if(places, same_stream) : std::ranges::find_if(places, spare);
    if (oldest == places.end()) return false;
    remove(*oldest);
  }
  return true;
}

// A batch that is still arriving gives way only to a site that would hold less than half as much as its own (P2).
bool Assemblies::make_room(Instant now, const Assembly& wanted) {
  while (bytes_ + wanted.cost() > limits_.bytes_max) {
    if (!finished_.empty()) {
      remove(finished_.begin());
    } else if (now - unfinished_.front().touched >= abandoned_after) {
      remove(unfinished_.begin());
    } else {
      const auto own = sites_.find(wanted.agent);
      const auto& [most, holder] = *by_bytes_.rbegin();
      if (most <= 2 * (wanted.cost() + (own == sites_.end() ? 0 : own->second.bytes))) return false;
      remove(sites_.at(holder).places.back());
    }
  }
  return true;
}

Assemblies::Place Assemblies::add(Assembly assembly) {
  const auto place = unfinished_.insert(unfinished_.end(), std::move(assembly));
  place->bytes.reserve(static_cast<std::size_t>(place->total));
  Site& site = sites_[place->agent];
  site.places.push_back(place);
  account(place->agent, site, place->cost());
  return place;
}

void Assemblies::remove(Place place) {
  Site& site = sites_.at(place->agent);
  std::erase_if(site.places, [&](const Place& other) { return &*other == &*place; });
  account(place->agent, site, -place->cost());
  if (site.places.empty()) sites_.erase(place->agent);
  queue_of(place).erase(place);
}

void Assemblies::account(const std::string& agent, Site& site, std::int64_t bytes) {
  by_bytes_.erase({site.bytes, agent});
  site.bytes += bytes;
  bytes_ += bytes;
  ASSERT(site.bytes >= 0 && site.bytes <= limits_.site_bytes_max && bytes_ <= limits_.bytes_max);  // P1
  if (site.bytes > 0) by_bytes_.emplace(site.bytes, agent);
  metrics_.bytes.set(bytes_);
}

std::vector<uplink::Assembled> Assemblies::of(const std::string& agent) const {
  std::vector<uplink::Assembled> all;
  if (const auto site = sites_.find(agent); site != sites_.end())
    for (const Place& place : site->second.places)
      all.push_back({place->id, static_cast<std::int32_t>(place->bytes.size())});
  return all;
}

void Assemblies::expire(Instant now) {
  for (Queue* queue : {&unfinished_, &finished_})
    while (!queue->empty() && now - queue->front().touched >= assembly_lifetime) remove(queue->begin());
}

}  // namespace edgelog::gateway
