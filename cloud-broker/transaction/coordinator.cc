#include "cloud-broker/transaction/coordinator.h"

#include <algorithm>

namespace edgelog::broker::transaction {
namespace {

std::size_t memory_of(const std::string& id, const State& state) {
  constexpr std::size_t entry_bytes = 280;
  return entry_bytes + id.size() + state.partitions.size() * sizeof(Participant);
}

// `since` may come from another broker's clock. If that clock is ahead, the period still ends.
Duration rest_of(Duration period, WallMillis since, WallMillis wall, const ClockJumps* jumps) {
  const std::int64_t whole = to_millis(period), age = without_jumps(jumps, since, wall).value() - since.value();
  return milliseconds(whole - std::clamp<std::int64_t>(age, 0, whole));
}

}  // namespace

void Coordinator::replay(Record record, Offset offset, Instant now, WallMillis wall) {
  const auto [place, added] = entries_.try_emplace(std::move(record.id));
  auto& [id, entry] = *place;
  if (!added) unindex(id, entry);
  if (!record.state) return void(entries_.erase(place));
  State& next = *record.state;
  if (next.phase != Phase::ongoing)
    entry.deadline = now + rest_of(settings_.id_retention, next.updated, wall, settings_.clock_jumps);
  else if (entry.state.phase != Phase::ongoing || entry.state.started != next.started)
    entry.deadline = now + rest_of(milliseconds(next.timeout_ms), next.started, wall, settings_.clock_jumps);
  entry.state = std::move(next);
  entry.offset = offset;
  index(id, entry);
}

void Coordinator::index(const std::string& id, const Entry& entry) {
  bytes_ += memory_of(id, entry.state);
  if (entry.state.phase == Phase::ongoing) ongoing_.emplace(entry.deadline, id);
  if (!entry.state.unfinished()) return void(idle_.emplace(entry.deadline, id));
  unfinished_.insert(entry.state.started);
  unfinished_ids_.emplace(entry.state.producer.id, id);
}

void Coordinator::unindex(const std::string& id, const Entry& entry) {
  bytes_ -= memory_of(id, entry.state);
  ongoing_.erase({entry.deadline, id});
  idle_.erase({entry.deadline, id});
  unfinished_ids_.erase({entry.state.producer.id, id});
  if (entry.state.unfinished()) unfinished_.erase(unfinished_.find(entry.state.started));
}

const Coordinator::Entry* Coordinator::find(std::string_view id) const {
  const auto found = entries_.find(id);
  return found != entries_.end() ? &found->second : nullptr;
}

bool Coordinator::will_mark(Producer producer, const Participant& partition) const {
  for (auto each = unfinished_ids_.lower_bound({producer.id, {}});
       each != unfinished_ids_.end() && each->first == producer.id; ++each) {
    const State& state = find(each->second)->state;
    // A prepared abort may have raised the epoch.
    if ((state.prepared() || state.producer == producer) && std::ranges::binary_search(state.partitions, partition))
      return true;
  }
  return false;
}

std::optional<Record> Coordinator::due(Instant now) const {
  if (!ongoing_.empty() && ongoing_.begin()->first <= now) {
    const std::string id(ongoing_.begin()->second);
    return Record{id, fenced(entries_.at(id).state)};
  }
  if (next_expiry() <= now) return Record{std::string(idle_.begin()->second), std::nullopt};
  return std::nullopt;
}

Instant Coordinator::next_expiry() const {
  if (idle_.empty()) return never;
  return bytes_ > settings_.bytes_max ? Instant{0} : idle_.begin()->first;
}

Instant Coordinator::deadline() const {
  return std::min(next_expiry(), ongoing_.empty() ? never : ongoing_.begin()->first);
}

}  // namespace edgelog::broker::transaction
